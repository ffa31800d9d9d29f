//go:build integration

package realnode

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"assent.dev/assent/test/harness/load"
	"assent.dev/assent/test/harness/wait"
)

// cnpgPatience ends a wait for CloudNativePG, which starts instances one after another.
const cnpgPatience = 5 * time.Minute

// cnpgCluster has at most one instance on each node. It starts and stops sooner than by default, and has the default metrics.
// On a busy machine the isolation check, which waits a second, would stop the primary.
const cnpgCluster = `apiVersion: postgresql.cnpg.io/v1
kind: Cluster
metadata: {name: %s, namespace: %s}
spec:
  instances: %d
  imageName: ` + postgresImage + `
  storage: {size: 1Gi, storageClass: %s}
  affinity: {podAntiAffinityType: required}
  primaryUpdateMethod: switchover
  smartShutdownTimeout: 1
  probes: {startup: {periodSeconds: 2}, liveness: {isolationCheck: {enabled: false}}}`

// postgres is a Cluster of CloudNativePG under write load.
type postgres struct {
	*site
	name, namespace string
	// storageClass is local by default.
	storageClass string
	writer       *load.Writer
}

func (p *postgres) create(t *testing.T, instances int) {
	wait.NoError(t, "CloudNativePG's webhook to admit the Cluster", func() error {
		apply := exec.Command("kubectl", "apply", "--validate=false", "-f", "-")
		apply.Stdin = strings.NewReader(fmt.Sprintf(cnpgCluster, p.name, p.namespace, instances, cmp.Or(p.storageClass, "local")))
		if out, err := apply.CombinedOutput(); err != nil {
			return fmt.Errorf("%w: %s", err, out)
		}
		return nil
	})
}

// startLoad writes as the application's user, for whom the operator has made a Secret.
func (p *postgres) startLoad(t *testing.T) {
	var secret corev1.Secret
	require.NoError(t, p.client.Get(t.Context(), client.ObjectKey{Namespace: p.namespace, Name: p.name + "-app"}, &secret))
	addresses := func() (all []string) {
		pods, _ := p.instances(t.Context()) //nolint:errcheck // without a list, the writer keeps the last addresses
		for _, pod := range pods {
			if pod.Status.PodIP != "" {
				all = append(all, net.JoinHostPort(pod.Status.PodIP, "5432"))
			}
		}
		return all
	}
	store, err := load.Login{User: "app", Password: string(secret.Data["password"])}.PostgreSQL(addresses())
	require.NoError(t, err)
	t.Cleanup(func() { store.Close() })
	p.writer = load.Start(t.Context(), store, addresses, 100*time.Millisecond)
}

func (p *postgres) selector() string { return "cnpg.io/podRole=instance,cnpg.io/cluster=" + p.name }

func (p *postgres) instances(ctx context.Context) ([]corev1.Pod, error) {
	var list corev1.PodList
	err := p.client.List(ctx, &list, client.InNamespace(p.namespace), client.MatchingLabels{"cnpg.io/podRole": "instance", "cnpg.io/cluster": p.name})
	return list.Items, err
}

func (p *postgres) find(t *testing.T, what string, is func(corev1.Pod) bool) corev1.Pod {
	t.Helper()
	pods, err := p.instances(t.Context())
	require.NoError(t, err)
	at := slices.IndexFunc(pods, is)
	require.GreaterOrEqual(t, at, 0, "%s has no %s", p.name, what)
	return pods[at]
}

func (p *postgres) on(t *testing.T, node string) corev1.Pod {
	return p.find(t, "instance on "+node, func(pod corev1.Pod) bool { return pod.Spec.NodeName == node })
}

func (p *postgres) withRole(t *testing.T, role string) corev1.Pod {
	return p.find(t, role, func(pod corev1.Pod) bool { return pod.Labels["cnpg.io/instanceRole"] == role })
}

func (p *postgres) patch(t *testing.T, patch string, flags ...string) {
	kubectl(t, append([]string{"patch", "clusters.postgresql.cnpg.io", p.name, "-n", p.namespace, "--type=merge", "-p", patch}, flags...)...)
}

// sql runs as the superuser, through the pod's own socket.
func (p *postgres) sql(t *testing.T, pod, statement string) string {
	return kubectl(t, "exec", "-n", p.namespace, pod, "-c", "postgres", "--", "psql", "-At", "-d", "app", "-c", statement)
}

// await returns once there are so many instances, and each of them fits.
func (p *postgres) await(t *testing.T, what string, instances int, fits func(corev1.Pod) bool) {
	t.Helper()
	require.NoError(t, wait.Within(t.Context(), cnpgPatience, p.name+": "+what, func(ctx context.Context) error {
		pods, err := p.instances(ctx)
		if err != nil {
			return err
		}
		if len(pods) != instances {
			return fmt.Errorf("%d instances", len(pods))
		}
		if at := slices.IndexFunc(pods, func(pod corev1.Pod) bool { return !fits(pod) }); at >= 0 {
			return fmt.Errorf("not yet %s, which is %s", pods[at].Name, pods[at].Status.Phase)
		}
		return nil
	}))
}

// awaitHealthy returns once the operator has nothing left to do.
func (p *postgres) awaitHealthy(t *testing.T, instances int) {
	t.Helper()
	p.await(t, "all instances to be Ready", instances, func(pod corev1.Pod) bool {
		return pod.DeletionTimestamp == nil && slices.ContainsFunc(pod.Status.Conditions, func(c corev1.PodCondition) bool {
			return c.Type == corev1.PodReady && c.Status == corev1.ConditionTrue
		})
	})
	require.NoError(t, wait.Within(t.Context(), cnpgPatience, p.name+" to be healthy", func(ctx context.Context) error {
		cluster := &unstructured.Unstructured{Object: map[string]any{"apiVersion": "postgresql.cnpg.io/v1", "kind": "Cluster"}}
		if err := p.client.Get(ctx, client.ObjectKey{Namespace: p.namespace, Name: p.name}, cluster); err != nil {
			return err
		}
		status, _ := cluster.Object["status"].(map[string]any)
		if status["phase"] != "Cluster in healthy state" || status["readyInstances"] != int64(instances) {
			return fmt.Errorf("%v, %v ready: %v", status["phase"], status["readyInstances"], status["phaseReason"])
		}
		return nil
	}))
}

// checkWrites shows that the Cluster takes writes now, and reads back all writes so far.
func (p *postgres) checkWrites(t *testing.T) load.Report {
	before := p.writer.Acknowledged()
	wait.For(t, "ten more acknowledged writes", func() bool { return p.writer.Acknowledged() >= before+10 })
	report, err := p.writer.Check(t.Context())
	require.NoError(t, err)
	return report
}

// describe keeps what a failure needs, since the pods' logs end with the site.
func (p *postgres) describe(t *testing.T) {
	out, err := exec.Command("bash", "-c", `kubectl get clusters.postgresql.cnpg.io,policies.assent.dev,pdb,pods -n "$0" --show-labels
		kubectl logs -n "$0" -l cnpg.io/cluster --all-containers --prefix --tail=15
		kubectl logs -n cnpg-system deployment/cnpg-controller-manager --tail=15`, p.namespace).CombinedOutput()
	t.Logf("%s (%v):\n%s", p.name, err, out)
}
