package cause

import (
	"fmt"
	"slices"
	"strings"

	"assent.dev/assent/operator/internal/plan/statefulpod"
)

// lostPVCsCause returns the cause of a Pod that cannot be scheduled because its volumes were on a lost node.
func (s situation) lostPVCsCause() Cause {
	names := strings.Join(statefulpod.LocalPVCs(s.down), ", ")
	message := fmt.Sprintf("%s is Pending, since PVC %s was on the local disk of node %s, which is gone", s.pod, names, s.node)
	return s.newCause(CodePVCLost, message, s.down.Status.Since)
}

// replaceLostPVCs deletes the PVCs and the Pending Pod, so that their controller creates both again.
func replaceLostPVCs(s situation) Way {
	names := statefulpod.LocalPVCs(s.down)
	if len(names) == 0 || statefulpod.ActiveRebuild(s.down) != nil {
		return Way{}
	}
	command := s.kubectlCommand(slices.Concat([]string{"delete", "pvc"}, names, []string{"--wait=false"})...)
	w := newWay("if the node will not return, give "+s.pod+" empty volumes", command, s.rightTo("delete", "persistentvolumeclaims", "")).followedBy(deletePod(s))
	w.removesCause = !s.prefersRebuild()
	return w.withRisk(s.pod + " starts without its data. Replicas may copy an empty primary, and some systems need the member added again")
}

// giveUpDisk offers to delete a pod whose local disk is the only copy of its data.
func giveUpDisk(s situation) Way {
	if s.isRebuild() {
		return Way{}
	}
	w := deletePod(s)
	w.Does = "once the data is saved, " + w.Does
	return w.withRisk("the data that only " + s.pod + " has is lost with its node")
}
