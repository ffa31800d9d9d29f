package upgrade

import (
	"fmt"
	"slices"
	"strconv"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/types"

	"assent.dev/assent/operator/internal/model/acmrequest"
	"assent.dev/assent/operator/internal/model/nodestate"
	"assent.dev/assent/operator/internal/model/nodeturn"
)

const (
	// pickEvery is how often the cluster is surveyed while the applications cannot spare a further node.
	pickEvery = 10 * time.Second
	// podsEvery is how often the cluster is surveyed while the last pods are not back.
	podsEvery = 2 * time.Second
	// delayPerPod makes that rarer in a large cluster.
	delayPerPod = time.Millisecond
)

// whyUnavailable returns why a node takes no pods, apart from a cordon; empty if there is no such reason. n is nil for a deleted Node.
func whyUnavailable(n *corev1.Node) string {
	switch {
	case n == nil:
		return "is deleted, and has no Ready successor"
	case n.DeletionTimestamp != nil, slices.ContainsFunc(n.Spec.Taints, func(t corev1.Taint) bool { return nodestate.IsAutoscalerTaint(t.Key) }):
		return "is being deleted"
	case !nodestate.Ready(n):
		return "is not Ready"
	case nodestate.MarkOf(n) != nil:
		return "is marked"
	}
	return ""
}

// lackingNodes describes each node that the pool lacks.
func (p *planner) lackingNodes() (lacking []string) {
	for _, m := range p.members {
		defect := whyUnavailable(m.node)
		switch {
		case m.Skipped:
			// The node is not part of the pool anymore.
		case defect != "":
			lacking = append(lacking, m.Name+" "+defect)
		case m.isTaken() || m.node.Spec.Unschedulable:
			lacking = append(lacking, m.Name+" is cordoned")
		}
	}
	return lacking
}

// maxLacking returns how many nodes the pool may lack: the lower of --max-nodes and nodeturn.MaxLackingNodes.
func (p *planner) maxLacking() int {
	size := 0
	for _, m := range p.members {
		if !m.Skipped {
			size++
		}
	}
	return min(p.in.MaxNodes, nodeturn.MaxLackingNodes(size))
}

// adoptSuccessors gives the places of deleted nodes to open nodes that have joined the pool since the upgrade began.
func (p *planner) adoptSuccessors() {
	known := make(map[types.UID]bool, len(p.members))
	for _, m := range p.members {
		known[m.UID] = true
	}
	for i := range p.in.Nodes {
		n := &p.in.Nodes[i]
		if known[n.UID] || !p.in.Selector.Matches(labels.Set(n.Labels)) || whyUnavailable(n) != "" || n.Spec.Unschedulable {
			continue
		}
		if m := p.predecessorOf(n); m != nil {
			p.replaceMember(m, n)
		}
	}
}

// predecessorOf returns the member with a deleted Node that n replaces; nil if none can be replaced yet. If a member has n's name,
// only that member is considered.
func (p *planner) predecessorOf(n *corev1.Node) *member {
	candidates := p.members
	if at := slices.IndexFunc(p.members, func(m *member) bool { return m.Name == n.Name }); at >= 0 {
		candidates = p.members[at : at+1]
	}
	for _, m := range candidates {
		// The other stages may have a job, whose end must be seen first.
		settled := m.Stage == Pending || m.Stage == Returning || m.Stage == Done
		if m.node == nil && settled && !m.Skipped {
			return m
		}
	}
	return nil
}

// replaceMember gives the member's place to the successor. The successor counts as back, unless the member is Done already.
func (p *planner) replaceMember(m *member, successor *corev1.Node) {
	text := "has replaced " + m.Name
	if successor.Name == m.Name {
		text = "is replaced"
	}
	m.Predecessor = m.Name
	m.Name = successor.Name
	m.UID = successor.UID
	m.node = successor
	m.notes = notes{since: p.in.Now, before: m.before}
	if m.Stage != Done {
		p.markReturned(m, text)
	}
}

// giveBackExcess opens nodes whose command has not begun, if other nodes have failed or closed since they were taken.
func (p *planner) giveBackExcess() {
	excess := len(p.lackingNodes()) - p.maxLacking()
	for _, m := range slices.Backward(p.members) {
		if excess > 0 && m.isTaken() && m.Stage == Emptying {
			p.giveBack(m, EventGivenBack, "is postponed: too many nodes of the pool are unavailable")
			excess--
		}
	}
}

