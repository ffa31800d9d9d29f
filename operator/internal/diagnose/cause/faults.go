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
	"assent.dev/assent/operator/internal/diagnose/waitreason"
	"assent.dev/assent/operator/internal/model/acmrequest"
	"assent.dev/assent/operator/internal/plan/maintenance"
	"assent.dev/assent/operator/internal/plan/statefulpod"
)

// codeOfFailure has the kinds of Failure that do not pass by themselves.
var codeOfFailure = map[string]string{"scheduling": CodeUnschedulable, "image": CodeImage, "crash": CodeCrashes, "start": CodeCrashes}

// fault says why a pod is not available. The Pod may be nil.
func (s situation) fault(p *v1alpha1.StatefulPod, pod *corev1.Pod) Cause {
	s.down, s.actual = p, pod
	if s.step != nil && s.step.State == v1alpha1.Holding {
		return s.underWay()
	}
	if c := moreSevere(s.faultOfNode(), s.faultOfStatus()); c.Subject != "" {
		return c
	}
	failure, message := FailureOf(p, pod), cmp.Or(p.Status.Message, "not available")
	switch code := codeOfFailure[failure.Kind]; {
	case code != "" && pod.DeletionTimestamp == nil:
		return s.cause(code, strings.TrimPrefix(failure.Text, p.Name+": "), p.Status.Since)
	case s.step != nil:
		return s.underWay()
	case pod == nil && s.guarded():
		return s.cause(CodeMissing, message, p.Status.Since)
	}
	return s.cause(CodeNotReady, message, p.Status.Since)
}

// faultOfNode is none unless the pod depends on its last node: its Pod is there, or its volumes are.
func (s situation) faultOfNode() Cause {
	p := &s.down.Status
	there, unscheduled := s.actual != nil && s.actual.Spec.NodeName == p.Node, s.actual != nil && s.actual.Spec.NodeName == ""
	s.node = p.Node
	switch node := s.Nodes[p.Node]; {
	case node.Lost && unscheduled && maintenance.CannotSwap(s.down):
		return s.lostPVCs()
	case node.Dead && (there || unscheduled && p.NodeBound):
		c := s.cause(CodeNodeUnreachable, fmt.Sprintf("%s is not Ready, so %s is down", s.node, s.pod), p.Since)
		c.advice.person = meta.IsStatusConditionTrue(p.Conditions, v1alpha1.ConditionTerminating)
		return c
	case unscheduled && p.NodeBound && s.closed():
		return s.cause(CodeNodeClosed, fmt.Sprintf("%s is cordoned or tainted, and only it can use the volumes of %s", s.node, s.pod), p.Since)
	}
	return Cause{}
}

// faultOfStatus is what the StatefulPod's conditions report; it may be none.
func (s situation) faultOfStatus() Cause {
	p := &s.down.Status
	if c := meta.FindStatusCondition(p.Conditions, v1alpha1.ConditionTerminating); c != nil && c.Status == metav1.ConditionTrue {
		if s.actual != nil && len(s.actual.Finalizers) > 0 {
			return s.cause(CodeFinalizer, s.pod+" is deleted, and kept by the finalizer "+strings.Join(s.actual.Finalizers, ", "), p.Since)
		}
		return s.cause(CodeTerminating, c.Message, p.Since)
	}
	if why := statefulpod.Refused(s.down); why != "" {
		return s.cause(acmrequest.CodePodRefused, why, p.Since)
	}
	if why := statefulpod.TerminatingClaims(s.down); why != "" {
		return s.cause(CodePVCUnusable, why, p.Since)
	}
	return Cause{}
}

// underWay is an approved step against which nothing is known. While a grant is open, the Operation's message is newer than the StatefulPod's.
func (s situation) underWay() Cause {
	if s.step.State == v1alpha1.Holding {
		return s.cause(CodeNodeClosed, s.pod+" is stopped, and comes back when the node is open again", s.step.Since)
	}
	message, about := strings.CutPrefix(s.op.Status.Message, s.pod+": ")
	if !about && s.step.Since != nil {
		unavailable := ""
		if s.down != nil {
			unavailable = cmp.Or(s.down.Status.Message, "not available")
		}
		message = strings.TrimPrefix(waitreason.ForOperation(s.op, s.step, unavailable), s.pod+": ")
	}
	c := s.cause(CodeUnderWay, message, s.step.Since)
	if s.step.State == v1alpha1.Verifying {
		c.advice.endsWhen = podAvailable + ", usually by itself"
	}
	if stalled(s.Set) {
		c.advice.ways = []way{editSet, takeBack}
	}
	if s.owedUndo() >= 0 {
		c.advice.endsWhen = podAvailable + "; the undo of its action waits for that too"
		c.advice.ways = slices.Insert(c.advice.ways, 0, undoEarly)
	}
	return c
}
