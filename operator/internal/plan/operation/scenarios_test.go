package operation

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/utils/ptr"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/model/approval"
	"assent.dev/assent/operator/internal/model/nodestate"
	"assent.dev/assent/operator/internal/model/spodstate"
	acmv1 "assent.dev/assent/proto/acm/v1"
)

// scenario follows one Operation: whoever is asked approves, and StatefulPods follow their spec.
type scenario struct {
	t *testing.T
	*store
	op string
	// refuses names stages that are not approved; stays names pods that never become available.
	refuses map[v1alpha1.Stage]bool
	stays   map[string]bool
	next    int
	// said is where the Operation's first instance stood, each once.
	said []string
}

func follow(t *testing.T, w *store, op string) *scenario {
	return &scenario{t: t, store: w, op: op, refuses: map[v1alpha1.Stage]bool{}, stays: map[string]bool{}}
}

// turn plans, approves what is asked, and lets the StatefulPods follow their specs, each once.
func (l *scenario) turn() {
	p := l.step()
	s := l.operation(l.op).Status.Instances[0]
	if line := fmt.Sprintf("%s %s", s.Stage, s.State); len(l.said) == 0 || l.said[len(l.said)-1] != line {
		l.said = append(l.said, line)
	}
	for _, i := range p.Request.State.Instances {
		about, asked := p.About[Ref{i.Operation, i.Pod}]
		if !asked || l.refuses[v1alpha1.Stage(i.Stage.Code())] {
			continue
		}
		l.next++
		l.Held = append(l.Held, approval.Tracked{Phase: approval.Received, Approval: approval.Approval{
			Decision: fmt.Sprintf("d%d", l.next), Application: l.Application, Policy: p.Request.Policy, ACM: p.Request.ACM,
			Operation: i.Operation, Type: v1alpha1.OperationType(i.Type.Code()), Stage: v1alpha1.Stage(i.Stage.Code()), Set: i.Set, Pod: i.Pod,
			Index: i.Index, Incarnation: i.Incarnation, PodUID: about.PodUID, PodDown: about.Down, At: l.Now, Deadline: l.Now.Add(30 * time.Second),
		}})
	}
	for i := range l.StatefulPods {
		l.comply(&l.StatefulPods[i])
	}
	l.Now = l.Now.Add(time.Second)
}

// comply does what the statefulpod controller and the kubelets do about one StatefulPod.
func (l *scenario) comply(s *v1alpha1.StatefulPod) {
	g := s.Spec.Grant
	pod := l.pod(s.Name)
	open := g != nil && g.Replacement == "" && s.Status.Finished != g.Decision
	if open && l.held(g.Decision) != nil {
		l.held(g.Decision).Phase = approval.Acted
	}
	switch {
	case open && g.Stage == v1alpha1.StageRelease:
		s.Status.Acted, s.Status.Finished = g.Decision, g.Decision
		return
	case open && g.Stage == v1alpha1.StageDrain && pod != nil:
		pod.Status.Conditions = append(pod.Status.Conditions, corev1.PodCondition{Type: v1alpha1.GateInService, Status: corev1.ConditionFalse})
		pod.Status.Conditions[0].Status = corev1.ConditionFalse
		s.Status.Acted, s.Status.Finished = g.Decision, g.Decision
		return
	case open && g.Stage == v1alpha1.StageUpdate:
		pod.Labels[v1alpha1.LabelRevision] = s.Spec.Revision
	case open && g.Stage == v1alpha1.StageRemove && pod != nil && string(pod.UID) == g.PodUID:
		l.stop(s.Name)
		return
	}
	if s.Spec.State == v1alpha1.Stopped {
		return
	}
	if pod == nil {
		l.start(s.Name, s.Spec.Revision)
		pod = l.pod(s.Name)
		pod.Spec.ReadinessGates = []corev1.PodReadinessGate{{ConditionType: v1alpha1.GateInService}}
	}
	ready := !l.stays[s.Name] && !s.Spec.OutOfService
	pod.Status.Conditions[0].Status = corev1.ConditionFalse
	if !ready {
		return
	}
	pod.Status.Conditions = []corev1.PodCondition{{Type: corev1.PodReady, Status: corev1.ConditionTrue}}
	s.Status.Available, s.Status.EverAvailable, s.Status.PodUID = true, true, string(pod.UID)
	if open {
		s.Status.Acted, s.Status.Finished = g.Decision, g.Decision
	}
}

func (l *scenario) turns(n int) *scenario {
	for range n {
		l.turn()
	}
	return l
}

