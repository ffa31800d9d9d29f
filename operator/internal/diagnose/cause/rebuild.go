package cause

import (
	"slices"
	"strings"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/model/acmrequest"
	"assent.dev/assent/operator/internal/model/copies"
	"assent.dev/assent/operator/internal/model/draining"
	"assent.dev/assent/operator/internal/model/rebuild"
	"assent.dev/assent/operator/internal/model/spodstate"
	"assent.dev/assent/operator/internal/model/storage"
	"assent.dev/assent/operator/internal/plan/guard"
)

// statefulPod returns the named StatefulPod, or nil if it is not the set's or was not read.
func (in *Input) statefulPod(name string) *v1alpha1.StatefulPod {
	at := slices.IndexFunc(in.StatefulPods, func(p v1alpha1.StatefulPod) bool { return p.Name == name })
	if at < 0 {
		return nil
	}
	return &in.StatefulPods[at]
}

// isRebuild reports whether the step belongs to the Operation of a rebuild.
func (s situation) isRebuild() bool { return s.op != nil && s.op.Spec.Cause == v1alpha1.CauseRebuild }

// awaitsRollbackApproval reports whether the step only restarts the Pod of a canceled rebuild, or of a restore with the consent to a loss.
func (s situation) awaitsRollbackApproval() bool {
	r := spodstate.ActiveRebuild(s.statefulPod(s.pod))
	return s.isRebuild() && r != nil && (r.Canceled || spodstate.RestoresAnyway(r)) && s.step.Stage == v1alpha1.StageRemove
}

// awaitsConsentToLoss reports whether the step is a rebuild whose member's data is unknown, and no other reason needs a person's decision.
// The consent also lifts the library's reasons about that data, such as a full disk.
func (s situation) awaitsConsentToLoss() bool {
	asksForConsent := func(r v1alpha1.Reason) bool { return acmrequest.SystemCode(r) == acmrequest.CodeRebuildDataUnknown }
	needsAnotherDecision := func(r v1alpha1.Reason) bool { return NeedsPerson(r) && !asksForConsent(r) }
	return slices.ContainsFunc(s.step.Reasons, asksForConsent) && !slices.ContainsFunc(s.step.Reasons, needsAnotherDecision)
}

// canRebuild reports whether `kubectl assent rebuild` is installed and supports the pod, and no rebuild of it is active.
func (s situation) canRebuild() bool {
	hasOthers := s.Set.Status.Replicas > 1 || len(s.Siblings) > 0
	return !s.RebuildsRefused && rebuild.Refusal(s.Set) == "" && hasOthers && spodstate.ActiveRebuild(s.statefulPod(s.pod)) == nil
}

// rebuildWouldWait reports whether other members of the set are unavailable, and the rebuild of the pod cannot do without them.
// It can if the pod is down too and a majority is left, which only a policy that reads the database can confirm.
func (s situation) rebuildWouldWait() bool {
	othersDown := 0
	for i := range s.StatefulPods {
		if p := &s.StatefulPods[i]; p.Name != s.pod && !p.Status.Available {
			othersDown++
		}
	}
	left := int(s.Set.Status.Replicas) - othersDown - 1
	keepsMajority := left > int(s.Set.Status.Replicas)/2
	doesWithoutOthers := s.isUnavailable(s.pod) && keepsMajority && s.Set.Spec.Policy != "default"
	return othersDown > 0 && !doesWithoutOthers
}

// offerRebuild returns the command `kubectl assent rebuild`. Its description starts with condition.
func offerRebuild(s situation, condition string) Way {
	if !s.canRebuild() || s.rebuildWouldWait() {
		return Way{}
	}
	w := s.rebuildWay(condition + "rebuild " + s.pod + " from the others; its old PVs are kept for a time")
	if s.lacksProof() {
		w = s.rebuildAnyway(condition + "rebuild " + s.pod + " from the others, although no copy of its data is proven")
	}
	// The rebuild alone would wait for that declaration. It risks nothing only for a member whose data is known to be of no use.
	if !s.RejoinUndeclared || s.condition == nil || s.condition.Name != needsRebuild {
		return w
	}
	declare := s.setChecks(w.Does+". A Policy declares first that an empty member rejoins; if yours do not, cancel the rebuild", rejoinsAlways, "")
	if declare.Command == "" {
		return Way{}
	}
	return declare.followedBy(w)
}

