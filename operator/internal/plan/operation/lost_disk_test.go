package operation

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/model/acmrequest"
	"assent.dev/assent/operator/internal/model/approval"
	"assent.dev/assent/operator/internal/model/copies"
	"assent.dev/assent/operator/internal/model/copies/copiestest"
	"assent.dev/assent/operator/internal/model/draining"
	"assent.dev/assent/operator/internal/model/nodestate"
	"assent.dev/assent/operator/internal/model/spodstate"
)

// onLocalDisks is a guarded set whose pods each have a node: db-0 is on n0. Karpenter has tainted the first nodes.
func onLocalDisks(t *testing.T, pods, tainted int32, change ...func(*v1alpha1.LiStatefulSetSpec)) *store {
	w := app().set("db", pods, "r1", change...)
	for i := range pods {
		w.running("db", "r1", i)
		node := corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: fmt.Sprint("n", i)}}
		if i < tainted {
			node.Spec.Taints = []corev1.Taint{{Key: karpenterTaint, Effect: corev1.TaintEffectNoSchedule}}
		}
		w.Nodes = append(w.Nodes, node)
		w.Pods[i].Spec.NodeName = node.Name
		status := &w.StatefulPods[i].Status
		status.Node, status.NodeBound, status.NodeLocal = node.Name, true, true
	}
	var err error
	w.Drainers, err = draining.ParseDrainers(nil)
	require.NoError(t, err)
	return w.guarded().replicas()
}

// replicas records that the pods have each other's data.
func (w *store) replicas() *store {
	copiestest.Replicas(copies.Cluster{StatefulPods: w.StatefulPods, Pods: w.Pods, Nodes: w.Nodes})
	return w
}

// evict adds the maintenance request and the Operation for an eviction of the pod.
func (w *store) evict(index int32) string {
	node := fmt.Sprint("n", index)
	x := w.index("db")
	x.Spec.Maintenance = append(x.Spec.Maintenance, v1alpha1.MaintenanceWish{
		Index: index, Mode: nodestate.Temporary, Cause: v1alpha1.CauseEviction, Node: node, Emptied: true,
	})
	op := w.operation(w.addOperation("db", v1alpha1.Disrupt, int64(index), "", index))
	op.Spec.Target.Node, op.Spec.Cause = node, v1alpha1.CauseEviction
	return op.Name
}

