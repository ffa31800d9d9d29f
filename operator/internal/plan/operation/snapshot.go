package operation

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/model/approval"
	"assent.dev/assent/operator/internal/model/hardcap"
	"assent.dev/assent/operator/internal/model/nodeturn"
	"assent.dev/assent/operator/internal/model/podstate"
	"assent.dev/assent/operator/internal/model/spodstate"
)

// snapshot is the input, joined and sorted.
type snapshot struct {
	in Input
	// sets that exist and are not being deleted, by name. setNames are their names, sorted.
	sets     map[string]*v1alpha1.LiStatefulSet
	setNames []string
	// indexes by name, each of a set above.
	indexes map[string]*v1alpha1.PodIndex
	// parts by the name of their block. desired and wanted omit their indices, like those of idle blocks.
	parts   map[string]*Block
	desired map[indexKey]v1alpha1.StagedIndex
	// wanted are the Present indices of each set, ascending.
	wanted map[string][]int32
	ops    map[string]*v1alpha1.Operation
	// statefulPods by name, and by index with the oldest first.
	statefulPods map[string]*v1alpha1.StatefulPod
	byIndex      map[indexKey][]*v1alpha1.StatefulPod
	// scaledIn are the indices with a grant of a scale-in.
	scaledIn []indexKey
	// foreignNames are the names of StatefulPods that their set does not own.
	foreignNames map[string]bool
	// pods by name, each its StatefulPod's own.
	pods      map[string]*corev1.Pod
	approvals map[string]*approval.Tracked
	// revisions by name, those that matter.
	revisions map[string]*v1alpha1.Revision
	// instances are those of the open Operations, sorted by the Operation's name. byRef has a swap under the names of both its pods.
	instances   []*instance
	byRef       map[Ref]*instance
	byOperation map[string][]*instance
	// swaps by their index.
	swaps map[indexKey][]*instance
	// disruptionGroups are the disruptions of each set and node. deniedByNode has, by node, an instance that may not leave it.
	disruptionGroups map[nodeGroup][]*instance
	deniedByNode     map[string]*instance
	// podsWaitingForNode counts the pods of such a group that can run on no other node, whether or not they are to leave yet.
	podsWaitingForNode map[nodeGroup]int32
	caps               *caps
	// nodes by name, while NeedsNodes. drainedNodes caches more about those that pods are to leave.
	nodes        map[string]*corev1.Node
	drainedNodes map[string]*drainedNode
	// line is nil where nodes take no turns.
	line *nodeturn.Line
	// refreshAt are the times at which to reconcile again, because an outdated status is then worth a write.
	refreshAt []time.Time
	// growingPods counts, by set, the StatefulPods whose PVCs grow.
	growingPods map[string]int32
	// limits caches maxUnavailable by set.
	limits map[string]int32
	// inPlacePossible caches whether a Pod can go from one Revision to another in place.
	inPlacePossible map[[2]string]bool
	// unavailableIndices caches, by set, the wanted indices that are not available.
	unavailableIndices map[string][]int32
	// uncreated counts, by set, the wanted indices that no cap counts yet.
	uncreated map[string]int
	// surplus is the cache of surplusOf.
	surplus map[string]int
	pvcs    map[string]*corev1.PersistentVolumeClaim
	// renaming has the name of the Pod that give-back has stopped, by index. Its StatefulPod may be gone.
	renaming map[indexKey]string
	// rebuilding are the StatefulPods whose rebuild has started and not ended. preparesRebuild: the PVs of one are being retained.
	rebuilding      []string
	preparesRebuild bool
	// conflict says in what the sets differ; empty when they agree.
	conflict string
}

