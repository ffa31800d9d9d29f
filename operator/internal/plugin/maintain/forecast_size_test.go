package maintain

import (
	"context"
	"fmt"
	"io"
	"maps"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/intstr"
	clocktesting "k8s.io/utils/clock/testing"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"

	"assent.dev/assent/operator/api/v1alpha1"
)

// largeCluster has seven pods a node, in workloads of three with a PDB and in namespaces of ten workloads. Every third workload is
// a set of Assent, every fifth has local disks, and every second an anti-affinity. Three PDBs are closed.
func largeCluster(nodes int) *surveyed {
	var names []string
	for i := range nodes {
		names = append(names, fmt.Sprintf("%c%04d", 'a'+i%3, i))
	}
	c := surveyedNodes(strings.Join(names, " "))
	for i := range c.Nodes {
		c.Nodes[i].UID = types.UID(names[i])
	}
	for i := range nodes * 7 / 3 {
		one := &surveyed{}
		app := fmt.Sprint("app", i)
		on := fmt.Sprint(names[3*i%nodes], " ", names[(3*i+1)%nodes], " ", names[(3*i+2)%nodes])
		switch {
		case i%3 == 0:
			one.addSet(app, 1, on)
		case i < 5:
			one.addPods(app, 1, on)
			one.addPDB(app, 3, 0)
		default:
			one.addPods(app, 1, on)
			one.addPDB(app, 3, 1)
		}
		if i%5 == 0 {
			one.addVolumes(one.Pods, corev1.LabelHostname)
		}
		if i%2 == 0 {
			apart := &corev1.PodAntiAffinity{RequiredDuringSchedulingIgnoredDuringExecution: []corev1.PodAffinityTerm{{TopologyKey: corev1.LabelHostname, LabelSelector: selectingApp(app)}}}
			eachOf(one.Pods, func(pod *corev1.Pod) { pod.Spec.Affinity = &corev1.Affinity{PodAntiAffinity: apart} })
		}
		namespace := fmt.Sprint("team", i/10)
		c.Pods = appendIn(namespace, c.Pods, one.Pods)
		c.pdbs = appendIn(namespace, c.pdbs, one.pdbs)
		c.Sets = appendIn(namespace, c.Sets, one.Sets)
		c.StatefulPods = appendIn(namespace, c.StatefulPods, one.StatefulPods)
		for _, volume := range one.volumes {
			volume.Spec.ClaimRef.Namespace = namespace
			c.volumes = append(c.volumes, volume)
		}
	}
	return c
}

func appendIn[T any, P interface {
	*T
	metav1.Object
}](namespace string, all, more []T) []T {
	for i := range more {
		P(&more[i]).SetNamespace(namespace)
	}
	return append(all, more...)
}

// listsOf serves the large lists without encoding them, so that a measurement has only the forecast's own work.
type listsOf struct {
	client.Client
	cluster *surveyed
}

func (l listsOf) List(ctx context.Context, list client.ObjectList, options ...client.ListOption) error {
	switch list := list.(type) {
	case *corev1.NodeList:
		list.Items = l.cluster.Nodes
	case *corev1.PodList:
		list.Items = l.cluster.Pods
	case *corev1.PersistentVolumeList:
		list.Items = l.cluster.volumes
	case *policyv1.PodDisruptionBudgetList:
		list.Items = l.cluster.pdbs
	case *v1alpha1.LiStatefulSetList:
		list.Items = l.cluster.Sets
	case *v1alpha1.StatefulPodList:
		list.Items = l.cluster.StatefulPods
	default:
		return l.Client.List(ctx, list, options...)
	}
	return nil
}

func (c *surveyed) printForecast(t testing.TB, maxNodes int, out io.Writer) {
	u := &Upgrade{
		Client: listsOf{fake.NewFakeClient(), c}, Clock: clocktesting.NewFakeClock(c.Now), Selector: c.selector, MaxNodes: intstr.FromInt(maxNodes), Deadline: time.Hour, Out: out,
		ReadRoles: c.readRoles, Replaces: c.replaces,
	}
	_, err := u.Forecast(t.Context(), DryRun{Times: Times{Pod: time.Second, Node: time.Minute}, Blockers: func([]string) ([]Blocker, error) { return nil, nil }})
	require.NoError(t, err)
}

