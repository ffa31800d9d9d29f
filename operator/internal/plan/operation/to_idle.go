package operation

import (
	"cmp"
	"fmt"
	"hash/fnv"
	"maps"
	"slices"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/util/resourceversion"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/model/acmrequest"
	"assent.dev/assent/operator/internal/model/approval"
	"assent.dev/assent/operator/internal/model/indexrange"
	"assent.dev/assent/operator/internal/plan/maintenance"
	"assent.dev/assent/operator/internal/plan/statefulpod"
	acmv1 "assent.dev/assent/proto/acm/v1"
)

// Block summarizes an idle block, so that a reconcile need not read it. Its pods are available, and nothing is to be written there.
// Its only live steps are updates that wait for a cap or a pause. A Block is immutable.
type Block struct {
	name, set string
	number    int32
	// wanted are its indices, each with one pod.
	wanted []indexrange.Range
	pods   int
	// newest is the Pod that changed last, and digest changes with the UID of any.
	newest *acmv1.PodVersion
	digest uint64
	// takenDown is its part of the history, ascending.
	takenDown []int64
	// waitsFor counts, by node, the pods that come back nowhere else.
	waitsFor map[string]int32
	// operations are the live ones, with so many steps that wait.
	operations []*acmv1.OperationSummary
	waiting    int
	// backlog are the steps that wait for a cap: their number, and since when the first has waited.
	backlog *acmv1.Backlog
	queued  int
	since   time.Time
}

// Basis is what Blocks depend on besides their own objects.
func Basis(sets []v1alpha1.LiStatefulSet) string {
	parts := make([]string, len(sets))
	for i := range sets {
		s := &sets[i]
		parts[i] = fmt.Sprint(s.UID, " ", s.Generation, s.DeletionTimestamp != nil, s.Annotations[v1alpha1.AnnotationBreakGlass])
		for key, request := range s.Annotations {
			if strings.HasPrefix(key, v1alpha1.AnnotationRebuildPrefix) {
				parts = append(parts, key+request)
			}
		}
	}
	slices.Sort(parts)
	return strings.Join(parts, "\n")
}

// Size is the number of StatefulPods, including those of idle blocks.
func (in Input) Size() int {
	n := len(in.StatefulPods)
	for _, b := range in.Idle {
		n += b.pods
	}
	return n
}

// firstAsked is when a step begins to wait. After a block was idle, that time is read from the status, in whole seconds. So where
// blocks may be idle it is rounded from the start, which keeps the order of the steps.
func (snap *snapshot) firstAsked() time.Time {
	if snap.in.Size() > snap.in.WholeUpTo {
		return snap.in.Now.Truncate(time.Second)
	}
	return snap.in.Now
}

// queued says whether a step is only waiting for its turn. Facts that are behind come within moments.
func (w LastDecision) queued() bool {
	return w.Verdict == acmrequest.Defer && len(w.Needs) == 0 && (w.systemCode() == acmrequest.CodeCapFull || w.systemCode() == acmrequest.CodeFactsBehind)
}

// BlocksToReload are the blocks with a decision other than waiting for a turn: see queued.
func BlocksToReload(asked Asked, said map[Ref]LastDecision) []string {
	blocks := map[indexKey]bool{}
	for _, i := range asked.Request.State.GetInstances() {
		if !said[Ref{i.Operation, i.Pod}].queued() {
			blocks[indexKey{i.Set, i.Index / v1alpha1.BlockSize}] = true
		}
	}
	var names []string
	for b := range blocks {
		names = append(names, v1alpha1.PodIndexName(b.set, b.index))
	}
	return names
}

