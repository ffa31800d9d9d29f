package cause

import (
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/model/acmrequest"
	"assent.dev/assent/operator/internal/model/workload"
	"assent.dev/assent/operator/internal/plan/guard"
)

// situation is what a cause and its commands are about. A node's own wait has no set, and a set's has no pod.
type situation struct {
	*Input
	op        *v1alpha1.Operation
	step      *v1alpha1.InstanceStatus
	pod, node string
	// down and livePod are set for a pod that is not available; livePod only if its Pod exists.
	down    *v1alpha1.StatefulPod
	livePod *corev1.Pod
	// message is the Cause's message. buildWays sets it, since some ways depend on its text.
	message string
	// stepReason is the step's reason that the cause stands for, if any.
	stepReason v1alpha1.Reason
	// condition is what the pod's member reports, if the cause is that.
	condition *v1alpha1.MemberCondition
	// applicationUnwell is true if a member of the application is down, in flight or not visible to the ACM.
	applicationUnwell bool
	// unavailableBeside is set for a Ready pod whose member is down. It names a pod of the application that a fault keeps unavailable.
	unavailableBeside string
}

func (f *Finder) situationOf(pod string, step Step) situation {
	s := situation{Input: f.in, pod: pod, op: step.Operation, step: step.InstanceStatus}
	if s.op != nil {
		s.node = s.op.Spec.Target.Node
	}
	return s
}

// newCause returns a cause with the system's advice for the code. Its subject is the node, the pod or the set.
func (s situation) newCause(code, message string, since *metav1.Time) Cause {
	c := Cause{Code: code, Message: message, Since: since, advice: byCode[code], at: s}
	switch {
	case s.Set == nil, code == CodeNodeUnreachable, code == CodeNodeClosed, code == CodePVCLost:
		c.Subject = "node/" + s.node
	case s.pod != "":
		c.Subject = "pod/" + s.pod
	default:
		c.Subject = "set/" + s.Set.Name
	}
	return c
}

// causeOfReason returns the cause for one reason of a waiting step, without tracing it.
func (s situation) causeOfReason(r v1alpha1.Reason) Cause {
	c := s.newCause(r.Code, r.Message, s.step.Since)
	c.at.stepReason = r
	switch {
	case acmrequest.ByPolicy(r):
		c.Subject = "pod/" + s.pod
		c.advice = adviceForRule(r, s.step)
		if s.swapOnlyGoesForward() {
			c.advice.endsWhen = strings.TrimSuffix(c.advice.endsWhen, orCalledOff)
		}
		if s.lacksEvidenceOfProgress(r) {
			c.advice.uncertain = true
			c.advice.findOut = "whether the application makes progress"
		}
		if names := acmrequest.MembersOf(r); len(names) > 0 && awaitsMembers(s.step, r) && !c.advice.needsPerson {
			c.advice = c.advice.aboutMembers(names)
		}
	case r.Kind == v1alpha1.KindPDB, r.Kind == v1alpha1.KindSecondPDB:
		c.advice = adviceForPDB(r)
	case r.Code == CodeUnschedulable:
		c.advice = adviceNoWayBack
	case r.Code == acmrequest.CodeOnlyCopy:
		c.advice.needsPerson = r.Kind == v1alpha1.KindFinal
	case r.Code == acmrequest.CodeOwnerBusy && r.Kind == v1alpha1.KindFinal: // no second instance comes
		c.advice.needsPerson = true
		c.advice.endsWhen = "you have done what the message says"
	case r.Code == acmrequest.CodeNodeTurn && (r.Ends == v1alpha1.EndsWithRepair || r.Ends == v1alpha1.EndsWithDecision):
		c.advice = c.advice.forHeldNode(r)
	case r.Ends == v1alpha1.EndsByItself:
		c.advice.uncertain = false
	}
	if len(s.step.Needs) > 0 && s.step.State == v1alpha1.Waiting && !c.advice.needsPerson {
		c.advice.endsWhen = needsText(s.step.Needs)
	}
	return c
}

// forHeldNode returns the advice for a step that waits because another application holds its node.
func (a advice) forHeldNode(r v1alpha1.Reason) advice {
	a.endsWhen = "the other application may leave the node too"
	a.findOut = "what holds the other application"
	a.queued = false
	a.uncertain = true
	a.needsPerson = r.Ends == v1alpha1.EndsWithDecision
	if r.Subject != "" {
		a.ways = []way{func(s situation) Way { return whyHolder(s).toFindOut(a.findOut) }, callOff}
	}
	return a
}

// waitingStep returns the situation with a step of its pod that waits. It has no step if there is none.
func (s situation) waitingStep() situation {
	for _, op := range s.Operations {
		at := slices.IndexFunc(op.Status.Instances, func(i v1alpha1.InstanceStatus) bool {
			return i.Pod == s.pod && !i.State.Ended() && !i.State.InFlight()
		})
		if at >= 0 {
			return situation{Input: s.Input, pod: s.pod, op: op, step: &op.Status.Instances[at]}
		}
	}
	return situation{}
}

func (s situation) kubectlCommand(args ...string) string {
	return s.Shell.Kubectl(s.Set.Namespace, args...)
}

// workloadRef names the object that users edit, as kubectl takes it.
func (s situation) workloadRef() string {
	if s.isGuarded() {
		return guard.EditTarget(s.Set)
	}
	return "lss/" + s.Set.Name
}

// pluginSupportsKind reports whether the plugin's undo and restart know the workload's kind.
func (s situation) pluginSupportsKind() bool {
	return !s.isGuarded() || workload.FactsOf(s.Set).Kind == "StatefulSet"
}

// hasOwnPolicy reports whether a Policy of the namespace decides.
func (in *Input) hasOwnPolicy() bool { return in.decidingPolicy() != nil || in.Set.Status.PolicyObject }

// isGuarded reports whether the set stands in for a workload.
func (in *Input) isGuarded() bool { return !workload.Of(in.Set).Creates() }