// newSnapshot indexes the input, derives the status of every open instance, and counts the caps.
func newSnapshot(in Input) *snapshot {
	n := len(in.StatefulPods)
	snap := &snapshot{
		in: in, sets: map[string]*v1alpha1.LiStatefulSet{}, indexes: map[string]*v1alpha1.PodIndex{}, parts: partsOf(in),
		desired: make(map[indexKey]v1alpha1.StagedIndex, n), wanted: map[string][]int32{}, ops: map[string]*v1alpha1.Operation{},
		statefulPods: make(map[string]*v1alpha1.StatefulPod, n), byIndex: make(map[indexKey][]*v1alpha1.StatefulPod, n), foreignNames: map[string]bool{},
		pods: make(map[string]*corev1.Pod, n), approvals: make(map[string]*approval.Tracked, len(in.Held)),
		byRef: make(map[Ref]*instance, len(in.LastDecisions)), byOperation: map[string][]*instance{},
		revisions: map[string]*v1alpha1.Revision{}, swaps: map[indexKey][]*instance{}, growingPods: map[string]int32{}, limits: map[string]int32{},
		inPlacePossible: map[[2]string]bool{}, pvcs: make(map[string]*corev1.PersistentVolumeClaim, len(in.PVCs)), unavailableIndices: map[string][]int32{},
		uncreated: map[string]int{}, nodes: make(map[string]*corev1.Node, len(in.Nodes)), drainedNodes: map[string]*drainedNode{},
		renaming: map[indexKey]string{},
	}
	for i := range in.PVCs {
		snap.pvcs[in.PVCs[i].Name] = &in.PVCs[i]
	}
	for i := range in.Nodes {
		snap.nodes[in.Nodes[i].Name] = &in.Nodes[i]
	}
	uids := snap.joinSets()
	for i := range in.Indexes {
		x := &in.Indexes[i]
		if uid, ok := uids[x.Spec.Set]; ok && ownedBy(x.OwnerReferences, uid) {
			snap.joinIndex(x)
		}
	}
	for _, indices := range snap.wanted {
		slices.Sort(indices)
	}
	snap.joinStatefulPods(uids)
	snap.findRebuilds()
	for i := range in.Held {
		snap.approvals[in.Held[i].Decision] = &in.Held[i]
	}
	for i := range in.Revisions {
		snap.revisions[in.Revisions[i].Name] = &in.Revisions[i]
	}
	snap.conflict = conflictOf(snap)
	snap.joinOperations()
	snap.groupByNode()
	snap.caps = snap.countCaps()
	snap.buildNodeLine()
	return snap
}

// joinSets indexes the sets that are not being deleted, and returns their UIDs by name.
func (snap *snapshot) joinSets() map[string]types.UID {
	uids := map[string]types.UID{}
	for i := range snap.in.Sets {
		s := &snap.in.Sets[i]
		if s.DeletionTimestamp == nil {
			snap.sets[s.Name] = s
			snap.setNames = append(snap.setNames, s.Name)
			uids[s.Name] = s.UID
		}
	}
	slices.Sort(snap.setNames)
	return uids
}

// joinIndex notes a PodIndex, and what it desires of the indices that were read.
func (snap *snapshot) joinIndex(x *v1alpha1.PodIndex) {
	snap.indexes[x.Name] = x
	part := snap.parts[x.Name]
	for i := range x.Spec.Indices {
		e := &x.Spec.Indices[i]
		if part.summarizes(e.Index) {
			continue
		}
		snap.desired[indexKey{x.Spec.Set, e.Index}] = *e
		if e.Presence == v1alpha1.Present {
			snap.wanted[x.Spec.Set] = append(snap.wanted[x.Spec.Set], e.Index)
		}
	}
}

// joinStatefulPods indexes the StatefulPods that those sets own, and their Pods.
func (snap *snapshot) joinStatefulPods(uids map[string]types.UID) {
	for i := range snap.in.StatefulPods {
		s := &snap.in.StatefulPods[i]
		uid, ok := uids[s.Spec.Set]
		if !ok || !ownedBy(s.OwnerReferences, uid) {
			snap.foreignNames[s.Name] = true
			continue
		}
		snap.statefulPods[s.Name] = s
		key := indexKey{s.Spec.Set, s.Spec.Index}
		snap.byIndex[key] = append(snap.byIndex[key], s)
		snap.noteScaleIn(s)
	}
	for _, list := range snap.byIndex {
		slices.SortFunc(list, func(a, b *v1alpha1.StatefulPod) int {
			return cmp.Compare(a.Spec.Incarnation, b.Spec.Incarnation)
		})
	}
	for i := range snap.in.Pods {
		p := &snap.in.Pods[i]
		if s := snap.statefulPods[p.Name]; s != nil && spodstate.Owned(s, p) {
			snap.pods[p.Name] = snap.withTrueReadiness(p)
		}
		snap.noteRename(p)
	}
}

