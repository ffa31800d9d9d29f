//go:build released

package e2e

import (
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/go-logr/logr"
	"github.com/stretchr/testify/require"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/controller-runtime/pkg/client"
	ctrllog "sigs.k8s.io/controller-runtime/pkg/log"
	"sigs.k8s.io/yaml"

	"assent.dev/assent/test/harness/child"
	"assent.dev/assent/test/harness/controlplane"
	"assent.dev/assent/test/harness/install"
	"assent.dev/assent/test/harness/stack"
	"assent.dev/assent/test/harness/wait"
	wraplive "assent.dev/assent/test/harness/wrap/live"
)

// upgraded is a control plane with fake nodes, on which one version after another is installed.
type upgraded struct {
	*testing.T
	client.WithWatch
	cp                *controlplane.ControlPlane
	root              string
	webhooks, acmAddr string
	began             time.Time
}

func newUpgraded(t *testing.T) *upgraded {
	began := time.Now()
	ctrllog.SetLogger(logr.Discard())
	root, err := filepath.Abs(repository)
	require.NoError(t, err)
	cp, err := controlplane.Start(t.Context(), controlplane.Options{ControllerManager: true, Scheduler: true, Kwok: true})
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, cp.Stop()) })
	c, err := client.NewWithWatch(cp.Config(), client.Options{Scheme: wraplive.Scheme(t)})
	require.NoError(t, err)
	u := &upgraded{T: t, WithWatch: c, cp: cp, root: root, began: began}
	t.Cleanup(func() {
		if t.Failed() {
			t.Log("\n" + u.kubectl("get", "sts,lss,op,spod,pods,pvc", "-o", "wide"))
		}
	})
	u.webhooks, u.acmAddr = u.address(), u.address()
	return u
}

func (u *upgraded) address() string {
	address, err := child.FreeAddress()
	require.NoError(u, err)
	return address
}

func (u *upgraded) kubectl(args ...string) string {
	u.Helper()
	path, err := u.cp.Binary("kubectl")
	require.NoError(u, err)
	cmd := exec.Command(path, append([]string{"--kubeconfig", u.cp.Kubeconfig()}, args...)...) // it also runs after the test's context has ended
	out, err := cmd.CombinedOutput()
	require.NoError(u, err, "kubectl %v: %s", args, out)
	return string(out)
}

// apply runs kubectl apply --server-side -k on a folder of config/, without --force-conflicts. An overlay changes only
// the addresses of the webhooks, since there is no cluster network.
func (u *upgraded) apply(source, layer string) {
	dir, overlay := filepath.Join(source, "config", layer), u.TempDir()
	objects, err := install.Build(dir)
	require.NoError(u, err)
	var patches []any
	for _, o := range objects {
		if require.NoError(u, install.WebhooksAt(u.webhooks)(o)); o.Object["webhooks"] != nil {
			u.keepPaths(o)
			patch, err := yaml.Marshal([]any{map[string]any{"op": "replace", "path": "/webhooks", "value": o.Object["webhooks"]}})
			require.NoError(u, err)
			patches = append(patches, map[string]any{"target": map[string]any{"kind": o.GetKind(), "name": o.GetName()}, "patch": string(patch)})
		}
	}
	base, err := filepath.Rel(overlay, dir)
	require.NoError(u, err)
	text, err := yaml.Marshal(map[string]any{"resources": []string{base}, "patches": patches})
	require.NoError(u, err)
	require.NoError(u, os.WriteFile(filepath.Join(overlay, "kustomization.yaml"), text, 0o600))
	u.kubectl("apply", "--server-side", "-k", overlay)
	if layer == "crd" || layer == "all" {
		u.kubectl("wait", "--for=condition=Established", "--timeout=3m", "crd", "--all")
	}
}

