package cause

import (
	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/plan/guard"
)

// OperatorDown is the cause of every wait while the operator does not answer. The pod is one that is to leave its node, or "".
func (f *Finder) OperatorDown(pod string) Cause {
	const message = "Assent's operator does not answer, so it is probably down. Until it runs, pods are not updated, scaled in or evicted"
	c := situation{Input: f.in, pod: pod}.cause("", message, nil)
	c.advice = advice{
		endsWhen: "the operator runs again", blind: true, stuck: true, ask: platformRunsAssent,
		ways: []way{startOperator, goAheadWithoutOperator}, details: []way{operatorPods},
	}
	return c
}

func startOperator(s situation) Way {
	const name = "assent-operator"
	namespace := s.Shell.SystemNamespace
	command := s.Shell.Kubectl(namespace, "scale", "deployment", name, "--current-replicas=0", "--replicas=2")
	right := Right{Namespace: namespace, Verb: "update", Group: "apps", Resource: "deployments", Subresource: "scale", Name: name}
	return offer("if the operator is scaled to 0, start it", command, right)
}

// goAheadWithoutOperator also deletes the stand-in, which the operator would do: its PDB goes with it.
func goAheadWithoutOperator(s situation) Way {
	if s.pod != "" {
		return deletePod(s).risks("the pod stops without an approval, so " + unchecked)
	}
	if !s.guarded() {
		return Way{}
	}
	// The status is from before the operator stopped, so it may not show a scale-in that waits.
	if s.Set.Spec.Retention != nil && !guard.IsGroup(s.Set) {
		stale := *s.Input
		stale.Operations = []*v1alpha1.Operation{{Spec: v1alpha1.OperationSpec{Type: v1alpha1.ScaleIn}}}
		s.Input = &stale
	}
	if guard.Targeted(s.Set) {
		return s.retainingPVCs(confirmAllDeletes(s)).risks(unchecked + ", since each pod may be deleted once without an approval")
	}
	return endGuard(s).then(offer("", s.kubectl("delete", "lss", s.Set.Name, "--ignore-not-found"), s.may("delete", setResource, s.Set.Name)))
}

// confirmAllDeletes is for targeted pods. They carry their hold in a label, which only the operator removes.
func confirmAllDeletes(s situation) Way {
	selector := v1alpha1.LabelSet + "=" + s.Set.Name
	command := s.kubectl("annotate", "--overwrite", "pods", "-l", selector, v1alpha1.AnnotationConfirmDeletion+"=true")
	return offer("let Kubernetes or the owner delete the pods", command, s.may("patch", "pods", ""))
}
