package statefulpod

import (
	"fmt"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/model/approval"
	"assent.dev/assent/operator/internal/model/inplace"
)

// awaitsAct says whether the Pod is exactly the one that an open grant is about, and is not yet as granted.
func awaitsAct(in Input) bool {
	g := inHand(in.StatefulPod)
	return Removing(g) && g.PodUID == string(in.Pod.UID) && EvidenceOf(in.StatefulPod, in.Pod) == NotActed
}

// act does to the Pod what the grant allows.
func act(in Input, p *Plan) {
	switch in.StatefulPod.Spec.Grant.Stage {
	case v1alpha1.StageDrain:
		if under(in, p, TakeOutOfService) {
			p.Pod = withGate(in.Pod, corev1.ConditionFalse, in.Now)
		}
	case v1alpha1.StageUpdate:
		update(in, p)
	default:
		if in.StatefulPod.Spec.Grant.Rebuild != "" {
			onlyAbandon(in, p)
			return
		}
		if under(in, p, DeletePod) && comesBack(in.StatefulPod) && !in.Operated {
			if why := toClaims(in).waits; why != "" { // it was seen too late for whoever approved
				p.Verb, p.Decision = Nothing, ""
				p.wait(why)
			}
		}
	}
}

// onlyAbandon is for the grant of a rebuild, under which only planRebuild deletes the Pod.
func onlyAbandon(in Input, p *Plan) {
	if under(in, p, DeletePod) {
		p.Verb, p.Decision = Nothing, ""
	}
}

// comesBack says whether the Pod that the grant takes away is made again, with the same volumes.
func comesBack(spod *v1alpha1.StatefulPod) bool {
	t := spod.Spec.Grant.Type
	return t == v1alpha1.Deployment || t == v1alpha1.Disrupt
}

// under plans an action if its approval is still usable, and says whether it is. Otherwise a call may still be on its
// way, and is made to fail before the grant is taken back. This term's own late call to take a Pod out of service is simply
// undone. Another term's was sent who knows when, and is stopped like any other.
func under(in Input, p *Plan, verb Verb) bool {
	g := in.StatefulPod.Spec.Grant
	mine := g.Session == in.Session && in.Approval != nil
	switch {
	case in.Pod.Annotations[v1alpha1.AnnotationAbandoned] == g.Decision:
	case mine && usable(in) && !Recovered(in.StatefulPod, in.Pod) && !EvictionRefused(in.StatefulPod):
		p.Verb, p.Decision = verb, g.Decision
		return true
	case g.Session != in.Session, mine && in.Approval.Phase == approval.Unknown && g.Stage != v1alpha1.StageDrain:
		p.Verb, p.Decision = Abandon, g.Decision
	}
	return false
}

// Recovered says whether the open grant was given because the pod was down, and it is not down anymore. Nobody has
// evaluated what taking it away would cost now, and the budget does not count it.
func Recovered(spod *v1alpha1.StatefulPod, pod *corev1.Pod) bool {
	g := Own(spod)
	return g != nil && g.Repair && EvidenceOf(spod, pod) == NotActed && Ready(pod)
}

// usable says whether the grant may be acted on: by this leadership term, before it expires.
func usable(in Input) bool {
	return in.StatefulPod.Spec.Grant.Session == in.Session && in.Approval != nil &&
		in.Approval.Phase != approval.Acted && !in.Approval.Expired(in.Now)
}

// update changes the Pod step by step. The first one needs the approval; what has begun is finished by whoever leads, since
// it counts as in flight until then.
func update(in Input, p *Plan) {
	g := in.StatefulPod.Spec.Grant
	if p.Impossible != "" || in.StatefulPod.Status.Impossible == g.Decision {
		tend(in, p)
		return
	}
	if in.NodeGone {
		p.giveUp(fmt.Sprintf("node %s is gone", in.Pod.Spec.NodeName))
		return
	}
	if !inplace.Begun(in.Pod, g.Decision) && !under(in, p, UpdatePod) {
		return
	}
	if in.From == nil || in.Revision == nil {
		p.giveUp(fmt.Sprintf("Revision %s or %s does not exist", in.Pod.Labels[v1alpha1.LabelRevision], in.StatefulPod.Spec.Revision))
		return
	}
	s, err := inplace.Next(inplace.Change{
		Pod: in.Pod, From: in.From.Spec.Template, To: in.Revision.Spec.Template, Admitted: in.Admitted, Decision: g.Decision, Now: in.Now,
	})
	if err != nil {
		p.giveUp(err.Error())
		return
	}
	switch s.Kind {
	case inplace.Wait:
		p.Wait = s.Why
		wake(p, s.In)
	case inplace.Refuse:
		p.giveUp(s.Why)
	case inplace.Resize:
		p.Verb, p.Pod = ResizePod, s.Pod
	case inplace.Finish:
		setLabels(in.StatefulPod, s.Pod)
		replaceParameters(in.StatefulPod, s.Pod)
		p.Verb, p.Pod = UpdatePod, s.Pod
	default:
		p.Verb, p.Pod = UpdatePod, s.Pod
	}
}

func (p *Plan) giveUp(why string) { p.Verb, p.Decision, p.Impossible = Nothing, "", why }

// replaceParameters gives the Pod the parameters of its new approval in place of the old one's.
func replaceParameters(spod *v1alpha1.StatefulPod, pod *corev1.Pod) {
	if before := spod.Spec.Grant.Previous; before != nil {
		for k := range before.Parameters {
			delete(pod.Annotations, v1alpha1.AnnotationParameterPrefix+k)
		}
	}
	setParameters(spod, pod)
}

// serves says whether the Pod is to be put into service now: its containers are ready, and nobody wants it out. Having been
// taken out of service is about the Pod that was then stopped or updated, not about what it became.
func serves(in Input) bool {
	pod := in.Pod
	if !Gated(pod) || podConditionIs(pod, v1alpha1.GateInService, corev1.ConditionTrue) ||
		!podConditionIs(pod, corev1.ContainersReady, corev1.ConditionTrue) {
		return false
	}
	if g := inHand(in.StatefulPod); g != nil && (g.Stage == v1alpha1.StageUpdate || g.Stage == v1alpha1.StageRemove) {
		why, _ := behind(in.StatefulPod, pod, in.Now)
		return why == "" && EvidenceOf(in.StatefulPod, pod) == Acted
	}
	return !in.StatefulPod.Spec.OutOfService
}

// withGate is the Pod with its gate up or down.
func withGate(pod *corev1.Pod, status corev1.ConditionStatus, now time.Time) *corev1.Pod {
	next := pod.DeepCopy()
	c := PodCondition(next, v1alpha1.GateInService)
	if c == nil {
		next.Status.Conditions = append(next.Status.Conditions, corev1.PodCondition{Type: v1alpha1.GateInService})
		c = &next.Status.Conditions[len(next.Status.Conditions)-1]
	}
	c.Status, c.LastTransitionTime = status, metav1.NewTime(now.Truncate(time.Second))
	return next
}
