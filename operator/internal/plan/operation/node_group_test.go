package operation

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/model/nodestate"
)

func TestNodeGroup(t *testing.T) {
	t.Run("all pods leave or none", func(t *testing.T) {
		both := func(mode v1alpha1.NodeGroupMode) *store {
			w := marked(nodestate.Temporary, func(s *v1alpha1.LiStatefulSetSpec) { s.Disruption = &v1alpha1.Disruption{NodeGroup: mode} })
			x := w.index("db")
			x.Spec.Maintenance = append(x.Spec.Maintenance, v1alpha1.MaintenanceWish{Index: 1, Mode: nodestate.Temporary, Node: "n1"})
			for i := range x.Spec.Maintenance {
				x.Spec.Maintenance[i].Emptied, w.StatefulPods[i].Status.NodeBound = true, true
			}
			op := w.operation(w.leaveNode(v1alpha1.Disrupt))
			op.Spec.Instances = append(op.Spec.Instances, v1alpha1.OperationInstance{Index: 1, Pod: "db-1"})
			return w
		}
		w := both(v1alpha1.NodeGroupStrict)
		p := w.step()
		require.Empty(t, asks(p))
		require.Equal(t, []string{"db-0 Waiting cap.node_group", "db-1 Waiting cap.node_group"}, states(p, w, w.Operations[0].Name))

		w = both(v1alpha1.NodeGroupTogether)
		p = w.step()
		require.Equal(t, []string{"db-0", "db-1"}, asks(p))
		require.EqualValues(t, 2, p.Request.State.ApplicationMaxUnavailable)
		w.approve("d0", w.Operations[0].Name, "db-0").approve("d1", w.Operations[0].Name, "db-1")
		require.Equal(t, []string{"db-0", "db-1"}, granted(w.step()), "they count as one")

		w = both(v1alpha1.NodeGroupTogether).stage("db", "r2")
		rollout := w.addOperation("db", v1alpha1.Deployment, 9, "r2", 0, 1)
		w.approve("d0", rollout, "db-0").approve("d1", rollout, "db-1")
		require.Equal(t, []string{"db-0"}, granted(w.step()), "for their node, and for nothing else")
	})

	// kubectl drain closes the node and then evicts its pods one after another.
	t.Run("first evicted pod waits for the others", func(t *testing.T) {
		disruption := func(d v1alpha1.Disruption) func(*store) {
			return func(w *store) { w.Sets[0].Spec.Disruption = &d }
		}
		for name, c := range map[string]struct {
			edit func(*store)
			want string
		}{
			"both would wait for the node":       {func(*store) {}, "db-0 Waiting cap.node_group"},
			"both may be down":                   {func(w *store) { maxUnavailable("2")(&w.Sets[0].Spec) }, "db-0 Waiting acm.not_asked"},
			"they count as one":                  {disruption(v1alpha1.Disruption{NodeGroup: v1alpha1.NodeGroupTogether}), "db-0 Waiting acm.not_asked"},
			"this one alone: the node is open":   {func(w *store) { w.index("db").Spec.Maintenance[0].Emptied = false }, "db-0 Waiting acm.not_asked"},
			"they come back elsewhere":           {disruption(v1alpha1.Disruption{Return: v1alpha1.ReturnAnyNode}), "db-0 Waiting acm.not_asked"},
			"the other's data can be used there": {func(w *store) { w.statefulPod("db-1").Status.NodeBound = false }, "db-0 Waiting acm.not_asked"},
			"the other is on another node":       {func(w *store) { w.statefulPod("db-1").Status.Node = "n2" }, "db-0 Waiting acm.not_asked"},
			"the other is on its way elsewhere":  {func(w *store) { w.statefulPod("db-1").Spec.AvoidNodes = []string{"n1"} }, "db-0 Waiting acm.not_asked"},
			"the other is not wanted":            {func(w *store) { w.stage("db", "", 1) }, "db-0 Waiting acm.not_asked"},
		} {
			w := marked(nodestate.Temporary)
			w.index("db").Spec.Maintenance[0].Cause, w.index("db").Spec.Maintenance[0].Emptied = v1alpha1.CauseEviction, true
			w.statefulPod("db-0").Status.NodeBound, w.statefulPod("db-1").Status.NodeBound = true, true
			op := w.leaveNode(v1alpha1.Disrupt)
			c.edit(w)
			require.Equal(t, []string{c.want}, states(w.step(), w, op), name)
		}
	})

	t.Run("one denial holds all", func(t *testing.T) {
		w := marked(nodestate.Temporary, maxUnavailable("2"))
		x := w.index("db")
		x.Spec.Maintenance = append(x.Spec.Maintenance, v1alpha1.MaintenanceWish{Index: 1, Mode: nodestate.Temporary, Node: "n1"})
		name := w.leaveNode(v1alpha1.Disrupt)
		op := w.operation(name)
		op.Spec.Instances = append(op.Spec.Instances, v1alpha1.OperationInstance{Index: 1, Pod: "db-1"})
		p := w.step()
		require.Equal(t, []string{"db-0", "db-1"}, asks(p))
		w.LastDecisions[Ref{name, "db-1"}] = LastDecision{
			Stage: v1alpha1.StageRemove, Verdict: "deny", Key: p.About[Ref{name, "db-1"}].Key, RetryAt: w.Now.Add(time.Minute), Reasons: []v1alpha1.Reason{{Code: "db.no"}},
		}
		p = w.step()
		require.Equal(t, []string{"db-0 Waiting node.denied", "db-1 Denied db.no"}, states(p, w, name))
	})
}