// marked is a set of three whose first pod is on a node that is under maintenance.
func marked(mode string, change ...func(*v1alpha1.LiStatefulSetSpec)) *store {
	w := app().set("db", 3, "r1", change...).running("db", "r1", 0, 1, 2)
	w.index("db").Spec.Maintenance = []v1alpha1.MaintenanceWish{{Index: 0, Mode: mode, Cause: "maintenance", Node: "n1"}}
	for i := range w.StatefulPods {
		w.StatefulPods[i].Status.Node = "n1"
		w.Pods[i].Spec.NodeName = "n1"
		w.Pods[i].Spec.ReadinessGates = []corev1.PodReadinessGate{{ConditionType: v1alpha1.GateInService}}
	}
	return w
}

func (w *store) unmark() { w.index("db").Spec.Maintenance = nil }

func (w *store) leaveNode(t v1alpha1.OperationType) string {
	op := w.addOperation("db", t, 1, "", 0)
	o := w.operation(op)
	o.Spec.Target, o.Spec.Cause = v1alpha1.Target{Node: "n1"}, "maintenance"
	if t == v1alpha1.SwapPods {
		o.Spec.Target.Revision, o.Spec.Instances[0].Replacement = "r1", 1
	}
	return op
}

func names(w *store) []string {
	var list []string
	for i := range w.StatefulPods {
		list = append(list, fmt.Sprintf("%s %s", w.StatefulPods[i].Name, w.StatefulPods[i].Spec.State))
	}
	slices.Sort(list)
	return list
}

func TestDisruption(t *testing.T) {
	t.Run("moves the pod unless its data is local", func(t *testing.T) {
		w := marked(nodestate.Temporary)
		l := follow(t, w, w.leaveNode(v1alpha1.Disrupt)).turns(3)
		require.Equal(t, []string{"n1"}, w.statefulPod("db-0").Spec.AvoidNodes)
		w.unmark()
		l.turns(4)
		require.Equal(t, []string{"remove Waiting", "remove Verifying", "remove Succeeded"}, l.said)
		require.Empty(t, w.statefulPod("db-0").Spec.AvoidNodes, "once it is back it may go wherever there is room")

		w = marked(nodestate.Temporary)
		w.statefulPod("db-0").Status.NodeBound = true
		l = follow(t, w, w.leaveNode(v1alpha1.Disrupt)).turns(6)
		require.Equal(t, []string{"remove Waiting", "remove Holding"}, l.said)
		require.Nil(t, w.pod("db-0"))
		require.Equal(t, "n1", w.statefulPod("db-0").Spec.Node)
		w.unmark()
		l.turns(4)
		require.Equal(t, []string{"remove Waiting", "remove Holding", "remove Succeeded"}, l.said)
		require.NotNil(t, w.pod("db-0"))
		require.Empty(t, w.statefulPod("db-0").Spec.Node)
	})

	// An operator that may not read volumes takes them as bound to the node. The node may be gone.
	t.Run("pod returns where its volumes are usable", func(t *testing.T) {
		for mode, node := range map[v1alpha1.ReturnMode]string{"": "", v1alpha1.ReturnAuto: "", v1alpha1.ReturnSameNode: "n1"} {
			w := marked(nodestate.Temporary, func(s *v1alpha1.LiStatefulSetSpec) { s.Disruption = &v1alpha1.Disruption{Return: mode} })
			w.statefulPod("db-0").Status.NodeBound = true
			l := follow(t, w, w.leaveNode(v1alpha1.Disrupt)).turns(6)
			require.Equal(t, v1alpha1.Stopped, w.statefulPod("db-0").Spec.State)
			l.stays["db-0"] = true
			w.unmark()
			l.turns(4)
			require.Equal(t, v1alpha1.Running, w.statefulPod("db-0").Spec.State)
			require.Equal(t, node, w.statefulPod("db-0").Spec.Node, "%q", mode)
		}
	})

	t.Run("canceled before the act", func(t *testing.T) {
		w := marked(nodestate.Temporary)
		l := follow(t, w, w.leaveNode(v1alpha1.Disrupt))
		l.refuses[v1alpha1.StageRemove] = true
		uid := w.pod("db-0").UID
		l.turns(2)
		w.unmark()
		l.turns(1)
		require.Equal(t, []string{"remove Waiting", "remove Withdrawn"}, l.said)
		require.Equal(t, uid, w.pod("db-0").UID)
	})

	t.Run("supersedes a stuck update", func(t *testing.T) {
		w := marked(nodestate.Temporary)
		w.unmark()
		w.stage("db", "r2", 0)
		dep := follow(t, w, w.addOperation("db", v1alpha1.Deployment, 1, "r2", 0))
		dep.stays["db-0"] = true
		dep.turns(5)
		require.Equal(t, "remove Verifying", dep.said[len(dep.said)-1])
		w.statefulPod("db-0").Status.NodeBound = true
		w.index("db").Spec.Maintenance = []v1alpha1.MaintenanceWish{{Index: 0, Mode: nodestate.Temporary, Node: "n1"}}
		dis := w.leaveNode(v1alpha1.Disrupt)
		dep.turns(4)
		require.Equal(t, v1alpha1.Holding, w.operation(dis).Status.Instances[0].State, "%v", w.operation(dis).Status)
		require.Equal(t, "remove Waiting", dep.said[len(dep.said)-1], "it goes on after the maintenance")
		w.unmark()
		dep.stays = map[string]bool{}
		dep.turns(6)
		require.True(t, w.operation(dis).Ended())
		require.True(t, w.operation(dep.op).Ended())
		require.Equal(t, "r2", w.pod("db-0").Labels[v1alpha1.LabelRevision])
	})
}

