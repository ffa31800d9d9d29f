package maintain

import (
	"cmp"
	"slices"

	"assent.dev/assent/operator/internal/model/podstate"
)

// poolRehearsal simulates the upgrade of nodes one after another, since each node that returns is empty and has room.
type poolRehearsal struct {
	*survey
	startingIsUp bool
	// present has what each node's drain would meet now, and later what it has met when it was last tried.
	present, later map[string][]finding
	hasMoved       bool
	// stranded are the pods that have waited for their node, and whyNoNode is the first one's reason.
	stranded   []*resident
	isStranded map[*resident]bool
	whyNoNode  string
	// restarted are the pods that were not Ready, and have left their node.
	restarted []*resident
	// ofReturns has the returnFindings of the emptied nodes.
	ofReturns []finding
}

// roomFindings returns the obstacles that depend on where pods are. The simulation has to assume where pods land. So a node is known to block
// only if it does so now, and also after the nodes before it. It changes where the survey's pods are.
func (s *survey) roomFindings(nodes []string, startingIsUp bool) (findings []finding) {
	p := &poolRehearsal{survey: s, startingIsUp: startingIsUp, present: map[string][]finding{}, later: map[string][]finding{}}
	p.isStranded = map[*resident]bool{}
	var pending []string
	for _, node := range nodes {
		p.present[node] = p.outlookFor(node)
		p.later[node] = p.present[node]
		if !anyBlocks(s.fixedObstaclesOn(node)) && !s.nodesUnknown {
			pending = append(pending, node)
		}
	}
	// A node that would stall is tried again after the others, as in the run.
	for before := 0; len(pending) != before; {
		before = len(pending)
		pending = slices.DeleteFunc(pending, p.tryToEmpty)
	}
	for _, node := range nodes {
		findings = append(findings, mergeOutlooks(p.present[node], p.later[node])...)
	}
	if len(p.stranded) > 0 {
		findings = append(findings, noteFinding("No other node can take %s (%s). Such a pod is down until its node returns, unless a node is added.",
			listPods(p.stranded), p.whyNoNode))
	}
	return append(findings, p.ofReturns...)
}

// outlookFor returns what the node's drain would meet, and do to other pods, with the pods where they are now.
func (p *poolRehearsal) outlookFor(node string) []finding {
	findings := append(p.movingObstaclesOn(node, p.startingIsUp), p.preemptionsOn(node)...)
	for i, f := range findings {
		mayBeCured := func(sick *resident) bool {
			return slices.ContainsFunc(p.on[node], func(r *resident) bool { return slices.Contains(f.Owners, ownerOf(r)) && p.haveCommonPDB(r, sick) })
		}
		if f.cause == awaitsRepairText && slices.ContainsFunc(p.restarted, mayBeCured) {
			findings[i] = f.asUnknown()
		}
	}
	return findings
}

// tryToEmpty moves the node's pods, unless something blocks that. It reports whether it has.
func (p *poolRehearsal) tryToEmpty(node string) bool {
	if p.hasMoved {
		p.later[node] = p.outlookFor(node)
	}
	if anyBlocks(p.later[node]) {
		return false
	}
	moves := p.simulateDrain([]string{node}, isOpenOrReturns)
	for _, r := range moves.stranded {
		if !r.pinned && !p.isStranded[r] {
			p.isStranded[r] = true
			p.stranded = append(p.stranded, r)
			p.whyNoNode = cmp.Or(p.whyNoNode, r.whyNoNode)
		}
	}
	for r := range moves.to {
		if !podstate.Ready(r.Pod) {
			p.restarted = append(p.restarted, r)
		}
	}
	p.ofReturns = append(p.ofReturns, p.returnFindings(node, moves)...)
	p.applyMoves(moves)
	p.hasMoved = true
	return true
}

// mergeOutlooks returns a node's findings, from those of the present cluster and those after the nodes before it.
func mergeOutlooks(present, later []finding) (merged []finding) {
	asUnknown := func(f finding, before, after string) finding {
		f.Message = before + f.Message + after
		return f.asUnknown()
	}
	for _, f := range present {
		if f.Blocks && !anyBlocks(later) {
			f = asUnknown(f, "If this node goes first: ", " The drains of the other nodes may make room or restart a sick pod, so maintain tries it again after them.")
		}
		merged = append(merged, f)
	}
	for _, f := range later {
		isWorse := (f.Blocks && !anyBlocks(present)) || (f.Unknown && verdictOf(present) == Ends)
		if isWorse {
			merged = append(merged, asUnknown(f, "If the pods of earlier nodes land as assumed: ", ""))
		}
	}
	return merged
}