// advancePool takes further nodes, or ends the run.
func (p *planner) advancePool() {
	var waiting []*member
	for _, m := range p.members {
		if m.isPending() && m.leftOut == "" {
			waiting = append(waiting, m)
		}
	}
	switch {
	case slices.ContainsFunc(p.Actions, func(a Action) bool { return a.Write != nil || a.Inspect }):
		// The Nodes are about to change.
	case len(waiting) > 0 && !p.hasFailed():
		p.takeNodes(waiting)
	case p.inProgress():
		// Wait for the nodes that are in progress.
	case p.hasFailed():
		p.endRun()
	default:
		p.awaitReturns()
	}
}

// inProgress reports whether a node is taken or being checked, and has neither failed nor been skipped.
func (p *planner) inProgress() bool {
	return slices.ContainsFunc(p.members, func(m *member) bool {
		return !m.Skipped && !m.stuck && (m.Stage.Taken() || m.Stage == Checking)
	})
}

// candidatesOf returns the waiting nodes that can be taken. Those that were set aside come only after all others.
// If no node is in progress, it also resets postponed on the waiting nodes.
func (p *planner) candidatesOf(waiting []*member) []*member {
	inProgress := p.inProgress()
	var fresh, setAside []*member
	for _, m := range waiting {
		m.postponed = m.postponed && inProgress
		switch {
		case m.postponed || m.held || whyUnavailable(m.node) != "":
			// The node is not a candidate now.
		case m.setAside:
			setAside = append(setAside, m)
		default:
			fresh = append(fresh, m)
		}
	}
	if len(fresh) > 0 {
		return fresh
	}
	return setAside
}

// takeNodes takes as many of the waiting nodes as the pool and the applications can spare. It first gives back a taken node
// that an application holds, if a node that was not set aside can go instead.
func (p *planner) takeNodes(waiting []*member) {
	p.retryHeldNodes(waiting)
	candidates := p.candidatesOf(waiting)
	if len(candidates) > 0 && !candidates[0].setAside && p.setAsideHeldNode() {
		return
	}
	lacking := p.lackingNodes()
	freePlaces := p.maxLacking() - len(lacking)
	if freePlaces == 0 {
		// A node that somebody has cordoned is lacking already, so it needs no free place.
		candidates = p.candidatesOf(slices.DeleteFunc(slices.Clone(waiting), isUncordoned))
		freePlaces = 1
	}
	switch {
	case slices.ContainsFunc(p.members, func(m *member) bool { return m.Stage == Checking && !m.Skipped }):
		// No further node is taken until the user's check has succeeded.
	case len(candidates) == 0 && p.in.Now.Before(p.Memory.askAt):
		// postponeCordon has reported the wait.
	case freePlaces < 0 || len(candidates) == 0:
		p.waitOrLeaveOut(waiting, "the unavailable nodes of the pool ("+joinFirstFew(lacking)+"); --skip takes a node out of the pool")
	case p.in.Survey == nil && p.in.NeedsPendingPods():
		p.awaitPendingPods(waiting)
	case p.useOrRequestSurvey():
		p.pickNodes(waiting, candidates, freePlaces)
	}
}

func isUncordoned(m *member) bool { return m.node != nil && !m.node.Spec.Unschedulable }

// setAsideHeldNode gives back a node that an application has held for a while, and reports whether there was one.
func (p *planner) setAsideHeldNode() bool {
	for _, m := range p.members {
		if !m.isTaken() || m.Stage != Emptying || m.setAside || !m.record.Stage.Taken() {
			continue
		}
		t := nodeturn.Of(m.node)
		if t == nil {
			continue
		}
		// A node that has its turn and waits for a cap is on its way: the pods before it are moving.
		held := slices.ContainsFunc(t.Holders, func(pod nodeturn.BlockingPod) bool { return !t.HasTicket() || pod.Code != acmrequest.CodeCapFull })
		if held {
			m.setAside = true
			p.giveBack(m, EventGivenBack, "is postponed: it waits for "+t.WaitsFor())
			p.cleanNode(m)
			return true
		}
	}
	return false
}

// useOrRequestSurvey reports whether the Input has a Survey. It notes the orphaned and preempted pods.
// If there is none, it asks for one when that is due.
func (p *planner) useOrRequestSurvey() bool {
	if p.in.Survey == nil {
		p.NeedsSurvey = !p.in.Now.Before(p.Memory.surveyAt)
		return false
	}
	p.Memory.surveyAt = p.in.Now.Add(max(podsEvery, time.Duration(len(p.in.Survey.Pods))*delayPerPod))
	isFirst := p.Memory.census.counts == nil
	p.Memory.census = newCensus(p.in.Survey.Pods)
	if isFirst {
		p.resumePreemptions()
	}
	p.Memory.awaitsPendingPods = false
	for _, m := range p.members {
		p.noteOrphanedPods(m)
		p.notePreemptedPods(m)
	}
	return true
}

