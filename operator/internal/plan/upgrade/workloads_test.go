package upgrade

import (
	"cmp"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/model/nodestate"
)

// upgradeNode plays the operator and the command for a node that is taken and empty.
func (f *fixture) upgradeNode(node string) {
	f.answerClear(node)
	f.endJob(node, "")
	f.annotate(node, v1alpha1.AnnotationMaintenanceStatus, nodestate.Answer{RequestID: markPrefix, State: nodestate.Returned})
}

// requireResult lets the deadline pass. The run must then have failed with that text, or have finished if it is empty.
func (f *fixture) requireResult(failure string) {
	f.Helper()
	f.Now = f.Now.Add(time.Hour)
	f.settle()
	f.settle()
	require.NotNil(f, f.result)
	require.Equal(f, failure == "", f.result.Finished, f.result.Failures)
	if failure != "" {
		require.Contains(f, f.result.Failures[0], failure)
	}
}

func TestMovedWorkloads(t *testing.T) {
	web := Workload{Kind: "Deployment", Namespace: "shop", Name: "web"}
	podOn := func(node, uid string) Pod {
		return Pod{Name: "shop/" + uid, UID: types.UID(uid), Owner: "web", Workload: web, Node: node, Ready: true}
	}
	// afterFirstNode upgrades n0. Its pod gets no successor.
	afterFirstNode := func(t *testing.T, nodes int, owner Owner) *fixture {
		f := newFixture(t, readyNodes(nodes), 1, Request{})
		f.pods = []Pod{podOn("n0", "a"), podOn("n1", "b"), podOn("n2", "c")}
		f.settle()
		f.pods = f.pods[1:]
		f.owners = map[Workload]Owner{web: owner}
		f.upgradeNode("n0")
		return f
	}
	pass := func(f *fixture, d time.Duration) {
		f.Now = f.Now.Add(d)
		f.settle()
		f.settle()
	}
	refused := Owner{Replicas: new(3), Error: "failed quota: memory"}

	for name, nodes := range map[string]int{"a refused pod stops the run": 3, "a refused pod fails the run after the last node": 1} {
		t.Run(name, func(t *testing.T) {
			f := afterFirstNode(t, nodes, refused)
			pass(f, 2*time.Minute)
			require.Equal(t, []string{"command n0"}, f.started)
			require.Len(t, f.result.Failures, 1)
			require.Contains(t, f.result.Failures[0], "Deployment shop/web has 2 of 3 Ready pods: failed quota: memory")
		})
	}
	t.Run("a resumed run still waits, unless the node is skipped", func(t *testing.T) {
		f := afterFirstNode(t, 3, refused)
		f.resumeWith(Request{})
		f.requireMarked()
		f.resumeWith(Request{Skip: []string{"n0"}})
		f.requireMarked("n1")
		require.Equal(t, map[Workload]int{web: 3}, f.State.SkippedWorkloads())
	})
	t.Run("a corrected command still waits, and next month's upgrade does not", func(t *testing.T) {
		for idle, marked := range map[time.Duration][]string{time.Hour: nil, 30 * 24 * time.Hour: {"n0"}} {
			f := afterFirstNode(t, 3, refused)
			f.Now = f.Now.Add(idle)
			state, _, err := Begin(&f.State, f.Nodes, Request{Command: "corrected", Now: f.Now})
			require.NoError(t, err)
			f.State = state
			f.Memory = Memory{}
			f.settle()
			f.requireMarked(marked...)
		}
	})
	t.Run("the command waits for a successor that tolerates the cordon", func(t *testing.T) {
		f := newFixture(t, readyNodes(2), 1, Request{})
		f.pods = []Pod{podOn("n0", "a")}
		f.pods[0].ToleratesCordon = true
		f.settle()
		f.answerClear("n0")
		f.pods = []Pod{{Name: "shop/b", UID: "b", Owner: "web", Workload: web, Pending: true}}
		f.endJob("n0", "")
		require.Equal(t, []string{"drain n0"}, f.started)
		f.resumeWith(Request{})
		f.answerClear("n0")
		require.Empty(t, f.started, "a resumed run waits too")
		f.pods = []Pod{podOn("n1", "b")}
		f.settle()
		require.Equal(t, []string{"command n0"}, f.started)
	})
	t.Run("the result names what a skipped node's workload still lacks", func(t *testing.T) {
		for replicas, want := range map[int][]string{2: nil, 3: {"Deployment shop/web has 2 of 3 Ready pods"}} {
			f := afterFirstNode(t, 1, Owner{})
			f.owners[web] = Owner{Replicas: &replicas}
			f.resumeWith(Request{Skip: []string{"n0"}})
			f.requireResult("")
			require.Equal(t, want, f.result.Short)
		}
	})
	t.Run("only the last node keeps a workload", func(t *testing.T) {
		f := afterFirstNode(t, 3, Owner{})
		f.pods = append(f.pods, podOn("n0", "d"))
		f.settle()
		require.Empty(t, f.State.Members[0].Moved)
		require.Equal(t, []MovedWorkload{{Workload: web, Ready: 3, MovedBefore: true}}, f.State.Members[1].Moved)
	})
	t.Run("an owner that cannot be read holds until the deadline", func(t *testing.T) {
		f := afterFirstNode(t, 3, Owner{})
		pass(f, 30*time.Minute)
		require.Nil(t, f.result)
		pass(f, 30*time.Minute)
		require.Contains(t, f.result.Failures[0], "has 2 of 3 Ready pods")
	})
	t.Run("a successor counts once it is Ready, despite an old error", func(t *testing.T) {
		f := afterFirstNode(t, 3, refused)
		f.pods = append(f.pods, podOn("n0", "d"))
		f.pods[2].Ready = false
		pass(f, 30*time.Minute)
		f.requireMarked()
		f.pods[2].Ready = true
		f.settle()
		f.requireMarked("n1")
	})
	t.Run("a successor that stays Pending stops the run at the deadline", func(t *testing.T) {
		f := afterFirstNode(t, 3, Owner{Replicas: new(3)})
		unscheduled := corev1.PodCondition{Type: corev1.PodScheduled, Status: corev1.ConditionFalse, Message: "0/3 nodes are available."}
		read := PodsOf([]corev1.Pod{{Status: corev1.PodStatus{Conditions: []corev1.PodCondition{unscheduled}}}})[0]
		f.pods = append(f.pods, Pod{Name: "shop/d", UID: "d", Owner: "web", Workload: web, Pending: true, Trouble: read.Trouble})
		pass(f, time.Hour)
		require.Contains(t, f.result.Failures[0], "has 2 of 3 Ready pods: pod shop/d: 0/3 nodes are available;")
	})
	t.Run("the deadline holds after the last node too", func(t *testing.T) {
		f := afterFirstNode(t, 1, Owner{Replicas: new(3)})
		f.Input.Deadline = 15 * time.Second
		pass(f, 0)
		require.NotNil(t, f.result)
		require.Contains(t, f.result.Failures[0], "has 2 of 3 Ready pods")
	})
	for name, c := range map[string]struct {
		owner   Owner
		running int
		failure string
	}{
		"an evicted task that has failed":     {owner: Owner{Error: "the task has failed"}, failure: "Workflow ci/build has 0 of 2 Ready pods: the task has failed"},
		"an evicted task of unknown outcome":  {failure: "Workflow ci/build has 0 of 2 Ready pods"},
		"an evicted task that has succeeded":  {owner: Owner{Replicas: new(0)}},
		"a task that goes on with fewer pods": {running: 1, failure: "Workflow ci/build has 1 of 2 Ready pods"},
		"an evicted task that runs again":     {running: 2},
	} {
		t.Run(name, func(t *testing.T) {
			// A task's pod is no longer Ready once its first container has ended.
			step := corev1.Pod{Spec: corev1.PodSpec{NodeName: "n0", RestartPolicy: corev1.RestartPolicyNever}, Status: corev1.PodStatus{Phase: corev1.PodRunning}}
			step.Namespace = "ci"
			step.OwnerReferences = []metav1.OwnerReference{{Kind: "Workflow", Name: "build", UID: "build", Controller: new(true)}}
			f := newFixture(t, readyNodes(1), 1, Request{})
			f.pods = PodsOf([]corev1.Pod{step, step})
			f.settle()
			step.Spec.NodeName = "other"
			f.pods = PodsOf(slices.Repeat([]corev1.Pod{step}, c.running))
			f.owners = map[Workload]Owner{WorkloadOf(&step): c.owner}
			f.upgradeNode("n0")
			f.requireResult(c.failure)
		})
	}
	for name, c := range map[string]struct {
		remaining int
		owner     Owner
		failure   string
	}{
		"a successor that fails later":    {3, Owner{Replicas: new(3)}, "after the drain of n0, Deployment shop/web has 2 of 3 Ready pods"},
		"a later scale-in":                {2, Owner{Replicas: new(2)}, ""},
		"a later loss of all pods":        {0, refused, "after the drain of n0, Deployment shop/web has 0 of 3 Ready pods: failed quota"},
		"a later loss of an unread owner": {2, Owner{}, "has 2 of 3 Ready pods"},
	} {
		for _, run := range []struct {
			nodes     int
			isResumed bool
		}{{2, false}, {3, false}, {2, true}, {3, true}} {
			nodes := run.nodes
			t.Run(fmt.Sprint(name, ", with ", nodes, " nodes, resumed: ", run.isResumed), func(t *testing.T) {
				f := newFixture(t, readyNodes(nodes), 1, Request{})
				f.pods = []Pod{podOn("n0", "a"), podOn("other", "b"), podOn("other", "c")}
				f.settle()
				f.pods = append(f.pods[1:], podOn("other", "d"))
				f.upgradeNode("n0")
				f.requireMarked("n1")
				if run.isResumed {
					f.resumeWith(Request{})
				}
				f.pods[2].Ready = false
				f.pods = f.pods[:c.remaining]
				f.owners = map[Workload]Owner{web: c.owner}
				f.upgradeNode("n1")
				if nodes == 3 && c.failure == "" {
					f.upgradeNode("n2")
				}
				f.requireMarked()
				f.requireResult(c.failure)
			})
		}
	}
	for cause, change := range map[string]func(*corev1.Pod){
		"pod shop/d: it is Terminating, with the finalizers example.com/gone;": func(pod *corev1.Pod) {
			pod.DeletionTimestamp = &metav1.Time{}
			pod.Finalizers = []string{"example.com/gone"}
		},
		"pod shop/d: the scheduler stork has given it no node;": func(pod *corev1.Pod) { pod.Spec = corev1.PodSpec{SchedulerName: "stork"} },
		"pod shop/d: it is Pending on n1, and not Ready;":       func(*corev1.Pod) {},
	} {
		t.Run(cause, func(t *testing.T) {
			f := afterFirstNode(t, 3, Owner{Replicas: new(3)})
			pod := corev1.Pod{Spec: corev1.PodSpec{NodeName: "n1"}, Status: corev1.PodStatus{Phase: corev1.PodPending}}
			pod.ObjectMeta = metav1.ObjectMeta{Namespace: "shop", Name: "d", OwnerReferences: []metav1.OwnerReference{{Kind: "Deployment", Name: "web", Controller: new(true)}}}
			change(&pod)
			f.pods = append(f.pods, PodsOf([]corev1.Pod{pod})...)
			f.requireResult("has 2 of 3 Ready pods: " + cause)
		})
	}
	t.Run("a silent drain names its pods", func(t *testing.T) {
		for _, line := range []string{"", "node/n0 already cordoned"} {
			f := newFixture(t, readyNodes(1), 1, Request{})
			f.pods = []Pod{podOn("n0", "a")}
			f.settle()
			f.answerClear("n0")
			f.pods = []Pod{podOn("n0", "b")}
			f.endJob("n0", "")
			f.Jobs["n0"] = Job{Kind: Drain, LastLine: line}
			pass(f, time.Hour)
			require.Equal(t, "it waits for the drain of its other pods: shop/b; pods keep coming to the node despite its cordon", f.result.LeftOut["n0"])
		}
	})
	t.Run("a pod that never started holds no node", func(t *testing.T) {
		stuck := Pod{Name: "shop/a", UID: "a", Owner: "web", Workload: web, Node: "n0", Pending: true}
		f := newFixture(t, readyNodes(2), 1, Request{})
		f.pods = []Pod{stuck}
		f.settle()
		f.pods[0].UID = "b"
		f.pods[0].Node = "other"
		f.upgradeNode("n0")
		f.requireMarked("n1")
		f.upgradeNode("n1")
		f.requireResult("")
	})
	t.Run("a scale-in is no loss", func(t *testing.T) {
		afterFirstNode(t, 3, Owner{Replicas: new(2)}).requireMarked("n1")
	})
}