func TestSwap(t *testing.T) {
	t.Run("adds first and then removes", func(t *testing.T) {
		w := marked(nodestate.Permanent)
		l := follow(t, w, w.leaveNode(v1alpha1.SwapPods))
		l.refuses[v1alpha1.StageRemove] = true
		l.turns(8)
		require.Equal(t, []string{"add Waiting", "add Granted", "remove Waiting"}, l.said)
		require.Equal(t, []string{"db-0 Running", "db-0-i1 Running", "db-1 Running", "db-2 Running"}, names(w))
		require.Equal(t, []string{"n1"}, w.statefulPod("db-0-i1").Spec.AvoidNodes)
		w.unmark() // too late: both are there, and it only goes forward
		l.turns(1)
		require.Equal(t, "remove Waiting", l.said[len(l.said)-1])
		l.refuses[v1alpha1.StageRemove] = false
		l.turns(6)
		require.Equal(t, []string{"db-0-i1 Running", "db-1 Running", "db-2 Running"}, names(w))
		require.Equal(t, "remove Succeeded", l.said[len(l.said)-1])
	})

	t.Run("keeps the old pod while the replacement has no Pod", func(t *testing.T) {
		w := marked(nodestate.Permanent)
		l := follow(t, w, w.leaveNode(v1alpha1.SwapPods))
		l.refuses[v1alpha1.StageRemove] = true
		l.turns(8)
		l.stop("db-0-i1")
		require.Empty(t, l.step().About)
		require.Contains(t, w.operation(l.op).Status.Message, "the replacement db-0-i1 has no Pod")
		l.refuses[v1alpha1.StageRemove] = false
		l.turns(8)
		require.Equal(t, "remove Succeeded", l.said[len(l.said)-1])
	})

	t.Run("canceled before the replacement is available", func(t *testing.T) {
		for name, c := range map[string]struct {
			change []func(*v1alpha1.LiStatefulSetSpec)
			turns  int
		}{
			"add first":                         {nil, 5},
			"remove first, before the new":      {[]func(*v1alpha1.LiStatefulSetSpec){fixedNames}, 3},
			"remove first, the new one pending": {[]func(*v1alpha1.LiStatefulSetSpec){fixedNames}, 8},
		} {
			w := marked(nodestate.Permanent, c.change...)
			l := follow(t, w, w.leaveNode(v1alpha1.SwapPods))
			l.stays["db-0-i1"] = true
			l.turns(c.turns)
			w.unmark()
			l.turns(10)
			require.Equal(t, []string{"db-0 Running", "db-1 Running", "db-2 Running"}, names(w), name)
			require.NotNil(t, w.pod("db-0"), name)
			require.True(t, w.operation(l.op).Ended(), "%s: %v", name, l.said)
			require.False(t, spodstate.HasOpenGrant(w.statefulPod("db-0")), name)
		}
	})

	// Its image may be broken: who mends it must not wait for the swap.
	t.Run("canceled while the old pod stays down", func(t *testing.T) {
		w := marked(nodestate.Permanent, fixedNames)
		l := follow(t, w, w.leaveNode(v1alpha1.SwapPods)).turns(3)
		l.stays["db-0"] = true
		w.unmark()
		l.turns(8)
		require.NotNil(t, w.pod("db-0"), "it is put back")
		require.Equal(t, corev1.ConditionFalse, w.pod("db-0").Status.Conditions[0].Status)
		require.Equal(t, "remove Withdrawn", l.said[len(l.said)-1], "%v", l.said)
	})

	t.Run("fixed name removes first and keeps the PVCs", func(t *testing.T) {
		w := marked(nodestate.Permanent, fixedNames)
		l := follow(t, w, w.leaveNode(v1alpha1.SwapPods)).turns(12)
		require.Equal(t, []string{"db-0-i1 Running", "db-1 Running", "db-2 Running"}, names(w))
		require.Equal(t, "remove Waiting", l.said[0])
		require.Contains(t, l.said, "add Waiting")
		s := w.statefulPod("db-0-i1")
		require.Equal(t, "db-0", s.Spec.ClaimsFrom)
		require.Equal(t, "db-0", s.Spec.Hostname)
	})

	// Its volumes are to go with it, and somebody deleted a PVC: they would be gone as soon as the old pod lets go of them.
	t.Run("waits while volumes would be lost", func(t *testing.T) {
		terminating := metav1.Condition{Type: v1alpha1.ConditionClaimsReady, Status: metav1.ConditionFalse, Reason: "Waiting", Message: "PVC data-db-0 is being deleted"}
		for volumes, leaves := range map[v1alpha1.SwapVolumes]bool{v1alpha1.Reattach: false, v1alpha1.Recreate: true} {
			w := marked(nodestate.Permanent, fixedNames, func(s *v1alpha1.LiStatefulSetSpec) { s.Swap = &v1alpha1.Swap{Volumes: volumes} })
			w.statefulPod("db-0").Status.Conditions = []metav1.Condition{terminating}
			l := follow(t, w, w.leaveNode(v1alpha1.SwapPods)).turns(12)
			require.Equal(t, leaves, w.pod("db-0") == nil, volumes)
			if !leaves {
				require.Equal(t, "claim.deleted", w.operation(l.op).Status.Instances[0].Reasons[0].Code)
			}
		}
	})

	t.Run("open swaps are limited", func(t *testing.T) {
		w := marked(nodestate.Permanent)
		x := w.index("db")
		x.Spec.Maintenance = append(x.Spec.Maintenance, v1alpha1.MaintenanceWish{Index: 1, Mode: nodestate.Permanent, Cause: "maintenance", Node: "n1"})
		op := w.operation(w.leaveNode(v1alpha1.SwapPods))
		op.Spec.Instances = append(op.Spec.Instances, v1alpha1.OperationInstance{Index: 1, Pod: "db-1", Replacement: 1})
		require.Equal(t, []string{"db-0-i1"}, asks(w.step()))
		require.Equal(t, []string{"db-0 Waiting acm.not_asked", "db-1 Waiting cap.swaps"}, states(w.step(), w, op.Name))
	})
}

