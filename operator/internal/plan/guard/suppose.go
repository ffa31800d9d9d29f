package guard

import (
	"encoding/json"
	"maps"
	"slices"

	appsv1 "k8s.io/api/apps/v1"
	"k8s.io/apimachinery/pkg/api/equality"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/model/acmrequest"
)

// NextRevision returns a placeholder for a revision that a StatefulSet does not have yet. Only its controller knows the real name.
func NextRevision(statefulSet string) string { return statefulSet + "-next" }

// Suppose returns the stand-in as it would be after an edit of its StatefulSet. fromTheTop is true if the pods would be updated from the
// highest ordinal down, and not in the policy's order. The real stand-in then offers one pod at a time; this one has them all.
// The history has the data of its ControllerRevisions, by name.
func Suppose(standIn *v1alpha1.LiStatefulSet, live *appsv1.StatefulSet, edited *Workload, history map[string][]byte) (set *v1alpha1.LiStatefulSet, fromTheTop bool) {
	w := *edited
	s := edited.statefulSet.DeepCopy()
	s.Status.UpdateRevision = live.Status.UpdateRevision
	if !equality.Semantic.DeepEqual(s.Spec.Template, live.Spec.Template) {
		s.Status.UpdateRevision = revisionFor(s, history)
	}
	s.Status.CurrentRevision = s.Status.UpdateRevision
	w.statefulSet = s
	in := Input{Workload: &w, Set: standIn, Hold: standIn.Spec.Guards.Hold, Policy: acmrequest.PolicyLookup{Found: true}}
	return toStandIn(in, nil), UpdatesTopDown(s)
}

// revisionFor returns the revision that the controller would reuse for the StatefulSet's template, or else NextRevision.
func revisionFor(s *appsv1.StatefulSet, history map[string][]byte) string {
	for _, name := range slices.Sorted(maps.Keys(history)) {
		var then appsv1.StatefulSet
		if json.Unmarshal(history[name], &then) == nil && equality.Semantic.DeepEqual(then.Spec.Template, s.Spec.Template) {
			return name
		}
	}
	return NextRevision(s.Name)
}
