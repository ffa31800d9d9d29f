package cause

import (
	"encoding/json"
	"slices"
	"strings"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/plan/guard"
	"assent.dev/assent/operator/internal/plan/maintenance"
	"assent.dev/assent/operator/internal/plan/question"
	"assent.dev/assent/operator/internal/plan/rebuild"
	"assent.dev/assent/operator/internal/plan/statefulpod"
)

// statefulPod returns nil if the pod is not the set's, or was not read.
func (in *Input) statefulPod(name string) *v1alpha1.StatefulPod {
	at := slices.IndexFunc(in.StatefulPods, func(p v1alpha1.StatefulPod) bool { return p.Name == name })
	if at < 0 {
		return nil
	}
	return &in.StatefulPods[at]
}

// isRebuild reports whether the step belongs to the Operation of a rebuild.
func (s situation) isRebuild() bool { return s.op != nil && s.op.Spec.Cause == v1alpha1.CauseRebuild }

// canRebuild reports whether the command rebuild knows the pod, and has not begun with it.
func (s situation) canRebuild() bool {
	hasOthers := s.Set.Status.Replicas > 1 || len(s.Siblings) > 0
	return rebuild.Refusal(s.Set) == "" && hasOthers && statefulpod.ActiveRebuild(s.statefulPod(s.pod)) == nil
}

// anotherMemberIsDown reports whether a rebuild of the pod would only wait. Two members that are down would wait for each other.
func (s situation) anotherMemberIsDown() bool {
	return slices.ContainsFunc(s.StatefulPods, func(p v1alpha1.StatefulPod) bool { return p.Name != s.pod && !p.Status.Available })
}

// offerRebuild returns the command rebuild. The condition begins its sentence.
func offerRebuild(s situation, condition string) Way {
	if !s.canRebuild() || s.anotherMemberIsDown() {
		return Way{}
	}
	does := condition + "rebuild " + s.pod + " from the others; its old PVs stay until it has caught up"
	return offer(does, s.kubectl("assent", "rebuild", s.Set.Name, "--pod", s.pod), s.may("patch", setResource, s.Set.Name))
}

// rebuildLostMember is for a member whose data cannot be used again.
func rebuildLostMember(s situation) Way {
	if s.prefersRebuild() {
		return offerRebuild(s, "")
	}
	w := offerRebuild(s, "once a Policy sets rejoins_empty, ")
	return w.risks("the policy default cannot tell whether it has caught up")
}

// prefersRebuild reports whether the command rebuild comes before deleting the PVCs by hand. The policy default refuses it.
func (s situation) prefersRebuild() bool {
	return s.canRebuild() && !s.anotherMemberIsDown() && (s.Set.Spec.Policy != "default" || s.ownPolicy())
}

// rebuildCorruptMember is for a member of which only a person can tell whether its disk is the cause. A step of its own explains more.
func rebuildCorruptMember(s situation) Way {
	if s.step != nil && s.step.State.InFlight() {
		return Way{}
	}
	return offerRebuild(s, "if its disk is corrupt, ")
}

// rebuildOffDeadNode is for a member whose disk is in its node.
func rebuildOffDeadNode(s situation) Way {
	if s.down == nil || len(statefulpod.LocalClaims(s.down)) == 0 {
		return Way{}
	}
	return offerRebuild(s, "if the node will not return, ").risks("it goes on only once the node is deleted or declared lost")
}

// consentToRebuild lets the operator rebuild each member whose local disk goes for good with its node.
func consentToRebuild(s situation) Way {
	p := s.statefulPod(s.pod)
	if p == nil || !maintenance.CannotSwap(p) || !s.canRebuild() || rebuild.HasConsent(s.Set, p) {
		return Way{}
	}
	const does = "for later: consent to a rebuild whenever a node is retired with a local disk"
	w := s.edit(does, "annotate", "--overwrite", s.workload(), guard.Option("disruption.lostDisk")+"="+string(v1alpha1.LostDiskRebuild))
	return w.risks("the operator then deletes such PVCs by itself")
}