// withTrueReadiness returns the Pod, or a copy that is not Ready if its node is lost. Kubernetes takes most of a minute to remove such a Pod.
func (snap *snapshot) withTrueReadiness(pod *corev1.Pod) *corev1.Pod {
	if !snap.in.LostNodes[pod.Spec.NodeName] || !podstate.ReportsReady(pod) {
		return pod
	}
	lost := pod.DeepCopy()
	ready := podstate.PodCondition(lost, corev1.PodReady)
	ready.Status = corev1.ConditionFalse
	ready.Reason = "NodeLost"
	ready.Message = "node " + pod.Spec.NodeName + " is gone"
	return lost
}

// joinOperations indexes the Operations that the PodIndexes own, and builds the instances of those that are not complete.
func (snap *snapshot) joinOperations() {
	sorted := make([]*v1alpha1.Operation, 0, len(snap.in.Operations))
	for i := range snap.in.Operations {
		op := &snap.in.Operations[i]
		if x := snap.indexes[op.Spec.PodIndex]; x != nil && ownedBy(op.OwnerReferences, x.UID) {
			snap.ops[op.Name] = op
			if !recordsCompletion(op) {
				sorted = append(sorted, op)
			}
		}
	}
	slices.SortFunc(sorted, func(a, b *v1alpha1.Operation) int { return strings.Compare(a.Name, b.Name) })
	for _, op := range sorted {
		all := make([]instance, len(op.Spec.Instances))
		for n := range all {
			inst := snap.joinInstance(&all[n], op, n)
			snap.instances = append(snap.instances, inst)
			if op.Spec.Type == v1alpha1.SwapPods {
				snap.swaps[inst.indexKey()] = append(snap.swaps[inst.indexKey()], inst)
			}
		}
		snap.byOperation[op.Name] = snap.instances[len(snap.instances)-len(all):]
	}
}

// recordsCompletion reports whether the Operation's status says that all its steps have ended for good.
func recordsCompletion(op *v1alpha1.Operation) bool {
	return op.Status.CompletedAt != nil && op.Ended()
}

// joinInstance fills in the Operation's nth instance.
func (snap *snapshot) joinInstance(inst *instance, op *v1alpha1.Operation, n int) *instance {
	inst.op = op
	inst.spec = op.Spec.Instances[n]
	inst.storedStatus = recordedStatus(op, n)
	inst.set = snap.sets[op.Spec.Set]
	inst.old = snap.sideOf(inst.spec.Pod)
	if name := inst.replacementName(); name != "" {
		inst.replacement = snap.sideOf(name)
		snap.byRef[Ref{op.Name, name}] = inst
	}
	inst.forGood = snap.movesForGood(inst)
	inst.desiredChange = snap.desiredChangeOf(inst)
	snap.deriveStatus(inst)
	snap.byRef[Ref{op.Name, inst.spec.Pod}] = inst
	return inst
}

// instanceOf returns an Operation's instance for a pod; nil when it is not seen. Complete Operations hold up to ten times as many
// instances as there are pods, so theirs are joined only here.
func (snap *snapshot) instanceOf(operation, pod string) *instance {
	if i := snap.byRef[Ref{operation, pod}]; i != nil || !snap.isComplete(operation) {
		return i
	}
	op := snap.ops[operation]
	for n := range op.Spec.Instances {
		spec := &op.Spec.Instances[n]
		isReplacement := op.Spec.Type == v1alpha1.SwapPods && v1alpha1.PodName(op.Spec.Set, spec.Index, spec.Replacement) == pod
		if spec.Pod == pod || isReplacement {
			return snap.joinInstance(&instance{}, op, n)
		}
	}
	return nil
}

