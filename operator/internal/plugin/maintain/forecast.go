package maintain

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/util/duration"

	"assent.dev/assent/operator/internal/model/nodeturn"
	"assent.dev/assent/operator/internal/model/pdb"
	"assent.dev/assent/operator/internal/plan/turn"
	"assent.dev/assent/operator/internal/plan/upgrade"
)

// Times are the user's estimates. They cannot be read from the cluster.
type Times struct {
	// Pod is from a pod's deletion until its successor is available, and Node how long the command takes.
	Pod, Node time.Duration
}

// forecast is the result of a dry run, and its output as JSON.
type forecast struct {
	// Verdict is the worst of the nodes' and the findings'.
	Verdict Verdict `json:"verdict"`
	// Resumed is true if the waves are what is left of an upgrade that has begun.
	Resumed bool       `json:"resumed"`
	Waves   [][]string `json:"waves"`
	// LeastSeconds is the time that no order of the nodes can beat, and LimitedBy the reason.
	LeastSeconds int64  `json:"leastSeconds"`
	LimitedBy    string `json:"limitedBy"`
	// PoliciesAsked is false without Assent, and while a node is out: every policy would object to the pods that are down because of it.
	PoliciesAsked bool `json:"policiesAsked"`
	// Installed is false on a cluster without Assent.
	Installed bool           `json:"installed"`
	Nodes     []nodeForecast `json:"nodes"`
	Findings  []finding      `json:"findings"`
}

type nodeForecast struct {
	Name  string  `json:"name"`
	Drain Verdict `json:"drain"`
}

// Verdict says whether the drain of a node, or the whole upgrade, ends.
type Verdict string

// The verdicts. Ends means that every check was made.
const (
	Ends    Verdict = "ends"
	Blocks  Verdict = "blocks"
	Unknown Verdict = "unknown"
)

// Blocker is a guarded pod that would block the drain of its node.
type Blocker struct {
	Node, Namespace, Pod, Message string
	// Policy is the name of the team's Policy. It is empty if a bundle decides.
	Policy string
}

// DryRun holds what only a dry run needs.
type DryRun struct {
	Times
	// OwnNamespace is read if the user may not read all namespaces.
	OwnNamespace string
	// Blockers previews one wave. It is not called on a cluster without Assent.
	Blockers func(nodes []string) ([]Blocker, error)
}

// Forecast prints the waves, the minimum time, and the obstacles that the run would meet. It changes nothing, and does not need Assent.
// If the policies do not answer, it prints the rest, and then returns that error.
func (u *Upgrade) Forecast(ctx context.Context, d DryRun) (Verdict, error) {
	s, nodes, resumed, err := u.surveyRemainingNodes(ctx, d.OwnNamespace)
	if err != nil {
		return "", err
	}
	var names []string
	for _, n := range nodes {
		names = append(names, n.Name)
	}
	nodeIsOut := slices.ContainsFunc(nodes, node.isTaken)
	f := forecast{Resumed: resumed, Installed: !s.notInstalled}
	f.PoliciesAsked = f.Installed && !s.setsUnknown && !nodeIsOut
	checked, err := u.newChecker(s).checkNodes(ctx, names)
	if err != nil {
		return "", err
	}
	u.leaders.refresh(ctx, u.ReadRoles, s, names)
	picker := s.pickerFor(names, &u.leaders)
	free, lacks := s.freePlaces(picker.Selected, names, u.maxNodesOf(len(picker.Selected)))
	f.Findings = append([]finding{}, slices.Concat(s.leftShort, s.gapFindings(nodeIsOut), lacks, checked)...)
	f.Findings = append(f.Findings, strangeFlagFindings(u.DrainFlags)...)
	f.Waves = append([][]string{}, picker.Waves(names, free)...)
	var unanswered error
	if f.PoliciesAsked {
		var findings []finding
		findings, unanswered = s.askPolicies(f.Waves, d.Blockers)
		f.Findings = append(f.Findings, findings...)
	}
	var tooSlow []finding
	for _, wave := range f.Waves {
		if f.Installed { // kubectl drain has no deadline
			tooSlow = append(tooSlow, u.missedDeadlines(s.loadsOn(wave), d.Times, wave)...)
		}
	}
	least, limitedBy := leastTime(s.loadsOn(names), len(names), free, d.Times)
	f.LeastSeconds = int64(least.Seconds())
	f.LimitedBy = limitedBy
	inOrder := slices.Concat(f.Waves...)
	f.Findings = append(f.Findings, slices.Concat(s.findingsOn(inOrder, nodeIsOut), tooSlow)...)
	f.Nodes = outcomesOf(inOrder, f.Findings)
	f.Verdict = verdictOf(f.Findings)
	return f.Verdict, errors.Join(u.printForecast(f, d.Times), unanswered)
}

