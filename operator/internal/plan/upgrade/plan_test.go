package upgrade

import (
	"encoding/json"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/utils/ptr"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/model/nodestate"
	"assent.dev/assent/operator/internal/model/nodeturn"
)

var start = time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)

func readyNode(name string) corev1.Node {
	return corev1.Node{
		ObjectMeta: metav1.ObjectMeta{Name: name, UID: types.UID(name), Labels: map[string]string{"pool": "db"}},
		Status:     corev1.NodeStatus{Conditions: []corev1.NodeCondition{{Type: corev1.NodeReady, Status: corev1.ConditionTrue}}},
	}
}

func readyNodes(count int) (nodes []corev1.Node) {
	for i := range count {
		nodes = append(nodes, readyNode(fmt.Sprint("n", i)))
	}
	return nodes
}

// fixture applies plans to Nodes. Nothing else happens unless the test does it.
type fixture struct {
	*testing.T
	Input
	pods      []Pod
	owners    map[Workload]Owner
	obstacles map[string][]string
	holds     map[string]Hold
	started   []string
	events    []Event
	result    *Result
	// preference is what each Survey prefers.
	preference     Preference
	unreadyDaemons map[string][]string
	daemonSets     []appsv1.DaemonSet
	daemonPods     []corev1.Pod
}

func newFixture(t *testing.T, nodes []corev1.Node, maxNodes int, r Request) *fixture {
	state, _, err := Begin(nil, nodes, r)
	require.NoError(t, err)
	return &fixture{T: t, Input: Input{
		State: state, Lease: "assent-system/upgrade", Nodes: nodes, Selector: labels.SelectorFromSet(labels.Set{"pool": "db"}), MaxNodes: maxNodes, Deadline: time.Hour, Now: start, Jobs: map[types.UID]Job{},
	}}
}

// settle lets a minute pass, and plans until nothing changes.
func (f *fixture) settle() {
	f.Now = f.Now.Add(time.Minute)
	for range 40 {
		f.Survey = &Survey{Pods: f.pods, Owners: map[Workload]Owner{}, Pick: func(_, pending []string, _ int) []string { return pending }, Prefer: func([]string) Preference { return f.preference }}
		f.Survey.UnreadyDaemons = f.unreadyDaemons
		f.Survey.DaemonSets = NodesOfDaemonSets(f.Nodes, f.daemonPods, f.daemonSets)
		for _, w := range f.State.ShortWorkloads(f.pods) {
			f.Survey.Owners[w] = f.owners[w]
		}
		f.Pods = map[types.UID][]Pod{}
		for i := range f.Nodes {
			if n := &f.Nodes[i]; f.NeedsPods(n) {
				f.Pods[n.UID] = f.podsOn(n.Name)
			}
		}
		plan, err := Make(f.Input)
		require.NoError(f, err)
		f.State = plan.State
		f.Memory = plan.Memory
		f.result = plan.Result
		f.events = append(f.events, plan.Events...)
		f.Obstacles = map[types.UID][]string{}
		f.Holds = map[types.UID]Hold{}
		for _, a := range plan.Actions {
			f.carryOut(a)
		}
		if f.result != nil {
			return
		}
	}
}

func (f *fixture) podsOn(node string) (pods []Pod) {
	for _, pod := range f.pods {
		if pod.Node == node {
			pods = append(pods, pod)
		}
	}
	return pods
}

func (f *fixture) carryOut(a Action) {
	if a.Stop {
		delete(f.Jobs, a.UID)
	}
	if a.Inspect {
		f.Obstacles[a.UID] = f.obstacles[a.Node]
	}
	if hold, isHeld := f.holds[a.Node]; isHeld && a.Inspect {
		f.Holds[a.UID] = hold
	}
	if a.Write != nil {
		*f.node(a.Node) = *a.Write
	}
	if a.Start != "" {
		f.Jobs[a.UID] = Job{Kind: a.Start}
		f.started = append(f.started, fmt.Sprint(a.Start, " ", a.Node))
	}
}

func (f *fixture) node(name string) *corev1.Node {
	for i := range f.Nodes {
		if f.Nodes[i].Name == name {
			return &f.Nodes[i]
		}
	}
	f.Fatal("no node ", name)
	return nil
}

func (f *fixture) annotate(node, key string, value any) {
	text, err := json.Marshal(value)
	require.NoError(f, err)
	metav1.SetMetaDataAnnotation(&f.node(node).ObjectMeta, key, string(text))
	f.settle()
}

