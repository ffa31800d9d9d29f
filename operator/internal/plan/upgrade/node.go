package upgrade

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

	"assent.dev/assent/operator/api/marking"
	"assent.dev/assent/operator/api/upgrading"
	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/model/nodestate"
	"assent.dev/assent/operator/internal/model/nodeturn"
)

const (
	// maxDrains limits the drains of a node. Pods that tolerate the cordon may come back after each drain.
	maxDrains = 5
	// drainEvery is how soon a drain that was denied runs again. kubectl repeats an eviction that a PDB refuses as often.
	drainEvery = 5 * time.Second
	// checkEvery is how soon a check that has failed runs again.
	checkEvery = 10 * time.Second
	// cleanupTime is how long Kubernetes gets to delete the PVCs of drained pods' ephemeral volumes. Until then they look like unused PVCs.
	cleanupTime = 30 * time.Second
)

// NeedsPods reports whether the Input must list the node's pods.
func (in *Input) NeedsPods(n *corev1.Node) bool {
	if _, inspected := in.Obstacles[n.UID]; inspected {
		return true
	}
	job := in.Jobs[n.UID]
	jobRuns := job.Kind != "" && !job.Over
	return marking.IsClear(n) && !jobRuns && HasTakenRecord(n)
}

// advanceMember takes a node one step further, if it is ready for that.
func (p *planner) advanceMember(m *member) {
	switch m.Stage {
	case Emptying:
		p.advanceEmptying(m)
	case Running:
		p.advanceRunning(m)
	case Returning:
		p.advanceReturning(m)
	case Checking:
		p.advanceChecking(m)
	}
}

// advanceEmptying closes a taken node, and then empties it. It gives the node back if the run has failed, or somebody has deleted or opened it.
func (p *planner) advanceEmptying(m *member) {
	closed := m.record.Stage.Taken()
	switch {
	case m.node == nil:
		p.giveBack(m, EventGivenBack, "was deleted before its command")
	case p.hasFailed():
		p.giveBack(m, EventGivenBack, "is given back")
	case !closed:
		p.closeIfUnobstructed(m)
	case !m.node.Spec.Unschedulable || nodestate.MarkOf(m.node) == nil:
		m.setAside = true
		p.giveBack(m, EventGivenBack, "is postponed: somebody has uncordoned it or removed its mark")
	default:
		p.emptyAndStartCommand(m)
	}
}

// closeIfUnobstructed cordons and marks the node, which lets its pods stop. It first requests the node's obstacles. A node with an
// obstacle is postponed while other nodes are taken, then moved behind the other nodes once, and then left out.
// A node with a Hold stays open until that ends.
func (p *planner) closeIfUnobstructed(m *member) {
	obstacles, inspected := p.in.Obstacles[m.UID]
	hold, isHeld := p.holdOn(m)
	reason := strings.Join(obstacles, "; ")
	switch {
	case nodestate.MarkOf(m.node) != nil:
		p.giveBack(m, EventGivenBack, "is postponed: somebody else has marked it")
	case len(p.lackingNodes()) > p.maxLacking():
		p.reportWait(m, "waits for other nodes of the pool that are unavailable")
	case !inspected:
		p.addAction(m, Action{Inspect: true})
	case len(obstacles) == 0 && isHeld:
		p.postponeCordon(m, hold)
	case len(obstacles) == 0:
		p.forgetHolds()
		p.noteMovedPods(m, p.in.Pods[m.UID])
		p.addAction(m, Action{Write: p.closedNode(m), Event: Event{Kind: EventTaken, Text: "is cordoned and marked", Left: p.timeLeft(m)}})
	case len(p.State.TakenNodes()) > 1: // the obstacle may be due to the other taken nodes
		m.postponed = true
		p.giveBack(m, EventGivenBack, "is postponed: "+reason)
	case !m.setAside: // the obstacle may pass while the other nodes go
		m.setAside = true
		p.giveBack(m, EventGivenBack, "is postponed: "+reason)
	default:
		m.leftOut = reason
		p.giveBack(m, EventLeftOut, "is left out: "+reason)
	}
}

// markMode returns the mode of the mark: permanent if the command replaces nodes, and otherwise temporary.
func (p *planner) markMode() string {
	if p.State.Replaces {
		return nodestate.Permanent
	}
	return nodestate.Temporary
}

// closedNode returns the member's Node to write: cordoned, marked, and with a record of the member's stage.
func (p *planner) closedNode(m *member) *corev1.Node {
	return closedNode(m.node, m.record, m.Member, p.markMode())
}

// giveBack returns a node whose command has not begun to Pending. cleanNode then opens it.
func (p *planner) giveBack(m *member, kind EventKind, text string) {
	p.stopJob(m)
	p.enterStage(m, Pending)
	p.addEvent(m, kind, text)
}

