package guard

import (
	appsv1 "k8s.io/api/apps/v1"
	"k8s.io/apimachinery/pkg/api/equality"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/plan/question"
)

// Suppose is the stand-in as it would be after an edit of its StatefulSet. fromTheTop says that the pods would be updated from the
// highest ordinal down, and not in the policy's order. The real stand-in then offers one pod at a time; this one has them all.
func Suppose(standIn *v1alpha1.LiStatefulSet, live *appsv1.StatefulSet, edited *Workload) (set *v1alpha1.LiStatefulSet, fromTheTop bool) {
	w, s := *edited, edited.statefulSet.DeepCopy()
	s.Status.UpdateRevision = live.Status.UpdateRevision
	if !equality.Semantic.DeepEqual(s.Spec.Template, live.Spec.Template) {
		s.Status.UpdateRevision = s.Name + "-next" // the controller alone knows the name
	}
	s.Status.CurrentRevision, w.statefulSet = s.Status.UpdateRevision, s
	in := Input{Workload: &w, Set: standIn, Hold: standIn.Spec.Guards.Hold, Policy: question.PolicyLookup{Found: true}}
	return toStandIn(in, nil), FromTheTop(s)
}
