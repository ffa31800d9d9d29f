package change

import (
	"testing"

	"github.com/stretchr/testify/require"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/plugin/snapshot"
)

func editorWith(t *testing.T, o client.Object) Editor {
	scheme := runtime.NewScheme()
	require.NoError(t, appsv1.AddToScheme(scheme))
	require.NoError(t, v1alpha1.AddToScheme(scheme))
	return Editor{Client: fake.NewClientBuilder().WithScheme(scheme).WithObjects(o).Build()}
}

func TestUndo(t *testing.T) {
	name := metav1.ObjectMeta{Namespace: "shop", Name: "db", Generation: 4}
	for title, c := range map[string]struct {
		to           string
		before, want int32
	}{
		"an edit of both":     {"", 3, 3},
		"a template alone":    {"", 0, 7},
		"an earlier revision": {"db-older", 3, 7},
	} {
		t.Run(title, func(t *testing.T) {
			set := &v1alpha1.LiStatefulSet{ObjectMeta: name, Spec: v1alpha1.LiStatefulSetSpec{Replicas: new(int32(7))}}
			set.Status = v1alpha1.LiStatefulSetStatus{ObservedGeneration: 4, CurrentRevision: "db-old", UpdateRevision: "db-new", ReplicasBeforeRollout: c.before}
			e := editorWith(t, set)
			revisions := []v1alpha1.Revision{{ObjectMeta: metav1.ObjectMeta{Name: "db-old"}}, {ObjectMeta: metav1.ObjectMeta{Name: "db-older"}}}
			_, err := e.Undo(t.Context(), &snapshot.Set{LiStatefulSet: set, Revisions: revisions}, c.to)
			require.NoError(t, err)
			require.NoError(t, e.Client.Get(t.Context(), client.ObjectKeyFromObject(set), set))
			require.NotEmpty(t, set.Spec.Revision)
			require.Equal(t, c.want, *set.Spec.Replicas)
			require.Equal(t, c.want == 3, set.Annotations[v1alpha1.AnnotationConfirmReplicas] == "3@4")
		})
	}
	t.Run("a guarded StatefulSet", func(t *testing.T) {
		set := &appsv1.StatefulSet{ObjectMeta: name, Spec: appsv1.StatefulSetSpec{Replicas: new(int32(7))}}
		set.Spec.Template.Spec.Containers = []corev1.Container{{Name: "new"}}
		source := guardedSource{editorWith(t, set), &snapshot.Set{LiStatefulSet: &v1alpha1.LiStatefulSet{ObjectMeta: name}}}
		old := pastRevision{template: []byte(`{"spec":{"template":{"$patch":"replace","spec":{"containers":[{"name":"old"}]}}}}`)}
		_, err := source.rollBack(t.Context(), old, 3)
		require.NoError(t, err)
		require.NoError(t, source.Client.Get(t.Context(), client.ObjectKeyFromObject(set), set))
		require.EqualValues(t, 3, *set.Spec.Replicas)
		require.Equal(t, []corev1.Container{{Name: "old"}}, set.Spec.Template.Spec.Containers)
	})
}

