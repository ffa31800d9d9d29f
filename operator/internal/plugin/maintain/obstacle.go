package maintain

import (
	"context"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/diagnose/disks"
	"assent.dev/assent/operator/internal/model/nodefit"
	"assent.dev/assent/operator/internal/model/nodestate"
	"assent.dev/assent/operator/internal/model/pdb"
	"assent.dev/assent/operator/internal/model/podstate"
	"assent.dev/assent/operator/internal/model/storage"
	"assent.dev/assent/operator/internal/plan/turn"
	"assent.dev/assent/operator/internal/plan/upgrade"
)

// surveyMaxAge is how long a survey may be reused to find that a node has no obstacle. A large wave would otherwise list all pods for each
// node.
const surveyMaxAge = 5 * time.Second

// Obstacles returns a sentence for each reason why the node must not be begun now: its drain would fail or never end, or its data would be lost.
// Nodes that this upgrade has taken count as open, since they return. An obstacle may pass, so ask again later.
func (u *Upgrade) Obstacles(ctx context.Context, node string) ([]string, error) {
	// An obstacle may exclude the node from the upgrade, so it is always confirmed by a new survey.
	isRecent := u.lastSurvey != nil && u.Clock.Since(u.lastSurvey.Now) < surveyMaxAge
	if isRecent && !anyBlocks(u.lastSurvey.obstaclesOn(node)) {
		return nil, nil
	}
	s, err := u.readSurvey(ctx)
	if err != nil {
		return nil, err
	}
	var sentences []string
	for _, f := range s.obstaclesOn(node) {
		if f.Blocks {
			sentences = append(sentences, f.Message)
		}
	}
	return sentences, nil
}

// survey is the cluster's state, indexed. Its methods make no requests.
type survey struct {
	clusterState
	pool *turn.Pool
	*scheduler
	// podsIn has the part of Pods that is in each namespace.
	podsIn          map[string][]corev1.Pod
	statefulPodsIn  map[string][]v1alpha1.StatefulPod
	pdbIndex        *pdb.Index
	hasDrainCleaner bool
	// operators is the cache of operatorPods.
	operators map[*operatorPod][]*resident
	// fixedObstacles is the cache of fixedObstaclesOn.
	fixedObstacles map[string][]finding
	// diskIndex is nil until disksOn needs it.
	diskIndex *disks.Index
	// leftShort is what earlier runs have left short. Only a forecast sets it.
	leftShort []finding
}

func newSurvey(state clusterState) *survey {
	state.Pods = slices.Clone(state.Pods)
	slices.SortStableFunc(state.Pods, func(a, b corev1.Pod) int { return strings.Compare(a.Namespace, b.Namespace) })
	pool := turn.NewPool(state.Input)
	s := &survey{clusterState: state, pool: pool, scheduler: newScheduler(&state, pool.Members()), podsIn: map[string][]corev1.Pod{}}
	s.fixedObstacles = map[string][]finding{}
	s.statefulPodsIn = map[string][]v1alpha1.StatefulPod{}
	for _, member := range s.StatefulPods {
		s.statefulPodsIn[member.Namespace] = append(s.statefulPodsIn[member.Namespace], member)
	}
	s.pdbIndex = pdb.NewIndex(s.pdbs)
	for i := range s.Pods {
		namespace := s.Pods[i].Namespace
		s.podsIn[namespace] = s.Pods[i-len(s.podsIn[namespace]) : i+1]
	}
	s.hasDrainCleaner = pdb.DependsOnDrainCleaner(s.pdbs) && slices.ContainsFunc(s.Pods, pdb.IsDrainCleaner)
	s.operators = map[*operatorPod][]*resident{}
	return s
}

// newPicker returns the Picker that chooses which nodes go together.
func (s *survey) newPicker() *turn.Picker {
	p := &turn.Picker{Pool: s.pool, Apart: nodesSharingADatabase(s.Pods), PDBs: s.pdbs, Unguarded: map[string][]*corev1.Pod{}}
	for _, n := range s.nodes {
		if s.includes(n) && !slices.Contains(s.skipped, n.Name) {
			p.Selected = append(p.Selected, n.Name)
		}
	}
	for _, r := range s.residents {
		if r.runsMaintain() {
			p.Alone = r.node
		}
		if s.drainEvicts(r) {
			p.Unguarded[r.node] = append(p.Unguarded[r.node], r.Pod)
		}
	}
	p.BoundToZone = s.boundToZone()
	p.TakesAllPods = s.takesAllPods
	p.Stranded = s.strandedByWave()
	return p
}

