package listatefulset

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/model/actionrecord"
	"assent.dev/assent/operator/internal/model/hardcap"
	"assent.dev/assent/operator/internal/model/indexrange"
	"assent.dev/assent/operator/internal/model/override"
	"assent.dev/assent/operator/internal/model/podstate"
	"assent.dev/assent/operator/internal/model/spodstate"
	"assent.dev/assent/operator/internal/model/workload"
)

// facts are the results of the other parts of the plan, from which the status is computed.
type facts struct {
	desired      desired
	layout       layout
	revisions    revisions
	indexChanges IndexChanges
	services     services
	// evictionGuarded is the condition EvictionGuarded.
	evictionGuarded metav1.Condition
	// notAdopted has a message for each ownerless object that is not adopted.
	notAdopted []string
}

// view has the counts and findings from which the set's status is written.
type view struct {
	in     Input
	facts  facts
	wanted int32
	// exist, available and updated count indices. ready counts Pods.
	exist     int32
	ready     int32
	available int32
	updated   int32
	canaries  []v1alpha1.CanaryStatus
	// open are the Operations that have not ended, sorted by name.
	open []*v1alpha1.Operation
	// late are the pods that are past the progress deadline.
	late []spodstate.Failure
	// pending is true if a Revision, a PodIndex or an Operation is still to be written, or a StatefulPod differs from its PodIndex entry.
	// It is false while the baseline is invalid.
	pending bool
	// conflict says how the application's sets disagree; empty if they agree.
	conflict string
	override overrideStatus
}

// toStatus returns the set's next status, and when it has to be computed again.
func toStatus(in Input, f facts) (v1alpha1.LiStatefulSetStatus, time.Time) {
	v := newView(in, f)
	var again time.Time
	v.late, again = v.overduePods()
	if o := v.override.activeOverride(); o != nil {
		again = earlierDeadline(again, o.Until.Time)
	} else if o := v.override.given; override.TooLong(o, in.Now) != nil {
		// The override comes into force once its end is no more than override.Longest ahead.
		again = earlierDeadline(again, o.Until.Add(-override.Longest))
	}
	old := in.Set.Status
	s := v1alpha1.LiStatefulSetStatus{
		ObservedGeneration: in.Set.Generation,
		Replicas:           v.exist,
		ReadyReplicas:      v.ready,
		AvailableReplicas:  v.available,
		UpdatedReplicas:    v.updated,
		CurrentRevision:    v.currentRevision(),
		UpdateRevision:     v.facts.revisions.baseline.update,
		Selector:           v1alpha1.LabelSet + "=" + in.Set.Name,
		EverAvailable:      everAvailable(in, f),
		RemovedPods:        old.RemovedPods,                         // the operation controller writes it
		DecidedBy:          cmp.Or(old.DecidedBy, in.Set.Decider()), // the operation controller changes it
		PolicyObject:       old.PolicyObject,
		RemovedMembers:     actionrecord.StillRemoved(old.RemovedMembers, in.StatefulPods),
		WouldHold:          old.WouldHold,
		SilentMembers:      old.SilentMembers,
		SickMembers:        old.SickMembers,
		MemberConditions:   old.MemberConditions,
		Unseen:             old.Unseen,
		UnseenSince:        old.UnseenSince,
		DataAtRisk:         old.DataAtRisk,
		DrainsWaitFor:      old.DrainsWaitFor,
		Secrets:            old.Secrets,
		Actions:            old.Actions,
		Canaries:           v.canaries,
		CanariesDoneAt:     v.canariesDoneSince(old.CanariesDoneAt),
		Override:           v.override.activeOverride(),
	}
	v.recordSpecs(&s)
	problems := v.problemConditions(old.Conditions)
	s.Summary = v.toSummary(old.Summary, problems)
	s.Conditions = v.allConditions(old.Conditions, problems, s.Summary.WaitingFor)
	if in.Causes != nil {
		var recheckAt time.Time
		s.Cause, recheckAt = in.Causes.FindCause(in, s, v.open)
		again = earlierDeadline(again, recheckAt)
	}
	return s, again
}