func TestForecastFitsOneScreen(t *testing.T) {
	var out strings.Builder
	largeCluster(200).printForecast(t, 1, &out)
	t.Log(out.String())
	lines := strings.Split(out.String(), "\n")
	require.LessOrEqual(t, len(lines), 24)
	require.Contains(t, lines[0], "The upgrade is blocked: 9 of 200 nodes would block")
	for i := range 3 {
		require.Contains(t, lines[1+2*i], "never allows an eviction")
	}
	for _, line := range lines {
		require.Less(t, len(line), 300, line)
	}
}

func TestForecastWithManyCauses(t *testing.T) {
	for causes, says := range map[int]string{6: "cause 5", 17: "cause 16 Owner: 0, 1, 2 and 7 more", 40: "Further causes: 23 that block, 0 unknown, 0 notes."} {
		f := forecast{Findings: []finding{noteFinding(onlyCopyText, "a1", "PVC shop/data")}}
		for cause := range causes {
			for owner := range 10 {
				f.Findings = append(f.Findings, finding{Blocks: true, Message: fmt.Sprint("cause ", cause), Owners: []string{fmt.Sprint(owner)}, cause: fmt.Sprint(cause)})
			}
		}
		require.LessOrEqual(t, strings.Count(f.summary(), "\n"), summaryLines)
		require.Contains(t, f.summary(), says)
		require.Contains(t, f.summary(), "only copy of PVC shop/data")
	}
}

// withMoreRules gives all workloads the label of one chart, a spread over zones, and a leader. Those without a local disk get a zonal one.
func (c *surveyed) withMoreRules() *surveyed {
	c.roles = map[string]Roles{}
	for i := range c.Pods {
		pod := &c.Pods[i]
		c.roles[pod.Labels["app"]] = Roles{pod.Labels["app"] + "-0": roleLeader}
		pod.Labels["chart"] = "db"
		spread := corev1.TopologySpreadConstraint{
			MaxSkew: 30, TopologyKey: corev1.LabelTopologyZone, WhenUnsatisfiable: corev1.DoNotSchedule,
			LabelSelector: &metav1.LabelSelector{MatchLabels: map[string]string{"chart": "db"}},
		}
		preferred := spread
		preferred.WhenUnsatisfiable = corev1.ScheduleAnyway
		pod.Spec.TopologySpreadConstraints = []corev1.TopologySpreadConstraint{spread, preferred}
		if len(pod.Spec.Volumes) == 0 && i/3%2 == 0 {
			one := &surveyed{}
			one.addVolumes(c.Pods[i:i+1], corev1.LabelTopologyZone)
			one.volumes[0].Spec.ClaimRef.Namespace = pod.Namespace
			c.volumes = append(c.volumes, one.volumes...)
		}
	}
	return c
}

func (c *surveyed) readRoles(_ context.Context, sets []*v1alpha1.LiStatefulSet) (roles []Roles) {
	for _, set := range sets {
		roles = append(roles, c.roles[set.Name])
	}
	return roles
}

// Allocations follow the work, and do not depend on the machine's load.
func TestForecastCostIsLinear(t *testing.T) {
	allocationsFor := func(nodes int, replaces bool) float64 {
		c := largeCluster(nodes).withMoreRules()
		c.replaces = replaces
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		c.printForecast(t, 20, io.Discard)
		runtime.ReadMemStats(&after)
		return float64(after.TotalAlloc - before.TotalAlloc)
	}
	for _, replaces := range []bool{false, true} {
		require.Less(t, allocationsFor(600, replaces)/allocationsFor(150, replaces), 5.0, "with --replaces: %t", replaces)
	}
}

func BenchmarkForecast(b *testing.B) {
	clusters := map[string]func(nodes int) *surveyed{
		"plain": largeCluster,
		"rules": func(nodes int) *surveyed { return largeCluster(nodes).withMoreRules() },
		"replaces": func(nodes int) *surveyed {
			c := largeCluster(nodes)
			c.replaces = true
			return c
		},
	}
	for _, name := range slices.Sorted(maps.Keys(clusters)) {
		for _, maxNodes := range []int{1, 20} {
			for _, nodes := range []int{200, 2000} {
				b.Run(fmt.Sprintf("%s/%d at once/%d nodes", name, maxNodes, nodes), func(b *testing.B) {
					c := clusters[name](nodes)
					before := cpuTime(b)
					for b.Loop() {
						c.printForecast(b, maxNodes, io.Discard)
					}
					b.ReportMetric((cpuTime(b)-before).Seconds()/float64(b.N), "cpu-s/op")
				})
			}
		}
	}
}

func cpuTime(b *testing.B) time.Duration {
	var usage syscall.Rusage
	require.NoError(b, syscall.Getrusage(syscall.RUSAGE_SELF, &usage))
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}
