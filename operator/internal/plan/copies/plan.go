// Package copies keeps the records of model/copies true while members run, stop and return. The operation planner writes the proof of an
// approved stop itself. This one covers every other moment, so that a member which is lost without notice has a proof too.
package copies

import (
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/model/copies"
	"assent.dev/assent/operator/internal/model/draining"
	"assent.dev/assent/operator/internal/model/nodestate"
	"assent.dev/assent/operator/internal/model/podstate"
	"assent.dev/assent/operator/internal/model/spodstate"
	"assent.dev/assent/operator/internal/model/storage"
	"assent.dev/assent/operator/internal/model/workload"
)

const (
	// slowPoll is how old the proof of a running member may get. fastPoll applies while a member that has just started catches up.
	slowPoll = 30 * time.Second
	fastPoll = time.Second
	// catchUpPoll is shorter than the time for which the operation planner lets the next stop wait for a member's record.
	catchUpPoll = 3 * time.Second
	// maxHolders limits a group of a stopped member's proof, which grows as its holders pass the data on.
	maxHolders = 6
)

// Input is what one reconcile has read of an application. The objects were read before the ACM was asked.
type Input struct {
	StatefulPods []v1alpha1.StatefulPod
	Pods         []corev1.Pod
	// PVCs are those with the application's label, and those that its Pods use.
	PVCs []corev1.PersistentVolumeClaim
	// Nodes are those of the members that exist, by name.
	Nodes map[string]*corev1.Node
	// Statements are by pod. Answered is false if the ACM gave no answer.
	Statements map[string]copies.Statement
	Answered   bool
	// Silence is how long this operator has had no statement about the application.
	Silence time.Duration
	// FollowsGap is true until this operator has stored a whole plan for the application. It does not know what has happened before.
	FollowsGap bool
	Now        time.Time
}

// Write is a record that differs from the object's annotation. A nil Record removes the annotation.
type Write[T any] struct {
	Object *T
	Record *copies.Record
}

// Plan lists the writes.
type Plan struct {
	StatefulPods []Write[v1alpha1.StatefulPod]
	PVCs         []Write[corev1.PersistentVolumeClaim]
	// IsPartial is true if the plan only corrects proofs after a gap or a restore. They must be stored before any member counts as a copy again.
	IsPartial bool
	// Wake is the delay until the ACM is asked again.
	Wake time.Duration
}

// NeedsRecords reports whether Assent may ever delete or abandon a volume of the application. Any other application costs no writes.
func NeedsRecords(sets []v1alpha1.LiStatefulSet, members []v1alpha1.StatefulPod, mayRebuild bool) bool {
	givesVolumesUp := func(set v1alpha1.LiStatefulSet) bool {
		deletesWhenScaled := set.Spec.Retention != nil && set.Spec.Retention.WhenScaled == v1alpha1.RetentionDelete
		swapsVolumes := (set.Spec.Swap != nil && set.Spec.Swap.Volumes != "") || draining.Surges(&set)
		isRebuilt := mayRebuild && !workload.Of(&set).Creates()
		return workload.FactsOf(&set).Owned || (len(set.Spec.VolumeClaimTemplates) > 0 && (deletesWhenScaled || swapsVolumes || isRebuilt))
	}
	needsRecord := func(s v1alpha1.StatefulPod) bool {
		return storage.MayLoseData(&s) || s.Annotations[v1alpha1.AnnotationCopies] != ""
	}
	return slices.ContainsFunc(sets, givesVolumesUp) || slices.ContainsFunc(members, needsRecord)
}

// member is one StatefulPod with its next record.
type member struct {
	statefulPod *v1alpha1.StatefulPod
	pod         *corev1.Pod
	record      *copies.Record
	// runs is true if it may take writes. isFresh is true if its proof is from the present answer.
	runs, isFresh bool
	// hasRunOn is true if it runs in the process that its record had before this plan.
	hasRunOn bool
	// isCatchingUp is true if it has restarted, and counts as the copy that it was once it has caught up.
	isCatchingUp bool
	// isUndeclared is true if the policy proves no copies anymore.
	isUndeclared bool
}

func (m *member) isOnNode() bool { return m.pod != nil && m.pod.Spec.NodeName != "" }

type planner struct {
	Input
	members map[string]*member
	pvcs    map[string]*corev1.PersistentVolumeClaim
	// users counts the Pods of each PVC.
	users map[string]int
	// leadMayHaveMoved is the result of that function, for the records as they were read.
	leadMayHaveMoved bool
}

