//go:build integration

package chain

import (
	"fmt"
	"math"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/model/acmrequest"
	acmv1 "assent.dev/assent/proto/acm/v1"
)

// onNodes is a set of two blocks. The nodes first and second each have two pods of each block, and the node small has only db-3.
// One pod may be down, and the ACM approves as many steps as a test allows.
func onNodes(t *testing.T) *driven {
	t.Helper()
	t.Parallel()
	s := newScale(t, 2*v1alpha1.BlockSize)
	for _, name := range []string{"n2", "first", "second", "small"} {
		require.NoError(t, s.Create(t.Context(), readyNode(name)))
	}
	for index := range s.pods {
		pod := &corev1.Pod{}
		require.NoError(t, s.Get(t.Context(), types.NamespacedName{Namespace: scaled.Namespace, Name: v1alpha1.PodName("db", index, 0)}, pod))
		pod.Spec.NodeName = nodeOfIndex(index)
		require.NoError(t, s.Update(t.Context(), pod))
	}
	d := drive(t, s)
	d.acm.evaluate = func(q acmrequest.Question, _ *acmv1.Instance) acmrequest.Decision {
		if d.allow == 0 || len(q.State.Caps[0].Taken) > 0 {
			return deferred(acmrequest.CodeCapFull, "no more may be down")
		}
		d.allow--
		return acmrequest.Decision{Verdict: acmrequest.Approve}
	}
	return d
}

func nodeOfIndex(index int32) string {
	switch {
	case index == 3:
		return "small"
	case index%128 == 10:
		return "first"
	case index%128 == 20:
		return "second"
	}
	return fmt.Sprint("n", 1+index%2)
}

// mark asks all pods to leave the node, and returns when their steps wait for the ACM.
func (d *driven) mark(name string) {
	node := &corev1.Node{}
	require.NoError(d, d.Get(d.Context(), types.NamespacedName{Name: name}, node))
	node.Spec.Unschedulable = true
	metav1.SetMetaDataAnnotation(&node.ObjectMeta, v1alpha1.AnnotationMaintenance, "temporary")
	require.NoError(d, d.Update(d.Context(), node))
	d.pass(20 * time.Second)
}

// finishDrains approves every step that the cap allows, and returns when so many pods have left.
func (d *driven) finishDrains(pods int) {
	d.allow = math.MaxInt
	d.acm.notified = true
	d.until("the end of the drains", func() bool { return len(d.deleted) == pods })
}

func (d *driven) lastRequest() *acmv1.EvaluateRequest {
	return d.acm.questions[len(d.acm.questions)-1].State
}

func TestADrainOfALargeSetReadsOnlyThePodsThatLeave(t *testing.T) {
	d := onNodes(t)
	d.mark("first")
	require.Len(t, d.lastRequest().Pods, 4+2, "a request names the pods that leave, and one more for each block")
	d.mark("second")
	require.Len(t, d.lastRequest().Pods, 8+2)

	asked := len(d.acm.questions)
	d.finishDrains(8)
	named := 0
	for _, q := range d.acm.questions[asked:] {
		named += len(q.State.Pods)
	}
	require.Less(t, named, 2*int(d.pods), "in %d requests", len(d.acm.questions)-asked)
	require.ElementsMatch(t, []string{"db-10", "db-138", "db-266", "db-394", "db-20", "db-148", "db-276", "db-404"}, d.deleted)
}

func TestAPodThatFailsBesideADrainStopsItsNextStep(t *testing.T) {
	d := onNodes(t)
	d.mark("first")
	d.allow = 1
	d.acm.notified = true
	d.until("a question", func() bool { return d.acm.pending != nil })
	require.Less(t, len(d.lastRequest().Pods), 10)
	d.acm.deliver()
	d.setReady("db-3", corev1.ConditionFalse)
	d.pass(5 * time.Second)
	require.Zero(t, d.allow)
	require.Empty(t, d.deleted, "the approval was given without knowing of db-3")

	d.setReady("db-3", corev1.ConditionTrue)
	d.finishDrains(4)
}

func TestAWatchThatIsStuckDoesNotHideAFailedPodBesideADrain(t *testing.T) {
	d := onNodes(t)
	d.mark("first")
	d.stuck = true
	d.setReady("db-3", corev1.ConditionFalse)
	d.pass(5 * time.Second)
	d.allow = 3
	live := d.counting(func() { d.pass(20 * time.Second) })
	require.Positive(t, live["listed live"], "without an echo the Pods are listed")
	require.Empty(t, d.deleted)
}

func TestAnIdlePodOnALostNodeCountsAsDown(t *testing.T) {
	for name, start := range map[string]func(*driven){
		"in a drain": func(d *driven) { d.mark("first") },
		"in a rollout": func(d *driven) {
			d.acm.evaluate = d.highestFirst()
			d.roll()
		},
	} {
		t.Run(name, func(t *testing.T) {
			d := onNodes(t)
			start(d)
			lost := &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: "small"}}
			require.NoError(t, d.Delete(t.Context(), lost))
			// The cache shows the loss, but no controller has reacted to it yet.
			require.NoError(t, d.cache.store(lost).Delete(lost))
			d.events = nil
			d.acm.notified = true
			asked := len(d.acm.questions)
			d.until("a question", func() bool { return len(d.acm.questions) > asked })
			require.Equal(t, []string{"db/3"}, d.lastRequest().Caps[0].Taken)
		})
	}
}
