package simulation

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/utils/ptr"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/test/simulation/apiserver"
)

// A node with a local disk is lost and its pod is being recreated elsewhere when the node comes back.
func TestASwapIsCalledOffWhenTheOldNodeReturnsInTime(t *testing.T) {
	for _, when := range []string{"before the new one is available", "after"} {
		t.Run(when, func(t *testing.T) {
			ctx := t.Context()
			w := begin(t, 151, "default")
			w.localDisks = true
			w.create(ctx, 3, "v1")
			w.settle(ctx, t, patience)
			w.rest(ctx, t)
			claims := w.claimUIDs()
			w.power(ctx, "n1", false)
			w.taint(ctx, "n1", corev1.TaintNodeOutOfService)
			if when == "after" {
				w.until(ctx, t, "the new one", func() bool { return w.watch.readyOf("db-1-i1") })
				w.during(ctx, t, 5*time.Second, func() {})
			} else {
				for i := range machines {
					w.machineEdit(ctx, fmt.Sprintf("n%d", i), "cordoned", func(n *corev1.Node) { n.Spec.Unschedulable = true })
				}
				w.until(ctx, t, "a new one that waits for a place", func() bool { return w.pod("db-1-i1") != nil })
				w.power(ctx, "n1", true)
				w.taint(ctx, "n1", "")
				w.until(ctx, t, "the old one alone", func() bool { return w.watch.readyOf("db-1") && w.watch.statefulPod("db-1-i1") == nil })
			}
			w.mend(ctx)
			w.settle(ctx, t, patience)
			if when == "after" {
				require.Equal(t, map[string]string{"db-0": "v1", "db-1-i1": "v1", "db-2": "v1"}, w.images(), "it only goes forward")
				return
			}
			require.Equal(t, map[string]string{"db-0": "v1", "db-1": "v1", "db-2": "v1"}, w.images())
			require.Equal(t, claims["data-db-1"], w.claimUIDs()["data-db-1"], "the old one has its data")
		})
	}
}

func TestADisruptionInterruptsADeploymentThatNeverBecomesAvailable(t *testing.T) {
	ctx := t.Context()
	w := atRest(t, 161, "default", 3)
	w.roll(ctx, "broken")
	hit := ""
	w.until(ctx, t, "a broken pod", func() bool {
		for name, version := range w.images() {
			if p := w.pod(name); version == "broken" && p.Spec.NodeName != "" {
				hit = name
			}
		}
		return hit != ""
	})
	node := w.pod(hit).Spec.NodeName
	w.mark(ctx, node, "temporary")
	w.until(ctx, t, "a clear node", func() bool { return w.answer(node) == "Clear" })
	w.until(ctx, t, "the pod on another node", func() bool {
		p := w.pod(hit)
		return p != nil && p.Spec.NodeName != "" && p.Spec.NodeName != node
	})
	w.mark(ctx, node, "")
	w.roll(ctx, "v3")
	w.settle(ctx, t, patience)
	require.Equal(t, map[string]string{"db-0": "v3", "db-1": "v3", "db-2": "v3"}, w.images())
}

// Two pods of one application, of two sets, are on a node that is to be cleared: they leave one after the other.
func TestANodeWithTwoPodsOfAnApplicationIsClearedOneByOne(t *testing.T) {
	ctx := t.Context()
	w := begin(t, 171, "default")
	w.createSet(ctx, "db", 2, "v1", nil)
	w.createSet(ctx, "log", 2, "v1", nil)
	w.settle(ctx, t, patience)
	w.rest(ctx, t)
	require.Equal(t, w.pod("db-1").Spec.NodeName, w.pod("log-1").Spec.NodeName)
	w.watch.maxDown = 0
	w.mark(ctx, "n1", "temporary")
	w.until(ctx, t, "a clear node", func() bool { return w.answer("n1") == "Clear" })
	w.mark(ctx, "n1", "")
	w.settle(ctx, t, patience)
	require.Equal(t, 2, w.watch.deletions)
	require.Equal(t, 1, w.watch.maxDown)
}

// kubectl drain closes a node and evicts its pods seconds apart, and an autoscaler taints it first. Those that would wait for the node
// leave together or not at all.
func TestADrainOfANodeWithTwoPodsOfASet(t *testing.T) {
	for _, how := range []string{"cordon", "cordon, local disks", "taint", "taint, local disks"} {
		local := strings.HasSuffix(how, "local disks")
		t.Run(how, func(t *testing.T) {
			ctx := t.Context()
			w := begin(t, 175, "default")
			w.localDisks = local
			cordon := func(yes bool, nodes ...string) {
				for _, name := range nodes {
					w.machineEdit(ctx, name, fmt.Sprintf("cordoned %t", yes), func(n *corev1.Node) { n.Spec.Unschedulable = yes })
				}
			}
			others := []string{"n1", "n2", "n3", "n4", "n5", "n6", "n7"}
			cordon(true, others...)
			w.create(ctx, 2, "v1")
			w.settle(ctx, t, patience)
			cordon(false, others...)
			w.rest(ctx, t)
			w.watch.maxDown = 0

			if strings.HasPrefix(how, "cordon") {
				cordon(true, "n0")
			} else {
				w.taint(ctx, "n0", "autoscaler.example.com/disrupted")
			}
			w.evict(ctx, "db-0")
			w.during(ctx, t, 5*time.Second, func() {})
			w.evict(ctx, "db-1")
			want := 2
			if local {
				want = 0
				w.during(ctx, t, time.Minute, func() {})
			} else {
				w.until(ctx, t, "an empty node", func() bool {
					return !slices.ContainsFunc(objects[*corev1.Pod](w, podKind), func(p *corev1.Pod) bool { return p.Spec.NodeName == "n0" })
				})
			}
			w.mend(ctx)
			w.settle(ctx, t, patience)
			require.Equal(t, want, w.watch.deletions, "%s", w.Tail(60))
		})
	}
}