// Make returns the records that have changed.
func Make(in Input) Plan {
	p := newPlanner(in)
	if in.FollowsGap {
		if writes := p.withoutUnseenHolders(); len(writes) > 0 {
			return Plan{StatefulPods: writes, IsPartial: true, Wake: fastPoll}
		}
	}
	if plan := p.withoutRestoredProofs(); len(plan.StatefulPods)+len(plan.PVCs) > 0 {
		plan.IsPartial = true
		plan.Wake = fastPoll
		return plan
	}
	p.leadMayHaveMoved = leadMayHaveMoved(p.members, in.Statements)
	for _, m := range p.members {
		p.identify(m)
	}
	for _, m := range p.members {
		p.confirmRun(m)
	}
	for _, m := range p.members {
		p.prove(m)
	}
	plan := Plan{Wake: p.nextPoll()}
	mirrors := map[types.UID]*copies.Record{}
	for i := range in.StatefulPods {
		m := p.members[in.StatefulPods[i].Name]
		m.endDoubtAboutRebuilt()
		p.passOn(m.record)
		if m.record.Store(m.statefulPod.ObjectMeta.DeepCopy()) {
			plan.StatefulPods = append(plan.StatefulPods, Write[v1alpha1.StatefulPod]{m.statefulPod, m.record})
		}
		for _, uid := range p.ownPVCs(m) {
			mirrors[uid] = m.record.ForPVC()
		}
	}
	for i := range in.PVCs {
		pvc := &in.PVCs[i]
		record, isInUse := mirrors[pvc.UID]
		switch {
		case record != nil && record.Volumes.PVCs[pvc.Name] != pvc.UID:
			record = nil
		case !isInUse:
			record = p.recordOfUnused(pvc)
		}
		if record.Store(pvc.ObjectMeta.DeepCopy()) {
			plan.PVCs = append(plan.PVCs, Write[corev1.PersistentVolumeClaim]{pvc, record})
		}
	}
	return plan
}

func newPlanner(in Input) *planner {
	p := &planner{Input: in, members: map[string]*member{}, pvcs: map[string]*corev1.PersistentVolumeClaim{}, users: map[string]int{}}
	for i := range in.PVCs {
		p.pvcs[in.PVCs[i].Name] = &in.PVCs[i]
	}
	for i := range in.StatefulPods {
		s := &in.StatefulPods[i]
		p.members[s.Name] = &member{statefulPod: s, record: copies.RecordOf(s)}
	}
	for i := range in.Pods {
		pod := &in.Pods[i]
		m := p.members[pod.Name]
		if m == nil || !spodstate.Owned(m.statefulPod, pod) {
			continue
		}
		m.pod = pod
		g := spodstate.OpenOwnGrant(m.statefulPod)
		isAboutToStop := spodstate.GrantDisruptsPod(g) && g.PodUID == string(pod.UID)
		// The status says whether the volumes are local, and it may still be about the last Pod.
		isPlaceKnown := m.statefulPod.Status.Node == pod.Spec.NodeName
		m.runs = podstate.Ready(pod) && isPlaceKnown && !isAboutToStop && !nodestate.Lost(in.Nodes[pod.Spec.NodeName])
		m.hasRunOn = m.runs && m.record != nil && m.record.Process == copies.ProcessOf(pod)
		for _, pvc := range PVCsOf(pod) {
			p.users[pvc]++
		}
	}
	return p
}

// PVCsOf returns the names of the PVCs that outlive the Pod.
func PVCsOf(pod *corev1.Pod) (names []string) {
	for _, v := range pod.Spec.Volumes {
		if v.PersistentVolumeClaim != nil {
			names = append(names, v.PersistentVolumeClaim.ClaimName)
		}
	}
	return names
}

// WithoutDoubtfulPVCs returns the cached PVCs, but for those that need a live read. A Pod names its PVCs only by name, so the cache may
// still have their predecessors, and the statement about an empty member would replace the proof about those.
func WithoutDoubtfulPVCs(in Input) []corev1.PersistentVolumeClaim {
	p := newPlanner(in)
	doubtful := map[string]bool{}
	for _, m := range p.members {
		if !m.runs || m.record == nil {
			continue
		}
		for name, uid := range p.ownPVCs(m) {
			doubtful[name] = m.record.Run != copies.RunOf(m.pod) || m.record.Volumes.PVCs[name] != uid
		}
	}
	return slices.DeleteFunc(slices.Clone(in.PVCs), func(pvc corev1.PersistentVolumeClaim) bool { return doubtful[pvc.Name] })
}

// ownPVCs returns the UIDs of the member's PVCs that exist, and that no other member shares.
func (p *planner) ownPVCs(m *member) map[string]types.UID {
	names := spodstate.PVCNames(m.statefulPod)
	switch {
	case m.pod != nil:
		names = PVCsOf(m.pod)
	case m.record != nil:
		for name := range m.record.Volumes.PVCs {
			names = append(names, name)
		}
	}
	own := map[string]types.UID{}
	for _, name := range names {
		if pvc := p.pvcs[name]; pvc != nil && p.users[name] <= 1 {
			own[name] = pvc.UID
		}
	}
	return own
}

// nextPoll grows with the time since a pod last became Ready. Such a pod is soon to catch up, and to become a copy of others.
func (p *planner) nextPoll() time.Duration {
	delay := slowPoll
	for _, m := range p.members {
		if m.runs && (len(p.Statements) > 0 || m.record != nil || !p.Answered) {
			delay = min(delay, max(p.readyFor(m)/2, fastPoll))
		}
		if m.isCatchingUp {
			delay = min(delay, catchUpPoll)
		}
	}
	return delay
}

// readyFor returns for how long the Pod of a running member has been Ready.
func (p *planner) readyFor(m *member) time.Duration {
	return p.Now.Sub(podstate.PodCondition(m.pod, corev1.PodReady).LastTransitionTime.Time)
}