func (u *Upgrade) newChecker(s *survey) *checker {
	c := &checker{survey: s, objects: newObjectCache(u.Client, true), server: u.DryRuns, found: map[nodeSearch]*corev1.Node{}}
	if !s.notInstalled { // kubectl drain has no deadline
		c.deadline = u.Deadline
	}
	return c
}

func verdictOf(findings []finding) Verdict {
	switch {
	case anyBlocks(findings):
		return Blocks
	case slices.ContainsFunc(findings, func(f finding) bool { return f.Unknown }):
		return Unknown
	}
	return Ends
}

// askPolicies returns the guarded pods that would block. After an error it asks no more, and each further node with such pods is unknown.
func (s *survey) askPolicies(waves [][]string, blockersOf func(nodes []string) ([]Blocker, error)) (findings []finding, err error) {
	for _, wave := range waves {
		var blockers []Blocker
		if err == nil {
			blockers, err = blockersOf(wave)
		}
		for _, b := range blockers {
			findings = append(findings, s.blockerFinding(b))
		}
		for _, node := range wave {
			guarded := slices.DeleteFunc(slices.Clone(s.on[node]), func(r *resident) bool { return r.member == nil })
			if err != nil && len(guarded) > 0 {
				findings = append(findings, unknownFinding("No policy has answered for %s on node %s.", listPods(guarded), node).about(node, guarded...))
			}
		}
	}
	return findings, err
}

func (s *survey) blockerFinding(b Blocker) finding {
	f := blockingFinding("%s", b.Message)
	f.cause = "a policy"
	if b.Policy != "" {
		f.Owners = []string{ownerName("Policy", b.Namespace, b.Policy)}
	}
	return f.about(b.Node, s.podNamed(b.Node, b.Namespace, b.Pod)...)
}

// surveyRemainingNodes reads what the user may read, and returns the nodes that a run would work on.
func (u *Upgrade) surveyRemainingNodes(ctx context.Context, ownNamespace string) (s *survey, nodes []node, resumed bool, err error) {
	state, err := u.readCluster(ctx, &lister{Reader: u.Client, ownNamespace: cmp.Or(ownNamespace, metav1.NamespaceDefault)})
	if err == nil {
		err = state.readRook(ctx, u.Client)
	}
	if err != nil {
		return nil, nil, false, err
	}
	selected := slices.DeleteFunc(slices.Clone(state.Nodes), func(n corev1.Node) bool { return !state.includes(&n) })
	requirements, _ := u.Selector.Requirements()
	needsLabels := slices.ContainsFunc(requirements, func(r labels.Requirement) bool { return r.Key() != corev1.LabelHostname })
	switch {
	case state.nodesUnknown && needsLabels:
		return nil, nil, false, errors.New("-l: you may not list Nodes, so their labels are unknown; leave -l out, or ask for the ClusterRole assent-forecast")
	case state.nodesUnknown && len(selected) == 0:
		return nil, nil, false, errors.New("you may not list Nodes, and no pod that you may list runs on a selected one; " +
			"name your namespace with -n, or ask for the ClusterRoles view and assent-forecast")
	case len(state.Nodes) == 0:
		return nil, nil, false, errors.New("this cluster has no nodes; check --context")
	}
	if state.nodesUnknown {
		for i := range selected {
			if !slices.Contains(u.Skip, selected[i].Name) {
				nodes = append(nodes, node{Node: &selected[i], stage: upgrade.Pending})
			}
		}
		return newSurvey(state), nodes, false, nil
	}
	stored, err := u.readState(ctx)
	if err != nil {
		return nil, nil, false, err
	}
	begun, resumed, err := u.beginState(stored, selected)
	if err == nil && u.Replaces != state.replaces { // a resumed upgrade has that flag, and it takes further lists
		return u.surveyRemainingNodes(ctx, ownNamespace)
	}
	s = newSurvey(state)
	if err == nil && stored != nil {
		s.leftShort, err = u.shortageFindings(ctx, s, begun)
	}
	return s, remainingNodes(begun, selected), resumed, err
}

