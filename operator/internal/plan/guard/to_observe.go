package guard

import (
	"cmp"

	"assent.dev/assent/operator/api/v1alpha1"
)

// onlyLabel plans for an observed workload whose stand-in is stored. The ACM finds the pods by their labels. They get no
// StatefulPods, so the chain has nothing that it could open an Operation for, or delete.
func onlyLabel(in Input, members []member) Plan {
	var p Plan
	labelMembers(in, members, &p)
	p.StatefulPods = nil
	refused := ""
	if p.addsMembers() {
		refused = cmp.Or(in.PodsRefused, in.Set.Spec.Guards.Refused)
	}
	switch g := in.Set.Spec.Guards; {
	case refused != g.Refused:
		p = Plan{StandIn: in.Set.DeepCopy()}
		p.StandIn.Spec.Guards.Refused = refused
	case refused != "", g.Problem != "":
		p.Again = problemRetry
	case len(members) < in.Workload.expectedPods():
		p.Again = podRetry
	}
	return p
}

// annotate keeps AnnotationObserved true. Whoever else writes it has ended the guard for a moment, which is told.
func annotate(in Input, p *Plan) {
	w := in.Workload
	if w == nil || w.GroupVersionKind() != StatefulSetKind || w.GetDeletionTimestamp() != nil {
		return
	}
	have, want := w.GetAnnotations()[v1alpha1.AnnotationObserved], ""
	if w.Observed() && w.labeled() {
		want = w.Policy()
	}
	if have == want {
		return
	}
	if p.Annotation = &want; w.labeled() && have == w.Policy() {
		p.Ended = cmp.Or(p.Ended, left(in, "the annotation "+v1alpha1.AnnotationObserved+" freed its pods for a moment, and is removed"))
	}
}