// rebuildOffRetiredNode is for a member that has left its local disk on a node that goes for good.
func rebuildOffRetiredNode(s situation) Way {
	if !s.itsNode().Retired || s.down == nil || !maintenance.CannotSwap(s.down) {
		return Way{}
	}
	return offerRebuild(s, "if the node goes for good, ")
}

// rebuildSmallPVCs is for a guarded set whose PVCs are smaller than its template. The operator expands only a LiStatefulSet's.
func rebuildSmallPVCs(s situation) Way {
	if !s.canRebuild() {
		return Way{}
	}
	const does = "nothing expands a StatefulSet's PVCs; unless you enlarge them yourself, rebuild the members on new ones"
	return offer(does, s.kubectl("assent", "rebuild", s.Set.Name, "--all"), s.may("patch", setResource, s.Set.Name))
}

// consentOnRetiredNode names the consent before the node is gone.
func consentOnRetiredNode(s situation) Way {
	if !s.itsNode().Retired {
		return Way{}
	}
	return consentToRebuild(s)
}

// cancelRebuild is the way back of the rebuild that the situation waits for. That may be of another set of the application.
func cancelRebuild(s situation) Way {
	pod := s.pod
	isOfOther := question.SystemCode(s.given) == question.CodeRebuildWaiting && s.given.Subject != ""
	if isOfOther {
		pod = s.given.Subject
	}
	r := statefulpod.ActiveRebuild(s.statefulPod(pod))
	switch {
	case r != nil && (r.Canceled || r.CaughtUp != ""):
		return Way{}
	case r == nil && !isOfOther && !s.isRebuild():
		return Way{}
	}
	set := pod[:max(0, strings.LastIndex(pod, "-"))]
	command := s.kubectl("assent", "rebuild", set, "--pod", pod, "--cancel")
	if r != nil && !r.Started {
		return offer("call the rebuild off; "+pod+" keeps its volumes", command, s.may("patch", setResource, set)).callingOff()
	}
	return offer("if "+pod+" does not rejoin, bind its old volumes again", command, s.may("patch", setResource, set))
}

// addWaysBack offers the way back for each member that is down in its rebuild.
func (f *Finder) addWaysBack() {
	for pod, c := range f.faults {
		if r := statefulpod.ActiveRebuild(f.in.statefulPod(pod)); r != nil && r.Started {
			c.advice.ways = append(slices.Clone(c.advice.ways), cancelRebuild)
			f.faults[pod] = c
		}
	}
}

// forceRelease ends a rebuild whose member is available, though the ACM cannot tell that it has caught up.
func forceRelease(s situation) Way {
	if !s.isRebuild() || s.step.Stage != v1alpha1.StageRelease || s.isUnavailable(s.pod) {
		return Way{}
	}
	does := "if you know that " + s.pod + " has caught up, release its old volumes"
	return s.override(does, "--force="+s.op.Name).risks("the way back is gone then")
}

// declareRejoining writes into the team's Policy that its chart lets an empty member rejoin, or creates one.
func declareRejoining(s situation) Way {
	const does, checks = "if you have tried that an empty member rejoins, say so", `{"guard":{"rejoins_empty":"always"}}`
	const risk = "a member that does not rejoin stays down until you cancel its rebuild"
	policy := s.decidingPolicy()
	switch {
	case !s.ownPolicy():
		return s.newPolicy(does, "-rejoins", "checks", s.Shell.Words(checks)).risks(risk)
	case policy != nil && s.othersUnderPolicy() != "":
		return s.addOverride(does, policy, s.overrideEntry("", json.RawMessage(checks))).risks(risk)
	}
	return s.patchPolicy(does, `{"checks":`+checks+`}`).risks(s.riskForAll(risk))
}

// leaveWithoutRebuild lets a drain go on whose member cannot be rebuilt.
func leaveWithoutRebuild(s situation) Way {
	if s.isRebuild() {
		return Way{}
	}
	w := deletePod(s)
	w.Does = "let the node go without a rebuild: " + w.Does
	return w.risks(s.pod + " stays down until you give it new PVCs")
}