// noteOrphanedPods makes the member wait for the pods that were on its predecessor when that was deleted.
// They keep their last status, even Ready, until Kubernetes' pod garbage collector deletes them.
func (p *planner) noteOrphanedPods(m *member) {
	if m.Predecessor == "" {
		return
	}
	nameIsReused := slices.ContainsFunc(p.in.Nodes, func(n corev1.Node) bool { return n.Name == m.Predecessor })
	hasPods := slices.ContainsFunc(p.in.Survey.Pods, m.isOrphaned)
	if m.Skipped || nameIsReused || !hasPods {
		m.Predecessor = ""
		return
	}
	m.addOwnersOn(m.Predecessor, p.in.Survey.Pods)
}

// pickNodes takes up to freePlaces of the candidates, as the Survey picks them. It takes none while a moved pod is Pending
// or on a deleted node, or while a moved workload lacks a Ready pod.
func (p *planner) pickNodes(waiting, candidates []*member, freePlaces int) {
	short := p.findShortage()
	pending := p.pendingPods()
	if short != nil && (short.isRefused || len(pending) == 0 || p.hasIdledTooLong()) {
		p.awaitWorkload(short)
		return
	}
	if len(pending) > 0 {
		p.Memory.awaitsPendingPods = len(p.movedAndPending(p.in.Survey.Pods)) > 0
		p.waitForPods(waiting, pending)
		return
	}
	var names []string
	for _, m := range candidates {
		names = append(names, m.Name)
	}
	p.Memory.surveyAt = p.in.Now.Add(pickEvery)
	picked := p.in.Survey.Pick(p.State.TakenNodes(), names, freePlaces)
	for _, m := range candidates {
		if freePlaces > 0 && slices.Contains(picked, m.Name) {
			p.takeNode(m)
			freePlaces--
		}
	}
	if len(picked) > 0 {
		p.noteExposedWorkloads()
	}
	if !p.inProgress() {
		p.waitOrLeaveOut(waiting, "applications that can spare no node")
	}
}

// NeedsPendingPods reports whether the Input must list the pods that are Pending.
func (in *Input) NeedsPendingPods() bool { return in.Memory.awaitsPendingPods }

// awaitPendingPods asks for a Survey as soon as no moved pod is Pending. Until then the short list of such pods will do.
func (p *planner) awaitPendingPods(waiting []*member) {
	pending := p.movedAndPending(p.in.PendingPods)
	if len(pending) == 0 || p.hasIdledTooLong() {
		p.NeedsSurvey = true
		return
	}
	p.waitForPods(waiting, pending)
}

// movedAndPending names those of the pods that the upgrade has moved, and that are Pending.
func (p *planner) movedAndPending(pods []Pod) (names []string) {
	for _, m := range p.members {
		for _, pod := range m.missingPods(pods) {
			if pod.Pending && !slices.Contains(names, pod.Name) {
				names = append(names, pod.Name)
			}
		}
	}
	return names
}

func (p *planner) waitForPods(waiting []*member, pods []string) {
	p.waitOrLeaveOut(waiting, "moved pods that are Pending or on a deleted node ("+joinFirstFew(pods)+")")
}

// pendingPods names the moved pods that are Pending, or on a deleted node.
// It also forgets the owners whose pods are back, which keeps the State small.
func (p *planner) pendingPods() (names []string) {
	for _, m := range p.members {
		missing := m.missingPods(p.in.Survey.Pods)
		if len(missing) == 0 && m.Stage == Done {
			m.Owners = nil
			m.UnreadyBefore = nil
		}
		for _, pod := range missing {
			pendingOrOrphaned := pod.Pending || m.isOrphaned(pod)
			if pendingOrOrphaned && !slices.Contains(names, pod.Name) {
				names = append(names, pod.Name)
			}
		}
	}
	return names
}

