//go:build integration && neighbors

package install_test

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	appsv1 "k8s.io/api/apps/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"assent.dev/assent/test/harness/controlplane"
	"assent.dev/assent/test/harness/servers"
	"assent.dev/assent/test/harness/wait"
)

// dbChart is StatefulSet db, whose PVCs go with a scale-in. As in most charts, the label by which Argo CD may track is in the selector, so
// the Pods and the PVCs have it too.
type dbChart struct {
	*tenant
	dir, home string
}

// newDBChart writes the chart. Without a policy, the StatefulSet has no label of Assent.
func newDBChart(u *tenant, policy string, more ...string) *dbChart {
	h := &dbChart{u, u.TempDir(), u.TempDir()}
	labels := "app.kubernetes.io/instance: db"
	if policy != "" {
		labels += ", assent.dev/policy: " + policy
	}
	set := strings.NewReplacer(
		"{name: db}", "{name: db, labels: {"+labels+"}, annotations: {argocd.argoproj.io/tracking-id: 'db:apps/StatefulSet:"+u.ns+"/db'}}",
		"{app: db}", "{app: db, app.kubernetes.io/instance: db}",
		"replicas: 3", "replicas: {{ .Values.replicas }}",
		"image: v1", "image: '{{ .Values.image }}'",
		"TENANT", u.ns,
	).Replace(workload("StatefulSet", "db", append(more, u.localVolumes(), deletesWhenScaled)...))
	write(u.T, h.dir, "Chart.yaml", "{apiVersion: v2, name: db, version: 1.0.0}")
	write(u.T, h.dir, "values.yaml", "{replicas: 3, image: v1}")
	write(u.T, filepath.Join(h.dir, "templates"), "db.yaml", set)
	return h
}

// helmCommand prepares Helm. CHART in the command is the chart's folder.
func (h *dbChart) helmCommand(command string) *exec.Cmd {
	dir, err := servers.Dir("helm")
	require.NoError(h, err)
	args := strings.Fields(command)
	for i := range args {
		args[i] = strings.ReplaceAll(args[i], "CHART", h.dir)
	}
	cmd := exec.CommandContext(h.Context(), filepath.Join(dir, "bin", "helm"), args...)
	cmd.Env = append(os.Environ(), "KUBECONFIG="+h.cp.Kubeconfig(), "HELM_NAMESPACE="+h.ns,
		"KUBECACHEDIR="+h.home, "HELM_CACHE_HOME="+h.home, "HELM_CONFIG_HOME="+h.home, "HELM_DATA_HOME="+h.home)
	return cmd
}

func (h *dbChart) helm(command string) string {
	h.Helper()
	out, err := h.helmCommand(command).CombinedOutput()
	require.NoError(h, err, "helm %s: %s", command, out)
	return string(out)
}

// helmFails runs a command that must fail, and returns what it printed.
func (h *dbChart) helmFails(command string) string {
	h.Helper()
	out, err := h.helmCommand(command).CombinedOutput()
	require.Error(h, err, "helm %s: %s", command, out)
	return string(out)
}

// rendered is the manifest for values such as "replicas=2,image=v2". Argo CD renders a chart in the same way.
func (h *dbChart) rendered(values string) string {
	h.Helper()
	return h.helm("template db CHART --set " + values)
}

// argo runs Argo CD's engine on the chart with the values, and returns the output and the error.
func (h *dbChart) argo(values string, flags ...string) (string, error) {
	h.Helper()
	path, err := controlplane.GitOps(h.Context(), h.Output())
	require.NoError(h, err)
	cmd := exec.CommandContext(h.Context(), path, append(flags, "-namespace", h.ns)...)
	var log strings.Builder
	cmd.Env, cmd.Stdin, cmd.Stderr = append(os.Environ(), "KUBECONFIG="+h.cp.Kubeconfig()), strings.NewReader(h.rendered(values)), &log
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("%w: %s", err, &log)
	}
	return string(out), nil
}

// argoSync syncs with prune, and returns a line for each object that it applied or pruned.
func (h *dbChart) argoSync(values string) string {
	h.Helper()
	out, err := h.argo(values, "-sync")
	require.NoError(h, err)
	return out
}

// argoStatus has a line such as "StatefulSet db Synced Healthy" for each object that Argo CD counts as the application's.
func (h *dbChart) argoStatus(values string) string {
	h.Helper()
	out, err := h.argo(values)
	require.NoError(h, err)
	return out
}

// controllerReports waits until the StatefulSet controller has seen the spec, and its counts begin like "pods=3 ready=3 updated=0".
func (u *tenant) controllerReports(counts string) {
	u.Helper()
	wait.NoError(u.T, "the StatefulSet's status to say "+counts, func() error {
		set := &appsv1.StatefulSet{}
		require.NoError(u, u.c.Get(u.Context(), client.ObjectKey{Namespace: u.ns, Name: "db"}, set))
		s := set.Status
		is := fmt.Sprintf("pods=%d ready=%d updated=%d", s.Replicas, s.ReadyReplicas, s.UpdatedReplicas)
		if s.ObservedGeneration != set.Generation || !strings.HasPrefix(is, counts) {
			return fmt.Errorf("%s at generation %d of %d", is, s.ObservedGeneration, set.Generation)
		}
		return nil
	})
}

// replicasAt is spec.replicas and the generation, as "2@5".
func (u *tenant) replicasAt() string {
	return u.kubectl("get statefulset db -o jsonpath={.spec.replicas}@{.metadata.generation}")
}

// autoscaleBetween creates or changes the HorizontalPodAutoscaler of db. It wants a pod for each unit of the metric load.
func (u *tenant) autoscaleBetween(least, most int) {
	u.Helper()
	u.apply(fmt.Sprintf(`
apiVersion: autoscaling/v2
kind: HorizontalPodAutoscaler
metadata: {name: db}
spec:
  scaleTargetRef: {apiVersion: apps/v1, kind: StatefulSet, name: db}
  minReplicas: %d
  maxReplicas: %d
  metrics: [{type: External, external: {metric: {name: load}, target: {type: AverageValue, averageValue: 1}}}]
  behavior: {scaleDown: {stabilizationWindowSeconds: 0}}
`, least, most))
}

// startWithQuickAutoscaler starts a control plane whose autoscaler reconciles each second, not each 15.
func startWithQuickAutoscaler(t *testing.T) *controlplane.ControlPlane {
	t.Helper()
	_, err := controlplane.GitOps(t.Context(), t.Output()) // a build must not run into a scenario's wait
	require.NoError(t, err)
	o := planeOptions()
	o.ControllerManagerArgs = append(o.ControllerManagerArgs, "--horizontal-pod-autoscaler-sync-period=1s")
	cp := ownCluster(t, o)
	return cp
}