// shortageFindings returns a workload that earlier runs have left short. A run takes no node until it is whole.
func (u *Upgrade) shortageFindings(ctx context.Context, s *survey, begun upgrade.State) ([]finding, error) {
	outcomes, err := u.readOutcomes(ctx, s, begun)
	if err != nil {
		return nil, err
	}
	text, isRefused, err := begun.Shortage(outcomes, s.Nodes)
	switch {
	case text == "":
		return nil, err
	case isRefused:
		return []finding{blockingFinding("The run would stop: %s.", text)}, nil
	}
	return []finding{unknownFinding("The run would wait: %s.", text)}, nil
}

// gapFindings names what the user may not read, and what is not checked for that reason.
func (s *survey) gapFindings(nodeIsOut bool) []finding {
	findings := slices.Clone(s.gaps)
	switch {
	case s.nodesUnknown:
		findings = append(findings, unknownFinding("Room, local disks and the nodes' health are not checked, because you may not list Nodes. Only nodes with pods are shown. %s",
			askForRoles))
	case s.volumesUnknown:
		findings = append(findings, unknownFinding("Local disks are not checked, because you may not list PersistentVolumes. %s", askForRoles))
	}
	if s.daemonSetsUnknown {
		findings = append(findings, unknownFinding("Pods whose DaemonSet is gone are not found, because you may not list DaemonSets in all namespaces. %s", askForRoles))
	}
	if nodeIsOut && len(s.Sets) > 0 {
		findings = append(findings, unknownFinding("The policies are not asked while a node is out."))
	}
	return findings
}

// outcomesOf returns what the findings mean for each node.
func outcomesOf(nodes []string, findings []finding) []nodeForecast {
	blocks := map[string]bool{}
	unknown := map[string]bool{}
	for _, f := range findings {
		blocks[f.Node] = blocks[f.Node] || f.Blocks
		unknown[f.Node] = unknown[f.Node] || f.Unknown
	}
	outcomes := []nodeForecast{}
	for _, name := range nodes {
		outcome := Ends
		switch {
		case blocks[name]:
			outcome = Blocks
		case unknown[name] || unknown[""]:
			outcome = Unknown
		}
		outcomes = append(outcomes, nodeForecast{Name: name, Drain: outcome})
	}
	return outcomes
}

// freePlaces returns how many nodes the run can take at once, beside those that are unavailable for other reasons. It returns at least 1,
// with a blocking finding if the run would have to wait for those nodes.
func (s *survey) freePlaces(pool, pending []string, maxNodes int) (free int, findings []finding) {
	lacking := slices.DeleteFunc(slices.Clone(pool), func(name string) bool { return isOpenOrReturns(s.byName[name]) })
	free = min(maxNodes, nodeturn.MaxLackingNodes(len(pool))) - len(lacking)
	needsPlace := slices.ContainsFunc(pending, func(name string) bool { return !slices.Contains(lacking, name) })
	if free < 0 || (free == 0 && needsPlace) {
		f := blockingFinding("The pool already has the maximum number of unavailable nodes, so the run would wait. "+
			"Cordoned, marked or not Ready: %s. Bring them back, or name them with --skip.", listNames(lacking))
		if s.notInstalled { // kubectl drain would not wait
			f = noteFinding("These nodes are cordoned or not Ready, and take no pods: %s.", listNames(lacking))
		}
		findings = append(findings, f)
	}
	return max(1, free), findings
}

