package cause

import (
	"cmp"
	"slices"

	"assent.dev/assent/operator/api/v1alpha1"
)

// Ways returns the commands for the wait, for a user who has all rights.
func (c Cause) Ways() []Way {
	ways, _ := c.WaysFor(func(Way) bool { return true })
	return ways
}

// WaysFor returns the commands that a user may run, and the others. The first command is safe: a repair, a narrow setting, going back, or one
// that only reads. Those with a risk come last. A last resort is left out if the user has another way to go ahead.
func (c Cause) WaysFor(mayRun func(Way) bool) (ways, withheld []Way) {
	for _, w := range c.changingWays() {
		switch {
		case w.LastResort && slices.ContainsFunc(ways, Way.GoesAhead):
		case mayRun(w):
			ways = append(ways, w)
		default:
			withheld = append(withheld, w)
		}
	}
	if first := c.wayBefore(ways, mayRun); first.Command != "" {
		ways = slices.Insert(ways, 0, first)
	}
	return ways, withheld
}

// changingWays returns the commands that end the wait, in their order.
func (c Cause) changingWays() []Way {
	all := c.buildWays(c.advice.ways)
	if c.closesOwnNode() {
		all = nil
	}
	if c.waitsBehindHighestPod() {
		all = slices.Insert(all, 0, allowAnyUpdateOrder(c.at))
	}
	if !c.advice.underWay { // a step that waits only for an approved step needs no way out
		all = append(all, c.waysOfHeldStep(all)...)
	}
	slices.SortStableFunc(all, func(a, b Way) int { return cmp.Compare(a.sortOrder(), b.sortOrder()) })
	return all
}

// wayBefore returns a command that only reads, if the ways do not begin with the right thing to do. Otherwise it returns the zero Way.
func (c Cause) wayBefore(ways []Way, mayRun func(Way) bool) Way {
	var first Way
	if len(ways) > 0 {
		first = ways[0]
	}
	waitingHelps := c.Outlook() == v1alpha1.WaitingHelps
	hasRepair := first.Command != "" && first.sortOrder() == placeOfRepair
	// Where no pod is down and a person has to act, the change itself is in question.
	goesBack := first.CallsOff && first.Risk == "" && c.advice.needsPerson && !c.advice.podDown
	needsNoCommand := first.Command == "" && !c.advice.progresses && (waitingHelps || c.advice.findOut == "")
	switch {
	case hasRepair, goesBack, c.Subject == "", needsNoCommand:
		return Way{}
	case waitingHelps:
		w := showStatus(c.at)
		w.Does = "wait; this shows the progress"
		w.OnlyReads = true
		return w
	}
	reading := append(slices.DeleteFunc(c.buildWays(c.advice.details), func(w Way) bool { return !mayRun(w) }), showStatus(c.at))
	return reading[0].toFindOut(cmp.Or(c.advice.findOut, "more before you go on"))
}

// toFindOut returns a command that only reads as the way to find something out.
func (w Way) toFindOut(what string) Way {
	w.Does = "find out " + what
	w.OnlyReads = true
	return w
}

// waitsBehindHighestPod reports whether an old pod is down, and the StatefulSet's update strategy keeps the fix from it.
func (c Cause) waitsBehindHighestPod() bool {
	if !c.mayComeFromTemplate() || c.at.Input == nil || !c.at.TopDown {
		return false
	}
	isBeingUpdated := c.at.op != nil && c.at.op.Spec.Type == v1alpha1.Deployment
	return !isBeingUpdated && !c.at.isUpdated(c.at.pod)
}

// heldStep returns the situation of the step that waits for the cause. Its step is nil if none waits.
func (c Cause) heldStep() situation {
	if c.blockedStep != nil {
		return *c.blockedStep
	}
	if c.at.step != nil && c.at.step.State.InFlight() {
		return situation{}
	}
	return c.at
}

// waysOfHeldStep returns how the step that waits can go ahead or be called off, unless one of the offered ways does that.
func (c Cause) waysOfHeldStep(offered []Way) (ways []Way) {
	held := c.heldStep()
	if held.step == nil {
		return nil
	}
	ahead := c.wayAhead(held)
	ahead.LastResort = true
	if !c.advice.needsPerson && !ahead.onCondition {
		ahead.Does = "if you cannot wait, " + ahead.Does
	}
	ways = append(ways, ahead)
	if c.blockedStep != nil {
		off := callOff(held)
		if c.advice.podDown && c.at.pod != "" {
			off.Does += "; " + c.at.pod + " is still down then"
		}
		ways = append(ways, off)
	}
	return slices.DeleteFunc(ways, func(w Way) bool {
		return w.Command == "" || slices.ContainsFunc(offered, func(other Way) bool { return other.Command == w.Command })
	})
}

// wayAhead returns the command that lets the held step go on, or the step that has to come before it.
func (c Cause) wayAhead(held situation) Way {
	if c.advice.repairOnly && !c.closesOwnNode() {
		return Way{}
	}
	if c.blockedStep != nil && c.waitsForRepair() {
		return goAhead(c.at.waitingStep()) // the update of the pod that is down may be its repair
	}
	w := goAhead(held)
	spreadsRelease := c.blockedStep != nil && c.advice.podDown && held.op.Spec.Type == v1alpha1.Deployment && c.at.isUpdated(c.at.pod)
	if spreadsRelease {
		w.Risk += ". " + held.pod + " gets the revision that has not cured " + c.at.pod + " yet"
	}
	return w
}

// closesOwnNode reports whether a pod is down for the very maintenance that the held step belongs to. Opening the node calls that off.
func (c Cause) closesOwnNode() bool {
	return c.Code == CodeNodeClosed && c.blockedStep != nil && c.blockedStep.node == c.at.node
}

// WhomToAsk names who can end a wait that the team may be unable to end. It returns "" for other waits.
func (c Cause) WhomToAsk() string {
	if held := c.heldStep(); held.step != nil && heldByFloor(held.step) {
		return platformSetsFloor
	}
	return c.advice.whomToAsk
}

// Details returns commands that only show more information. It leaves out those that are among the ways.
func (c Cause) Details(ways []Way) []Way {
	return slices.DeleteFunc(c.buildWays(c.advice.details), func(detail Way) bool {
		return slices.ContainsFunc(ways, func(w Way) bool { return w.Command == detail.Command })
	})
}

// buildWays returns the commands of the ways that apply to this cause, without duplicates.
func (c Cause) buildWays(ways []way) (all []Way) {
	c.at.message = c.Message
	for _, w := range ways {
		made := w(c.at)
		isRepeated := slices.ContainsFunc(all, func(other Way) bool { return other.Command == made.Command })
		if made.Command != "" && !isRepeated {
			all = append(all, made)
		}
	}
	return all
}
