package podindex

import (
	"cmp"
	"maps"
	"slices"
	"strconv"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/model/copies"
	"assent.dev/assent/operator/internal/model/indexrange"
	"assent.dev/assent/operator/internal/model/spodstate"
	"assent.dev/assent/operator/internal/model/workload"
)

// operationKey is what the indices of one Operation have in common.
type operationKey struct {
	kind   v1alpha1.OperationType
	cause  string
	target v1alpha1.Target
}

// reserveOperations reserves every index that differs from its desired state, unless a reservation of the same type holds it. It
// also reserves for maintenance requests and rebuilds, and at most one scale-in. It returns whether an absent index gets no scale-in
// now because it waits for another one, in this block or any other.
func (l *ledger) reserveOperations() (waitsForScaleIn bool) {
	wanted := map[operationKey][]v1alpha1.ClaimedInstance{}
	for _, e := range l.in.Index.Spec.Indices {
		key, ok := l.neededOperation(e)
		if ok && !l.isReserved(key.kind, e.Index) {
			instance := l.instanceAt(e.Index)
			instance.Canary = e.Canary
			if key.kind == v1alpha1.ScaleOut && key.cause != v1alpha1.CauseRestore {
				instance.Incarnation = l.incarnationForScaleOut(e.Index)
			}
			wanted[key] = append(wanted[key], instance)
		}
	}
	deadlines := l.addMaintenance(wanted)
	l.addRebuilds(wanted)
	index, ok, waitsForTurn := l.nextScaleIn()
	if ok {
		wanted[operationKey{kind: v1alpha1.ScaleIn, cause: v1alpha1.CauseEdit}] = []v1alpha1.ClaimedInstance{l.instanceAt(index)}
	} else {
		waitsForScaleIn = waitsForTurn
	}
	for _, key := range sortedKeys(wanted) {
		l.sequence++
		instances := wanted[key]
		slices.SortFunc(instances, func(a, b v1alpha1.ClaimedInstance) int { return cmp.Compare(a.Index, b.Index) })
		l.newReservations = append(l.newReservations, v1alpha1.Claim{
			Name: v1alpha1.OperationName(l.in.Index.Spec.Set, l.in.Index.Spec.Block, key.kind, l.sequence),
			Type: key.kind, Cause: key.cause, Target: key.target, Deadline: deadlines[key], Instances: instances, Generation: l.in.Index.Generation,
		})
	}
	l.reservations = append(l.reservations, l.newReservations...)
	return waitsForScaleIn
}

// neededOperation returns the Operation that would bring a present index to its desired state, if it needs one now.
func (l *ledger) neededOperation(e v1alpha1.StagedIndex) (operationKey, bool) {
	pod := l.statefulPods[e.Index]
	isBeingSwapped := l.isReserved(v1alpha1.SwapPods, e.Index)
	isStopped := pod != nil && pod.Spec.State == v1alpha1.Stopped
	switch {
	case e.Presence != v1alpha1.Present:
		return operationKey{}, false
	case !workload.Of(l.in.Set).Creates() && guardedPodNeedsNoOperation(e, pod):
		return operationKey{}, false
	case pod != nil && needsRestore(pod) && (pod.Spec.Revision == e.Revision || isBeingSwapped):
		// The lost Pod returns at the Revision that it had. With another desired Revision and no swap, a later case applies.
		return operationKey{kind: v1alpha1.ScaleOut, cause: v1alpha1.CauseRestore, target: v1alpha1.Target{Revision: pod.Spec.Revision, Restart: pod.Spec.Restart}}, true
	case isBeingSwapped, isStopped && l.isReserved(v1alpha1.Disrupt, e.Index):
		// The pod is being swapped, or is stopped and waits for its node. Any other change comes afterwards.
		return operationKey{}, false
	case pod == nil || isStopped:
		// An open scale-in of the index ends first, and deletes the StatefulPod. The scale-out is a new Operation after that.
		// The new pod gets the latest restart id, so that it is not restarted for that id.
		return operationKey{kind: v1alpha1.ScaleOut, cause: v1alpha1.CauseEdit, target: v1alpha1.Target{Revision: e.Revision, Restart: e.Restart}},
			!l.isReserved(v1alpha1.ScaleIn, e.Index)
	case pod.Spec.Revision != e.Revision || pod.Spec.Restart != e.Restart:
		return operationKey{
			kind: v1alpha1.Deployment, cause: deploymentCause(e, pod),
			target: v1alpha1.Target{Revision: e.Revision, Restart: e.Restart},
		}, true
	case spodstate.NeedsToRejoin(pod) && !l.isReserved(v1alpha1.ScaleIn, e.Index):
		// Its scale-in was called off after its application had removed the member. It stays down until a restart lets it join again.
		return operationKey{kind: v1alpha1.Deployment, cause: v1alpha1.CauseRestart, target: v1alpha1.Target{Revision: e.Revision, Restart: e.Restart}}, true
	case spodstate.Drifted(pod):
		return operationKey{kind: v1alpha1.Deployment, cause: v1alpha1.CauseDrift, target: v1alpha1.Target{Revision: e.Revision, Restart: e.Restart}}, true
	}
	return operationKey{}, false
}