// findingsOn returns the obstacles and notes for draining the nodes in that order. It changes where the survey's pods are.
// While a node is out, pods may be starting for this upgrade, so they count as Ready.
func (s *survey) findingsOn(nodes []string, nodeIsOut bool) (findings []finding) {
	for _, node := range nodes {
		findings = append(findings, slices.Concat(s.unreadyNodeFindings(node), s.fixedObstaclesOn(node), s.returningPodsOn(node), s.onlyPodsOn(node))...)
	}
	findings = append(findings, s.onlyCopies(nodes)...)
	findings = append(findings, s.supplyFindings(nodes)...)
	findings = append(findings, s.roomFindings(nodes, nodeIsOut)...)
	slices.SortStableFunc(findings, func(a, b finding) int { return strings.Compare(a.Node, b.Node) })
	return findings
}

// loadsOn returns how many pods the nodes have of each of Assent's sets, and of each PDB of other pods.
func (s *survey) loadsOn(nodes []string) []turn.Load {
	loads := s.pool.Loads(nodes)
	at := map[*policyv1.PodDisruptionBudget]int{}
	for _, node := range nodes {
		for _, r := range s.on[node] {
			pdbs := s.pdbsOf(r)
			if !s.drainEvicts(r) || len(pdbs) != 1 || pdb.AllowsWhenHealthy(pdbs[0], 0) <= 0 {
				continue
			}
			b := pdbs[0]
			if _, known := at[b]; !known {
				at[b] = len(loads)
				loads = append(loads, turn.Load{Namespace: b.Namespace, Set: b.Name + " (a PDB)", Cap: pdb.AllowsWhenHealthy(b, 0)})
			}
			loads[at[b]].Pods++
			if s.waitsForNode(r) && !r.volumesUnknown {
				loads[at[b]].Down++
			}
		}
	}
	return loads
}

// missedDeadlines names the sets and PDBs that need longer than the deadline to move their pods off a wave's nodes.
func (u *Upgrade) missedDeadlines(loads []turn.Load, t Times, wave []string) (findings []finding) {
	fix := "Raise --deadline."
	if len(wave) > 1 {
		fix = "Raise --deadline, or lower --max-nodes."
	}
	for _, l := range loads {
		takes := time.Duration(l.Rounds(l.Pods-l.Down)) * t.Pod
		if takes > u.Deadline {
			f := blockingFinding("%s/%s would miss the deadline: %d pods, %d at a time, take %s. %s", l.Namespace, l.Set, l.Pods-l.Down, l.Cap, duration.HumanDuration(takes), fix)
			f.Owners = []string{l.Namespace + "/" + l.Set}
			findings = append(findings, f.about(wave[0]))
		}
	}
	return findings
}

// leastTime returns a lower bound of the upgrade's duration, and what sets it. A pod that stays down is also out during its node's command.
func leastTime(loads []turn.Load, nodes, atOnce int, t Times) (least time.Duration, limitedBy string) {
	least = time.Duration((nodes+atOnce-1)/atOnce) * t.Node
	limitedBy = fmt.Sprintf("%d nodes, %d at a time", nodes, atOnce)
	for _, l := range loads {
		takes := time.Duration(l.Rounds(l.Pods))*t.Pod + time.Duration(l.Rounds(l.Down))*t.Node
		if takes > least {
			least = takes
			limitedBy = fmt.Sprintf("%s/%s with %d pods, %d at a time", l.Namespace, l.Set, l.Pods, l.Cap)
		}
	}
	return least, limitedBy
}
