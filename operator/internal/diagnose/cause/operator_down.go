package cause

import (
	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/plan/guard"
)

// OperatorDown returns the cause of every wait while the operator does not answer. pod is one that has to leave its node, or "".
func (f *Finder) OperatorDown(pod string) Cause {
	const message = "Assent's operator does not answer, so it is probably down. Until it runs, pods are not updated, scaled in or evicted"
	c := situation{Input: f.in, pod: pod}.newCause("", message, nil)
	c.advice = advice{
		endsWhen: "the operator runs again", verdictsMeaningless: true, oftenStuck: true, whomToAsk: platformRunsAssent,
		ways: []way{startOperator, goAheadWithoutOperator}, details: []way{operatorPods},
	}
	return c
}

func startOperator(s situation) Way {
	const name = "assent-operator"
	namespace := s.Shell.SystemNamespace
	command := s.Shell.Kubectl(namespace, "scale", "deployment", name, "--current-replicas=0", "--replicas=2")
	right := Right{Namespace: namespace, Verb: "update", Group: "apps", Resource: "deployments", Subresource: "scale", Name: name}
	return newWay("if the operator is scaled to 0, start it", command, right)
}

// goAheadWithoutOperator returns the command that lets a change go on while the operator is down. If that ends the guard, it also deletes
// the stand-in, as the operator would, so that the stand-in's PDB is deleted too.
func goAheadWithoutOperator(s situation) Way {
	if s.pod != "" {
		return deletePod(s).withRisk("the pod stops without an approval, so " + unchecked)
	}
	if !s.isGuarded() {
		return Way{}
	}
	// The status is from before the operator stopped, so it may not show a scale-in that waits.
	if s.Set.Spec.Retention != nil && !guard.IsGroup(s.Set) {
		stale := *s.Input
		stale.Operations = []*v1alpha1.Operation{{Spec: v1alpha1.OperationSpec{Type: v1alpha1.ScaleIn}}}
		s.Input = &stale
	}
	if guard.Targeted(s.Set) {
		return s.retainingPVCs(confirmAllDeletes(s)).withRisk(unchecked + ", since each pod may be deleted once without an approval")
	}
	return endGuard(s).followedBy(newWay("", s.kubectlCommand("delete", "lss", s.Set.Name, "--ignore-not-found"), s.rightTo("delete", setResource, s.Set.Name)))
}

// confirmAllDeletes returns the command that confirms the deletion of all targeted pods. A label blocks their deletion, and only the
// operator removes that label.
func confirmAllDeletes(s situation) Way {
	selector := v1alpha1.LabelSet + "=" + s.Set.Name
	command := s.kubectlCommand("annotate", "--overwrite", "pods", "-l", selector, v1alpha1.AnnotationConfirmDeletion+"=true")
	return newWay("let Kubernetes or the owner delete the pods", command, s.rightTo("patch", "pods", ""))
}