func TestLostDisk(t *testing.T) {
	loss, restart := []string{"swap remove db-0"}, []string{"disruption remove db-0"}
	cordon := func(mark string) func(*store) {
		return func(w *store) {
			w.Nodes[0].Spec = corev1.NodeSpec{Unschedulable: true}
			w.Nodes[0].Annotations = map[string]string{v1alpha1.AnnotationMaintenance: mark}
		}
	}
	for name, c := range map[string]struct {
		change    func(*store)
		losesDisk bool
	}{
		"an autoscaler's taint": {func(*store) {}, true},
		"a permanent mark":      {cordon(nodestate.Permanent), true},
		"a pod that is down":    {func(w *store) { w.fail("db-0") }, true},
		"one local PVC of several": {func(w *store) {
			w.StatefulPods[0].Status.NodeLocal, w.StatefulPods[0].Status.LocalClaims = false, []string{"wal"}
		}, true},
		"a reboot":         {cordon(nodestate.Temporary), false},
		"a network volume": {func(w *store) { w.StatefulPods[0].Status.NodeLocal = false }, false},
	} {
		t.Run(name, func(t *testing.T) {
			w := onLocalDisks(t, 3, 1)
			w.evict(0)
			c.change(w)
			p := w.step()
			require.Equal(t, restart, requested(p))
			if c.losesDisk {
				w.answerAll(approved)
				p = w.step()
				require.Empty(t, p.Grants)
				require.Equal(t, loss, requested(p))
			}
			require.Empty(t, p.Request.State.Instances[0].Counterpart)
			w.answerAll(approved)
			p = w.step()
			require.Equal(t, []string{"db-0"}, granted(p))
			require.Equal(t, v1alpha1.Disrupt, p.Grants[0].StatefulPod.Spec.Grant.Type)
			require.Equal(t, c.losesDisk, p.Grants[0].StatefulPod.Spec.Grant.LosesDisksOn == "n0")
		})
	}

	forcedGrant := func(t *testing.T, w *store, op string) *v1alpha1.Grant {
		metav1.SetMetaDataAnnotation(&w.Sets[0].ObjectMeta, v1alpha1.AnnotationBreakGlassBy, "eve")
		w.Sets[0].Annotations[v1alpha1.AnnotationBreakGlass] = `{"force": "` + op + `", "reason": "saved", "until": "2026-01-05T13:00:00Z"}`
		for _, forced := range w.step().Forced {
			w.Held = append(w.Held, approval.Tracked{Approval: forced.Approval, Phase: approval.Received})
		}
		p := w.step()
		require.Equal(t, []string{"db-0"}, granted(p))
		return p.Grants[0].StatefulPod.Spec.Grant
	}
	t.Run("a forced disruption gives the disk up", func(t *testing.T) {
		w := onLocalDisks(t, 1, 1)
		require.Equal(t, "n0", forcedGrant(t, w, w.evict(0)).LosesDisksOn)
	})
	t.Run("a forced update does not", func(t *testing.T) {
		w := onLocalDisks(t, 1, 1)
		update := w.stage("db", "r2", 0).addOperation("db", v1alpha1.Deployment, 1, "r2", 0)
		require.Empty(t, forcedGrant(t, w, update).LosesDisksOn)
	})

	t.Run("an approved restart does not cover the loss", func(t *testing.T) {
		w := onLocalDisks(t, 3, 0)
		w.evict(0)
		w.answerAll(approved)
		cordon(nodestate.Permanent)(w)
		p := w.step()
		require.Empty(t, p.Grants)
		require.Equal(t, loss, requested(p))
	})

	t.Run("a denied loss does not deny a restart", func(t *testing.T) {
		w := onLocalDisks(t, 3, 1)
		op := w.evict(0)
		w.answerAll(approved)
		require.Equal(t, loss, requested(w.step()))
		w.answerAll(refusedWith(acmrequest.Deny, "primary.stays"))
		require.Equal(t, []string{"db-0 Denied primary.stays"}, states(w.step(), w, op))
		cordon(nodestate.Temporary)(w)
		require.Equal(t, restart, requested(w.step()))
	})

	t.Run("a rule for disruptions holds the loss", func(t *testing.T) {
		w := onLocalDisks(t, 3, 1)
		op := w.evict(0)
		require.Equal(t, restart, requested(w.step()))
		w.answerAll(refusedWith(acmrequest.Deny, "team.keep"))
		require.Equal(t, []string{"db-0 Denied team.keep"}, states(w.step(), w, op))
	})

	t.Run("an update needs both approvals", func(t *testing.T) {
		w := onLocalDisks(t, 3, 1)
		require.False(t, NeedsNodes(w.Input))
		w.stage("db", "r2", 0).addOperation("db", v1alpha1.Deployment, 1, "r2", 0)
		require.True(t, NeedsNodes(w.Input))
		require.Equal(t, []string{"deployment remove db-0"}, requested(w.step()))
		w.answerAll(approved)
		p := w.step()
		require.Empty(t, p.Grants)
		require.Equal(t, loss, requested(p))
		w.answerAll(refusedWith(acmrequest.Defer, "caught_up.lagging"))
		require.Equal(t, loss, requested(w.step()))
		w.answerAll(approved)
		require.Equal(t, []string{"db-0"}, granted(w.step()))
	})
}

func TestOnlyCopy(t *testing.T) {
	t.Run("an only pod is held past its deadline", func(t *testing.T) {
		w := onLocalDisks(t, 1, 1)
		op := w.evict(0)
		w.index("db").Spec.Maintenance[0].Deadline = new(metav1.NewTime(noon))
		p := w.step()
		require.Empty(t, requested(p))
		require.Equal(t, []string{"db-0 Waiting pod.only_copy"}, states(p, w, op))
		require.Equal(t, v1alpha1.KindFinal, w.operation(op).Status.Instances[0].Reasons[0].Kind)
	})

	t.Run("a pod that is down is held while all others are", func(t *testing.T) {
		w := onLocalDisks(t, 3, 1).fail("db-0", "db-1", "db-2")
		op := w.evict(0)
		require.Equal(t, []string{"db-0 Waiting pod.only_copy"}, states(w.step(), w, op))
		require.Empty(t, w.operation(op).Status.Instances[0].Reasons[0].Kind, "another pod may recover")
	})

	t.Run("one of all approved pods stays", func(t *testing.T) {
		w := onLocalDisks(t, 3, 3, maxUnavailable("3"))
		for i := range int32(3) {
			w.evict(i)
		}
		w.answerAll(approved)
		require.Empty(t, granted(w.step()))
		w.answerAll(approved)
		require.Len(t, granted(w.step()), 2)
	})
}

func TestDoubtfulCopies(t *testing.T) {
	for pods, isAsked := range map[int32]bool{1: false, 3: true} {
		t.Run(fmt.Sprintf("a drain of one of an owner's %d pods, whose PVC is terminating", pods), func(t *testing.T) {
			w := onLocalDisks(t, pods, 0)
			w.Sets[0].Spec.Guards.Owners = &[]metav1.OwnerReference{{Kind: "Cluster"}}
			status := &w.StatefulPods[0].Status
			status.DeletedClaims = []string{"data-db-0"}
			status.Conditions = []metav1.Condition{{Type: v1alpha1.ConditionClaimsReady, Reason: spodstate.ReasonPVCsWaiting, Message: "data-db-0 is being deleted"}}
			w.evict(0)
			require.Equal(t, isAsked, len(requested(w.step())) > 0)
		})
	}
	t.Run("a member whose PVC is terminating is no copy", func(t *testing.T) {
		w := onLocalDisks(t, 2, 1)
		op := w.evict(0)
		w.StatefulPods[1].Status.DeletedClaims = []string{"data-db-1"}
		require.Equal(t, []string{"db-0 Waiting pod.only_copy"}, w.statesAfterApprovals(op))
		w.StatefulPods[1].Status.DeletedClaims = nil
		require.NotEmpty(t, requested(w.step()))
	})
}

