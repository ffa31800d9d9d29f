package cause

import (
	"cmp"
	"slices"
	"strings"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/model/acmrequest"
	"assent.dev/assent/operator/internal/model/spodstate"
)

// This file derives the advice for a member from the condition that it reports. It knows no system.

const (
	// diskPrefix begins the name of a condition that a larger volume may end.
	diskPrefix = "disk_"
	// needsRebuild names the condition of a member that cannot catch up with the data that it has.
	needsRebuild = "needs_rebuild"
	// ownCluster names the condition of a member that has begun another cluster than the others.
	ownCluster = "own_cluster"
)

// memberConditions returns the conditions of the set's members: the ACM's newest ones if they were read, and else those of the status.
func (in *Input) memberConditions() []v1alpha1.MemberCondition {
	stored := in.Set.Status.MemberConditions
	if in.Conditions == nil {
		return stored
	}
	var all []v1alpha1.MemberCondition
	for i := range in.StatefulPods {
		condition, reported := in.Conditions[in.StatefulPods[i].Name]
		if !reported {
			continue
		}
		isSame := func(c v1alpha1.MemberCondition) bool { return c.Pod == condition.Pod && c.Name == condition.Name }
		if at := slices.IndexFunc(stored, isSame); at >= 0 {
			condition.Since = stored[at].Since
		}
		all = append(all, condition)
	}
	return all
}

// addMemberConditions replaces what is only guessed about a pod by its member's condition. What Kubernetes knows, such as a crash, stays.
func (f *Finder) addMemberConditions() {
	for _, condition := range f.in.memberConditions() {
		fault := f.faults[condition.Pod]
		switch {
		case fault.Code == CodeUnderWay && !fault.at.waitsForNewPod():
			// The member is about to be replaced.
		case fault.Code == CodeUnderWay && !lastsInNewPod(condition):
			if condition.Ends == v1alpha1.ConditionEndsByItself {
				fault.Message = condition.Sentence()
				f.faults[condition.Pod] = fault
			}
		case fault.Code == CodeUnderWay, fault.Code == CodeNotReady, fault.Code == CodeMemberDown:
			f.faults[condition.Pod] = fault.at.conditionCause(condition)
		case fault.Subject == "" && !spodstate.HasOpenGrant(cmp.Or(f.in.statefulPod(condition.Pod), &v1alpha1.StatefulPod{})):
			c := f.situationOf(condition.Pod, Step{}).conditionCause(condition)
			c.advice.blocksNoStep = !f.in.isHeldBy(condition)
			c.advice.podDown = !c.advice.blocksNoStep
			f.faults[condition.Pod] = c
		}
	}
}

// waitsForNewPod reports whether the step has replaced its Pod, so that a condition is that of the new one.
func (s situation) waitsForNewPod() bool {
	return s.step != nil && s.step.State == v1alpha1.Verifying && s.livePod != nil && s.livePod.DeletionTimestamp == nil
}

// lastsInNewPod reports whether a Pod that has just started stays in the condition until a person acts.
func lastsInNewPod(c v1alpha1.MemberCondition) bool {
	return c.Ends != v1alpha1.ConditionEndsByItself && c.Ends != v1alpha1.ConditionEndsWithRestart
}

// isHeldBy reports whether a step waits because of a member whose pod is available, and which is not known to be unhealthy.
func (in *Input) isHeldBy(condition v1alpha1.MemberCondition) bool {
	if _, sick := in.Unhealthy[condition.Pod]; sick || hidesMember(condition) {
		return true
	}
	return in.hasHold(func(step *v1alpha1.InstanceStatus, r v1alpha1.Reason) bool {
		// A rebuild keeps the old volumes until its own pod is well on the new ones.
		awaitsOwnPod := step.Stage == v1alpha1.StageRelease && step.Pod == condition.Pod && r.Subject == ""
		return slices.Contains(acmrequest.MembersOf(r), condition.Pod) || awaitsOwnPod
	})
}

// hasHold reports whether an open step of the application has a matching reason that does more than order the pods.
func (in *Input) hasHold(matches func(*v1alpha1.InstanceStatus, v1alpha1.Reason) bool) bool {
	isHeld := func(step v1alpha1.InstanceStatus) bool {
		return !step.State.Ended() && slices.ContainsFunc(step.Reasons, func(r v1alpha1.Reason) bool { return !OnlyOrders(r) && matches(&step, r) })
	}
	for _, op := range in.Operations {
		if slices.ContainsFunc(op.Status.Instances, isHeld) {
			return true
		}
	}
	return slices.ContainsFunc(in.Siblings, func(sibling Input) bool { return sibling.hasHold(matches) })
}

// hidesMember reports whether the condition keeps the ACM from reading the member, whatever its port and login are.
func hidesMember(c v1alpha1.MemberCondition) bool { return c.Name == "certificate_expired" }