// takeNode moves the member to Emptying, and notes whose pods have to come back, and which of those were not Ready anyway.
func (p *planner) takeNode(m *member) {
	p.enterStage(m, Emptying)
	m.MarkID = p.newMarkID()
	p.Memory.preferredAt = time.Time{} // the Preference has not counted this node's pods
	// Pods that left in an earlier attempt are still waited for.
	awaited := m.missingPods(p.in.Survey.Pods)
	p.noteMovedPods(m, p.in.Survey.Pods)
	p.takeOverBaselines(m)
	m.UnreadyDaemons = p.in.Survey.UnreadyDaemons[m.Name]
	p.noteDaemonSets(m)
	m.before = p.Memory.census
	p.Memory.takenAt = p.in.Now
	for _, pod := range m.missingPods(p.in.Survey.Pods) {
		if !slices.Contains(awaited, pod) {
			m.UnreadyBefore = append(m.UnreadyBefore, pod.UID)
		}
	}
}

func (p *planner) newMarkID() string { return markPrefix + strconv.FormatInt(p.in.Now.UnixNano(), 36) }

// idleFor returns how long the run has waited with no node in progress. The first call starts that clock.
func (p *planner) idleFor() time.Duration {
	if p.Memory.idleSince.IsZero() {
		p.Memory.idleSince = p.in.Now
	}
	return p.in.Now.Sub(p.Memory.idleSince)
}

func (p *planner) hasIdledTooLong() bool { return !p.inProgress() && p.idleFor() >= p.in.Deadline }

// waitOrLeaveOut reports why no node can be taken. If nothing changes until the deadline, it leaves the waiting nodes out.
// It does nothing while a node is in progress.
func (p *planner) waitOrLeaveOut(waiting []*member, waitsFor string) {
	if p.inProgress() {
		return
	}
	if left := p.in.Deadline - p.idleFor(); left > 0 {
		p.Events = append(p.Events, Event{Kind: EventWaiting, Text: "the next node waits for " + waitsFor, Left: left})
		return
	}
	for _, m := range waiting {
		m.leftOut = "it waits for " + waitsFor
	}
}

// awaitReturns ends the run once the upgraded nodes are Ready, and the pods that left them are back. It fails the run if that takes too long.
func (p *planner) awaitReturns() {
	if !p.useOrRequestSurvey() {
		return
	}
	short := p.findShortage()
	if short != nil && short.isRefused {
		p.awaitWorkload(short)
		return
	}
	allBack := true
	for _, m := range p.members {
		waitsFor := p.missingAfterUpgrade(m)
		if waitsFor == "" {
			continue
		}
		allBack = false
		if left := p.in.Deadline - p.idleFor(); left > 0 {
			p.Events = append(p.Events, Event{Kind: EventWaiting, Node: m.Name, Text: waitsFor, Left: left, Routine: true})
		} else {
			p.failRun(m, fmt.Sprintf("%s is upgraded, but %s; to end without it, add --skip %[1]s", m.Name, waitsFor))
		}
	}
	switch {
	case !allBack:
		// A node or a pod is named already.
	case short != nil:
		p.awaitWorkload(short)
	default:
		p.endRun()
		p.Result.Short = p.skippedShortages()
	}
}

// missingAfterUpgrade returns what an upgraded node still lacks, or "".
func (p *planner) missingAfterUpgrade(m *member) string {
	if m.Skipped || m.Stage != Done {
		return ""
	}
	if m.node == nil || m.node.DeletionTimestamp != nil || !nodestate.Ready(m.node) {
		return whyUnavailable(m.node)
	}
	if a := ownAnswer(m.node); a != nil {
		if a.Reason == "" {
			return "still waits for its pods"
		}
		return "still waits for " + a.Reason
	}
	if missing := m.missingPods(p.in.Survey.Pods); len(missing) > 0 {
		return "still waits for the pod " + missing[0].describe()
	}
	return ""
}

// endRun sets the Result. The upgrade is finished if nothing has failed, and every node is Done or skipped.
func (p *planner) endRun() {
	p.Result = &Result{Failures: p.Memory.failures, LeftOut: map[string]string{}, Finished: !p.hasFailed()}
	for _, m := range p.members {
		switch {
		case m.Stage == Done:
			continue
		case m.Skipped && m.Stage.CommandBegan():
			p.Result.LeftOut[m.Name] = "it is skipped after its command began, and is not uncordoned"
		case m.Skipped:
			p.Result.LeftOut[m.Name] = "it is skipped"
		case m.leftOut != "":
			p.Result.LeftOut[m.Name] = m.leftOut
		default:
			p.Result.LeftOut[m.Name] = "the run has failed"
		}
		p.Result.Finished = p.Result.Finished && m.Skipped
	}
}
