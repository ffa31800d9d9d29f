//go:build integration

package realnode

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
	"k8s.io/apimachinery/pkg/api/meta"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/test/demo/tour"
	"assent.dev/assent/test/harness/wait"
)

const assentNamespace = "assent-system"

// fixture is the site, and what the subtests share on it.
type fixture struct {
	*site
	// steps of the tour. The first installs Assent, the second starts etcd, and the last removes Assent.
	steps     []tour.Step
	installed bool
	hasCNPG   bool
	table     table
}

// TestRealNodes has one site for all subtests. Each can run alone.
func TestRealNodes(t *testing.T) {
	steps, err := tour.Read(root, "kustomize")
	require.NoError(t, err)
	f := &fixture{site: startSite(t), steps: steps}
	defer func() { f.table.print(t) }()
	type subtest struct {
		name string
		run  func(*testing.T)
	}
	subtests := []subtest{
		{"tour", f.followTour},
		{"image_changed_back_without_kubelet", f.changeImageBack},
		{"image_and_memory_in_one_edit", f.changeImageAndMemory},
		{"team", f.shipPolicy},
		{"ACM_outage", f.stopACM},
		// Last, since the API server may keep its connection to a webhook that has lost power, and then waits for each call.
		{"etcd", f.disruptEtcd},
	}
	switch {
	case *chaosFor > 0:
		subtests = []subtest{{"chaos", f.chaos}}
	case *chartFolder != "":
		subtests = []subtest{{"charts", f.tryCharts}}
	case *upgrades:
		subtests = []subtest{{"maintain", f.maintainAll}}
	case *withCNPG:
		subtests = []subtest{{"upgrade", f.upgradeUnderCNPG}, {"single", f.drainSingleInstances}, {"cloudnative_pg", f.compareCNPG}}
	case *withFirewall:
		f.installBehindFirewall(t)
		subtests = []subtest{{"metrics", f.scrapeBehindFirewall}, {"firewall", f.guardBehindFirewall}}
	case *powerCuts > 0:
		subtests = []subtest{{"power_cuts", f.cutPowerOften}}
	}
	for _, c := range subtests {
		passed := t.Run(c.name, func(t *testing.T) {
			f.install(t)
			c.run(t)
		})
		if !passed {
			f.describe(t)
			return // the site is in a state that the others do not expect
		}
	}
}

func (f *fixture) install(t *testing.T) {
	if !f.installed {
		require.NoError(t, f.terminal(t).Play(t.Context(), f.steps[:1]))
		f.installed = true
	}
}

// terminal is a folder in which the page's paths work as in the repository.
func (f *fixture) terminal(t *testing.T) *tour.Terminal {
	dir, err := os.MkdirTemp(f.data(), "terminal")
	require.NoError(t, err)
	for _, name := range []string{"config", "test"} {
		target, err := filepath.Abs(filepath.Join(root, name))
		require.NoError(t, err)
		require.NoError(t, os.Symlink(target, filepath.Join(dir, name)))
	}
	return &tour.Terminal{Dir: dir, Env: os.Environ(), Out: t.Output()}
}

// followTour runs the page's commands, under write load as soon as etcd is guarded. The page holds the checks.
func (f *fixture) followTour(t *testing.T) {
	terminal := f.terminal(t)
	drain := slices.IndexFunc(f.steps, func(s tour.Step) bool { return s.Title == "Drain" })
	require.Positive(t, drain, "the quick start has no section Drain")
	require.NoError(t, terminal.Play(t.Context(), f.steps[1:drain]))
	kubectl(t, "annotate", "statefulset", "etcd", "assent.dev/eviction.pdb=DenyAll", "assent.dev/eviction.unanswered=PDB")
	f.awaitDenyAll(t, "default")
	etcd := f.loadEtcd(t, "default")
	f.installed = false
	etcd.part(t, "tour", func() { require.NoError(t, terminal.Play(t.Context(), f.steps[drain:])) })
	kubectl(t, "delete", "statefulset", "etcd", "--cascade=foreground")
}

func (f *fixture) describe(t *testing.T) {
	out, err := exec.Command("bash", "-c", `kubectl get nodes,pods -A -o wide; kubectl get lss,op,spod -A
		kubectl events -A --types=Warning | tail -n 30
		kubectl logs -n `+sampleNamespace+` -l assent.dev/set=etcd -c agent --prefix --tail=10`).CombinedOutput()
	t.Logf("the cluster (%v):\n%s", err, out)
}

// awaitSet returns once the LiStatefulSet has carried out its present spec, and all its pods are available.
func (f *fixture) awaitSet(t *testing.T, namespace, name string) {
	t.Helper()
	wait.NoError(t, "LiStatefulSet "+name+" to be Ready", func() error {
		var set v1alpha1.LiStatefulSet
		if err := f.client.Get(t.Context(), client.ObjectKey{Namespace: namespace, Name: name}, &set); err != nil {
			return err
		}
		if set.Status.ObservedGeneration != set.Generation || !meta.IsStatusConditionTrue(set.Status.Conditions, v1alpha1.ConditionReady) {
			return fmt.Errorf("%d available, %d updated: %+v", set.Status.AvailableReplicas, set.Status.UpdatedReplicas, set.Status.Summary)
		}
		return nil
	})
	t.Logf("LiStatefulSet %s is Ready", name)
}
