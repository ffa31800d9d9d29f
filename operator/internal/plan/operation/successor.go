package operation

import (
	"fmt"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/model/acmrequest"
)

// Successors are, by Revision, pods as open updates want them, one of each: the API server is asked about their Pods before any
// is taken down for them.
func Successors(in Input) map[string]*v1alpha1.StatefulPod {
	wanted := map[string]*v1alpha1.StatefulPod{}
	waits := map[string]v1alpha1.Target{}
	for o := range in.Operations {
		op := &in.Operations[o]
		if op.Spec.Type != v1alpha1.Deployment || op.Ended() {
			continue
		}
		for _, i := range op.Spec.Instances {
			waits[i.Pod] = op.Spec.Target
		}
	}
	for i := range in.StatefulPods {
		s := &in.StatefulPods[i]
		target, ok := waits[s.Name]
		if !ok || wanted[target.Revision] != nil || s.Spec.Revision == target.Revision && s.Spec.Restart == target.Restart {
			continue
		}
		next := s.DeepCopy()
		next.Spec.Revision, next.Spec.Restart = target.Revision, target.Restart
		wanted[target.Revision] = next
	}
	return wanted
}

// hasSuccessor: no Pod is taken down for one that the API server would not take in its place.
func (snap *snapshot) hasSuccessor(i *instance) v1alpha1.Reason {
	refusal := snap.in.Refused[i.op.Spec.Target.Revision]
	if refusal.Text == "" || i.pod() == nil || i.status.stage == v1alpha1.StageUpdate {
		return v1alpha1.Reason{}
	}
	return v1alpha1.Reason{Code: acmrequest.CodePodRefused, Message: fmt.Sprintf(
		"no pod is taken down for Revision %s while the API server would refuse its Pod: %s", i.op.Spec.Target.Revision, refusal.Text)}
}