// conditionCause returns the cause for the condition of the situation's pod. Its first command ends the condition.
func (s situation) conditionCause(condition v1alpha1.MemberCondition) Cause {
	s.condition = &condition
	c := s.newCause(CodeMemberCondition, condition.Sentence(), nil)
	if !condition.Since.IsZero() {
		c.Since = &condition.Since
	}
	a := &c.advice
	switch {
	case condition.Ends == v1alpha1.ConditionEndsByItself:
		a.endsWhen = "the member has got there, which happens by itself"
		a.findOut = "whether it makes progress"
		a.progresses = c.Since == nil || s.Now.Sub(c.Since.Time) < UsualWait
		if !a.progresses && condition.Repair != "" {
			a.endsWhen += "; " + condition.Repair
		}
		return c
	case condition.Name == needsRebuild:
		c = c.withRebuild()
	case condition.Ends == "":
		return c
	}
	a.needsPerson = true
	if condition.Repair != "" {
		a.endsWhen = "you " + condition.Repair
	}
	if other := s.conditionAgainstCommand(); other != nil {
		a.endsWhen += "; no command is known to be safe while " + other.Sentence()
	}
	isAboutDisk := strings.HasPrefix(condition.Name, diskPrefix)
	switch {
	case condition.Name == needsRebuild:
		// withRebuild has chosen the ways.
	case isAboutDisk && condition.Ends == v1alpha1.ConditionEndsWithRestart:
		a.ways = []way{growPVCAndRestart, restartWithRoom}
	case isAboutDisk:
		a.ways = []way{growPVC, runRepair, rebuildCorruptMember}
	case condition.Ends == v1alpha1.ConditionEndsWithCommand:
		a.ways = []way{runRepair}
	case s.awaitsUpdate():
		a.endsWhen = "the rollout has reached " + s.pod + ", if it has the fix. Otherwise " + a.endsWhen
		a.needsPerson = false
		a.ways = []way{runRepair}
	case condition.Ends == v1alpha1.ConditionEndsWithRestart:
		a.ways = []way{restartForCondition}
	default:
		a.ways = []way{runRepair, editForCondition}
	}
	return c
}

// awaitsUpdate reports whether an open rollout or restart has yet to replace the pod.
func (s situation) awaitsUpdate() bool {
	waiting := s.waitingStep()
	return waiting.op != nil && waiting.op.Spec.Type == v1alpha1.Deployment
}

// runRepair returns the command that the condition gives, run in the member's pod. It may ask for a secret, so it gets a terminal.
func runRepair(s situation) Way {
	if len(s.condition.Command) == 0 || s.conditionAgainstCommand() != nil {
		return Way{}
	}
	command := s.kubectlCommand("exec", "-it", s.pod) + " -- " + s.Shell.Words(s.condition.Command...)
	does, _, _ := strings.Cut(s.condition.Repair, "; see ") // what ends the wait has the link
	return newWay(cmp.Or(does, "repair "+s.pod), command, s.rightTo("create", "pods/exec", s.pod))
}

// conditionAgainstCommand returns the condition of a member that needs another repair than the situation's command, or nil. A command is
// tested only in the state that it repairs. Beside another fault it may do harm, such as opening a fenced member of a split cluster.
func (s situation) conditionAgainstCommand() *v1alpha1.MemberCondition {
	if len(s.condition.Command) == 0 {
		return nil
	}
	all := s.memberConditions()
	for i := range s.Siblings {
		all = slices.Concat(all, s.Siblings[i].memberConditions())
	}
	for i, other := range all {
		hasSameRepair := other.Name == s.condition.Name || slices.Equal(other.Command, s.condition.Command)
		if !hasSameRepair && other.Ends != v1alpha1.ConditionEndsByItself {
			return &all[i]
		}
	}
	return nil
}

// editForCondition offers to edit the workload, for a condition that another configuration ends.
func editForCondition(s situation) Way {
	w := editSet(s)
	w.Does = cmp.Or(s.condition.Repair, w.Does)
	return w
}

// restartForCondition offers to restart the member, or the whole set if several members have the condition.
func restartForCondition(s situation) Way {
	hasItToo := func(c v1alpha1.MemberCondition) bool { return c.Pod != s.pod && c.Name == s.condition.Name }
	if slices.ContainsFunc(s.memberConditions(), hasItToo) && s.pluginSupportsKind() {
		return s.editWorkload("restart the pods, one at a time", "assent", "restart", s.Set.Name)
	}
	return s.restartWay("restart " + s.pod + "; the policy is asked first")
}

// growPVCAndRestart offers to enlarge the volume of a member that writes again only after a restart.
func growPVCAndRestart(s situation) Way {
	grow := growPVC(s)
	restart := s.restartWay("")
	if grow.Command == "" || restart.Command == "" {
		return grow
	}
	grow.Does += ", and restart " + s.pod
	return grow.followedBy(restart)
}

// restartWithRoom offers only the restart of such a member.
func restartWithRoom(s situation) Way {
	return restartForCondition(s).onlyIf("the volume has room")
}