func TestUndoSaysWhatItLeaves(t *testing.T) {
	step := func(s *snapshot.Set, kind v1alpha1.OperationType, cause, from, to string) {
		op := v1alpha1.Operation{Spec: v1alpha1.OperationSpec{Type: kind, Cause: cause, Instances: []v1alpha1.OperationInstance{{Pod: "db-1", RevisionFrom: from}}}}
		op.Spec.Target.Revision = to
		s.Operations = append(s.Operations, op)
	}
	canary := func(s *snapshot.Set, name string, available int32) {
		s.Spec.Canaries = append(s.Spec.Canaries, v1alpha1.Canary{Name: name, Patch: "spec: {}"})
		s.Status.Canaries = append(s.Status.Canaries, v1alpha1.CanaryStatus{Name: name, Revision: "db-" + name, Wanted: 1, Available: available})
	}
	newCanary := func(s *snapshot.Set) {
		canary(s, "bad", 0)
		step(s, v1alpha1.Deployment, v1alpha1.CauseCanary, "db-old", "db-bad")
	}
	rollout := func(s *snapshot.Set) {
		s.Status.UpdateRevision = "db-new"
		s.StatefulPods = []v1alpha1.StatefulPod{{Name: "db-1", Status: v1alpha1.StatefulPodStatus{PodRevision: "db-new"}}}
		step(s, v1alpha1.Deployment, v1alpha1.CauseRollout, "db-old", "db-new")
	}
	scaleIn := func(whenScaled v1alpha1.Retention) func(*snapshot.Set) {
		return func(s *snapshot.Set) {
			rollout(s)
			s.Status.ReplicasBeforeRollout = 9
			s.Spec.Retention = &whenScaled
		}
	}
	const pinned = `Edits of spec.template have no effect until you run: kubectl assent undo db --cancel -n shop$`
	for title, c := range map[string]struct {
		change           func(*snapshot.Set)
		to, says, pinsTo string
		canariesLeft     int
	}{
		"a broken canary": {change: newCanary, says: "^db ends the canary bad"},
		"beside a good one": {change: func(s *snapshot.Set) {
			canary(s, "good", 1)
			newCanary(s)
		}, says: "^db ends the canary bad", canariesLeft: 1},
		"with a rollout": {change: func(s *snapshot.Set) {
			rollout(s)
			newCanary(s)
		}, says: "ends the canary bad.* goes back to db-old", pinsTo: "db-old"},
		"with a revision": {change: newCanary, to: "db-old", says: "canary bad stays.*kubectl edit lss/db", pinsTo: "db-old", canariesLeft: 1},
		"a changed canary": {change: func(s *snapshot.Set) {
			canary(s, "bad", 0)
			step(s, v1alpha1.Deployment, v1alpha1.CauseCanary, "db-good", "db-bad")
		}, says: "earlier spec.canaries.*kubectl edit lss/db", canariesLeft: 1},
		"a promotion": {change: func(s *snapshot.Set) {
			rollout(s)
			s.Operations = nil
		}, says: "promoted a canary.*db-1", pinsTo: "db-old"},
		"more pods": {
			change: func(s *snapshot.Set) { step(s, v1alpha1.ScaleOut, v1alpha1.CauseEdit, "", "db-old") },
			says:   "kubectl scale lss/db --replicas=6 -n shop",
		},
		"fewer pods": {
			change: func(s *snapshot.Set) { step(s, v1alpha1.ScaleIn, v1alpha1.CauseEdit, "", "") },
			says:   "kubectl scale lss/db --replicas=8 -n shop",
		},
		"deleted PVCs":       {change: scaleIn(v1alpha1.Retention{WhenScaled: v1alpha1.RetentionDelete}), says: "new, empty volumes", pinsTo: "db-old"},
		"PVCs without reuse": {change: scaleIn(v1alpha1.Retention{Reuse: new(false)}), says: "new, empty volumes", pinsTo: "db-old"},
		"retained PVCs":      {change: scaleIn(v1alpha1.Retention{}), says: `^db goes back to [^.]*\. ` + pinned, pinsTo: "db-old"},
	} {
		t.Run(title, func(t *testing.T) {
			set := &v1alpha1.LiStatefulSet{Namespace: "shop", Name: "db", Generation: 4, Spec: v1alpha1.LiStatefulSetSpec{Replicas: new(int32(7))}}
			set.Status = v1alpha1.LiStatefulSetStatus{ObservedGeneration: 4, CurrentRevision: "db-old", UpdateRevision: "db-old"}
			s := &snapshot.Set{LiStatefulSet: set, Revisions: []v1alpha1.Revision{{Name: "db-old"}}}
			c.change(s)
			e := editorWith(t, set)
			said, err := e.Undo(t.Context(), s, c.to)
			if err != nil {
				said = err.Error()
			}
			require.Regexp(t, c.says, said)
			stored := &v1alpha1.LiStatefulSet{}
			require.NoError(t, e.Client.Get(t.Context(), client.ObjectKeyFromObject(set), stored))
			require.Equal(t, c.pinsTo, stored.Spec.Revision)
			require.Len(t, stored.Spec.Canaries, c.canariesLeft)
		})
	}
}