// strandedByWave returns the Picker's function Stranded. The Picker adds one node at a time to a wave, so the moves of that wave are cached.
func (s *survey) strandedByWave() func(closed []string) map[types.NamespacedName]bool {
	known := map[string]*moves{}
	firstNode := ""
	return func(closed []string) map[types.NamespacedName]bool {
		if closed[0] != firstNode {
			firstNode = closed[0]
			clear(known)
		}
		key := strings.Join(closed, " ")
		if known[key] == nil {
			known[key] = s.extendDrain(known[strings.Join(closed[:len(closed)-1], " ")], closed)
		}
		stranded := map[types.NamespacedName]bool{}
		for _, r := range known[key].stranded {
			stranded[client.ObjectKeyFromObject(r.Pod)] = true
		}
		return stranded
	}
}

// takesAllPods reports whether the drains would together evict all Ready pods of a workload, and no PDB would keep one.
// Whether its pods come back shows only after the first drain.
func (s *survey) takesAllPods(out []string, candidate string) bool {
	together := append(slices.Clone(out), candidate)
	return slices.ContainsFunc(s.on[candidate], func(r *resident) bool {
		isProtected := s.drainEvicts(r) && slices.ContainsFunc(s.pdbsOf(r), pdb.KeepsAPod)
		if r.member != nil || !r.successorNeedsNode || isProtected {
			return false
		}
		return s.hasReadyPodsOnlyOn(r, together...) && !s.hasReadyPodsOnlyOn(r, candidate)
	})
}

// hasReadyPodsOnlyOn reports whether the pod's workload has no Ready pod on another node.
func (s *survey) hasReadyPodsOnlyOn(r *resident, nodes ...string) bool {
	return !slices.ContainsFunc(s.byWorkload[r.workloadID()], func(other *resident) bool {
		return podstate.Ready(other.Pod) && other.DeletionTimestamp == nil && !slices.Contains(nodes, other.node)
	})
}

// pickerFor returns a Picker that knows the leaders, and that all selected nodes but the remaining ones are done.
func (s *survey) pickerFor(remaining []string, l *leaders) *turn.Picker {
	p := s.newPicker()
	p.Databases = l.databases(s)
	p.Done = map[string]bool{}
	for _, name := range p.Selected {
		p.Done[name] = true
	}
	for _, name := range remaining {
		delete(p.Done, name)
	}
	return p
}

// boundToZone returns a function that reports whether only nodes of a pod's own zone can use its volumes. It caches the results.
func (s *survey) boundToZone() func(*corev1.Pod) bool {
	residents := map[types.NamespacedName]*resident{}
	for _, r := range s.residents {
		residents[client.ObjectKeyFromObject(r.Pod)] = r
	}
	// The key has a zone, and what the volumes require of a node.
	known := map[string]bool{}
	return func(pod *corev1.Pod) bool {
		r := residents[client.ObjectKeyFromObject(pod)]
		if r == nil || s.byName[r.node] == nil {
			return false
		}
		zone := s.byName[r.node].Labels[corev1.LabelTopologyZone]
		key := zone + " " + nodefit.RulesOf(r.keptVolumes())
		if _, cached := known[key]; !cached {
			known[key] = !slices.ContainsFunc(s.fit.MayUse(r.keptVolumes()...), func(n *corev1.Node) bool {
				return n.Labels[corev1.LabelTopologyZone] != zone && storage.CanUse(n, r.keptVolumes()...)
			})
		}
		return known[key]
	}
}

// obstaclesOn returns what the drain of one node would meet. Pods may be starting because of this upgrade, so they count as Ready.
func (s *survey) obstaclesOn(node string) []finding {
	if s.byName[node] == nil { // the Node may be deleted after the caller has chosen it
		return nil
	}
	return append(s.fixedObstaclesOn(node), s.movingObstaclesOn(node, true)...)
}

// fixedObstaclesOn returns the findings that do not depend on other nodes.
func (s *survey) fixedObstaclesOn(node string) []finding {
	if _, isKnown := s.fixedObstacles[node]; !isKnown {
		s.fixedObstacles[node] = slices.Concat(s.refusalsOn(node), s.lingeringPodsOn(node), s.lostDisksOn(node))
	}
	return slices.Clone(s.fixedObstacles[node])
}

// movingObstaclesOn returns the findings that depend on where the other pods are.
func (s *survey) movingObstaclesOn(node string, startingIsUp bool) []finding {
	return append(s.pdbFindingsOn(node, startingIsUp), s.stallsOn(node)...)
}

func isOpenOrReturns(n *corev1.Node) bool { return nodefit.IsOpen(n) || isOutForUpgrade(n) }

func isOutForUpgrade(n *corev1.Node) bool {
	return upgrade.HasTakenRecord(n) && nodestate.MarkOf(n) != nil
}