// keepPaths takes over the URLs that an operator has written. The shipped manifests name a Service, and leave the path to the
// operator. A URL has both in one field, so the overlay alone would cause a conflict.
func (u *upgraded) keepPaths(o *unstructured.Unstructured) {
	stored := &unstructured.Unstructured{}
	stored.SetGroupVersionKind(o.GroupVersionKind())
	require.NoError(u, client.IgnoreNotFound(u.Get(u.Context(), client.ObjectKeyFromObject(o), stored)))
	if !slices.ContainsFunc(stored.GetManagedFields(), func(f metav1.ManagedFieldsEntry) bool {
		return f.Manager == string(stack.Operator) && strings.Contains(f.FieldsV1.String(), `"f:url"`)
	}) {
		return
	}
	urls := map[any]any{}
	for _, each := range stored.Object["webhooks"].([]any) {
		hook := each.(map[string]any)
		urls[hook["name"]] = hook["clientConfig"].(map[string]any)["url"]
	}
	for _, each := range o.Object["webhooks"].([]any) {
		if hook := each.(map[string]any); urls[hook["name"]] != nil {
			hook["clientConfig"] = map[string]any{"url": urls[hook["name"]]}
		}
	}
}

// programs runs a version's operator and ACM under their accounts, with the released flags. The ACM has that version's
// default bundle, and a team's bundle that was written for the released version.
func (u *upgraded) programs(source, bin string) (stop func()) {
	bundles := u.TempDir()
	require.NoError(u, os.CopyFS(filepath.Join(bundles, "default"), os.DirFS(filepath.Join(source, "bundles/default"))))
	require.NoError(u, os.CopyFS(filepath.Join(bundles, "ledger"), os.DirFS(filepath.Join(u.root, "test/harness/released/testdata/bundles/ledger"))))
	// A new operator gets no approval until those of an earlier one have expired, so they expire soon.
	stopACM := u.run(bin, stack.ACM, "--health", "serve", "--bundles", bundles, "--listen", u.acmAddr, "--metrics", "127.0.0.1:0", "--expires-after", "5s")
	// Without leader election: on a busy machine the operator would lose its Lease, and end.
	stopOperator := u.run(bin, stack.Operator, "--health-probe-bind-address", "--acm", "default="+u.acmAddr, "--metrics-bind-address", "127.0.0.1:0",
		"--leader-election-namespace", stack.Namespace, "--webhook-bind-address", u.webhooks, "--webhook-host", "127.0.0.1")
	return func() { stopOperator(); stopACM() }
}

// run starts a program and returns when it is ready.
func (u *upgraded) run(bin string, p stack.Program, healthFlag string, args ...string) (stop func()) {
	kubeconfig, err := u.cp.KubeconfigFor(u.Context(), stack.Namespace, "assent-"+string(p))
	require.NoError(u, err)
	health, log := u.address(), &child.Buffer{}
	cmd := exec.Command(filepath.Join(bin, string(p)), append(args, healthFlag, health)...)
	cmd.Env, cmd.Stdout, cmd.Stderr = append(os.Environ(), "KUBECONFIG="+kubeconfig), log, log
	running, err := child.Start(cmd)
	require.NoError(u, err)
	stop = sync.OnceFunc(func() {
		_ = cmd.Process.Signal(syscall.SIGTERM) //nolint:errcheck // already gone is fine
		<-running.Exited
	})
	u.Cleanup(func() {
		if stop(); u.Failed() {
			text := log.String()
			u.Logf("the end of the log of %s:\n%s", cmd.Path, text[max(0, len(text)-3000):])
		}
	})
	u.until(string(p)+" is ready", func() bool {
		select {
		case <-running.Exited:
			require.Fail(u, "a program has ended", "%s: %v", cmd.Path, running.Ended())
		default:
		}
		answer, err := http.Get("http://" + health + "/readyz")
		return err == nil && answer.Body.Close() == nil && answer.StatusCode == http.StatusOK
	})
	u.Logf("%5.1f s: %s is ready", time.Since(u.began).Seconds(), p)
	return stop
}

// until logs the step, since an upgrade takes long.
func (u *upgraded) until(what string, so func() bool) {
	u.Helper()
	u.Logf("%5.1f s: waiting until %s", time.Since(u.began).Seconds(), what)
	wait.For(u, what, so)
}