// guardedPodNeedsNoOperation reports whether an index of a guarded workload gets no Operation now. pod may be nil.
func guardedPodNeedsNoOperation(e v1alpha1.StagedIndex, pod *v1alpha1.StatefulPod) bool {
	if pod == nil || pod.Spec.State == v1alpha1.Stopped {
		return true // the workload's controller adds pods
	}
	anyRevisionFits := e.Revision == ""
	// A guarded pod's restart id comes from its StatefulPod, and reaches the PodIndex later.
	entryHasStaleRestart := e.Restart != spodstate.WantedRestart(pod)
	return anyRevisionFits || entryHasStaleRestart
}

// needsRestore reports whether the StatefulPod's Pod was removed without a grant, and comes back only with an approval.
func needsRestore(pod *v1alpha1.StatefulPod) bool {
	return pod.Spec.RestoreNeedsApproval && pod.Spec.State == v1alpha1.Running && meta.IsStatusConditionTrue(pod.Status.Conditions, v1alpha1.ConditionPodLost)
}

// deploymentCause returns why the pod differs from its PodIndex entry: a restart, a canary or a rollout.
func deploymentCause(e v1alpha1.StagedIndex, pod *v1alpha1.StatefulPod) string {
	switch {
	case pod.Spec.Revision == e.Revision:
		return v1alpha1.CauseRestart
	case e.Canary != "":
		return v1alpha1.CauseCanary
	}
	return v1alpha1.CauseRollout
}

// nextScaleIn picks the set's next index to remove, if it is in this block; firstToRemove ranks the candidates. A set has one open
// scale-in, unless its policy lets several pods prepare. A candidate that is down may exceed that limit, since the open scale-ins of
// available pods may be waiting for its removal. No further scale-in opens while an open one removes a pod that is down.
// waitsForTurn is true if this block has a candidate, but another block's candidate goes first or one of these limits applies.
func (l *ledger) nextScaleIn() (index int32, ok, waitsForTurn bool) {
	var nextOfSet, nextOfBlock *v1alpha1.StatefulPod
	openCount := int32(0)
	removesDownPod := false
	for i := range l.in.Blocks {
		b := &l.in.Blocks[i]
		reservations := b.Status.Claims
		isThisBlock := b.Spec.Block == l.in.Index.Spec.Block
		if isThisBlock {
			b = l.in.Index
			reservations = l.reservations
		}
		for _, e := range b.Spec.Indices {
			pod := l.statefulPods[e.Index]
			switch {
			case hasReservation(reservations, v1alpha1.ScaleIn, e.Index):
				openCount++
				if pod == nil || !pod.Status.Available {
					removesDownPod = true
				}
			case pod == nil, e.Presence != v1alpha1.Absent, hasReservation(reservations, v1alpha1.SwapPods, e.Index):
				// The index is no candidate: it has no pod, is wanted, or is being swapped.
			default:
				nextOfSet = l.firstToRemove(nextOfSet, pod)
				if isThisBlock {
					nextOfBlock = l.firstToRemove(nextOfBlock, pod)
				}
			}
		}
	}
	if nextOfBlock == nil {
		return 0, false, false
	}
	if nextOfBlock != nextOfSet || removesDownPod {
		return 0, false, true
	}
	if openCount >= l.maxScaleIns() && nextOfBlock.Status.Available {
		return 0, false, true
	}
	return nextOfBlock.Spec.Index, true, false
}

// maxScaleIns returns how many scale-ins may be open. That is one, unless the policy has allowed more in its answer about a scale-in that
// prepares in this block.
func (l *ledger) maxScaleIns() int32 {
	limit := int32(1)
	for _, op := range l.ops {
		// A scale-in has one instance.
		isPreparing := len(op.Status.Instances) > 0 && len(op.Status.Instances[0].NeedsSince) > 0
		if op.Spec.Type == v1alpha1.ScaleIn && isPreparing {
			limit = max(limit, op.Status.Instances[0].MaxPreparing)
		}
	}
	return limit
}