func (f *fixture) answerClear(node string) {
	mark := ptr.Deref(nodestate.MarkOf(f.node(node)), nodestate.Mark{})
	f.annotate(node, v1alpha1.AnnotationMaintenanceStatus, nodestate.Answer{RequestID: mark.RequestID, State: nodestate.Clear, Mode: mark.Mode})
}

func (f *fixture) endJob(node, failure string) {
	uid := f.node(node).UID
	f.Jobs[uid] = Job{Kind: f.Jobs[uid].Kind, Over: true, Failure: failure}
	f.settle()
}

func (f *fixture) requireMarked(want ...string) {
	f.Helper()
	var marked []string
	for i := range f.Nodes {
		if nodestate.MarkOf(&f.Nodes[i]) != nil {
			marked = append(marked, f.Nodes[i].Name)
		}
	}
	require.Equal(f, want, marked)
}

func TestLimit(t *testing.T) {
	for name, c := range map[string]struct {
		nodes, maxNodes int
		change          func(nodes []corev1.Node)
		skip, want      []string
	}{
		"max-nodes":                     {nodes: 8, maxNodes: 2, want: []string{"n0", "n1"}},
		"half of the pool":              {nodes: 5, maxNodes: 10, want: []string{"n0", "n1"}},
		"a pool of one":                 {nodes: 1, maxNodes: 10, want: []string{"n0"}},
		"a node that is not Ready":      {nodes: 4, maxNodes: 2, change: func(n []corev1.Node) { n[0].Status.Conditions = nil }, want: []string{"n1"}},
		"a dead node uses the limit up": {nodes: 3, maxNodes: 2, change: func(n []corev1.Node) { n[0].Status.Conditions = nil }},
		"a skipped node does not count": {nodes: 3, maxNodes: 2, change: func(n []corev1.Node) { n[0].Status.Conditions = nil }, skip: []string{"n0"}, want: []string{"n1"}},
		"a cordoned node goes first":    {nodes: 3, maxNodes: 1, change: func(n []corev1.Node) { n[2].Spec.Unschedulable = true }, want: []string{"n2"}},
	} {
		t.Run(name, func(t *testing.T) {
			nodes := readyNodes(c.nodes)
			if c.change != nil {
				c.change(nodes)
			}
			f := newFixture(t, nodes, c.maxNodes, Request{Skip: c.skip})
			f.settle()
			f.requireMarked(c.want...)
		})
	}
}

