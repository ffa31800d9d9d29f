//go:build integration

package install_test

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/tools/clientcmd"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"assent.dev/assent/test/harness/child"
	"assent.dev/assent/test/harness/controlplane"
	"assent.dev/assent/test/harness/wait"
)

// ledgerPolicy lets the leader go last, and obeys what the application reports of a backup and an audit.
const ledgerPolicy = `package apps.ledger

import data.acm

deny contains r if some r in acm.deny

defer contains r if some r in acm.defer

approve if acm.clear

# METADATA
# title: Not during a backup
# description: A backup reads from all members.
# custom:
#   codes: [ledger.backup]
#   ends: planned
#   cost: pause
defer contains r if {
	name := data.facts.raw.http.backup
	r := {"code": "ledger.backup", "message": sprintf("backup %s runs", [name])}
}

# METADATA
# title: Not during an audit
# description: The auditors want one version.
# custom:
#   codes: [ledger.audit]
#   ends: decision
#   cost: nothing
deny contains r if {
	data.facts.raw.http.audit == true
	r := {"code": "ledger.audit", "message": "ask the storage team"}
}
`

// office is a cluster with operator, ACM and the plugin. The ACM runs beside it, and kwok forwards the port of its pods there.
type office struct {
	cp *controlplane.ControlPlane
	c  client.Client
	// acm is the operator's, and acmWithTLS is free for a second one.
	acm, acmWithTLS, path string
	// certificate is a folder for $ASSENT_TLS.
	certificate string
	// kubelet is a node whose pods can be reached by a port-forward.
	kubelet string
	// reports has what each namespace's application says beside its members, as JSON.
	reports sync.Map
	// decisionLog is all that the ACM has printed.
	decisionLog func() string
	operator    *program
}

func newOffice(t *testing.T) *office {
	o := &office{acm: freeAddress(t), acmWithTLS: freeAddress(t)}
	target := func(address string) string { return "{address: " + strings.Replace(address, ":", ", port: ", 1) + "}" }
	forwards := fmt.Sprintf("---\napiVersion: kwok.x-k8s.io/v1alpha1\nkind: ClusterPortForward\nmetadata: {name: acm}\n"+
		"spec: {forwards: [{ports: [50051], target: %s}, {ports: [50052], target: %s}]}\n", target(o.acm), target(o.acmWithTLS))
	o.cp, o.c = clusterWithStages(t, forwards+someOnLoopback)
	system := newTenant(t, o.cp, o.c)
	o.startOperator(t)
	o.serveLedger(t)
	o.certificate = askCertificate(t, o.cp)

	// The ACM's pods are on the only nodes so far. The API server finds kwok where a node names its kubelet.
	arguments, err := os.ReadFile(fmt.Sprintf("/proc/%d/cmdline", o.cp.PIDs()["kwok"]))
	require.NoError(t, err)
	kubelet := regexp.MustCompile(`--server-address=[\d.]+:(\d+)`).FindSubmatch(arguments)[1]
	system.prints("get -n "+namespace+" deployment assent-acm", "2/2")
	system.kubectl(fmt.Sprintf("patch node %[1]s-0 %[1]s-1 %[1]s-2 %[1]s-3 --subresource=status -p", system.ns),
		fmt.Sprintf(`{"status":{"daemonEndpoints":{"kubeletEndpoint":{"Port":%s}}}}`, kubelet))
	o.kubelet = system.ns + "-0"

	kubectl, err := o.cp.Binary("kubectl")
	require.NoError(t, err)
	o.path = strings.Join([]string{filepath.Dir(binary(t, "operator/cmd/kubectl-assent")), filepath.Dir(kubectl), os.Getenv("PATH")}, ":")
	return o
}

func (o *office) startOperator(t *testing.T) {
	// On a busy machine a leader may lose its Lease and end, and an answer may be late.
	o.operator = startOperator(t, o.cp, "default", o.acm,
		"--acm=gone="+freeAddress(t), "--cluster=prod", "--leader-elect=false", "--evaluate-timeout=30s", officeDrainer)
}