func fixedNames(s *v1alpha1.LiStatefulSetSpec) {
	s.Identity, s.Swap = v1alpha1.IdentityIndex, &v1alpha1.Swap{Order: v1alpha1.RemoveFirst, Volumes: v1alpha1.Reattach}
}

func TestStages(t *testing.T) {
	t.Run("PVC deletion needs its own approval", func(t *testing.T) {
		deletes := func(s *v1alpha1.LiStatefulSetSpec) {
			s.Retention = &v1alpha1.Retention{WhenScaled: v1alpha1.RetentionDelete}
		}
		w := app().set("db", 3, "r1", deletes).running("db", "r1", 0, 1, 2)
		w.statefulPod("db-2").Spec.Claims = []v1alpha1.VolumeClaimTemplate{{Name: "data"}}
		w.stage("db", "", 2)
		l := follow(t, w, w.addOperation("db", v1alpha1.ScaleIn, 1, "", 2))
		l.refuses[v1alpha1.StageRelease] = true
		l.turns(5)
		require.Equal(t, []string{"remove Waiting", "release Waiting"}, l.said)
		require.NotNil(t, w.statefulPod("db-2"), "its PVCs are all there")
		require.Empty(t, Make(w.Input).Request.State.Instances[0].DecisionId)

		back := *l
		l.refuses[v1alpha1.StageRelease] = false
		l.turns(5)
		require.Nil(t, w.statefulPod("db-2"))
		require.Equal(t, "release Succeeded", l.said[len(l.said)-1], "%v", back.said)
	})

	t.Run("out of service before the stop", func(t *testing.T) {
		leavesService := func(s *v1alpha1.LiStatefulSetSpec) {
			s.TrafficDrain = &v1alpha1.TrafficDrain{TimeoutSeconds: ptr.To[int32](5)}
		}
		w := marked(nodestate.Temporary, leavesService)
		w.unmark()
		w.stage("db", "r2", 0)
		l := follow(t, w, w.addOperation("db", v1alpha1.Deployment, 1, "r2", 0))
		l.refuses[v1alpha1.StageRemove] = true
		l.turns(4)
		require.Equal(t, []string{"drain Waiting", "remove Waiting"}, l.said)
		require.True(t, w.statefulPod("db-0").Spec.OutOfService)
		q := Make(w.Input).Request.State.Instances
		require.True(t, q[0].OutOfService)
		require.Empty(t, Make(w.Input).Grants)
		l.refuses[v1alpha1.StageDrain] = true
		l.turns(6)
		require.False(t, w.statefulPod("db-0").Spec.OutOfService, "it waited too long")
		require.Equal(t, "drain Waiting", l.said[len(l.said)-1])
		l.refuses = map[v1alpha1.Stage]bool{}
		l.turns(8)
		require.Equal(t, "r2", w.pod("db-0").Labels[v1alpha1.LabelRevision])
		require.Equal(t, "remove Succeeded", l.said[len(l.said)-1])
		require.False(t, w.statefulPod("db-0").Spec.OutOfService)
	})

	t.Run("in-place update falls back to replacement", func(t *testing.T) {
		w := app().set("db", 1, "r1", func(s *v1alpha1.LiStatefulSetSpec) { s.Update = v1alpha1.UpdateInPlaceIfPossible }).running("db", "r1", 0)
		for _, v := range []string{"r1", "r2"} {
			w.Revisions = append(w.Revisions, v1alpha1.Revision{
				ObjectMeta: metav1.ObjectMeta{Name: v},
				Spec:       v1alpha1.RevisionSpec{Template: runtime.RawExtension{Raw: fmt.Appendf(nil, `{"spec":{"containers":[{"name":"db","image":"db:%s"}]}}`, v)}},
			})
		}
		w.stage("db", "r2")
		uid := w.pod("db-0").UID
		l := follow(t, w, w.addOperation("db", v1alpha1.Deployment, 1, "r2", 0)).turns(4)
		require.Equal(t, []string{"update Waiting", "update Succeeded"}, l.said)
		require.Equal(t, uid, w.pod("db-0").UID)

		w.stage("db", "r1")
		l = follow(t, w, w.addOperation("db", v1alpha1.Deployment, 2, "r1", 0))
		l.turn()
		l.step() // granted
		w.statefulPod("db-0").Status.Impossible = w.statefulPod("db-0").Spec.Grant.Decision
		l.turns(6)
		require.NotEqual(t, uid, w.pod("db-0").UID)
		require.Equal(t, "remove Succeeded", l.said[len(l.said)-1])
	})
}