// giveUp ends the attempt to empty a node, and leaves the node out. If the command may have begun in an earlier run, the node
// fails instead, and stays cordoned.
func (p *planner) giveUp(m *member, reason string) {
	if m.Stage == Running {
		p.failNode(m, fmt.Sprintf("the command for %s cannot run again: %s", m.Name, reason))
		return
	}
	m.leftOut = reason
	p.giveBack(m, EventLeftOut, "is left out: "+m.leftOut)
}

// emptyAndStartCommand waits for the operator's answer, then drains the other pods, and then starts the command.
func (p *planner) emptyAndStartCommand(m *member) {
	if m.node.Annotations[v1alpha1.AnnotationMaintenance] != p.markMode() || m.node.Annotations[v1alpha1.AnnotationMaintenanceID] != m.MarkID {
		p.renewMark(m)
		return
	}
	p.postponeDeniedDrain(m)
	waitsFor, final := operatorWaitsFor(m)
	if waitsFor == "" {
		waitsFor = p.drainWaitsFor(m)
	}
	pods, podsKnown := p.in.Pods[m.UID]
	switch {
	case m.job.Failure != "": // the job is the drain
		p.failRun(m, fmt.Sprintf("the drain of %s: %s: %s", m.Name, m.job.Failure, m.job.LastLine))
		p.stopJob(m)
	case waitsFor == "" && podsKnown:
		p.drainOrStartCommand(m, pods)
	case final || p.timeLeft(m) <= 0:
		p.giveUp(m, "it waits for "+waitsFor)
	case nodeturn.Of(m.node).WaitsFor() == "": // no pod and no other node blocks this one
		p.reportRoutineWait(m, "waits for "+waitsFor)
	default:
		p.reportWait(m, "waits for "+waitsFor)
	}
}

// postponeDeniedDrain forgets a drain that has failed at a denied eviction, so that it runs again. kubectl drain repeats only the
// code 429. A webhook may deny with another code while it has the pod moved, as Strimzi's Drain Cleaner does.
func (p *planner) postponeDeniedDrain(m *member) {
	if m.job.Failure == "" || m.job.Denial == "" {
		return
	}
	m.denial = m.job.Denial
	m.drainAt = p.in.Now.Add(drainEvery)
	m.drains = 0
	p.stopJob(m)
}

// drainWaitsFor returns the wait for a drain that runs, or that is to be repeated; empty if there is none.
func (p *planner) drainWaitsFor(m *member) string {
	const drain = "the drain of its other pods: "
	isRunning := m.job.Kind == Drain && !m.job.Over
	switch {
	case isRunning:
		return drain + cmp.Or(m.denial, m.describeDrain())
	case m.denial != "" && p.in.Now.Before(m.drainAt):
		return drain + m.denial
	}
	return ""
}

// describeDrain returns the last line of a drain that runs, or its pods if that line says nothing about them.
func (m *member) describeDrain() string {
	if m.job.LastLine != "" && !strings.HasSuffix(m.job.LastLine, " already cordoned") {
		return m.job.LastLine
	}
	var names []string
	for _, pod := range m.drained {
		names = append(names, pod.Name)
	}
	if m.drains > 1 {
		return joinFirstFew(names) + "; pods keep coming to the node despite its cordon"
	}
	return joinFirstFew(names)
}

// renewMark closes the node again under a new ID, since the operator's last answer no longer holds.
// A run that is resumed with --replaces inspects the node first: it was taken without a check of its disks.
// So does a run that finds the node uncordoned, since a primary may have moved there.
func (p *planner) renewMark(m *member) {
	p.stopJob(m)
	isOpen := !m.node.Spec.Unschedulable
	hold, isHeld := p.holdOn(m)
	becomesPermanent := p.State.Replaces && m.node.Annotations[v1alpha1.AnnotationMaintenance] != nodestate.Permanent
	obstacles, inspected := p.in.Obstacles[m.UID]
	switch {
	case isOpen && !inspected && p.in.Now.Before(p.Memory.askAt):
		// The Hold is too recent to ask again.
	case (becomesPermanent || isOpen) && !inspected:
		p.addAction(m, Action{Inspect: true})
	case becomesPermanent && len(obstacles) > 0:
		p.giveUp(m, strings.Join(obstacles, "; "))
	case isHeld:
		p.awaitEndOfHold(m, hold)
	default:
		m.MarkID = p.newMarkID()
		p.addAction(m, Action{Write: p.closedNode(m)})
	}
}

