package maintain

import (
	"errors"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	appsv1 "k8s.io/api/apps/v1"
	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/intstr"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/plan/upgrade"
)

func TestForecast(t *testing.T) {
	withDisks := func() *surveyed {
		c := surveyedNodes("a1 a2 a3 a4")
		for i := range c.Nodes {
			c.Nodes[i].UID = types.UID(c.Nodes[i].Name)
		}
		c.addVolumes(c.addPods("queue", 1, "a1 a2 a3"), corev1.LabelHostname)
		c.addPDB("queue", 3, 1)
		return c
	}
	forecast := func(t *testing.T, u *Upgrade, blockers ...Blocker) (text string, verdict Verdict) {
		var out strings.Builder
		u.Out = &out
		verdict, err := u.Forecast(t.Context(), DryRun{
			Times: Times{Pod: time.Minute, Node: 2 * time.Minute}, OwnNamespace: "shop", Blockers: func([]string) ([]Blocker, error) { return blockers, nil },
		})
		require.NoError(t, err)
		return out.String(), verdict
	}
	t.Run("an unguarded PDB shapes waves and time", func(t *testing.T) {
		u := withDisks().upgrade(t)
		u.Wide = true
		text, verdict := forecast(t, u)
		require.Equal(t, Ends, verdict)
		require.Contains(t, text, `Wave 1: a1 a4
Wave 2: a2
Wave 3: a3
At least 9m, for shop/queue (a PDB) with 3 pods, 1 at a time, if a pod takes 1m0s and the command 2m0s.
`)
	})
	t.Run("local disks are named without --replaces", func(t *testing.T) {
		text, _ := forecast(t, withDisks().upgrade(t))
		require.Equal(t, `The upgrade ends: 4 of 4 nodes can be drained. Nothing stands in the way.
No forecast can show that a registry still has each image, that a restarted pod becomes Ready, or that a node comes back.
Note: The local disk of node a1 may have the only copy of PVC shop/data-queue-0. It survives a reboot. If your upgrade replaces nodes, add --replaces.
  Owner: ReplicaSet shop/queue, on a1, a2, a3
At least 9m, for shop/queue (a PDB) with 3 pods, 1 at a time, if a pod takes 1m0s and the command 2m0s.
`, text)
	})
	t.Run("names and a percentage", func(t *testing.T) {
		u := withDisks().upgrade(t)
		u.Wide = true
		u.MaxNodes = intstr.FromString("49%")
		text, _ := forecast(t, u)
		require.Contains(t, text, "Wave 4: a4\n")
		u.MaxNodes = intstr.FromString("50%")
		text, _ = forecast(t, u)
		require.Contains(t, text, "Wave 1: a1 a4\n")
		u.Names = []string{"a2", "a4"}
		text, _ = forecast(t, u)
		require.Contains(t, text, "Wave 1: a2\nWave 2: a4\nAt least")
		u.Names = []string{"a2", "a9"}
		_, err := u.Forecast(t.Context(), DryRun{})
		require.ErrorContains(t, err, `there is no node "a9"`)
	})
	t.Run("a policy", func(t *testing.T) {
		text, verdict := forecast(t, withDisks().upgrade(t), Blocker{Node: "a1", Message: "shop/db-0 would block a1: 100% full", Namespace: "shop", Pod: "queue-0", Policy: "db"})
		require.Equal(t, Blocks, verdict)
		require.Contains(t, text, "1 of 4 nodes would block, and 0 more may.\nshop/db-0 would block a1: 100% full\n  Owner: Policy shop/db, ReplicaSet shop/queue, on a1\n")
	})
	t.Run("no answer from the ACM", func(t *testing.T) {
		c := withDisks()
		c.addSet("db", 1, "a2")
		silent := errors.New("no verdicts")
		findings, err := c.survey(t).askPolicies([][]string{{"a1"}, {"a2"}}, func([]string) ([]Blocker, error) { return nil, silent })
		require.ErrorIs(t, err, silent)
		require.Equal(t, []nodeForecast{{"a1", Ends}, {"a2", Unknown}}, outcomesOf([]string{"a1", "a2"}, findings))
	})
	t.Run("a flag that kubectl drain lacks", func(t *testing.T) {
		for _, flag := range []string{"--delete-local-data", "--force --delete-emptydir-data", "force"} {
			c := withDisks()
			c.flags = []string{flag}
			text, verdict := forecast(t, c.upgrade(t))
			require.Equal(t, Unknown, verdict)
			require.Contains(t, text, `Unknown: Assent knows no flag "`+flag+`"`)
			require.Contains(t, text, "4 of 4 nodes may block")
		}
		require.Empty(t, strangeFlagFindings(strings.Fields("--timeout 5m -v=2 --pod-selector app!=web --grace-period=30 --force")))
	})
	t.Run("a workload that an earlier run has left short", func(t *testing.T) {
		for before, want := range map[int]Verdict{3: Ends, 4: Unknown} {
			c := withDisks()
			u := c.upgrade(t)
			moved := []upgrade.MovedWorkload{{Workload: upgrade.WorkloadOf(&c.Pods[0]), Ready: before}}
			state := &upgrade.State{Changed: c.Now, Members: []upgrade.Member{{Name: "a4", UID: "a4", Stage: upgrade.Done, Moved: moved}}}
			content, err := leaseContent{State: state}.encode()
			require.NoError(t, err)
			lease := metav1.ObjectMeta{Namespace: u.Namespace, Name: u.leaseKey().Name, Annotations: map[string]string{v1alpha1.AnnotationMaintain: content}}
			require.NoError(t, u.Client.Create(t.Context(), &coordinationv1.Lease{ObjectMeta: lease}))
			owner := &appsv1.ReplicaSet{ObjectMeta: inShop("queue"), Spec: appsv1.ReplicaSetSpec{Replicas: new(int32(4))}}
			require.NoError(t, u.Client.Create(t.Context(), owner))
			text, verdict := forecast(t, u)
			require.Equal(t, want, verdict, text)
			require.Equal(t, want == Unknown, strings.Contains(text, "after the drain of a4, ReplicaSet shop/queue has 3 of 4 Ready pods"), text)
		}
	})
	t.Run("a check that is not made", func(t *testing.T) {
		c := withDisks()
		c.volumes = nil
		text, verdict := forecast(t, c.upgrade(t))
		require.Equal(t, Unknown, verdict)
		require.Contains(t, text, "Unknown: Local disks are not checked")
	})
	for name, c := range map[string]struct {
		change func(*surveyed)
		want   string
	}{
		"lost disks":          {func(c *surveyed) { c.replaces = true }, "Replacing node a1 loses the data of PVC shop/data-queue-0"},
		"a PDB is used up":    {func(c *surveyed) { c.pdbs[0].Status.DisruptionsAllowed = 0 }, "PDB shop/queue allows no eviction now: it needs 2 healthy pods"},
		"the pool lacks half": {func(c *surveyed) { c.Nodes[0].Spec.Unschedulable, c.Nodes[1].Status.Conditions = true, nil }, "not Ready: a1, a2"},
		"full nodes": {func(c *surveyed) {
			c.addPods("filler", 9, "a1 a2 a3")
			c.addPods("web", 4, "a4 a4")
			c.addPDB("web", 2, 1)
		}, "Node a4 never becomes empty"},
		"the deadline": {func(c *surveyed) {
			c.addPods("web", 0, strings.Repeat("a4 ", 61))
			c.addPDB("web", 61, 1)
		}, "shop/web (a PDB) would miss the deadline: 61 pods"},
	} {
		t.Run(name, func(t *testing.T) {
			cluster := withDisks()
			c.change(cluster)
			text, verdict := forecast(t, cluster.upgrade(t))
			require.Equal(t, Blocks, verdict, text)
			require.Contains(t, text, c.want)
			require.NotContains(t, text, "Nothing stands in the way")
		})
	}
	t.Run("as JSON", func(t *testing.T) {
		c := withDisks()
		withEmptyDir(&c.addPods("web", 1, "a4")[0])
		u := c.upgrade(t)
		u.JSON = true
		text, verdict := forecast(t, u)
		require.Equal(t, Blocks, verdict)
		withoutNotes := regexp.MustCompile(`\{"blocks":false[^}]*\},`).ReplaceAllString(text, "")
		require.JSONEq(t, `{"verdict": "blocks", "resumed": false, "waves": [["a1", "a4"], ["a2"], ["a3"]], "policiesAsked": true, "installed": true,
			"nodes": [{"name": "a1", "drain": "ends"}, {"name": "a4", "drain": "blocks"}, {"name": "a2", "drain": "ends"}, {"name": "a3", "drain": "ends"}],
			"leastSeconds": 540, "limitedBy": "shop/queue (a PDB) with 3 pods, 1 at a time",
			"findings": [{"blocks": true, "node": "a4", "owners": ["ReplicaSet shop/web"], "message":
			"kubectl drain refuses node a4, because of an emptyDir in pod shop/web-0. If that data may be lost, add --drain-flag=--delete-emptydir-data."}]}`, withoutNotes)
	})
}

func TestHeadlineOfABlockThatIsNoNodes(t *testing.T) {
	f := forecast{Verdict: Blocks, Nodes: []nodeForecast{{"a1", Ends}, {"a2", Ends}}}
	require.Equal(t, "The upgrade is blocked as a whole, and not by the drain of one node.", f.headline())
}
