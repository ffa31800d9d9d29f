package statefulpod

import (
	"cmp"
	"fmt"

	corev1 "k8s.io/api/core/v1"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/model/approval"
)

// permitted says whether the StatefulPod may get a Pod. The first Pod of an add stage needs the approval in hand, and so does
// every one that got lost of a set that wants it so; else a Pod that should run is put back without asking anybody.
func permitted(in Input, p *Plan) bool {
	g := inHand(in.StatefulPod)
	first := g != nil && g.Stage == v1alpha1.StageAdd && !made(in)
	if first && !usable(in) || awaitsApproval(in.StatefulPod) {
		p.CreateClaims, p.Wait = nil, ""
		return false
	}
	if first {
		p.Decision = g.Decision
	}
	return true
}

// create makes a missing Pod.
func create(in Input, p *Plan) {
	if !permitted(in, p) {
		return
	}
	if p.Wait == "" {
		if why := obstacle(in); why != "" {
			p.wait(why)
		}
	}
	if p.Wait != "" {
		return
	}
	pod, fields, err := nextPod(in)
	if err != nil {
		p.wait(err.Error())
		return
	}
	p.Verb, p.Pod, p.Unknown = CreatePod, cmp.Or(evictable(in, pod), pod), fields
	p.Restores = p.Decision == "" && !Removing(inHand(in.StatefulPod))
}

// made says whether the first Pod of an open add stage has existed: it is recorded, or this leadership term remembers
// that it made it, since the Pod may be gone again before anything was recorded.
func made(in Input) bool {
	g := in.StatefulPod.Spec.Grant
	return in.StatefulPod.Status.Acted == g.Decision ||
		g.Session == in.Session && in.Approval != nil && in.Approval.Phase == approval.Acted
}

// awaitsApproval says whether a missing Pod is only made again under a grant that is still to come. What was taken away
// under an open grant comes back under the same.
func awaitsApproval(spod *v1alpha1.StatefulPod) bool {
	return spod.Spec.RestoreNeedsApproval && inHand(spod) == nil
}

// obstacle says what keeps a missing Pod from being made, besides claims; empty when nothing.
func obstacle(in Input) string {
	if in.Revision == nil {
		return fmt.Sprintf("Revision %s does not exist; the Pod is created once it does", in.StatefulPod.Spec.Revision)
	}
	if why := leftBehind(in); why != "" {
		return why
	}
	for i := range in.SiblingPods {
		pod := &in.SiblingPods[i]
		if claim := sharedClaim(in.StatefulPod, pod); claim != "" {
			return fmt.Sprintf("Pod %s still has PVC %s; the Pod is created once that one is gone", pod.Name, claim)
		}
		if goesBy(in.StatefulPod, pod) {
			return fmt.Sprintf("Pod %s still has the hostname %s; the Pod is created once that one is gone", pod.Name, pod.Spec.Hostname)
		}
	}
	return ""
}

// sharedClaim is a claim of the StatefulPod that the Pod uses; empty when there is none.
func sharedClaim(spod *v1alpha1.StatefulPod, pod *corev1.Pod) string {
	for i := range spod.Spec.Claims {
		if name := claimName(spod, spod.Spec.Claims[i].Name); uses(pod, name) {
			return name
		}
	}
	return ""
}

func uses(pod *corev1.Pod, claim string) bool {
	for i := range pod.Spec.Volumes {
		if c := pod.Spec.Volumes[i].PersistentVolumeClaim; c != nil && c.ClaimName == claim {
			return true
		}
	}
	return false
}