// operatorWaitsFor returns why Assent's pods have not left the node; empty if they have. final means that only a person can end the wait.
func operatorWaitsFor(m *member) (reason string, final bool) {
	a := nodestate.AnswerOf(m.node)
	t := nodeturn.Of(m.node)
	switch {
	case a == nil || marking.StateOf(m.node) == "":
		return "the operator's answer", false
	case marking.IsClear(m.node):
		return "", false
	case a.State != nodestate.Denied && t.WaitsFor() != "":
		return t.WaitsFor(), slices.ContainsFunc(t.Holders, func(pod nodeturn.BlockingPod) bool { return pod.Final })
	case a.Reason == "":
		return "Assent's pods", a.State == nodestate.Denied
	}
	return a.Reason, a.State == nodestate.Denied
}

// drainOrStartCommand drains the node again while pods are on it, and otherwise starts the command once commandWaitsFor allows it.
// It gives up after maxDrains, or at the deadline.
func (p *planner) drainOrStartCommand(m *member, pods []Pod) {
	remaining := slices.Clone(pods)
	if m.job.Kind == Drain {
		// A pod outlasts a successful drain only if the user has exempted it, as with --drain-flag=--pod-selector.
		remaining = slices.DeleteFunc(remaining, func(pod Pod) bool {
			return slices.ContainsFunc(m.drained, func(before Pod) bool { return before.UID == pod.UID })
		})
	}
	var waitsFor string
	if len(remaining) == 0 {
		waitsFor = p.commandWaitsFor(m)
	}
	switch {
	case len(remaining) > 0 && m.denial != "" && p.timeLeft(m) <= 0:
		p.giveUp(m, "its drain is denied: "+m.denial)
	case len(remaining) > 0 && (m.drains >= maxDrains || p.timeLeft(m) <= 0):
		p.giveUp(m, "it waits for the pod "+remaining[0].Name+", which is still on the node")
	case len(remaining) > 0:
		m.drains++
		m.drained = pods
		m.successorsAreAway = false
		p.noteMovedPods(m, pods)
		drain := Action{Start: Drain}
		if m.denial == "" {
			drain.Event = Event{Kind: EventDraining, Text: "is clear of Assent's pods; draining the others"}
		}
		p.addAction(m, drain)
	case waitsFor != "" && p.timeLeft(m) <= 0:
		p.giveUp(m, "it waits for "+waitsFor)
	case waitsFor != "":
		p.reportWait(m, "waits for "+waitsFor)
	case p.State.Replaces:
		p.replaceIfUnobstructed(m)
	default:
		p.startCommand(m)
	}
}

// replaceIfUnobstructed inspects the empty node again, and then starts the command. Its disks may have changed since it was taken.
func (p *planner) replaceIfUnobstructed(m *member) {
	obstacles, inspected := p.in.Obstacles[m.UID]
	reason := strings.Join(obstacles, "; ")
	switch {
	case p.in.Now.Before(m.inspectAt):
		// The obstacle may still pass.
	case !inspected:
		p.addAction(m, Action{Inspect: true})
	case len(obstacles) == 0:
		p.startCommand(m)
	case m.inspectAt.IsZero():
		m.inspectAt = p.in.Now.Add(cleanupTime)
		p.reportWait(m, "waits for a second check: "+reason)
	default:
		p.giveUp(m, reason)
	}
}

func (p *planner) startCommand(m *member) {
	p.enterStage(m, Running)
	m.BootID = m.node.Status.NodeInfo.BootID
	// The write fails if somebody has uncordoned the node since it was read.
	p.addAction(m, Action{Write: p.closedNode(m), Start: Command, Event: Event{Kind: EventRunning, Text: "is empty; running the command"}})
}

// commandWaitsFor returns why the command must not start on an empty node; empty if it may.
func (p *planner) commandWaitsFor(m *member) string {
	// If a node restarts by itself, its new boot ID would pass for the command's effect.
	// Without --reboots, a command that has left its node down may run again to repair that.
	needsReady := m.Stage == Emptying || p.State.Reboots
	if needsReady && !nodestate.Ready(m.node) {
		return "its kubelet to be Ready"
	}
	// A resumed run must finish the nodes whose command has begun, even if its limit is lower than their number.
	begun := 0
	for _, other := range p.members {
		if other.isTaken() && other.Stage.CommandBegan() {
			begun++
		}
	}
	if len(p.lackingNodes()) > max(p.maxLacking(), begun) {
		return "other nodes of the pool that are unavailable"
	}
	if workload := p.successorThatMayReturn(m); workload != "" {
		return "the new pod of " + workload + " to be Ready on another node, since it tolerates the cordon"
	}
	return ""
}

