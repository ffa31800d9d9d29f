package operation

import (
	"testing"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"assent.dev/assent/operator/api/v1alpha1"
	plan "assent.dev/assent/operator/internal/plan/operation"
)

// seen is the bench's Pod as stored.
func (b *bench) seen() *corev1.Pod {
	pod := &corev1.Pod{}
	require.NoError(b, b.Get(b.Context(), client.ObjectKey{Namespace: "ns", Name: "db-0"}, pod))
	return pod
}

// needy is an application whose only Pod is to hear that it has to hand leadership over.
func (b *bench) needy() (plan.Input, plan.Plan) {
	b.makePod()
	b.s = b.stored()
	ref := plan.Ref{Operation: "op", Pod: "db-0"}
	op := v1alpha1.Operation{Spec: v1alpha1.OperationSpec{Type: v1alpha1.Deployment, Instances: []v1alpha1.OperationInstance{{Pod: "db-0"}}}}
	op.Name = "op"
	in := plan.Input{
		Operations: []v1alpha1.Operation{op}, StatefulPods: []v1alpha1.StatefulPod{*b.s}, Pods: []corev1.Pod{*b.seen()}, Now: noon,
	}
	return in, plan.Plan{LastDecisions: map[plan.Ref]plan.LastDecision{ref: {
		Verdict: "defer", Needs: []v1alpha1.Need{{Action: "leader.transfer", Subject: "db-0"}},
	}}}
}

func TestPublishPreconditions(t *testing.T) {
	t.Run("published and removed with the instance", func(t *testing.T) {
		b := newBench(t)
		in, p := b.needy()
		wait, err := b.c.publishPreconditions(t.Context(), in, p)
		require.NoError(t, err)
		require.Zero(t, wait)
		require.JSONEq(t, `[{"operation":"op","pod":"db-0","action":"leader.transfer","subject":"db-0"}]`, b.seen().Annotations[v1alpha1.AnnotationNeeds])
		in.Pods[0] = *b.seen()
		before := b.seen().ResourceVersion
		_, err = b.c.publishPreconditions(t.Context(), in, p)
		require.NoError(t, err)
		require.Equal(t, before, b.seen().ResourceVersion, "nothing is written twice")
		_, err = b.c.publishPreconditions(t.Context(), in, plan.Plan{})
		require.NoError(t, err)
		require.NotContains(t, b.seen().Annotations, v1alpha1.AnnotationNeeds)
	})

	t.Run("changed Pod is retried", func(t *testing.T) {
		b := newBench(t)
		in, p := b.needy()
		changed := b.seen()
		changed.Annotations = map[string]string{"theirs": "kept"}
		require.NoError(t, b.Update(t.Context(), changed))
		wait, err := b.c.publishPreconditions(t.Context(), in, p)
		require.NoError(t, err)
		require.Equal(t, conflictRetry, wait)
		require.NotContains(t, b.seen().Annotations, v1alpha1.AnnotationNeeds)
		in.Pods[0] = *b.seen()
		_, err = b.c.publishPreconditions(t.Context(), in, p)
		require.NoError(t, err)
		require.Equal(t, "kept", b.seen().Annotations["theirs"], "only that one annotation is touched")
		require.NoError(t, b.Delete(t.Context(), b.seen()))
		_, err = b.c.publishPreconditions(t.Context(), in, plan.Plan{LastDecisions: p.LastDecisions})
		require.NoError(t, err, "a Pod that is gone needs nothing")
	})
}
