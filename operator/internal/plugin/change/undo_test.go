package change

import (
	"cmp"
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"
	"sigs.k8s.io/yaml"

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
	const (
		good = `{name: next, indices: [1], patch: good}`
		bad  = `{name: next, indices: [1], patch: bad}`
	)
	for name, c := range map[string]struct {
		// update is the revision that the spec asks for. scaler has last written the subresource scale.
		spec, previous, update, to, scaler string
		want, says                         string
	}{
		"an edit of both":     {spec: "replicas: 7", previous: "replicas: 3", update: "new", want: "replicas: 3, revision: old", says: "to old and to 3 replicas"},
		"a template alone":    {spec: "replicas: 7", previous: "replicas: 7", update: "new", want: "replicas: 7, revision: old", says: `^db goes back to [^.]*\. Edits.*--cancel -n shop$`},
		"without a record":    {spec: "replicas: 7", update: "new", want: "replicas: 7, revision: old"},
		"an earlier revision": {spec: "replicas: 7", previous: "replicas: 3", update: "new", to: "older", want: "replicas: 7, revision: older"},
		"replicas alone":      {spec: "replicas: 7", previous: "replicas: 3", want: "replicas: 3", says: "^db goes back to 3 replicas.*manifest"},
		"kubectl scale":       {spec: "replicas: 7", previous: "replicas: 9", scaler: "kubectl", want: "replicas: 9"},
		"an autoscaler":       {spec: "replicas: 7", previous: "replicas: 3", scaler: "keda", want: "replicas: 7", says: "^spec.replicas stays, since keda"},
		"a rollout beside an autoscaler": {
			spec: "replicas: 7", previous: "replicas: 3", update: "new", scaler: "kube-controller-manager", want: "replicas: 7, revision: old", says: "spec.replicas stays",
		},
		"other indices":     {spec: "replicas: 2, reservedIndices: [1], ordinals: {start: 2}", previous: "replicas: 3, firstIndex: 1", want: "replicas: 3, ordinals: {start: 1}"},
		"a new canary":      {spec: "replicas: 3, canaries: [" + bad + "]", previous: "replicas: 3", want: "replicas: 3"},
		"an edited canary":  {spec: "replicas: 3, canaries: [" + bad + "]", previous: "replicas: 3, canaries: [" + good + "]", want: "replicas: 3, canaries: [" + good + "]"},
		"a promotion":       {spec: "replicas: 3", previous: "replicas: 3, canaries: [" + good + "]", update: "new", want: "replicas: 3, revision: old, canaries: [" + good + "]"},
		"nothing":           {spec: "replicas: 3", want: "replicas: 3", says: "^no rollout of db is under way"},
		"a finished canary": {spec: "replicas: 3, canaries: [" + bad + "]", want: "replicas: 3, canaries: [" + bad + "]", says: "remove it from spec.canaries"},
		"deleted PVCs": {
			spec: "replicas: 7, retention: {whenScaled: Delete}", previous: "replicas: 9", want: "replicas: 9, retention: {whenScaled: Delete}", says: "new, empty volumes",
		},
		"PVCs without reuse": {spec: "replicas: 7, retention: {reuse: false}", previous: "replicas: 9", want: "replicas: 9, retention: {reuse: false}", says: "new, empty volumes"},
		"retained PVCs":      {spec: "replicas: 7", previous: "replicas: 9", want: "replicas: 9", says: `^db goes back to [^.]*\. Take the edit back`},
	} {
		t.Run(name, func(t *testing.T) {
			set := &v1alpha1.LiStatefulSet{Namespace: "shop", Name: "db", Generation: 4}
			set.Status = v1alpha1.LiStatefulSetStatus{ObservedGeneration: 4, CurrentRevision: "old", UpdateRevision: cmp.Or(c.update, "old")}
			require.NoError(t, yaml.UnmarshalStrict([]byte("{"+c.spec+"}"), &set.Spec))
			if c.previous != "" {
				require.NoError(t, yaml.UnmarshalStrict([]byte("{revision: old, "+c.previous+"}"), &set.Status.PreviousSpec))
			}
			e := editorWith(t, set.DeepCopy())
			if c.scaler != "" {
				set.ManagedFields = []metav1.ManagedFieldsEntry{{Manager: c.scaler, Subresource: "scale"}}
			}
			said, err := e.Undo(t.Context(), &snapshot.Set{LiStatefulSet: set, Revisions: []v1alpha1.Revision{{Name: "old"}, {Name: "older"}}}, c.to)
			if err != nil {
				said = err.Error()
			}
			require.Regexp(t, c.says, said)
			stored := &v1alpha1.LiStatefulSet{}
			require.NoError(t, e.Client.Get(t.Context(), client.ObjectKeyFromObject(set), stored))
			want := v1alpha1.LiStatefulSetSpec{}
			require.NoError(t, yaml.UnmarshalStrict([]byte("{"+c.want+"}"), &want))
			require.Equal(t, want, stored.Spec, said)
			isConfirmed := stored.Annotations[v1alpha1.AnnotationConfirmReplicas] == fmt.Sprint(*want.Replicas, "@4")
			require.Equal(t, *want.Replicas != *set.Spec.Replicas, isConfirmed)
		})
	}
	t.Run("a guarded StatefulSet", func(t *testing.T) {
		name := metav1.ObjectMeta{Namespace: "shop", Name: "db"}
		old := &pastRevision{template: []byte(`{"spec":{"template":{"$patch":"replace","spec":{"containers":[{"name":"old"}]}}}}`)}
		for want, to := range map[string]*pastRevision{"old": old, "new": nil} {
			set := &appsv1.StatefulSet{ObjectMeta: name, Spec: appsv1.StatefulSetSpec{Replicas: new(int32(7))}}
			set.Spec.Template.Spec.Containers = []corev1.Container{{Name: "new"}}
			source := guardedSource{editorWith(t, set), &snapshot.Set{LiStatefulSet: &v1alpha1.LiStatefulSet{ObjectMeta: name}}}
			_, err := source.rollBack(t.Context(), to, object{"replicas": 3})
			require.NoError(t, err)
			require.NoError(t, source.Client.Get(t.Context(), client.ObjectKeyFromObject(set), set))
			require.EqualValues(t, 3, *set.Spec.Replicas)
			require.Equal(t, []corev1.Container{{Name: want}}, set.Spec.Template.Spec.Containers)
		}
	})
}