// serveLedger runs the applications, whose leader is db-0, and an ACM with the policy ledger and three shipped ones.
func (o *office) serveLedger(t *testing.T) {
	application := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		report, _ := o.reports.LoadOrStore(r.URL.Path[1:], "{}")
		fmt.Fprintf(w, `{"roles": {"db-0": "leader", "db-1": "follower", "db-2": "follower"}, "report": %s}`, report)
	}))
	t.Cleanup(application.Close)
	bundles := someBundles(t, "default", "etcd", "redis-replication")
	ledger := filepath.Join(bundles, "ledger")
	write(t, ledger, "policy.rego", ledgerPolicy)
	write(t, ledger, "data.json", `{"apps": {"ledger": {"config": {"checks": {"guard": true, "leader": {"settle_seconds": 0},
		"operations": {"types": ["scale-out", "scale-in", "deployment", "disruption", "swap"]}}}}}}`)
	write(t, ledger, ".manifest", `{"roots": ["apps/ledger"], "rego_version": 1, "metadata": {"assent": {"contract": "v1", "collectors": {
		"kubernetes": {"max_age_seconds": 60}, "http": {"max_age_seconds": 10, "settings": {"cluster": {"url": "`+application.URL+`/{namespace}",
		"members": ".roles | map_values({healthy: true, role: .})", "election": "{leader: \"db-0\"}", "raw": ".report"}}}}}}}`)
	o.decisionLog = startACM(t, o.cp, o.acm, bundles).log.String
}

// onCall is a tenant with a shell and the plugin. Nodes 0 and 1 are in zone <namespace>-a, the others in <namespace>-b.
type onCall struct {
	*tenant
	*office
	dir string
	// ways are the commands of why that it has run, and completed is true once a stuck change has completed.
	ways      []string
	completed bool
}

func (o *office) onCall(t *testing.T) *onCall {
	u := &onCall{tenant: newTenant(t, o.cp, o.c), office: o, dir: t.TempDir()}
	for i, zone := range []string{"a", "a", "b", "b"} {
		node := &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: fmt.Sprintf("%s-%d", u.ns, i)}}
		label := fmt.Appendf(nil, `{"metadata":{"labels":{%q:"%s-%s"}}}`, corev1.LabelTopologyZone, u.ns, zone)
		require.NoError(t, o.c.Patch(t.Context(), node, client.RawPatch(types.MergePatchType, label)))
	}
	config, err := clientcmd.LoadFromFile(o.cp.Kubeconfig())
	require.NoError(t, err)
	config.Contexts[config.CurrentContext].Namespace = u.ns
	require.NoError(t, clientcmd.WriteToFile(*config, filepath.Join(u.dir, "kubeconfig")))
	return u
}

// ownSet is the manifest of a LiStatefulSet of three pods. More are further lines of its spec.
func ownSet(name, policy string, more ...string) string {
	manifest := workload("LiStatefulSet", name, append(more, "policy: "+policy)...)
	return strings.NewReplacer("apps/v1", "assent.dev/v1alpha1", "  selector: {matchLabels: {app: "+name+"}}\n", "").Replace(manifest)
}

// runs starts LiStatefulSet db.
func (u *onCall) runs(policy string, more ...string) {
	u.Helper()
	u.apply(ownSet("db", policy, more...))
	u.awaits("set db 3 Stable")
}

// reportsThat changes what the application says, and waits until the ACM's verdicts have the text.
func (u *onCall) reportsThat(report string, code int, text string) {
	u.Helper()
	u.reports.Store(u.ns, report)
	u.says("kubectl assent preview scale db --replicas 2", code, text)
}

func (u *onCall) edits(spec string) { u.kubectl("patch lss db --type=merge -p", `{"spec":`+spec+`}`) }

func (u *onCall) newImage() {
	u.edits(`{"template":{"spec":{"containers":[{"name":"main","image":"v2"}]}}}`)
}