func TestMake(t *testing.T) {
	begin := func(t *testing.T, r Request, pods ...Pod) *fixture {
		f := newFixture(t, readyNodes(3), 1, r)
		f.pods = pods
		f.settle()
		return f
	}
	web := Pod{Name: "shop/web-a", UID: "a", Owner: "web", Node: "n0", Ready: true}

	t.Run("nodes that are still to come get only a notice", func(t *testing.T) {
		want := readyNodes(3)[1:]
		for i := range want {
			want[i].Annotations = map[string]string{"assent.dev/maintain": `{"stage":"pending","lease":"assent-system/upgrade"}`}
		}
		require.Equal(t, want, begin(t, Request{}).Nodes[1:])
	})
	t.Run("a held node lets the others go first", func(t *testing.T) {
		f := begin(t, Request{})
		f.annotate("n0", v1alpha1.AnnotationTurn, nodeturn.Turn{State: nodeturn.Leaving, Holders: []nodeturn.BlockingPod{{Code: "cap.full"}}})
		f.requireMarked("n0")
		f.annotate("n0", v1alpha1.AnnotationTurn, nodeturn.Turn{State: nodeturn.Leaving, Holders: []nodeturn.BlockingPod{{Code: "window.closed"}}})
		f.requireMarked("n1")
		require.False(t, f.node("n0").Spec.Unschedulable)
	})
	t.Run("no node is taken while a moved pod is Pending", func(t *testing.T) {
		pendingBefore := Pod{Name: "shop/web-z", UID: "z", Owner: "web", Pending: true}
		f := begin(t, Request{}, web, pendingBefore)
		f.pods = []Pod{{Name: "shop/web-b", UID: "b", Owner: "web", Pending: true}, pendingBefore, {UID: "c", Owner: "other", Pending: true}}
		f.answerClear("n0")
		f.endJob("n0", "")
		f.requireMarked()
		f.pods[0].Pending = false
		f.settle()
		f.requireMarked("n1")
	})
	t.Run("a pod that lands during the drain is drained too", func(t *testing.T) {
		f := begin(t, Request{}, web)
		f.answerClear("n0")
		f.pods = []Pod{{UID: "late", Node: "n0"}}
		f.endJob("n0", "")
		require.Equal(t, []string{"drain n0", "drain n0"}, f.started)
	})
	deny := func(f *fixture) {
		f.Jobs["n0"] = Job{Kind: Drain, Over: true, Failure: "exit status 1", Denial: "a webhook says no"}
		f.settle()
		f.settle()
	}
	t.Run("a denied drain is repeated on the cordoned node", func(t *testing.T) {
		f := begin(t, Request{}, web)
		f.answerClear("n0")
		for range 2 * maxDrains {
			deny(f)
			f.requireMarked("n0")
		}
		require.NotContains(t, f.started, "command n0")
		f.pods = nil
		deny(f)
		require.Contains(t, f.started, "command n0")
	})
	t.Run("a drain that is denied until the deadline leaves the node out", func(t *testing.T) {
		f := begin(t, Request{}, web)
		f.answerClear("n0")
		f.Now = f.Now.Add(time.Hour)
		deny(f)
		f.requireMarked("n1")
		require.Contains(t, f.Memory.notes["n0"].leftOut, "a webhook says no")
	})
	t.Run("any other failure of a drain fails the run", func(t *testing.T) {
		f := begin(t, Request{}, web)
		f.answerClear("n0")
		f.endJob("n0", "exit status 1")
		require.Len(t, f.result.Failures, 1)
	})
	t.Run("a pod that the drain's flags exempt may stay", func(t *testing.T) {
		f := begin(t, Request{}, web)
		f.answerClear("n0")
		f.endJob("n0", "")
		require.Equal(t, []string{"drain n0", "command n0"}, f.started)
	})
	t.Run("a pod that always comes back leaves the node out", func(t *testing.T) {
		f := begin(t, Request{}, web)
		f.answerClear("n0")
		for i := range maxDrains {
			f.pods[0].UID = types.UID(fmt.Sprint(i))
			f.endJob("n0", "")
		}
		require.NotContains(t, f.started, "command n0")
		f.requireMarked("n1")
	})
	t.Run("a replaced node is out until its successor is Ready", func(t *testing.T) {
		f := begin(t, Request{Replaces: true})
		require.Equal(t, nodestate.Permanent, nodestate.MarkOf(f.node("n0")).Mode)
		f.answerClear("n0")
		f.endJob("n0", "")
		f.requireMarked("n0")
		f.Nodes[0] = readyNode("next")
		f.Nodes[0].Status.Conditions = nil
		f.settle()
		f.requireMarked()
		f.Nodes[0] = readyNode("next")
		f.settle()
		f.requireMarked("n1")
	})
	t.Run("a node that loses the pool's label is still opened", func(t *testing.T) {
		f := begin(t, Request{})
		f.answerClear("n0")
		f.node("n0").Labels = nil
		f.endJob("n0", "")
		f.requireMarked("n1")
	})
	t.Run("the next node waits for the check", func(t *testing.T) {
		f := begin(t, Request{})
		f.HasCheck = true
		f.answerClear("n0")
		f.endJob("n0", "")
		f.endJob("n0", "exit status 1")
		f.settle()
		f.requireMarked()
		f.endJob("n0", "")
		require.Equal(t, []string{"command n0", "check n0", "check n0"}, f.started)
		f.requireMarked("n1")
	})
	t.Run("a check that never succeeds fails the run", func(t *testing.T) {
		f := begin(t, Request{})
		f.HasCheck = true
		f.answerClear("n0")
		f.endJob("n0", "")
		f.Now = f.Now.Add(time.Hour)
		f.settle()
		require.Equal(t, []string{"the check for n0 has not succeeded within 1h0m0s"}, f.result.Failures)
	})
	t.Run("a node with an obstacle is left out untouched", func(t *testing.T) {
		f := newFixture(t, readyNodes(1), 1, Request{})
		f.obstacles = map[string][]string{"n0": {"no room"}}
		f.settle()
		require.Equal(t, &Result{LeftOut: map[string]string{"n0": "no room"}}, f.result)
		require.Equal(t, readyNodes(1), f.Nodes)
	})
	t.Run("a node with an obstacle waits while another is out", func(t *testing.T) {
		f := newFixture(t, readyNodes(4), 2, Request{})
		f.obstacles = map[string][]string{"n1": {"no room"}, "n2": {"no room"}, "n3": {"no room"}}
		f.settle()
		f.requireMarked("n0")
		f.obstacles = nil
		f.answerClear("n0")
		f.endJob("n0", "")
		f.requireMarked("n1", "n2")
	})
	t.Run("the run succeeds only once the pods are back", func(t *testing.T) {
		f := newFixture(t, readyNodes(1), 1, Request{})
		f.pods = []Pod{web}
		f.settle()
		f.pods = []Pod{{Name: "shop/web-b", UID: "b", Owner: "web", Node: "elsewhere"}}
		f.answerClear("n0")
		f.endJob("n0", "")
		f.annotate("n0", v1alpha1.AnnotationMaintenanceStatus, nodestate.Answer{RequestID: markPrefix, State: nodestate.Returned})
		require.Nil(t, f.result)
		f.pods[0].Ready = true
		f.settle()
		require.Equal(t, &Result{LeftOut: map[string]string{}, Finished: true}, f.result)
		require.Empty(t, f.node("n0").Annotations)
	})
}