// Two pods of a set that wait for one node leave it at once, where the set counts them as one.
func TestANodeIsClearedOfPodsThatCountAsOne(t *testing.T) {
	for _, drain := range []*v1alpha1.TrafficDrain{nil, {}} {
		ctx := t.Context()
		w := begin(t, 177, "default")
		w.localDisks, w.careless = true, &careless{w: w, last: map[string]string{}}
		others := []string{"n1", "n2", "n3", "n4", "n5", "n6", "n7"}
		for _, name := range others {
			w.machineEdit(ctx, name, "cordoned", func(n *corev1.Node) { n.Spec.Unschedulable = true })
		}
		w.createSet(ctx, setName, 2, "v1", func(s *v1alpha1.LiStatefulSetSpec) {
			s.Disruption, s.TrafficDrain = &v1alpha1.Disruption{NodeGroup: v1alpha1.NodeGroupTogether}, drain
			s.ApplicationMaxUnavailable = ptr.To[int32](2)
		})
		w.settle(ctx, t, patience)
		w.rest(ctx, t)
		w.mark(ctx, "n0", "temporary")
		w.until(ctx, t, "a clear node", func() bool { return w.answer("n0") == "Clear" })
		require.Equal(t, 2, w.watch.deletions)
		w.mark(ctx, "n0", "")
		w.settle(ctx, t, patience)
	}
}

// Nobody knows whether a process still runs on a node that gives no answer, though it is to be retired.
func TestASilentNodeIsNoProofThoughItIsMarked(t *testing.T) {
	for _, local := range []bool{false, true} {
		ctx := t.Context()
		w := begin(t, 193, "default")
		w.localDisks = local
		w.create(ctx, 3, "v1")
		w.settle(ctx, t, patience)
		w.rest(ctx, t)
		old := w.podUIDs()["db-1"]
		w.power(ctx, "n1", false)
		w.mark(ctx, "n1", "permanent")
		w.during(ctx, t, 10*time.Minute, func() { require.Equal(t, old, w.podUIDs()["db-1"], "%s", w.Tail(40)) })
		require.Equal(t, "Waiting", w.answer("n1"))
		w.remove(ctx, "n1")
		w.until(ctx, t, "a pod on another node", func() bool { return w.watch.readyOf("db-1") || w.watch.readyOf("db-1-i1") })
		w.settle(ctx, t, patience)
	}
}

// Nobody knows whether a process still runs on a node that gives no answer.
func TestAnUnreachableNodeIsNoProof(t *testing.T) {
	for _, local := range []bool{false, true} {
		ctx := t.Context()
		w := begin(t, 191, "default")
		w.localDisks = local
		w.create(ctx, 3, "v1")
		w.settle(ctx, t, patience)
		w.rest(ctx, t)
		before := w.podUIDs()
		w.power(ctx, "n1", false)
		w.during(ctx, t, time.Hour, func() { require.Equal(t, before, w.podUIDs()) })
		require.Zero(t, w.watch.deletions)
		w.power(ctx, "n1", true)
		w.settle(ctx, t, patience)
		require.Equal(t, before, w.podUIDs())
	}
}

// A machine is replaced by one of the same name, and what told that the first one is gone stands a little longer.
func TestAPodOnANodeOfALostOnesNameIsNotForcedAway(t *testing.T) {
	ctx := t.Context()
	w := atRest(t, 195, "default", 3)
	told := false
	w.refuse = func(wr apiserver.Write) error {
		if wr.Kind == "Pod" && !told || wr.Kind == "PodIndex" && told {
			return errRefused
		}
		return nil
	}
	w.onWrite = func(wr apiserver.Write) error {
		x, ok := wr.After.(*v1alpha1.PodIndex)
		if ok && !told && len(x.Spec.Maintenance) > 0 && x.Spec.Maintenance[0].NodeGone {
			told = true
			w.addMachine(ctx, "n1", "b")
		}
		return nil
	}
	w.remove(ctx, "n1")
	w.until(ctx, t, "a new pod on the new node", func() bool { return w.watch.readyOf("db-1") })
	before := w.podUIDs()
	require.Equal(t, "n1", w.pod("db-1").Spec.NodeName)
	w.during(ctx, t, time.Minute, func() { require.Equal(t, before, w.podUIDs(), "%s", w.Tail(40)) })
	w.refuse = nil
	w.settle(ctx, t, patience)
	require.Equal(t, before, w.podUIDs())
}