func (s situation) rebuildWay(does string, flags ...string) Way {
	args := slices.Concat([]string{"assent", "rebuild", s.Set.Name, "--pod", s.pod}, flags)
	return newWay(does, s.kubectlCommand(args...), s.rightTo("patch", setResource, s.Set.Name))
}

func (s situation) rebuildAnyway(does string) Way {
	return s.rebuildWay(does, "--accept-data-loss").
		withRisk("data that only " + s.pod + " has is lost, unless you recover it from the old PVs while they are kept")
}

// lacksProof reports whether a rebuild of the pod would wait for a consent. A sick member gets no new proof, so its record decides.
func (s situation) lacksProof() bool {
	p := s.statefulPod(s.pod)
	if p == nil { // it was not read
		return false
	}
	proof := copies.RecordOf(p).Present()
	hasReadHolders := len(s.Siblings) == 0 && len(s.StatefulPods) >= int(s.Set.Status.Replicas)
	if proof != nil && proof.Problem == "" && !hasReadHolders {
		return false
	}
	members := copies.Members(func(name string) copies.Member {
		holder := s.statefulPod(name)
		if holder == nil {
			return copies.Member{}
		}
		return copies.MemberOf(holder, s.podNamed(name))
	})
	verdict, _ := members.Judge(proof)
	return verdict == copies.Unproven
}

// rejoinsAlways are the checks of a Policy that allows rebuilds.
var rejoinsAlways = map[string]any{"guard": map[string]any{"rejoins_empty": "always"}}

// rebuildLostMember offers a rebuild for a member whose data cannot be used again.
func rebuildLostMember(s situation) Way {
	if s.prefersRebuild() {
		return offerRebuild(s, "")
	}
	w := offerRebuild(s, "once a Policy sets rejoins_empty, ")
	return w.withFurtherRisk("the policy default cannot tell whether it has caught up")
}

// prefersRebuild reports whether the command rebuild comes before deleting the PVCs by hand. The policy default refuses it.
func (s situation) prefersRebuild() bool {
	return s.canRebuild() && !s.rebuildWouldWait() && (s.Set.Spec.Policy != "default" || s.hasOwnPolicy())
}

// rebuildCorruptMember offers a rebuild for a member whose disk may be corrupt, which only a person can judge. It offers none while
// the pod has a step in flight, which is the more likely cause.
func rebuildCorruptMember(s situation) Way {
	if s.step != nil && s.step.State.InFlight() {
		return Way{}
	}
	return offerRebuild(s, "").onlyIf("its disk is corrupt")
}

// rebuildOffDeadNode offers a rebuild for a member with a local disk on a node that is not Ready.
func rebuildOffDeadNode(s situation) Way {
	if s.down == nil || len(storage.LocalPVCs(s.down)) == 0 {
		return Way{}
	}
	return offerRebuild(s, "if the node will not return, ").withFurtherRisk("the rebuild continues only once the node is deleted or declared lost")
}

// consentToRebuild offers to let the operator rebuild each member whose local disk is lost for good with its node.
func consentToRebuild(s situation) Way {
	p := s.statefulPod(s.pod)
	if p == nil || !draining.CannotSwap(p) || !s.canRebuild() || rebuild.HasConsent(s.Set, p) {
		return Way{}
	}
	const does = "for later: consent to a rebuild whenever a node is retired with a local disk"
	w := s.editWorkload(does, "annotate", "--overwrite", s.workloadRef(), guard.Option("disruption.lostDisk")+"="+string(v1alpha1.LostDiskRebuild))
	return w.withRisk("the operator then deletes such PVCs by itself")
}

