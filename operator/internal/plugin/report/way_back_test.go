package report

import (
	"context"
	"errors"
	"testing"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"assent.dev/assent/operator/api/v1alpha1"
)

// refusingJoin answers Inspections for an ACM that approves everything but a replacement.
type refusingJoin struct {
	collecting
	// stop is the verdict about the old pod of a swap.
	stop string
}

func (a refusingJoin) Create(ctx context.Context, o client.Object, _ ...client.CreateOption) error {
	inspection := o.(*v1alpha1.Inspection)
	answer, isAboutSwap := map[v1alpha1.Stage]string{
		v1alpha1.StageRemove: `{"stage": "remove", "verdicts": [{"pod": "db-0", ` + a.stop + `}]}`,
		v1alpha1.StageAdd:    `{"verdicts": [{"pod": "db-0-i1", "verdict": "defer", "reasons": [{"code": "quorum.join", "ends": "repair"}]}]}`,
	}[inspection.Spec.Stage]
	if !isAboutSwap {
		return a.collecting.Create(ctx, o)
	}
	inspection.Status = v1alpha1.InspectionStatus{Result: v1alpha1.InspectionAnswered, Answer: answer}
	return nil
}

// onLocalDisk is a set with identity Index, whose one pod has its disk on the node n1.
func onLocalDisk(t *testing.T, acm client.Writer, marks map[string]string) *Reporter {
	r := withOnePod(t, acm)
	c := r.Client.(client.Client)
	set := &v1alpha1.LiStatefulSet{}
	s := &v1alpha1.StatefulPod{}
	require.NoError(t, c.Get(t.Context(), client.ObjectKey{Namespace: "shop", Name: "db"}, set))
	require.NoError(t, c.Get(t.Context(), client.ObjectKey{Namespace: "shop", Name: "db-0"}, s))
	set.Spec.Identity = v1alpha1.IdentityIndex
	s.Status.NodeBound = true
	s.Status.LocalClaims = []string{"data-db-0"}
	pod := &corev1.Pod{
		ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "db-0", UID: "db-0", Labels: s.Labels},
		Spec:       corev1.PodSpec{NodeName: "n1"},
		Status:     corev1.PodStatus{Conditions: []corev1.PodCondition{{Type: corev1.PodReady, Status: corev1.ConditionTrue}}},
	}
	pod.OwnerReferences = []metav1.OwnerReference{*metav1.NewControllerRef(s, v1alpha1.GroupVersion.WithKind("StatefulPod"))}
	node := &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: "n1", Labels: map[string]string{"pool": "old"}, Annotations: marks}}
	require.NoError(t, errors.Join(c.Update(t.Context(), set), c.Update(t.Context(), s), c.Create(t.Context(), pod), c.Create(t.Context(), node)))
	return r
}

func TestPreviewOfTheWayBack(t *testing.T) {
	const approved = `"verdict": "approve"`
	drain := func(t *testing.T, stop string, marks map[string]string) *Preview {
		preview, err := onLocalDisk(t, refusingJoin{stop: stop}, marks).PreviewDrain(t.Context(), "n1")
		require.NoError(t, err)
		return preview
	}
	retired := map[string]string{v1alpha1.AnnotationMaintenance: "permanent"}
	t.Run("a refused replacement is a note", func(t *testing.T) {
		preview := drain(t, approved, nil)
		require.Equal(t, Done, preview.Outcome)
		require.Regexp(t, "n1 goes for good: quorum.join: db-0 stays", preview.Applications[0].Notes)
	})
	t.Run("on a retired node it is the verdict", func(t *testing.T) {
		preview := drain(t, approved, retired)
		require.NotEqual(t, Done, preview.Outcome)
		require.Equal(t, "quorum.join", preview.Applications[0].Steps[0].Reasons[0].Code)
	})
	t.Run("an agent removes the member first", func(t *testing.T) {
		require.Equal(t, Done, drain(t, `"verdict": "defer", "needs": ["member.remove"]`, retired).Outcome)
	})
	t.Run("an update that names a missing PVC", func(t *testing.T) {
		r := onLocalDisk(t, collecting{}, nil)
		set, err := r.Set(t.Context(), "shop", "db")
		require.NoError(t, err)
		edited := set.DeepCopy()
		edited.Spec.Template.Raw = []byte(`{"spec": {"volumes": [{"name": "x", "persistentVolumeClaim": {"claimName": "nope"}}], "containers": [{"name": "main"}]}}`)
		preview, err := r.PreviewEdits(t.Context(), []Edit{{Set: set, Edited: edited}})
		require.NoError(t, err)
		require.Contains(t, preview.Applications[0].Steps[0].Reasons[0].Message, "PVC nope, which does not exist")
	})
	for pool, fits := range map[string]bool{"old": true, "new": false} {
		t.Run("an update for the pool "+pool, func(t *testing.T) {
			r := onLocalDisk(t, collecting{}, nil)
			set, err := r.Set(t.Context(), "shop", "db")
			require.NoError(t, err)
			edited := set.DeepCopy()
			edited.Spec.Template.Raw = []byte(`{"spec": {"nodeSelector": {"pool": "` + pool + `"}, "containers": [{"name": "main", "image": "db:2"}]}}`)
			preview, err := r.PreviewEdits(t.Context(), []Edit{{Set: set, Edited: edited}})
			require.NoError(t, err)
			step := preview.Applications[0].Steps[0]
			require.Equal(t, fits, step.Verdict == "approve", step)
			if !fits {
				require.Equal(t, "pod.unschedulable", step.Reasons[0].Code)
			}
		})
	}
}