// newView counts the pods and collects the open Operations, including those of idle blocks.
func newView(in Input, f facts) *view {
	if f.revisions.problem != nil {
		f.revisions.baseline, f.revisions.canaries = revisionsFromStatus(in.Set)
	}
	v := &view{in: in, facts: f, wanted: workload.Replicas(in.Set), exist: int32(len(f.desired.statefulPods)), ready: countReadyPods(in.Pods)}
	v.countPods()
	if workload.FactsOf(in.Set).Guard.Unheld {
		v.countObserved()
	}
	for i := range in.Operations {
		if !in.Operations[i].Ended() {
			v.open = append(v.open, &in.Operations[i])
		}
	}
	v.pending = len(f.revisions.create) > 0 || !f.indexChanges.Empty() || v.hasPendingWork()
	for _, b := range in.IdleBlocks {
		v.exist = v.exist + b.pods
		v.available = v.available + b.pods
		v.ready = v.ready + b.ready
		v.updated = v.updated + b.updated
		v.pending = v.pending || b.pending
		for i := range b.open {
			v.open = append(v.open, &b.open[i])
		}
	}
	slices.SortFunc(v.open, func(a, b *v1alpha1.Operation) int { return strings.Compare(a.Name, b.Name) })
	v.pending = v.pending && f.revisions.problem == nil
	v.conflict = describeApplicationConflict(in)
	v.override = readOverride(in.Set, in.Operations, in.Now)
	return v
}

// countReadyPods counts the Pods that are Ready.
func countReadyPods(pods []corev1.Pod) int32 {
	n := int32(0)
	for i := range pods {
		if podstate.ReportsReady(&pods[i]) {
			n++
		}
	}
	return n
}

// revisionsFromStatus returns the baseline and the canaries from the status, for a set whose spec has become invalid.
func revisionsFromStatus(set *v1alpha1.LiStatefulSet) (revision, map[string]revision) {
	of := func(name string) revision { return revision{update: name, equal: map[string]bool{name: name != ""}} }
	canaries := map[string]revision{}
	for _, c := range set.Status.Canaries {
		canaries[c.Name] = of(c.Revision)
	}
	return of(set.Status.UpdateRevision), canaries
}

// countPods counts the wanted indices that are available, and those of them that are up to date. It also fills v.canaries.
func (v *view) countPods() {
	available := map[int32]bool{}
	updated := map[int32]bool{}
	for i := range v.in.StatefulPods {
		p := &v.in.StatefulPods[i]
		if p.Spec.State != v1alpha1.Running || !v.facts.layout.wantsIndex(p.Spec.Index) {
			continue
		}
		if countsAsAvailable(p) {
			equal := v.facts.revisions.wantedForCanary(v.facts.layout.canary[p.Spec.Index]).equal
			available[p.Spec.Index] = true
			if equal[p.Status.PodRevision] && equal[p.Spec.Revision] && !spodstate.Drifted(p) {
				updated[p.Spec.Index] = true
			}
		}
	}
	v.available = int32(len(available))
	v.updated += int32(len(updated))
	v.canaries = canaryStatuses(v.in.Set, v.facts, updated)
}

// canaryStatuses returns the progress of each canary of the spec.
func canaryStatuses(set *v1alpha1.LiStatefulSet, f facts, updated map[int32]bool) []v1alpha1.CanaryStatus {
	members := map[string][]int32{}
	for i, name := range f.layout.canary {
		members[name] = append(members[name], i)
	}
	var all []v1alpha1.CanaryStatus
	for i := range set.Spec.Canaries {
		name := set.Spec.Canaries[i].Name
		s := v1alpha1.CanaryStatus{
			Name: name, Revision: f.revisions.canaries[name].update,
			Indices: indexrange.Format(indexrange.Of(members[name])), Wanted: int32(len(members[name])),
		}
		for _, index := range members[name] {
			if updated[index] {
				s.Available++
			}
		}
		all = append(all, s)
	}
	return all
}

// canariesDoneSince returns since when every pod of every canary has been available at its Revision. It returns nil while one is not, or if no canary
// has a pod.
func (v *view) canariesDoneSince(old *metav1.Time) *metav1.Time {
	wanted := int32(0)
	for _, c := range v.canaries {
		if c.Revision == "" || c.Available < c.Wanted {
			return nil
		}
		wanted += c.Wanted
	}
	if wanted == 0 {
		return nil
	}
	if old != nil {
		return old
	}
	now := metav1.NewTime(v.in.Now.Truncate(time.Second))
	return &now
}

// countsAsAvailable reports whether the pod is available and has no open grant that disrupts it. Under such a grant its status may be
// some seconds old.
func countsAsAvailable(p *v1alpha1.StatefulPod) bool {
	leaving := spodstate.HasOpenGrant(p) && p.Spec.Grant.Stage != v1alpha1.StageAdd
	return p.Status.Available && !leaving
}

// hasPendingWork reports whether a PodIndex is not reconciled yet, or differs from its StatefulPods.
func (v *view) hasPendingWork() bool {
	for i := range v.in.Indexes {
		x := &v.in.Indexes[i]
		if x.Status.ObservedGeneration != x.Generation {
			return true
		}
		for _, e := range x.Spec.Indices {
			pod := v.facts.desired.statefulPods[e.Index]
			leftToWorkload := !workload.Of(v.in.Set).Creates() && e.Presence == v1alpha1.Present && (pod == nil || e.Revision == "")
			if !leftToWorkload && differsFromDesired(e, pod) {
				return true
			}
		}
	}
	return false
}

