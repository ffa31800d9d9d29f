package cause

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/model/acmrequest"
	"assent.dev/assent/operator/internal/model/draining"
	"assent.dev/assent/operator/internal/model/podstate"
	"assent.dev/assent/operator/internal/model/spodstate"
	"assent.dev/assent/operator/internal/model/storage"
	"assent.dev/assent/operator/internal/model/waitreason"
	"assent.dev/assent/operator/internal/plan/operation"
)

// codeOfFailure has the code for each kind of Failure that does not end by itself.
var codeOfFailure = map[string]string{"scheduling": CodeUnschedulable, "image": CodeImage, "crash": CodeCrashes, "start": CodeCrashes}

// podFault returns why a pod is not available. The Pod may be nil.
func (s situation) podFault(p *v1alpha1.StatefulPod, pod *corev1.Pod) Cause {
	s.down = p
	s.livePod = pod
	if s.step != nil && s.step.State == v1alpha1.Holding {
		return s.underWayCause()
	}
	if c := moreSevere(s.faultOfNode(), s.faultOfStatus()); c.Subject != "" {
		return c
	}
	failure := spodstate.FailureOf(p, pod)
	message := cmp.Or(p.Status.Message, "not available")
	code := codeOfFailure[failure.Kind]
	switch {
	case code != "" && pod.DeletionTimestamp == nil:
		return s.newCause(code, strings.TrimPrefix(failure.Text, p.Name+": "), p.Status.Since)
	case s.step != nil && !s.takesLongToStart():
		return s.underWayCause()
	case pod == nil && s.isGuarded():
		return s.newCause(CodeMissing, message, p.Status.Since)
	case pod != nil && message == podstate.FailedProbes(pod):
		return s.newCause(CodeNotReady, p.Name+" runs, but "+message, p.Status.Since)
	}
	return s.newCause(CodeNotReady, message, p.Status.Since)
}

// faultOfNode returns the cause if the pod is down because its last node is lost, not Ready or closed. The Pod or its volumes must
// still be on that node. Otherwise it returns the zero Cause.
func (s situation) faultOfNode() Cause {
	p := &s.down.Status
	isOnNode := s.livePod != nil && s.livePod.Spec.NodeName == p.Node
	unscheduled := s.livePod != nil && s.livePod.Spec.NodeName == ""
	s.node = p.Node
	node := s.Nodes[p.Node]
	waitsForNode := unscheduled && p.NodeBound
	switch {
	case node.Lost && unscheduled && draining.CannotSwap(s.down) && len(storage.LocalPVCs(s.down)) > 0:
		return s.lostPVCsCause()
	case node.Lost && s.livePod == nil && s.hasLostSomePVCs():
		return s.lostPVCsCause()
	case node.Dead && (isOnNode || waitsForNode):
		c := s.newCause(CodeNodeUnreachable, fmt.Sprintf("%s is not Ready, so %s is down", s.node, s.pod), p.Since)
		c.advice.needsPerson = meta.IsStatusConditionTrue(p.Conditions, v1alpha1.ConditionTerminating)
		return c
	case waitsForNode && s.nodeIsClosed():
		return s.newCause(CodeNodeClosed, fmt.Sprintf("%s is cordoned or tainted, and only it can use the volumes of %s", s.node, s.pod), p.Since)
	}
	return Cause{}
}

// faultOfStatus returns the cause that the StatefulPod's conditions report, or the zero Cause.
func (s situation) faultOfStatus() Cause {
	p := &s.down.Status
	if c := meta.FindStatusCondition(p.Conditions, v1alpha1.ConditionTerminating); c != nil && c.Status == metav1.ConditionTrue {
		if s.livePod != nil && slices.Contains(s.livePod.Finalizers, operation.FinalizerGiveBack) {
			stopped := s.newCause(CodeFinalizer, s.pod+" is stopped, since give-back renames it and its PVCs", p.Since)
			stopped.advice = adviceGiveBack
			return stopped
		}
		if s.livePod != nil && len(s.livePod.Finalizers) > 0 {
			return s.newCause(CodeFinalizer, s.pod+" is deleted, and kept by the finalizer "+strings.Join(s.livePod.Finalizers, ", "), p.Since)
		}
		return s.newCause(CodeTerminating, c.Message, p.Since)
	}
	if why := spodstate.CreationRefusal(s.down); why != "" {
		return s.newCause(acmrequest.CodePodRefused, why, p.Since)
	}
	if why := spodstate.TerminatingPVCs(s.down); why != "" {
		return s.newCause(CodePVCUnusable, why, p.Since)
	}
	return Cause{}
}

// underWayCause returns the cause for an approved step without a known problem. It prefers the Operation's message, which is newer
// than the StatefulPod's while a grant is open.
func (s situation) underWayCause() Cause {
	if s.step.State == v1alpha1.Holding {
		return s.newCause(CodeNodeClosed, s.pod+" is stopped, and comes back when the node is schedulable again", s.step.Since)
	}
	message, isAboutPod := strings.CutPrefix(s.op.Status.Message, s.pod+": ")
	if !isAboutPod && s.step.Since != nil {
		unavailable := ""
		if s.down != nil {
			unavailable = cmp.Or(s.down.Status.Message, "not available")
		}
		message = strings.TrimPrefix(waitreason.ForOperation(s.op, s.step, unavailable), s.pod+": ")
	}
	c := s.newCause(CodeUnderWay, message, s.step.Since)
	if s.step.State == v1alpha1.Verifying {
		c.advice.endsWhen = podAvailable + ", usually by itself"
	}
	if isStalled(s.Set) {
		c.advice.ways = []way{takeBack}
	}
	if s.owedUndoIndex() >= 0 {
		c.advice.endsWhen = podAvailable + "; the undo of its action waits for that too"
		c.advice.ways = slices.Insert(c.advice.ways, 0, undoEarly)
	}
	return c
}