func (u *onCall) shell(script string) *exec.Cmd {
	cmd := exec.Command("bash", "-ec", script)
	cmd.Dir = u.dir
	cmd.Env = []string{"PATH=" + u.dir + ":" + u.path, "HOME=" + u.dir, "KUBECONFIG=" + filepath.Join(u.dir, "kubeconfig"), "TERM=xterm",
		"KUBECACHEDIR=" + kubectlCache(u.tenant.cp), "GOGC=" + os.Getenv("GOGC")}
	return cmd
}

func exitCode(t *testing.T, err error) int {
	t.Helper()
	if exit, is := errors.AsType[*exec.ExitError](err); is {
		return exit.ExitCode()
	}
	require.NoError(t, err)
	return 0
}

// sh returns what a script prints, and then its exit code as "exit 0".
func (u *onCall) sh(script string) string {
	u.Helper()
	out, err := u.shell(script).CombinedOutput()
	return fmt.Sprintf("%sexit %d", out, exitCode(u.T, err))
}

func fits(out string, code int, patterns []string) bool {
	return strings.HasSuffix(out, fmt.Sprint("exit ", code)) &&
		!slices.ContainsFunc(patterns, func(p string) bool { return !regexp.MustCompile(p).MatchString(out) })
}

// does runs a script once.
func (u *onCall) does(script string, code int, patterns ...string) string {
	u.Helper()
	out := u.sh(script)
	require.True(u, fits(out, code, patterns), "%s: want exit code %d and %q, got:\n%s", script, code, patterns, out)
	u.Logf("$ %s\n%s", script, out)
	return out
}

// says repeats a script that changes nothing, until it has the exit code and prints all patterns.
func (u *onCall) says(script string, code int, patterns ...string) (out string) {
	u.Helper()
	look := func() string { out = u.sh(script); return out }
	u.watches(fmt.Sprintf("exit code %d and %q from %s", code, patterns, script), look, func(out string) bool { return fits(out, code, patterns) })
	u.Logf("$ %s\n%s", script, out)
	return out
}

// command is the line of an answer that a person would copy: the first one with the text.
func (u *onCall) command(answer, text string) string {
	u.Helper()
	found := regexp.MustCompile(`(?m)^ +(?:Details +)?((?:kubectl|printf|:) .*` + regexp.QuoteMeta(text) + `.*)$`).FindStringSubmatch(answer)
	require.NotNil(u, found, "no command with %q in:\n%s", text, answer)
	return found[1]
}

// background is a command that goes on beside the test.
type background struct {
	*onCall
	cmd *exec.Cmd
	out child.Buffer
	*child.Running
}

func (u *onCall) starts(script string, prepare ...func(*exec.Cmd)) *background {
	u.Helper()
	b := &background{onCall: u, cmd: u.shell("exec " + script)}
	b.cmd.Stdout, b.cmd.Stderr = &b.out, &b.out
	for _, change := range prepare {
		change(b.cmd)
	}
	var err error
	b.Running, err = child.Start(b.cmd)
	require.NoError(u, err)
	u.Cleanup(func() {
		if b.cmd.Process.Kill() == nil {
			<-b.Exited
		}
	})
	return b
}

func (b *background) shows(pattern string) {
	b.Helper()
	wait.Value(b.T, pattern, b.out.String, regexp.MustCompile(pattern).MatchString)
}

func (b *background) ends() int {
	b.Helper()
	wait.Value(b.T, "its end", b.out.String, func(string) bool {
		select {
		case <-b.Exited:
			return true
		default:
			return false
		}
	})
	return exitCode(b.T, b.Ended())
}

// interrupt is Ctrl-C.
func (b *background) interrupt() int {
	b.Helper()
	if err := b.cmd.Process.Signal(os.Interrupt); !errors.Is(err, os.ErrProcessDone) {
		require.NoError(b, err)
	}
	return b.ends()
}