// advanceRunning waits for the command. It runs the command again if an earlier run has not seen it succeed.
func (p *planner) advanceRunning(m *member) {
	switch {
	case m.job.Kind == Command && !m.job.Over:
		// The command still runs.
	case m.job.Kind == Command && m.job.Failure != "":
		p.failNode(m, fmt.Sprintf("the command for %s: %s; the node stays cordoned", m.Name, m.job.Failure))
	case m.job.Kind == Command, m.node == nil, m.node.DeletionTimestamp != nil:
		// The command has succeeded, or the Node is deleted.
		p.stopJob(m)
		p.enterStage(m, Returning)
		p.advanceReturning(m)
	case m.record.Stage == Emptying:
		// The write before the command has failed, so the command has not begun.
		p.enterStage(m, Emptying)
		p.advanceEmptying(m)
	case p.hasFailed():
		// In this case and the next two, an earlier run may have begun the command. A run that has failed does not repeat it.
		m.stuck = true
		p.stopJob(m)
	case !m.node.Spec.Unschedulable:
		p.renewMark(m)
	default:
		p.emptyAndStartCommand(m)
	}
}

// advanceReturning waits until the node or its successor is back after the command, and fails the node at the deadline.
func (p *planner) advanceReturning(m *member) {
	var waitsFor string
	switch {
	case m.node == nil:
		waitsFor = "for a Ready successor with the labels " + p.in.Selector.String()
	case p.State.Replaces || m.node.DeletionTimestamp != nil:
		waitsFor = "until its Node is deleted"
	case p.State.Reboots && m.node.Status.NodeInfo.BootID == m.BootID:
		waitsFor = "for its reboot"
	case !nodestate.Ready(m.node):
		waitsFor = "until it is Ready"
	case m.record.Cordoned && m.node.Spec.Unschedulable:
		p.watchForLateEffect(m)
		p.markReturned(m, "is back, and stays cordoned as it was before")
		return
	default:
		p.watchForLateEffect(m)
		p.markReturned(m, "is back")
		return
	}
	if p.timeLeft(m) <= 0 {
		p.failNode(m, fmt.Sprintf("%s is not back %s after its command: it waits %s; to go on without it, add --skip %[1]s", m.Name, p.in.Deadline, waitsFor))
		return
	}
	p.reportWait(m, "waits "+waitsFor)
}

// markReturned moves a node that is back to Checking, or to Done if there is no check. Postponed and held nodes can be taken again then.
func (p *planner) markReturned(m *member, text string) {
	m.MarkID = ""
	m.BootID = ""
	for _, other := range p.members {
		other.postponed = false
	}
	p.forgetHolds()
	if p.in.HasCheck {
		p.enterStage(m, Checking)
		p.reportWait(m, text+"; running the check")
		return
	}
	p.enterStage(m, Done)
	p.addEvent(m, EventDone, text)
}

// advanceChecking repeats the user's check on the opened node until it succeeds.
func (p *planner) advanceChecking(m *member) {
	succeeded := m.job.Over && m.job.Failure == ""
	nodeIsOpen := m.record.Stage == "" // cleanNode has removed the record
	switch {
	case succeeded || !p.in.HasCheck:
		p.stopJob(m)
		p.enterStage(m, Done)
		p.addEvent(m, EventDone, "is back")
	case p.timeLeft(m) <= 0:
		p.failNode(m, fmt.Sprintf("the check for %s has not succeeded within %s", m.Name, p.in.Deadline))
	case m.job.Over:
		p.reportWait(m, "waits for its check: "+m.job.Failure)
		p.stopJob(m)
		m.checkAt = p.in.Now.Add(checkEvery)
	case m.job.Kind == "" && nodeIsOpen && !p.in.Now.Before(m.checkAt):
		p.addAction(m, Action{Start: Check})
	}
}

// cleanNode removes from a node that is not taken whatever the upgrade has left there, except for the notice of a pending node.
func (p *planner) cleanNode(m *member) {
	if m.node == nil || m.isTaken() {
		return
	}
	keepsNotice := m.isPending() && upgrading.DrainPending(m.node)
	hasRecord := hasOldTaint(m.node) || (!keepsNotice && (m.record.Stage != "" || hasPendingTaint(m.node)))
	upgraded := !m.Skipped && m.Stage != Pending
	answer := ownAnswer(m.node)
	staleAnswer := answer != nil && (answer.State == nodestate.Returned || !upgraded)
	switch {
	case hasRecord && upgraded:
		// The operator's answer stays until it says that the pods are back.
		p.addAction(m, Action{Write: openedNode(m.node, m.record)})
	case hasRecord || staleAnswer:
		p.addAction(m, Action{Write: AbandonedNode(m.node, m.record, m.Stage.CommandBegan())})
	}
}