func TestAResumedRunWithoutBaselines(t *testing.T) {
	f := newFixture(t, readyNodes(2), 1, Request{})
	f.settle()
	f.upgradeNode("n0")
	f.State = f.State.WithoutBaselines()
	f.resumeWith(Request{})
	f.upgradeNode("n1")
	f.requireResult("")
	require.Len(t, f.result.Short, 1)
}

func TestARunningJobCountsWhileItsPodIsNotReady(t *testing.T) {
	pod := corev1.Pod{Spec: corev1.PodSpec{RestartPolicy: corev1.RestartPolicyNever}, Status: corev1.PodStatus{Phase: corev1.PodRunning}}
	pod.OwnerReferences = []metav1.OwnerReference{{Kind: "Job", Name: "backup", Controller: new(true)}}
	require.True(t, PodsOf([]corev1.Pod{pod})[0].Ready)
}

func TestWorkloadOf(t *testing.T) {
	for name, c := range map[string]struct {
		kind, name string
		restart    corev1.RestartPolicy
		want       Workload
	}{
		"a Deployment":    {kind: "ReplicaSet", name: "web-5d8f", want: Workload{Kind: "Deployment", Name: "web"}},
		"a ReplicaSet":    {kind: "ReplicaSet", name: "web", want: Workload{Kind: "ReplicaSet", Name: "web"}},
		"a LiStatefulSet": {kind: "StatefulPod", name: "db-0-i1", want: Workload{Kind: "LiStatefulSet", Name: "db"}},
		"a Job":           {kind: "Job", name: "backup", restart: corev1.RestartPolicyNever, want: Workload{Kind: "Job", Name: "backup"}},
		"another task":    {kind: "TaskRun", name: "build", restart: corev1.RestartPolicyNever, want: Workload{Kind: "TaskRun", Name: "build", IsTask: true}},
	} {
		t.Run(name, func(t *testing.T) {
			pod := &corev1.Pod{Spec: corev1.PodSpec{RestartPolicy: c.restart}}
			pod.Labels = map[string]string{"pod-template-hash": "5d8f", v1alpha1.LabelSet: "db"}
			pod.OwnerReferences = []metav1.OwnerReference{{Kind: c.kind, Name: c.name, Controller: new(true)}}
			require.Equal(t, c.want, WorkloadOf(pod))
		})
	}
}

