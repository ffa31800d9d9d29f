package operation

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/model/approval"
	"assent.dev/assent/operator/internal/model/nodestate"
)

// closeAll cordons the nodes n1 and n2, in the minute in which the Operations were created.
func (w *store) closeAll() {
	w.Nodes = nil
	for _, name := range []string{"n1", "n2"} {
		w.Nodes = append(w.Nodes, corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: name}, Spec: corev1.NodeSpec{Unschedulable: true}})
	}
	for i := range w.Operations {
		w.Operations[i].CreationTimestamp.Time = w.Now
	}
}

func (w *store) open(node int) { w.Nodes[node].Spec.Unschedulable = false }

func TestPlacement(t *testing.T) {
	t.Run("no stop while all nodes are closed", func(t *testing.T) {
		for name, c := range map[string]struct {
			mode, kind string
			change     []func(*v1alpha1.LiStatefulSetSpec)
		}{
			"maintenance":                         {nodestate.Temporary, string(v1alpha1.Disrupt), nil},
			"a move for good, the old one first":  {nodestate.Permanent, string(v1alpha1.SwapPods), []func(*v1alpha1.LiStatefulSetSpec){fixedNames}},
			"it is taken out of service first":    {nodestate.Temporary, string(v1alpha1.Disrupt), []func(*v1alpha1.LiStatefulSetSpec){leavesService}},
			"its set lets it come back elsewhere": {nodestate.Temporary, string(v1alpha1.Disrupt), []func(*v1alpha1.LiStatefulSetSpec){anyNode}},
		} {
			t.Run(name, func(t *testing.T) {
				w := marked(c.mode, c.change...)
				uid := w.pod("db-0").UID
				l := follow(t, w, w.leaveNode(v1alpha1.OperationType(c.kind)))
				w.closeAll()
				l.turns(100)
				require.Equal(t, uid, w.pod("db-0").UID)
				require.False(t, w.statefulPod("db-0").Spec.OutOfService)
				op := w.operation(l.op)
				require.Equal(t, "node.no_place", op.Status.Reason)
				require.Contains(t, op.Status.Message, "db-0: all other nodes are cordoned, tainted or marked; it stays until one is open")
				p := Make(w.Input)
				require.Empty(t, asks(p), "the ACM is free to let others go")
				require.Empty(t, p.Request.State.Holding)

				w.open(1)
				l.turns(12)
				require.True(t, w.operation(l.op).Ended(), "%v", l.said)
			})
		}
	})

	t.Run("forced Operation does not wait", func(t *testing.T) {
		w := marked(nodestate.Temporary)
		op := w.leaveNode(v1alpha1.Disrupt)
		w.closeAll()
		w.step()
		require.Equal(t, "node.no_place", w.operation(op).Status.Reason)
		w.Sets[0].Annotations = map[string]string{
			v1alpha1.AnnotationBreakGlass:   `{"force": "` + op + `", "reason": "the disk burns", "until": "2026-01-05T13:00:00Z"}`,
			v1alpha1.AnnotationBreakGlassBy: "eve",
		}
		p := w.step()
		require.Len(t, p.Forced, 1)
		w.Held = append(w.Held, approval.Tracked{Approval: p.Forced[0].Approval, Phase: approval.Received})
		require.Len(t, w.step().Grants, 1)
	})

	// Its node is closed: what comes back cannot come back there.
	t.Run("rollout waits on a draining node", func(t *testing.T) {
		w := marked(nodestate.Temporary)
		w.index("db").Spec.Maintenance[0].Emptied = true
		w.stage("db", "r2")
		uid := w.pod("db-0").UID
		l := follow(t, w, w.addOperation("db", v1alpha1.Deployment, 1, "r2", 0))
		w.closeAll()
		l.turns(20)
		require.Equal(t, uid, w.pod("db-0").UID)
		require.Equal(t, "node.no_place", w.operation(l.op).Status.Reason)
		w.open(1)
		l.turns(8)
		require.True(t, w.operation(l.op).Ended(), "%v", l.said)

		w = marked(nodestate.Temporary)
		w.index("db").Spec.Maintenance[0].Emptied = true
		w.stage("db", "r2").pod("db-0").Status.Conditions[0].Status = corev1.ConditionFalse
		w.approve("d1", w.addOperation("db", v1alpha1.Deployment, 1, "r2", 0), "db-0")
		w.closeAll()
		require.Len(t, w.step().Grants, 1, "a repair does not wait")
	})
}

func leavesService(s *v1alpha1.LiStatefulSetSpec) { s.TrafficDrain = &v1alpha1.TrafficDrain{} }

func anyNode(s *v1alpha1.LiStatefulSetSpec) {
	s.Disruption = &v1alpha1.Disruption{Return: v1alpha1.ReturnAnyNode}
}

func TestHasPlace(t *testing.T) {
	taint := func(w *store) {
		w.Nodes[1].Spec = corev1.NodeSpec{Taints: []corev1.Taint{{Key: "karpenter.sh/disrupted", Effect: corev1.TaintEffectNoSchedule}}}
	}
	for name, c := range map[string]struct {
		change func(*store)
		waits  bool
	}{
		"all are cordoned":     {func(*store) {}, true},
		"the other is tainted": {taint, true},
		"the taint is tolerated": {func(w *store) {
			taint(w)
			w.pod("db-0").Spec.Tolerations = []corev1.Toleration{{Key: "karpenter.sh/disrupted", Operator: corev1.TolerationOpExists}}
		}, false},
		"the pod does not select the open node": {func(w *store) {
			pool := map[string]string{"pool": "db"}
			w.Nodes[0].Labels, w.Nodes[1].Labels, w.pod("db-0").Spec.NodeSelector = pool, pool, pool
			w.Nodes = append(w.Nodes, corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: "n3"}})
		}, true},
		"another node is open":           {func(w *store) { w.open(1) }, false},
		"its own node is open":           {func(w *store) { w.open(0) }, false},
		"there is no other node":         {func(w *store) { w.Nodes = w.Nodes[:1] }, false},
		"there is no node":               {func(w *store) { w.Nodes = nil }, false},
		"the pod is down":                {func(w *store) { w.pod("db-0").Status.Conditions[0].Status = corev1.ConditionFalse }, false},
		"the wait is nearly over":        {func(w *store) { w.Now = w.Now.Add(openNodeWait - time.Second) }, true},
		"only a Pending Pod gets a node": {func(w *store) { w.Now = w.Now.Add(openNodeWait) }, false},
	} {
		t.Run(name, func(t *testing.T) {
			w := marked(nodestate.Temporary)
			op := w.leaveNode(v1alpha1.Disrupt)
			w.closeAll()
			c.change(w)
			p := w.step()
			if !c.waits {
				require.Equal(t, []string{"db-0"}, asks(p))
				return
			}
			require.Equal(t, []string{"db-0 Waiting node.no_place"}, states(p, w, op))
			require.Equal(t, w.Now.Add(openNodeRetry), p.Wake)
		})
	}

	t.Run("a rollout that began long before the drain", func(t *testing.T) {
		w := marked(nodestate.Temporary)
		w.index("db").Spec.Maintenance[0].Emptied = true
		op := w.stage("db", "r2").addOperation("db", v1alpha1.Deployment, 2, "r2", 0)
		w.leaveNode(v1alpha1.Disrupt)
		w.closeAll()
		w.operation(op).CreationTimestamp.Time = w.Now.Add(-time.Hour)
		require.Empty(t, asks(w.step()))
	})
}