// statesAfterApprovals lets the ACM approve both questions about a loss, and returns the states that follow.
func (w *store) statesAfterApprovals(operation string) []string {
	w.answerAll(approved)
	w.answerAll(approved)
	return states(w.step(), w, operation)
}

func TestProofOfApproval(t *testing.T) {
	for name, c := range map[string]struct {
		statement copies.Statement
		holder    string
	}{
		"it names a member":              {copies.Statement{Proven: true, Groups: [][]string{{"db-2"}}}, "db-2"},
		"it has none":                    {copies.Statement{Problem: "db-0 has a shard of its own"}, ""},
		"it names a pod that is unknown": {copies.Statement{Proven: true, Groups: [][]string{{"db-7"}}}, ""},
		"it names the pod itself":        {copies.Statement{Proven: true, Groups: [][]string{{"db-0"}}}, ""},
	} {
		t.Run(name, func(t *testing.T) {
			w := onLocalDisks(t, 3, 1)
			op := w.evict(0)
			w.answerAll(approved)
			w.answerAll(acmrequest.Decision{Verdict: acmrequest.Approve, Copies: &c.statement})
			p := w.step()
			if c.holder == "" {
				require.Equal(t, []string{"db-0 Waiting pod.only_copy"}, states(p, w, op))
				return
			}
			require.Equal(t, []string{"db-0"}, granted(p))
			holders := copies.RecordOf(p.Grants[0].StatefulPod).Present().Groups[0]
			require.Len(t, holders, 1)
			require.Equal(t, c.holder, holders[0].Pod)
		})
	}
	t.Run("a leader that has handed over may still rejoin", func(t *testing.T) {
		w := onLocalDisks(t, 3, 1)
		record := copies.RecordOf(&w.StatefulPods[0])
		record.Present().Leader = "db-0"
		record.Store(&w.StatefulPods[0].ObjectMeta)
		op := w.evict(0)
		w.Pods[0].Status.Conditions = nil
		require.Equal(t, []string{"db-0 Waiting pod.only_copy"}, w.statesAfterApprovals(op))
		require.Empty(t, w.operation(op).Status.Instances[0].Reasons[0].Kind)
	})
	t.Run("a pod that is up proves nothing", func(t *testing.T) {
		w := onLocalDisks(t, 3, 1)
		for i := range w.StatefulPods {
			delete(w.StatefulPods[i].Annotations, v1alpha1.AnnotationCopies)
		}
		op := w.evict(0)
		require.Equal(t, []string{"db-0 Waiting pod.only_copy"}, w.statesAfterApprovals(op))
		require.Contains(t, w.operation(op).Status.Instances[0].Reasons[0].Message, "checks.guard.data")
	})
}

// The StatefulPod is created in the second 100.
func TestHasNeverServed(t *testing.T) {
	at := func(second int64) metav1.Time { return metav1.Unix(second, 0) }
	// unready returns a Pod whose containers have started, and whose condition Ready is false since that second.
	unready := func(created, since int64) *corev1.Pod {
		return &corev1.Pod{ObjectMeta: metav1.ObjectMeta{CreationTimestamp: at(created)}, Status: corev1.PodStatus{
			StartTime:         new(at(created + 1)),
			Conditions:        []corev1.PodCondition{{Type: corev1.PodReady, Status: corev1.ConditionFalse, LastTransitionTime: at(since)}},
			ContainerStatuses: []corev1.ContainerStatus{{RestartCount: 3}},
		}}
	}
	for name, c := range map[string]struct {
		pvcCreated int64
		pod        *corev1.Pod
		want       bool
	}{
		"the operator has created the PVC, and the Pod is gone": {100, nil, true},
		"the first Pod has always crashed":                      {95, unready(95, 96), true},
		"the first Pod was Ready unseen":                        {95, unready(95, 99), false},
		"another Pod may have come before":                      {95, unready(99, 100), false},
		"an older PVC has no Pod":                               {99, nil, false},
	} {
		t.Run(name, func(t *testing.T) {
			pvc := &corev1.PersistentVolumeClaim{ObjectMeta: metav1.ObjectMeta{CreationTimestamp: at(c.pvcCreated)}}
			s := &v1alpha1.StatefulPod{ObjectMeta: metav1.ObjectMeta{CreationTimestamp: at(100)}}
			require.Equal(t, c.want, hasNeverServed(pvc, s, c.pod))
		})
	}
}