func TestPreemptedWorkloads(t *testing.T) {
	podOf := func(app, uid, node string, priority int32) Pod {
		w := Workload{Kind: "Deployment", Namespace: "shop", Name: app}
		return Pod{Name: "shop/" + uid, UID: types.UID(uid), Owner: types.UID(app), Workload: w, Node: node, Ready: true, Priority: priority}
	}
	successor := podOf("web", "new", "other", 10)
	taskOf := func(name string) Pod {
		return Pod{Name: "shop/b", UID: "b", Owner: "task", Workload: Workload{Kind: "TaskRun", Namespace: "shop", Name: name, IsTask: true}, Node: "other", Ready: true}
	}
	for name, c := range map[string]struct {
		lost    Pod
		after   []Pod
		failure string
	}{
		"preempted":                   {podOf("batch", "b", "other", 0), []Pod{successor}, "Deployment shop/batch has 0 of 1 Ready pods"},
		"without a controller":        {Pod{Name: "shop/b", UID: "b", Node: "other", Ready: true}, []Pod{successor}, "Pod shop/b has 0 of 1 Ready pods"},
		"a task on another node":      {Pod{Name: "shop/b", UID: "b", Owner: "task", Workload: taskOf("build").Workload, Node: "third", Ready: true}, []Pod{successor}, ""},
		"drained with --force":        {Pod{Name: "shop/b", UID: "b", Node: "n0", Ready: true}, []Pod{podOf("web", "new", "n0", 10)}, ""},
		"a task that has ended":       {taskOf("done"), []Pod{successor}, ""},
		"a preempted task":            {taskOf("build"), []Pod{successor}, "TaskRun shop/build has 0 of 1 Ready pods"},
		"preempted, and back":         {podOf("batch", "b", "other", 0), []Pod{successor, podOf("batch", "c", "n0", 0)}, ""},
		"lost on another node":        {podOf("batch", "b", "third", 0), []Pod{successor}, ""},
		"lost with the same priority": {podOf("batch", "b", "other", 10), []Pod{successor}, ""},
	} {
		play := func(t *testing.T, interrupt func(*fixture), failure string) {
			f := newFixture(t, readyNodes(1), 1, Request{})
			f.pods = []Pod{podOf("web", "old", "n0", 10), c.lost}
			f.owners = map[Workload]Owner{taskOf("done").Workload: {Replicas: new(0)}}
			f.settle()
			f.pods = []Pod{successor}
			interrupt(f)
			f.answerClear("n0")
			f.pods = c.after[:1]
			f.endJob("n0", "")
			f.pods = c.after
			f.annotate("n0", v1alpha1.AnnotationMaintenanceStatus, nodestate.Answer{RequestID: markPrefix, State: nodestate.Returned})
			f.requireResult(failure)
		}
		t.Run(name, func(t *testing.T) { play(t, func(*fixture) {}, c.failure) })
		// A resumed run knows only where a task's pods were, so it waits for any other workload of a lower priority.
		ofResumed := map[string]string{"lost on another node": "shop/batch has 0 of 1 Ready pods"}
		t.Run(name+", resumed", func(t *testing.T) {
			play(t, func(f *fixture) { f.resumeWith(Request{}) }, cmp.Or(ofResumed[name], c.failure))
		})
	}
}