// firstToRemove returns the pod to remove first: the one that is down, else the one that spec.scaleIn names, else the higher
// index. If a is nil, it returns b.
func (l *ledger) firstToRemove(a, b *v1alpha1.StatefulPod) *v1alpha1.StatefulPod {
	if a == nil {
		return b
	}
	bGoesFirst := b.Spec.Index > a.Spec.Index
	if l.isListedForScaleIn(a) != l.isListedForScaleIn(b) {
		bGoesFirst = l.isListedForScaleIn(b)
	}
	if a.Status.Available != b.Status.Available {
		bGoesFirst = a.Status.Available
	}
	if bGoesFirst {
		return b
	}
	return a
}

// isListedForScaleIn reports whether spec.scaleIn lists the pod's index.
func (l *ledger) isListedForScaleIn(p *v1alpha1.StatefulPod) bool {
	set := l.in.Set
	return set != nil && set.Spec.ScaleIn != nil && slices.Contains(set.Spec.ScaleIn.Indices, p.Spec.Index)
}

// instanceAt describes the index's newest StatefulPod. Without one, it has the highest replacement number ever used.
func (l *ledger) instanceAt(index int32) v1alpha1.ClaimedInstance {
	if p := l.statefulPods[index]; p != nil {
		return instanceOf(p)
	}
	return v1alpha1.ClaimedInstance{Index: index, Incarnation: l.highestIncarnation(index)}
}

// instanceOf returns the StatefulPod's entry for a reservation.
func instanceOf(p *v1alpha1.StatefulPod) v1alpha1.ClaimedInstance {
	i := v1alpha1.ClaimedInstance{Index: p.Spec.Index, Incarnation: p.Spec.Incarnation, RevisionFrom: p.Spec.Revision}
	isGuarded := !workload.OfPod(p).Creates()
	if isGuarded { // the name of a guarded pod cannot be derived from its set and index
		i.Pod = p.Name
	}
	return i
}

// highestIncarnation returns the highest replacement number that the index ever had. It also reads that from PVCs, which outlive a set and
// its ledger.
func (l *ledger) highestIncarnation(index int32) int32 {
	highest := l.leftovers[index].highest
	for _, known := range l.in.Index.Status.Incarnations {
		if known.Index == index {
			highest = max(highest, known.Incarnation)
		}
	}
	if p := l.statefulPods[index]; p != nil {
		highest = max(highest, p.Spec.Incarnation)
	}
	return highest
}

// incarnationForScaleOut returns the replacement number for a scale-out. An existing StatefulPod keeps its number. Otherwise, a set that
// does not reuse PVCs gets an unused number, and any other set gets the number of the PVCs with the index's data. That number need not be
// the highest: a swap may have been called off, or have kept the old PVCs.
func (l *ledger) incarnationForScaleOut(index int32) int32 {
	pvcs := l.leftovers[index]
	switch {
	case l.statefulPods[index] != nil:
		return l.statefulPods[index].Spec.Incarnation
	case !l.in.Set.ReusesClaims() && l.mayHaveExisted(index):
		return l.highestIncarnation(index) + 1
	case pvcs.hasData:
		return pvcs.data
	}
	return l.highestIncarnation(index)
}

// mayHaveExisted reports whether the index may ever have had a pod. If status.everAvailable cannot be parsed, it assumes so.
func (l *ledger) mayHaveExisted(index int32) bool {
	ranges, err := indexrange.Parse(l.in.Set.Status.EverAvailable)
	_, hasPVCs := l.leftovers[index]
	return hasIncarnationEntry(l.in.Index, index) || hasPVCs || err != nil ||
		slices.ContainsFunc(ranges, func(r indexrange.Range) bool { return r.First <= index && index <= r.Last })
}

// hasIncarnationEntry reports whether the PodIndex's status has a replacement number for the index.
func hasIncarnationEntry(x *v1alpha1.PodIndex, index int32) bool {
	return slices.ContainsFunc(x.Status.Incarnations, func(i v1alpha1.IndexIncarnation) bool { return i.Index == index })
}

// leftBehind has the replacement numbers in the labels of one index's PVCs.
type leftBehind struct {
	// highest is the highest replacement number that has a PVC.
	highest int32
	// data is the replacement number whose PVCs hold the index's data. A replacement that was never available
	// has at most a part of the data. hasData is false if all PVCs are of such replacements.
	data    int32
	hasData bool
	// wasInUse is true if a pod was running on those PVCs when the set was deleted.
	wasInUse bool
}