// isComplete reports whether the Operation is seen, and recorded as complete.
func (snap *snapshot) isComplete(operation string) bool {
	return snap.ops[operation] != nil && snap.byOperation[operation] == nil
}

// sideOf returns the StatefulPod of that name with its Pod and what is known of its approval.
func (snap *snapshot) sideOf(name string) side {
	s := side{statefulPod: snap.statefulPods[name], absent: snap.in.Absent[name], pod: snap.pods[name]}
	if s.statefulPod != nil && s.statefulPod.Spec.Grant != nil {
		s.approval = snap.approvals[s.statefulPod.Spec.Grant.Decision]
	}
	return s
}

// recordedStatus returns the stored status of the Operation's nth instance. It is normally at the same position.
func recordedStatus(op *v1alpha1.Operation, n int) v1alpha1.InstanceStatus {
	list := op.Status.Instances
	pod := op.Spec.Instances[n].Pod
	if n >= len(list) || list[n].Pod != pod {
		n = slices.IndexFunc(list, func(s v1alpha1.InstanceStatus) bool { return s.Pod == pod })
		if n < 0 {
			return v1alpha1.InstanceStatus{}
		}
	}
	return list[n]
}

// conflictOf returns a message if the application's sets name different policies or ACMs, and otherwise "".
func conflictOf(snap *snapshot) string {
	for _, n := range snap.setNames[:max(0, len(snap.setNames)-1)] {
		a := snap.sets[n]
		b := snap.sets[snap.setNames[len(snap.setNames)-1]]
		if a.Spec.Policy != b.Spec.Policy {
			return fmt.Sprintf("sets %s and %s of the application name different policies (%s, %s); nothing is granted until they agree",
				a.Name, b.Name, a.Spec.Policy, b.Spec.Policy)
		}
		if a.ACMName() != b.ACMName() {
			return fmt.Sprintf("sets %s and %s of the application name different ACMs (%s, %s); nothing is granted until they agree",
				a.Name, b.Name, a.ACMName(), b.ACMName())
		}
	}
	return ""
}

// everAvailable returns those of the indices that have been available once.
func (snap *snapshot) everAvailable(set string, indices []int32) []int32 {
	return hardcap.EverAvailable(snap.sets[set], indices, snap.hasServedFunc(set))
}

// hasServedFunc returns a function that reports whether one of an index's StatefulPods has been available.
func (snap *snapshot) hasServedFunc(set string) func(int32) bool {
	return func(index int32) bool {
		return slices.ContainsFunc(snap.byIndex[indexKey{set, index}], hardcap.Served)
	}
}

// indexAvailable reports whether an index has an available StatefulPod.
func (snap *snapshot) indexAvailable(i indexKey) bool {
	return slices.ContainsFunc(snap.byIndex[i], func(s *v1alpha1.StatefulPod) bool { return snap.isAvailable(s) })
}

// isAvailable reports whether the StatefulPod's Pod is available. It is not the opposite of isDown: a Pod that has not been Ready
// for minReadySeconds is neither.
func (snap *snapshot) isAvailable(s *v1alpha1.StatefulPod) bool {
	return spodstate.AvailabilityOf(s, snap.pods[s.Name], snap.in.Now).Available
}

// maxUnavailable returns the set's hard cap as a number.
func (snap *snapshot) maxUnavailable(set string) int32 {
	if snap.limits[set] == 0 {
		_, idle := snap.idleIndices(set)
		snap.limits[set] = hardcap.MaxUnavailable(snap.sets[set], snap.wanted[set], idle, snap.hasServedFunc(set))
	}
	return snap.limits[set]
}

func (snap *snapshot) applicationMaxUnavailable() int32 {
	var a hardcap.Application
	for _, n := range snap.setNames {
		_, idle := snap.idleIndices(n)
		a = a.With(snap.sets[n], hardcap.Size(snap.sets[n], snap.wanted[n], idle, snap.hasServedFunc(n)))
	}
	return a.MaxUnavailable()
}

func ownedBy(refs []metav1.OwnerReference, uid types.UID) bool {
	return slices.ContainsFunc(refs, func(r metav1.OwnerReference) bool { return r.UID == uid })
}