func TestForcedOperation(t *testing.T) {
	w := app().set("db", 3, "r1").running("db", "r1", 0, 1, 2).stage("db", "r2")
	op := w.addOperation("db", v1alpha1.Deployment, 1, "r2", 0, 1, 2)
	w.Sets[0].Annotations = map[string]string{
		v1alpha1.AnnotationBreakGlass:   `{"force": "` + op + `", "indices": [1, 2], "reason": "night", "until": "2026-01-05T13:00:00Z"}`,
		v1alpha1.AnnotationBreakGlassBy: "eve",
	}
	p := w.step()
	require.Len(t, p.Forced, 2)
	for _, f := range p.Forced {
		require.Equal(t, "eve", f.Override.By)
		w.Held = append(w.Held, approval.Tracked{Approval: f.Approval, Phase: approval.Received})
	}
	require.Equal(t, []string{"db-1"}, granted(w.step()), "one at a time: the hard cap stands")
	q := Make(w.Input).Request
	require.Len(t, q.State.Forced, 1)
	require.Equal(t, "db-1", q.State.Forced[0].Pod)
	w.Now = w.Now.Add(2 * time.Hour)
	require.Empty(t, Make(w.Input).Forced, "it has run out")
}

func TestRestoreNeedsApproval(t *testing.T) {
	w := app().set("db", 1, "r1").running("db", "r1", 0).stop("db-0")
	w.operation(w.addOperation("db", v1alpha1.ScaleOut, 1, "r1", 0)).Spec.Cause = v1alpha1.CauseRestore
	op := w.Operations[0].Name
	p := w.step()
	require.Equal(t, []string{"db-0"}, asks(p))
	require.Equal(t, acmv1.Stage_STAGE_ADD, p.Request.State.Instances[0].Stage)
	w.approve("d0", op, "db-0")
	require.Equal(t, []string{"db-0"}, granted(w.step()))
	w.act("db-0").step()
	require.Equal(t, v1alpha1.Succeeded, w.operation(op).Status.Instances[0].State)
}