// addData notes a PVC that a pod has been available on. The last one has the index's data. But if the set was deleted during a swap, the old
// pod was still running, and nothing had proven that its replacement has the data.
func (l *leftBehind) addData(incarnation int32, wasInUse bool) {
	switch {
	case wasInUse && l.wasInUse:
		l.data = min(l.data, incarnation)
	case wasInUse:
		l.data = incarnation
	case !l.wasInUse:
		l.data = max(l.data, incarnation)
	}
	l.hasData = true
	l.wasInUse = l.wasInUse || wasInUse
}

// leftoversByIndex returns what the PVCs show about each index. It ignores terminating PVCs.
func leftoversByIndex(pvcs []corev1.PersistentVolumeClaim) map[int32]leftBehind {
	all := map[int32]leftBehind{}
	for i := range pvcs {
		c := &pvcs[i]
		index, incarnation, ok := v1alpha1.IdentityOf(c.Labels)
		if !ok || c.DeletionTimestamp != nil {
			continue
		}
		leftover := all[index]
		leftover.highest = max(leftover.highest, incarnation)
		if c.Annotations[v1alpha1.AnnotationFilling] == "" {
			leftover.addData(incarnation, copies.WasInUse(c))
		}
		all[index] = leftover
	}
	return all
}

// IncarnationsWithData returns, for each index, the replacement number of those PVCs of a set that have the index's data.
func IncarnationsWithData(pvcs []corev1.PersistentVolumeClaim) map[int32]int32 {
	all := map[int32]int32{}
	for index, leftover := range leftoversByIndex(pvcs) {
		all[index] = leftover.data
	}
	return all
}

// NeedsPVCs reports whether the block may reserve an index that has no StatefulPod. Its data may then be in existing PVCs.
func NeedsPVCs(in Input) bool {
	l := newLedger(in)
	l.releaseEnded()
	return slices.ContainsFunc(in.Index.Spec.Indices, func(e v1alpha1.StagedIndex) bool {
		return e.Presence == v1alpha1.Present && l.statefulPods[e.Index] == nil && !l.isReserved(v1alpha1.ScaleOut, e.Index)
	})
}

// sortedKeys lists the Operations in the order in which they get their sequence numbers.
func sortedKeys(operations map[operationKey][]v1alpha1.ClaimedInstance) []operationKey {
	return slices.SortedFunc(maps.Keys(operations), func(a, b operationKey) int {
		return cmp.Or(
			cmp.Compare(a.kind, b.kind), cmp.Compare(a.cause, b.cause),
			cmp.Compare(a.target.Revision, b.target.Revision), cmp.Compare(a.target.Restart, b.target.Restart),
			cmp.Compare(a.target.Node, b.target.Node),
		)
	})
}

// ToOperation returns the Operation exactly as reserved.
func ToOperation(index *v1alpha1.PodIndex, c v1alpha1.Claim) v1alpha1.Operation {
	op := v1alpha1.Operation{
		ObjectMeta: metav1.ObjectMeta{
			Name: c.Name, Namespace: index.Namespace,
			Labels: map[string]string{
				v1alpha1.LabelApplication:   index.Spec.Application,
				v1alpha1.LabelSet:           index.Spec.Set,
				v1alpha1.LabelBlock:         strconv.Itoa(int(index.Spec.Block)),
				v1alpha1.LabelOperationType: string(c.Type),
			},
			OwnerReferences: []metav1.OwnerReference{
				*metav1.NewControllerRef(index, v1alpha1.GroupVersion.WithKind("PodIndex")),
			},
		},
		Spec: v1alpha1.OperationSpec{
			Set: index.Spec.Set, Application: index.Spec.Application, PodIndex: index.Name,
			Type: c.Type, Cause: c.Cause, Target: c.Target, Deadline: c.Deadline, Generation: c.Generation,
		},
	}
	for _, i := range c.Instances {
		op.Spec.Instances = append(op.Spec.Instances, v1alpha1.OperationInstance{
			Index: i.Index, Incarnation: i.Incarnation, Pod: cmp.Or(i.Pod, v1alpha1.PodName(index.Spec.Set, i.Index, i.Incarnation)),
			RevisionFrom: i.RevisionFrom, Canary: i.Canary, Replacement: i.Replacement,
		})
	}
	return op
}