// rebuildOffRetiredNode offers a rebuild for a member whose local disk is on a node that is being removed permanently.
func rebuildOffRetiredNode(s situation) Way {
	if !s.nodeOrGuess().Retired || s.down == nil || !draining.CannotSwap(s.down) {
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
	return newWay(does, s.kubectlCommand("assent", "rebuild", s.Set.Name, "--all"), s.rightTo("patch", setResource, s.Set.Name))
}

// consentOnRetiredNode offers the setting lostDisk=Rebuild while the retired node still exists.
func consentOnRetiredNode(s situation) Way {
	if !s.nodeOrGuess().Retired {
		return Way{}
	}
	return consentToRebuild(s)
}

// cancelRebuild returns the command that cancels the rebuild that the situation waits for. That may be in another set of the application.
func cancelRebuild(s situation) Way {
	pod := s.pod
	waitsForRebuild := acmrequest.SystemCode(s.stepReason) == acmrequest.CodeRebuildWaiting && s.stepReason.Subject != ""
	if waitsForRebuild {
		pod = s.stepReason.Subject
	}
	r := spodstate.ActiveRebuild(s.statefulPod(pod))
	switch {
	case r != nil && (r.Canceled || r.CaughtUp != ""):
		return Way{}
	case r == nil && !waitsForRebuild && !s.isRebuild():
		return Way{}
	}
	set := pod[:max(0, strings.LastIndex(pod, "-"))]
	command := s.kubectlCommand("assent", "rebuild", set, "--pod", pod, "--cancel")
	if r != nil && !r.Started {
		return newWay("call the rebuild off; "+pod+" keeps its volumes", command, s.rightTo("patch", setResource, set)).callingOff()
	}
	w := newWay("if "+pod+" does not rejoin, bind its old volumes again", command, s.rightTo("patch", setResource, set))
	if r != nil && !s.isUnavailable(pod) {
		return w.withRisk(pod + " is Ready, so it restarts on its old data once the policy approves")
	}
	return w
}

// addRebuildRollbacks adds cancelRebuild to the ways of each member that is down during its rebuild.
func (f *Finder) addRebuildRollbacks() {
	for pod, c := range f.faults {
		if r := spodstate.ActiveRebuild(f.in.statefulPod(pod)); r != nil && r.Started {
			c.advice.ways = append(slices.Clone(c.advice.ways), cancelRebuild)
			f.faults[pod] = c
		}
	}
}

// forceRelease offers to end a rebuild whose member is available, though the ACM cannot confirm that it has caught up.
func forceRelease(s situation) Way {
	if !s.isRebuild() || s.step.Stage != v1alpha1.StageRelease || s.isUnavailable(s.pod) {
		return Way{}
	}
	does := "if you know that " + s.pod + " has caught up, release its old volumes"
	return s.overrideWay(does, "--force="+s.op.Name).withRisk("the rebuild cannot be canceled afterwards")
}

// acceptLossOfMember offers the consent that lets the rebuild of a member go on whose data is unknown.
func acceptLossOfMember(s situation) Way {
	if r := spodstate.ActiveRebuild(s.statefulPod(s.pod)); r != nil && len(r.Restore) > 0 {
		return restoreAnyway(s)
	}
	return s.rebuildAnyway("if the other members have all the data that you need, rebuild " + s.pod + " anyway")
}

// restoreAnyway offers the consent with which a waiting restore is approved like a restart.
func restoreAnyway(s situation) Way {
	r := spodstate.ActiveRebuild(s.statefulPod(s.pod))
	if !s.isRebuild() || r == nil || len(r.Restore) == 0 || r.AcceptDataLoss || r.Started || r.Canceled {
		return Way{}
	}
	w := s.rebuildWay("restore "+s.pod+" although no other member may have its present data", "--restore", strings.Join(r.Restore, ","), "--accept-data-loss")
	return w.withRisk("what only " + s.pod + " has of that data stays on the replaced PV, and is not served")
}

// declareRejoining offers to declare in the team's Policy, or in a new one, that an empty member rejoins.
func declareRejoining(s situation) Way {
	return s.setChecks("if you have tested that an empty member rejoins, declare that in the Policy", rejoinsAlways, "").
		withRisk("a member that does not rejoin stays down until you cancel its rebuild")
}

// leaveWithoutRebuild offers to let a drain go on whose member cannot be rebuilt.
func leaveWithoutRebuild(s situation) Way {
	if s.isRebuild() {
		return Way{}
	}
	w := deletePod(s)
	w.Does = "let the node go without a rebuild: " + w.Does
	return w.withRisk(s.pod + " stays down until you give it new PVCs")
}
