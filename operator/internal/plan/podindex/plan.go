package podindex

import (
	"cmp"
	"slices"
	"sort"
	"strconv"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/plan/statefulpod"
)

// Input is one look at a block. Nothing in it is changed.
type Input struct {
	Index *v1alpha1.PodIndex
	// Blocks are all PodIndexes of the set, this one included. Needed while LooksAtWholeSet.
	Blocks []v1alpha1.PodIndex
	// StatefulPods of the block; of all blocks while LooksAtWholeSet.
	StatefulPods []v1alpha1.StatefulPod
	// Operations that this PodIndex owns, live and complete ones.
	Operations []v1alpha1.Operation
	// Ownerless are Operations of the block's name that nobody owns, as after a restore from a backup.
	Ownerless []v1alpha1.Operation
	// Claims of volumes that carry the set's label; only looked at for indices that are to come back or are new.
	Claims []corev1.PersistentVolumeClaim
	// Set is nil when it is being deleted or gone: then nothing new is reserved.
	Set *v1alpha1.LiStatefulSet
	Now time.Time
}

// Plan is what should be written, in the order of its fields.
type Plan struct {
	// Ownerless Operations are removed first, since their names may be needed. Those that the ledger reserves are
	// created again.
	Ownerless []v1alpha1.Operation
	// Missing are Operations reserved in the ledger as it was read and not seen: they are to be created as written.
	Missing []v1alpha1.Operation
	// Status is the new ledger. Reserved are its new Operations, to be created once it is stored.
	Status   v1alpha1.PodIndexStatus
	Reserved []v1alpha1.Operation
	// StatusUrgent says whether the ledger must be written now. Otherwise at most once a second.
	StatusUrgent bool
	// StatusNotBefore is until when the ledger is not worth a write; zero if it is.
	StatusNotBefore time.Time
	// Expired are complete Operations that were kept long enough, oldest first.
	Expired []v1alpha1.Operation
	// LookAgain is when the next one expires; zero for never.
	LookAgain time.Time
	// Turn: an absent index waits for the scale-in of another block to end.
	Turn bool
}

// Make plans.
func Make(in Input) Plan {
	l := newLedger(in)
	p := Plan{Ownerless: in.Ownerless, Missing: l.missing()}
	l.release()
	if in.Set != nil {
		p.Turn = l.reserve()
	}
	for _, c := range l.reserved {
		p.Reserved = append(p.Reserved, ToOperation(in.Index, c))
	}
	p.Status = l.status()
	p.StatusUrgent = len(l.reserved) > 0 || l.dropped || p.Status.ObservedGeneration != in.Index.Status.ObservedGeneration
	p.StatusNotBefore = l.postponedUntil(p.Status)
	p.Expired, p.LookAgain = l.expired()
	return p
}

// LooksAtWholeSet says whether other blocks matter: a set has one open scale-in, and the surplus on a node is counted over all.
func LooksAtWholeSet(in Input) bool {
	swaps := in.Set != nil && in.Set.Spec.Disruption != nil && in.Set.Spec.Disruption.NodeGroup == v1alpha1.NodeGroupSwap
	statefulPods := statefulpod.Newest(in.StatefulPods)
	return swaps && len(in.Index.Spec.Maintenance) > 0 || slices.ContainsFunc(in.Index.Spec.Indices, func(e v1alpha1.StagedIndex) bool {
		return e.Presence == v1alpha1.Absent && statefulPods[e.Index] != nil
	})
}

// ledger is the PodIndex's status on its way to the next.
type ledger struct {
	in           Input
	statefulPods map[int32]*v1alpha1.StatefulPod
	// left is what each index has left behind in claims.
	left         map[int32]leftBehind
	ops          map[string]*v1alpha1.Operation
	reservations []v1alpha1.Claim
	reserved     []v1alpha1.Claim
	// sequence of the last reservation.
	sequence int64
	// dropped: an ended reservation was removed.
	dropped bool
}

func newLedger(in Input) *ledger {
	l := &ledger{in: in, statefulPods: statefulpod.Newest(in.StatefulPods), left: toLeft(in.Claims), ops: map[string]*v1alpha1.Operation{}, sequence: in.Index.Status.Sequence}
	for i := range in.Operations {
		l.ops[in.Operations[i].Name] = &in.Operations[i]
	}
	for _, c := range in.Index.Status.Claims {
		l.reservations = append(l.reservations, *c.DeepCopy())
	}
	if l.sequence == 0 {
		l.sequence = lastGranted(in)
	}
	return l
}

// lastGranted is the highest number of an Operation of the block that a grant names. Somebody may have deleted the PodIndex, and with it the
// ledger: a new Operation of an old name would be taken for the one that the grant is of.
func lastGranted(in Input) int64 {
	var highest int64
	for i := range in.StatefulPods {
		s := &in.StatefulPods[i].Spec
		if s.Grant == nil || s.Index/v1alpha1.BlockSize != in.Index.Spec.Block {
			continue
		}
		if n, err := numberOf(s.Grant.Operation); err == nil {
			highest = max(highest, n)
		}
	}
	return highest
}

// numberOf is the sequence number in an Operation's name.
func numberOf(operation string) (int64, error) {
	return strconv.ParseInt(operation[strings.LastIndex(operation, "-")+1:], 10, 64)
}

// missing lists the reserved Operations that are not there.
func (l *ledger) missing() []v1alpha1.Operation {
	var list []v1alpha1.Operation
	for _, c := range l.reservations {
		if l.ops[c.Name] == nil {
			list = append(list, ToOperation(l.in.Index, c))
		}
	}
	return list
}

// release frees the indices of ended instances, and drops reservations that hold no index anymore. An instance ends for
// good, so a stale Operation can only delay this.
func (l *ledger) release() {
	kept := l.reservations[:0]
	for _, c := range l.reservations {
		ended := endedIndices(l.ops[c.Name])
		all := true
		for i := range c.Instances {
			c.Instances[i].Released = c.Instances[i].Released || ended[c.Instances[i].Index]
			all = all && c.Instances[i].Released
		}
		if all {
			l.dropped = true
			continue
		}
		kept = append(kept, c)
	}
	l.reservations = kept
}

func endedIndices(op *v1alpha1.Operation) map[int32]bool {
	ended := map[int32]bool{}
	if op == nil {
		return ended
	}
	for _, s := range op.Status.Instances {
		ended[s.Index] = s.State.Ended()
	}
	return ended
}

// holds says whether a live reservation of the type has the index.
func (l *ledger) holds(t v1alpha1.OperationType, index int32) bool {
	return holds(l.reservations, t, index)
}

func holds(reservations []v1alpha1.Claim, t v1alpha1.OperationType, index int32) bool {
	for i := range reservations {
		if reservations[i].Type == t && reservations[i].Cause != v1alpha1.CauseRebuild && reserves(&reservations[i], index) {
			return true
		}
	}
	return false
}

// reserves says whether the reservation still has the index. Its instances are stored in ascending order.
func reserves(c *v1alpha1.Claim, index int32) bool {
	at := sort.Search(len(c.Instances), func(i int) bool { return c.Instances[i].Index >= index })
	return at < len(c.Instances) && c.Instances[at].Index == index && !c.Instances[at].Released
}

func byName(a, b v1alpha1.Operation) int {
	return cmp.Or(a.CreationTimestamp.Compare(b.CreationTimestamp.Time), strings.Compare(a.Name, b.Name))
}
