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
	// down and actual are set for a pod that is not available; actual only if its Pod exists.
	down    *v1alpha1.StatefulPod
	actual  *corev1.Pod
	message string
	// given is the step's reason that the cause stands for, if any.
	given v1alpha1.Reason
	// unwell: a member of the application is down, in flight or out of sight.
	unwell bool
}

func (f *Finder) about(pod string, step Step) situation {
	s := situation{Input: f.in, pod: pod, op: step.Operation, step: step.InstanceStatus}
	if s.op != nil {
		s.node = s.op.Spec.Target.Node
	}
	return s
}

func (s situation) cause(code, message string, since *metav1.Time) Cause {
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

// reason is one reason of a waiting step, taken at its word.
func (s situation) reason(r v1alpha1.Reason) Cause {
	c := s.cause(r.Code, r.Message, s.step.Since)
	if c.at.given = r; acmrequest.ByPolicy(r) {
		c.Subject = "pod/" + s.pod
	}
	switch {
	case r.Kind == v1alpha1.KindPDB, r.Kind == v1alpha1.KindSecondPDB:
		c.advice = pdbBlocks
	case acmrequest.SystemCode(r) == acmrequest.CodeOnlyCopy:
		c.advice.person = r.Kind == v1alpha1.KindFinal
	case !acmrequest.ByPolicy(r):
	case r.Kind == v1alpha1.KindFloor:
		c.advice = floor
		c.advice.person = s.step.State == v1alpha1.Denied
		c.advice.follows = aboutHealth(r.Code)
	case acmrequest.ProtectsData(r) && len(s.step.Needs) == 0:
		c.advice = byDataRisk[r.Code]
		c.advice.person = c.advice.person || s.step.State == v1alpha1.Denied
	case r.Code == redisNotOnDisk:
		c.advice = byDataRisk[acmrequest.CodeNotOnDisk]
		c.advice.person = true
	case r.Kind == v1alpha1.KindFinal, r.Code == onlyPodHeld:
		c.advice = final
	case s.step.State == v1alpha1.Denied:
		c.advice = denied
		c.advice.follows = aboutHealth(r.Code)
	case aboutHealth(r.Code) && strings.HasSuffix(r.Code, ".settling"):
		c.advice = settling
	case catchesUp[r.Code]:
		c.advice = catchingUp
	default:
		c.advice = deferred
		c.advice.follows, c.advice.inLine = aboutHealth(r.Code), goesLast[r.Code]
	}
	if len(s.step.Needs) > 0 && s.step.State == v1alpha1.Waiting {
		c.advice.endsWhen = needsText(s.step.Needs)
	}
	return c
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

func (s situation) kubectl(args ...string) string { return s.Shell.Kubectl(s.Set.Namespace, args...) }

// workload names the object that users edit, as kubectl takes it.
func (s situation) workload() string {
	if s.guarded() {
		return guard.Edited(s.Set)
	}
	return "lss/" + s.Set.Name
}

// supported says whether the plugin's undo and restart know the workload's kind.
func (s situation) supported() bool {
	return !s.guarded() || workload.FactsOf(s.Set).Kind == "StatefulSet"
}

// ownPolicy says whether a Policy of the namespace decides.
func (in *Input) ownPolicy() bool { return in.decidingPolicy() != nil || in.Set.Status.PolicyObject }

// guarded says whether the set stands in for a workload.
func (in *Input) guarded() bool { return !workload.Of(in.Set).Creates() }