// planIdleBlocks plans which blocks the next reconcile may skip. An override may name any step, and any pod may have to show a
// precondition. So no block is idle while either exists.
func (snap *snapshot) planIdleBlocks(p *Plan) {
	overridden := slices.ContainsFunc(snap.names, func(set string) bool { return snap.overrideOf(set) != nil })
	if snap.in.Size() <= snap.in.WholeUpTo || overridden || anyPreconditions(snap.in, p.LastDecisions) {
		return
	}
	p.Idle = make(map[string]*Block, len(snap.in.Idle))
	for _, b := range snap.in.Idle {
		p.Idle[b.name] = b
	}
	busy, live := snap.busy(p), map[string][]*instance{}
	for _, i := range snap.instances {
		live[i.op.Spec.PodIndex] = append(live[i.op.Spec.PodIndex], i)
	}
	for name, x := range snap.indexes {
		if busy[name] || len(x.Spec.Maintenance) > 0 {
			continue
		}
		b := &Block{name: name, set: x.Spec.Set, number: x.Spec.Block, waitsFor: map[string]int32{}}
		if snap.stepsIdle(b, live[name]) && snap.podsIdle(b, x) {
			p.Idle[name] = b
		}
	}
	for _, set := range snap.names {
		snap.keepQueue(p, set)
	}
}

// busy are the blocks with a write to come, an approval that is not used up, or a StatefulPod that is not simply wanted.
func (snap *snapshot) busy(p *Plan) map[string]bool {
	busy := map[string]bool{}
	at := func(set string, index int32) { busy[v1alpha1.PodIndexName(set, index/v1alpha1.BlockSize)] = true }
	for i := range p.Statuses {
		busy[p.Statuses[i].Operation.Spec.PodIndex] = true
	}
	for _, a := range p.Adjustments {
		at(a.StatefulPod.Spec.Set, a.StatefulPod.Spec.Index)
	}
	for i := range snap.in.Held {
		if h := &snap.in.Held[i]; h.Phase != approval.Acted {
			at(h.Set, h.Index)
		}
	}
	for place, list := range snap.byIndex {
		if len(list) > 1 || snap.desired[place].Presence != v1alpha1.Present || statefulpod.Open(list[0]) || statefulpod.ActiveRebuild(list[0]) != nil {
			at(place.set, place.index)
		}
	}
	return busy
}

// stepsIdle summarizes the instances of a block's open Operations, and says whether they are idle.
func (snap *snapshot) stepsIdle(b *Block, list []*instance) bool {
	var indices []int32
	var others []string
	live := map[string]bool{}
	for _, i := range list {
		if i.before.State.Ended() {
			continue
		}
		waits := i.op.Spec.Type == v1alpha1.Deployment && i.status.state == v1alpha1.Waiting && i.status.todo == todoNothing
		if !waits || !(i.asks && i.lastDecision.queued() || i.lastDecision.systemCode() == acmrequest.CodePaused) {
			return false
		}
		b.waiting, live[i.op.Name] = b.waiting+1, true
		if !i.asks {
			continue
		}
		if b.queued++; b.since.IsZero() || i.lastDecision.WaitingSince.Before(b.since) {
			b.since = i.lastDecision.WaitingSince
		}
		if i.ref.Pod == v1alpha1.PodName(b.set, i.spec.Index, 0) {
			indices = append(indices, i.spec.Index)
		} else {
			others = append(others, i.ref.Pod)
		}
	}
	if b.queued > 0 {
		b.backlog = &acmv1.Backlog{Set: b.set, Indices: wireRanges(indices), Pods: others}
	}
	for _, name := range slices.Sorted(maps.Keys(live)) {
		b.operations = append(b.operations, snap.summary(name))
	}
	return true
}