// differsFromDesired reports whether the index's newest StatefulPod, which may be nil, is not as its PodIndex entry wants it.
func differsFromDesired(e v1alpha1.StagedIndex, pod *v1alpha1.StatefulPod) bool {
	if e.Presence == v1alpha1.Absent {
		return pod != nil
	}
	if pod == nil || pod.Spec.State != v1alpha1.Running {
		return true
	}
	return pod.Spec.Revision != e.Revision || pod.Spec.Restart != e.Restart || spodstate.Drifted(pod)
}

// currentRevision returns the Revision that all pods run. While they differ, it returns the last one that they had in common.
// A pod that runs what its canary wants counts as one of the baseline.
func (v *view) currentRevision() string {
	var running []string
	for i := range v.in.StatefulPods {
		p := &v.in.StatefulPods[i]
		have := p.Status.PodRevision
		if v.facts.revisions.wantedForCanary(v.facts.layout.canary[p.Spec.Index]).equal[have] {
			have = v.facts.revisions.baseline.update
		}
		running = appendUnique(running, have)
	}
	for _, b := range v.in.IdleBlocks {
		running = append(running, b.running...)
	}
	common := ""
	for _, have := range running {
		if v.facts.revisions.baseline.equal[have] {
			have = v.facts.revisions.baseline.update
		}
		differs := common != "" && have != common
		if have == "" || differs {
			return v.in.Set.Status.CurrentRevision
		}
		common = have
	}
	return cmp.Or(common, v.in.Set.Status.CurrentRevision)
}

// everAvailable returns the indices that have been available, as ranges. It keeps an index while that is wanted, has a StatefulPod, or is
// stopped with the whole set. A new pod of an index that was removed for good starts as a new member.
func everAvailable(in Input, f facts) string {
	kept := map[int32]bool{}
	known, err := indexrange.Parse(in.Set.Status.EverAvailable)
	if err != nil {
		known = nil // written by somebody else: what the StatefulPods say is all that is known
	}
	stopped := stoppedIndices(in)
	for _, i := range in.withoutIdleIndices(indexrange.Indices(indexrange.Join(known))) {
		if f.layout.wantsIndex(i) || f.desired.statefulPods[i] != nil || stopped[i] {
			kept[i] = true
		}
	}
	for i := range in.StatefulPods {
		if hardcap.Served(&in.StatefulPods[i]) {
			kept[in.StatefulPods[i].Spec.Index] = true
		}
	}
	if workload.FactsOf(in.Set).Guard.Unheld {
		maps.Copy(kept, indicesOfPods(in))
	}
	if hardcap.FoundRunning(in.Set) {
		for _, i := range f.layout.wanted {
			kept[i] = true
		}
	}
	ever := indexrange.Of(slices.Collect(maps.Keys(kept)))
	for _, b := range in.IdleBlocks {
		ever = append(ever, b.wanted...)
	}
	return indexrange.Format(indexrange.Join(ever))
}

// describeApplicationConflict returns how the policies or ACMs of the application's sets differ, or "". No set gets a grant while they do.
func describeApplicationConflict(in Input) string {
	mine := in.Set
	var others []string
	for i := range in.Siblings {
		o := &in.Siblings[i]
		if o.Name == mine.Name || o.ApplicationName() != mine.ApplicationName() || !o.DeletionTimestamp.IsZero() {
			continue
		}
		if o.Spec.Policy != mine.Spec.Policy || o.ACMName() != mine.ACMName() {
			others = append(others, fmt.Sprintf("%s: policy %s, ACM %s", o.Name, o.Spec.Policy, o.ACMName()))
		}
	}
	if len(others) == 0 {
		return ""
	}
	slices.Sort(others)
	return fmt.Sprintf("application.conflict: application %s: this set has policy %s, ACM %s, but %s; nothing is granted until they agree",
		mine.ApplicationName(), mine.Spec.Policy, mine.ACMName(), strings.Join(others, "; "))
}

// isUrgentChange reports whether the status must be written at once: the observed generation changed, or a condition was added,
// removed or changed its status.
func isUrgentChange(old, next v1alpha1.LiStatefulSetStatus) bool {
	if old.ObservedGeneration != next.ObservedGeneration || len(old.Conditions) != len(next.Conditions) {
		return true
	}
	had := map[string]metav1.ConditionStatus{}
	for _, c := range old.Conditions {
		had[c.Type] = c.Status
	}
	return slices.ContainsFunc(next.Conditions, func(c metav1.Condition) bool { return had[c.Type] != c.Status })
}
