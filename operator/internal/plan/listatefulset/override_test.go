package listatefulset

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/cli-utils/pkg/kstatus/status"

	"assent.dev/assent/operator/api/v1alpha1"
)

func TestAnOverrideIsShownUntilItRunsOut(t *testing.T) {
	w := set("db", 1, "a").settle()
	require.Nil(t, meta.FindStatusCondition(w.Set.Status.Conditions, v1alpha1.ConditionOverrideActive), "there never was one")
	overridden := func(text string) *world {
		w.Set.Annotations = map[string]string{v1alpha1.AnnotationBreakGlass: text, v1alpha1.AnnotationBreakGlassBy: "ann"}
		return w.store(Make(w.Input))
	}
	overridden(`{"checks":["quorum"],"indices":[1,0],"reason":"two members are lost","until":"2026-01-05T13:00:00Z"}`)
	requireCondition(t, w.Set.Status, v1alpha1.ConditionOverrideActive, metav1.ConditionTrue,
		"ann skips quorum for 0-1 until 2026-01-05 13:00:00 UTC: two members are lost")
	require.Equal(t, "ann", w.Set.Status.Override.By)
	p := Make(w.Input)
	require.Equal(t, noon.Add(time.Hour), p.RequeueAt)

	w.Now = p.RequeueAt
	w.store(Make(w.Input))
	requireCondition(t, w.Set.Status, v1alpha1.ConditionOverrideActive, metav1.ConditionFalse, "the override of ann expired at 2026-01-05 13:00:00 UTC")
	require.Nil(t, w.Set.Status.Override)

	overridden(`{"force":"db-0-dep-4","reason":"x"}`)
	requireCondition(t, w.Set.Status, v1alpha1.ConditionOverrideActive, metav1.ConditionFalse, "until")
	const force = `{"force":"db-0-dep-4","reason":"x","until":"2026-01-05T14:00:00Z"}`
	overridden(force)
	requireCondition(t, w.Set.Status, v1alpha1.ConditionOverrideActive, metav1.ConditionFalse, `the set has no Operation "db-0-dep-4", and none is open`)
	require.Nil(t, w.Set.Status.Override)
	w.Operations = []v1alpha1.Operation{operation("db-0-dep-4", v1alpha1.Deployment, "db-0", v1alpha1.Waiting, "quorum.majority", "x")}
	overridden(`{"checks":["quorom"],"reason":"x","until":"2026-01-05T14:00:00Z"}`)
	requireCondition(t, w.Set.Status, v1alpha1.ConditionOverrideActive, metav1.ConditionTrue, "no pod waits for quorom now; they wait for quorum.majority")
	overridden(force)
	requireCondition(t, w.Set.Status, v1alpha1.ConditionOverrideActive, metav1.ConditionTrue, "ann forces Operation db-0-dep-4 until")
	w.Set.Annotations = nil
	requireCondition(t, Make(w.Input).Status, v1alpha1.ConditionOverrideActive, metav1.ConditionFalse, "there is no override")
}

// What tools that wait for a set make of it, by their own rules.
func TestToolsThatKnowKstatusUnderstandTheSet(t *testing.T) {
	deferred := operation("db-0-dep-1", v1alpha1.Deployment, "db-1", v1alpha1.Waiting, "quorum.majority", "x")
	denied := operation("db-0-dep-1", v1alpha1.Deployment, "db-1", v1alpha1.Denied, "team.freeze", "x")
	acting := operation("db-0-dep-2", v1alpha1.Deployment, "db-2", v1alpha1.Acting, "", "x")
	for name, c := range map[string]struct {
		change func(*world)
		want   status.Status
	}{
		"settled":                     {func(*world) {}, status.CurrentStatus},
		"edited and not seen":         {func(w *world) { w.Set.Generation++ }, status.InProgressStatus},
		"deferred":                    {func(w *world) { w.Operations = []v1alpha1.Operation{deferred} }, status.InProgressStatus},
		"denied while others proceed": {func(w *world) { w.Operations = []v1alpha1.Operation{denied, acting} }, status.FailedStatus},
		"a pod is down": {func(w *world) {
			w.StatefulPods[0].Status.Available, w.StatefulPods[0].Status.Since = false, &metav1.Time{Time: noon}
		}, status.InProgressStatus},
		"a pod is down for too long": {func(w *world) {
			w.Set.Spec.ProgressDeadlineSeconds, w.StatefulPods[0].Status.Available = ptr.To(int32(1)), false
		}, status.FailedStatus},
		"a broken template": {func(w *world) { w.Set.Spec.Template.Raw = []byte(`{}`) }, status.FailedStatus},
	} {
		w := set("db", 3, "a").settle()
		seen := w.Set.Generation
		c.change(w)
		if w.Set.Generation == seen {
			w.Set.Status = Make(w.Input).Status
		}
		object, err := runtime.DefaultUnstructuredConverter.ToUnstructured(w.Set)
		require.NoError(t, err)
		result, err := status.Compute(&unstructured.Unstructured{Object: object})
		require.NoError(t, err)
		require.Equal(t, c.want, result.Status, "%s: %s", name, result.Message)
	}
}