func TestBegin(t *testing.T) {
	month := start.AddDate(0, 1, 0)
	for name, c := range map[string]struct {
		stage   Stage
		request Request
		resumed bool
		problem string
	}{
		"the same command resumes":            {stage: Pending, request: Request{Command: "a", Now: start}, resumed: true},
		"another command is a new upgrade":    {stage: Pending, request: Request{Command: "b", Now: start}},
		"next month's run is a new upgrade":   {stage: Pending, request: Request{Command: "a", Now: month}},
		"another command while a node is out": {stage: Running, request: Request{Command: "b", Now: start}, problem: "has another --exec, and has not finished n1; end it with --cancel"},
		"next month while a node is out":      {stage: Returning, request: Request{Command: "a", Now: month}, problem: "has been idle since 2026-01-01"},
		"an unknown node to skip":             {stage: Pending, request: Request{Command: "a", Now: start, Skip: []string{"n9"}}, problem: `--skip: "n9" is not a node`},
	} {
		t.Run(name, func(t *testing.T) {
			stored := &State{Command: "a", Replaces: true, Changed: start, Members: []Member{{Name: "n0", Stage: Done}, {Name: "n1", Stage: c.stage}}}
			state, resumed, err := Begin(stored, readyNodes(2), c.request)
			if c.problem != "" {
				require.ErrorContains(t, err, c.problem)
				return
			}
			require.NoError(t, err)
			require.Equal(t, c.resumed, resumed)
			require.Equal(t, c.resumed, state.Members[0].Stage == Done)
			require.Equal(t, c.resumed, state.Replaces, "a resumed upgrade keeps its flags")
		})
	}
}

func TestPodsOf(t *testing.T) {
	controller := true
	owned := func(kind string) metav1.ObjectMeta {
		return metav1.ObjectMeta{Namespace: "shop", Name: kind, OwnerReferences: []metav1.OwnerReference{{Kind: kind, UID: "owner", Controller: &controller}}}
	}
	pods := PodsOf([]corev1.Pod{
		{ObjectMeta: owned("ReplicaSet"), Spec: corev1.PodSpec{SchedulerName: "stork"}, Status: corev1.PodStatus{Phase: corev1.PodPending}},
		{ObjectMeta: owned("DaemonSet")},
		{ObjectMeta: owned("Job"), Status: corev1.PodStatus{Phase: corev1.PodSucceeded}},
		{ObjectMeta: metav1.ObjectMeta{Annotations: map[string]string{corev1.MirrorPodAnnotationKey: "x"}}},
	})
	require.Equal(t, []Pod{{
		Name: "shop/ReplicaSet", Owner: "owner", Workload: Workload{Kind: "ReplicaSet", Namespace: "shop"}, Pending: true, Trouble: "the scheduler stork has given it no node",
	}}, pods)

	statefulPods := []v1alpha1.StatefulPod{{ObjectMeta: owned("ReplicaSet")}, {ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "db-0", UID: "db"}}}
	require.Equal(t, []Pod{{Name: "shop/db-0", UID: "db", Owner: "db"}}, WithStoppedPods(pods, statefulPods)[1:])
}

func TestTakeOverIn(t *testing.T) {
	for name, c := range map[string]struct {
		lease ForeignLease
		want  time.Duration
	}{
		"an old Lease is watched first":   {ForeignLease{Renewed: start.Add(-time.Hour), Duration: longLease}, shortLease},
		"and then taken":                  {ForeignLease{Renewed: start.Add(-time.Hour), Duration: longLease, UnchangedFor: shortLease}, 0},
		"a command may still run":         {ForeignLease{Renewed: start.Add(-time.Minute), Duration: longLease, UnchangedFor: shortLease}, MaxOutage},
		"its holder is known to be gone":  {ForeignLease{Renewed: start, Duration: longLease, UnchangedFor: shortLease, HolderEnded: true}, 0},
		"the holder's clock is far ahead": {ForeignLease{Renewed: start.Add(time.Hour), Duration: shortLease, UnchangedFor: shortLease}, 0},
	} {
		t.Run(name, func(t *testing.T) { require.Equal(t, c.want, c.lease.TakeOverIn(start)) })
	}
}