// podsIdle summarizes a block's pods, and says whether they are idle.
func (snap *snapshot) podsIdle(b *Block, x *v1alpha1.PodIndex) bool {
	var wanted []int32
	for _, e := range x.Spec.Indices {
		if e.Presence != v1alpha1.Present {
			continue
		}
		list := snap.byIndex[indexKey{b.set, e.Index}]
		if len(list) != 1 || !snap.settled(list[0]) {
			return false
		}
		wanted = append(wanted, e.Index)
	}
	b.wanted, b.pods = indexrange.Of(wanted), len(wanted)
	digest := fnv.New64a()
	for _, index := range wanted {
		s := snap.byIndex[indexKey{b.set, index}][0]
		pod := snap.pods[s.Name]
		digest.Write([]byte(pod.UID))
		if b.newest == nil || newer(pod.ResourceVersion, b.newest.ResourceVersion) {
			b.newest = snap.requestPod(pod)
		}
		for _, t := range s.Spec.TakenDownAt {
			b.takenDown = append(b.takenDown, t.UnixMicro())
		}
		if maintenance.On(s, s.Status.Node) && maintenance.WaitsForNode(snap.sets[b.set], s) {
			b.waitsFor[s.Status.Node]++
		}
	}
	slices.Sort(b.takenDown)
	b.digest = digest.Sum64()
	return true
}

func newer(a, b string) bool {
	order, err := resourceversion.CompareResourceVersion(a, b)
	return err == nil && order > 0
}

// settled says whether a pod serves, and neither time nor the other blocks can bring a write for it.
func (snap *snapshot) settled(s *v1alpha1.StatefulPod) bool {
	other, _ := otherSizes(snap.sets[s.Spec.Set], s)
	return snap.up(s) && s.Status.EverAvailable && s.Spec.State == v1alpha1.Running && !s.Spec.OutOfService &&
		len(other) == 0 && !meta.IsStatusConditionFalse(s.Status.Conditions, v1alpha1.ConditionClaimsReady)
}

// keepQueue wakes blocks until more steps of the set are asked about than its cap could allow at once. It takes them in the ACM's
// order: the oldest first, then the highest. If no step that is asked about waits for a cap, a step of an idle block might be
// approved, so all blocks wake.
func (snap *snapshot) keepQueue(p *Plan, set string) {
	var waiting []*Block
	for _, b := range p.Idle {
		if b.set == set && b.queued > 0 {
			waiting = append(waiting, b)
		}
	}
	if len(waiting) == 0 {
		return
	}
	asked, queued, awake := 0, 0, 0
	for _, i := range snap.instances {
		if !i.asks || i.op.Spec.Set != set || i.op.Spec.Type != v1alpha1.Deployment {
			continue
		}
		if asked++; i.lastDecision.queued() {
			queued++
			if p.Idle[i.op.Spec.PodIndex] == nil {
				awake++
			}
		}
	}
	slices.SortFunc(waiting, func(a, b *Block) int { return cmp.Or(a.since.Compare(b.since), cmp.Compare(b.number, a.number)) })
	for _, b := range waiting {
		if awake > int(snap.maxUnavailable(set)) && (queued > 0 || asked == 0) {
			return
		}
		delete(p.Idle, b.name)
		awake += b.queued
		if snap.indexes[b.name] == nil { // this reconcile has skipped it
			p.Woken = true
		}
	}
}

// omit adds the summary of the idle blocks to a request.
func (snap *snapshot) omit(q *acmv1.EvaluateRequest) {
	if len(snap.in.Idle) == 0 {
		return
	}
	q.Omitted = &acmv1.Omitted{}
	for _, b := range snap.in.Idle {
		q.Omitted.Digest += b.digest
		q.Operations = append(q.Operations, b.operations...)
		if b.newest != nil {
			q.Pods = append(q.Pods, b.newest)
		}
		if b.backlog != nil {
			q.Omitted.Backlog = append(q.Omitted.Backlog, b.backlog)
		}
	}
}

// idleIndices are the wanted indices of a set's idle blocks, and their number. All have been available.
func (snap *snapshot) idleIndices(set string) (wanted []indexrange.Range, pods int) {
	for _, b := range snap.in.Idle {
		if b.set == set {
			wanted, pods = append(wanted, b.wanted...), pods+b.pods
		}
	}
	return wanted, pods
}
