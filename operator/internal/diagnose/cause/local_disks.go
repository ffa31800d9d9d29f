package cause

import (
	"fmt"
	"slices"
	"strings"

	"assent.dev/assent/operator/internal/plan/statefulpod"
)

// lostPVCs is the cause of a Pod that no node can take, since its volumes were on a lost node.
func (s situation) lostPVCs() Cause {
	names := strings.Join(statefulpod.LocalClaims(s.down), ", ")
	message := fmt.Sprintf("%s is Pending, since PVC %s was on the local disk of node %s, which is gone", s.pod, names, s.node)
	return s.cause(CodePVCLost, message, s.down.Status.Since)
}

// replaceLostPVCs deletes the PVCs and the Pending Pod, so that their controller creates both again.
func replaceLostPVCs(s situation) Way {
	names := statefulpod.LocalClaims(s.down)
	if len(names) == 0 || statefulpod.ActiveRebuild(s.down) != nil {
		return Way{}
	}
	command := s.kubectl(slices.Concat([]string{"delete", "pvc"}, names, []string{"--wait=false"})...)
	w := offer("if the node will not return, give "+s.pod+" empty volumes", command, s.may("delete", "persistentvolumeclaims", "")).then(deletePod(s))
	w.removesCause = !s.prefersRebuild()
	return w.risks(s.pod + " starts without its data. Replicas may copy an empty primary, and some systems need the member added again")
}

// giveUpDisk stops a pod whose local disk is the only copy.
func giveUpDisk(s situation) Way {
	if s.isRebuild() {
		return Way{}
	}
	w := deletePod(s)
	w.Does = "once the data is saved, " + w.Does
	return w.risks("the data that only " + s.pod + " has is lost with its node")
}
