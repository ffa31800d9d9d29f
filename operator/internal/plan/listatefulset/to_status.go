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
	"assent.dev/assent/operator/internal/diagnose/cause"
	"assent.dev/assent/operator/internal/model/hardcap"
	"assent.dev/assent/operator/internal/model/indexrange"
	"assent.dev/assent/operator/internal/model/override"
	"assent.dev/assent/operator/internal/model/workload"
	"assent.dev/assent/operator/internal/plan/action"
	"assent.dev/assent/operator/internal/plan/statefulpod"
)

// facts is what the other parts of the plan found out.
type facts struct {
	desired      desired
	layout       layout
	revisions    revisions
	indexChanges IndexChanges
	services     services
	// guard is the condition EvictionGuarded.
	guard metav1.Condition
	// unfit says what has no owner and is not taken over.
	unfit []string
}

// view is the set as its status tells it.
type view struct {
	in     Input
	facts  facts
	wanted int32
	// exist, avail and updated count indices, ready Pods.
	exist    int32
	ready    int32
	avail    int32
	updated  int32
	canaries []v1alpha1.CanaryStatus
	open     []*v1alpha1.Operation
	late     []cause.Failure
	pending  bool
	conflict string
	override overrideStatus
}

func toStatus(in Input, f facts) (v1alpha1.LiStatefulSetStatus, time.Time) {
	v := look(in, f)
	var again time.Time
	v.late, again = v.overdue()
	if o := v.override.active(); o != nil {
		again = earlier(again, o.Until.Time)
	} else if o := v.override.given; override.TooLong(o, in.Now) != nil {
		again = earlier(again, o.Until.Add(-override.Longest))
	}
	old := in.Set.Status
	s := v1alpha1.LiStatefulSetStatus{
		ObservedGeneration: in.Set.Generation,
		Replicas:           v.exist,
		ReadyReplicas:      v.ready,
		AvailableReplicas:  v.avail,
		UpdatedReplicas:    v.updated,
		CurrentRevision:    v.current(),
		UpdateRevision:     v.facts.revisions.baseline.update,
		Selector:           v1alpha1.LabelSet + "=" + in.Set.Name,
		EverAvailable:      everAvailable(in, f),
		RemovedPods:        old.RemovedPods,                         // the operation controller writes it
		DecidedBy:          cmp.Or(old.DecidedBy, in.Set.Decider()), // and changes this
		PolicyObject:       old.PolicyObject,
		RemovedMembers:     action.StillRemoved(old.RemovedMembers, in.StatefulPods),
		WouldHold:          old.WouldHold,
		SilentMembers:      old.SilentMembers,
		Unseen:             old.Unseen,
		UnseenSince:        old.UnseenSince,
		DataAtRisk:         old.DataAtRisk,
		Secrets:            old.Secrets,
		Actions:            old.Actions,
		Canaries:           v.canaries,
		CanariesDoneAt:     v.canariesDone(old.CanariesDoneAt),
		Override:           v.override.active(),
	}
	told := v.told(old.Conditions)
	s.Summary = v.summary(old.Summary, told)
	s.Conditions = v.conditions(old.Conditions, told, s.Summary.WaitingFor)
	if s.Cause = v.rootCause(s); s.Cause != nil && len(in.Nodes) > 0 || len(v.open) > 0 && len(in.Siblings) > 1 {
		again = earlier(again, in.Now.Add(causeRefresh))
	}
	return s, again
}

// causeRefresh is how old a cause may be that rests on a Node or on another set's status. Neither is watched.
const causeRefresh = 15 * time.Second

// rootCause is that of the set with its next status.
func (v *view) rootCause(next v1alpha1.LiStatefulSetStatus) *v1alpha1.RootCause {
	set := *v.in.Set
	set.Status = next
	in := cause.Input{Set: &set, Operations: v.open, StatefulPods: v.in.StatefulPods, Pods: v.in.Pods, Nodes: v.in.Nodes}
	for i := range v.in.Siblings {
		if o := &v.in.Siblings[i]; o.Name != set.Name && o.ApplicationName() == set.ApplicationName() {
			in.Siblings = append(in.Siblings, cause.Input{Set: o})
		}
	}
	slices.SortFunc(in.Siblings, func(a, b cause.Input) int { return strings.Compare(a.Set.Name, b.Set.Name) })
	return cause.New(in).Status()
}

func look(in Input, f facts) *view {
	if f.revisions.problem != nil {
		f.revisions.baseline, f.revisions.canaries = lastWanted(in.Set)
	}
	v := &view{in: in, facts: f, wanted: Replicas(in.Set), exist: int32(len(f.desired.statefulPods)), ready: ready(in.Pods)}
	v.countPods()
	if workload.FactsOf(in.Set).Observed {
		v.countObserved()
	}
	for i := range in.Operations {
		if !in.Operations[i].Ended() {
			v.open = append(v.open, &in.Operations[i])
		}
	}
	v.pending = len(f.revisions.create) > 0 || !f.indexChanges.Empty() || v.unreserved()
	for _, b := range in.Resting {
		v.exist, v.avail, v.ready, v.updated, v.pending = v.exist+b.pods, v.avail+b.pods, v.ready+b.ready, v.updated+b.updated, v.pending || b.pending
		for i := range b.open {
			v.open = append(v.open, &b.open[i])
		}
	}
	slices.SortFunc(v.open, func(a, b *v1alpha1.Operation) int { return strings.Compare(a.Name, b.Name) })
	v.pending = v.pending && f.revisions.problem == nil
	v.conflict = disagreement(in)
	v.override = readOverride(in.Set, in.Operations, in.Now)
	return v
}

// ready counts the Pods that are Ready.
func ready(pods []corev1.Pod) int32 {
	n := int32(0)
	for i := range pods {
		if statefulpod.ReportsReady(&pods[i]) {
			n++
		}
	}
	return n
}

// lastWanted is what was asked for before the spec could not be used anymore.
func lastWanted(set *v1alpha1.LiStatefulSet) (revision, map[string]revision) {
	of := func(name string) revision { return revision{update: name, equal: map[string]bool{name: name != ""}} }
	canaries := map[string]revision{}
	for _, c := range set.Status.Canaries {
		canaries[c.Name] = of(c.Revision)
	}
	return of(set.Status.UpdateRevision), canaries
}

func (v *view) countPods() {
	up, updated := map[int32]bool{}, map[int32]bool{}
	for i := range v.in.StatefulPods {
		p := &v.in.StatefulPods[i]
		if p.Spec.State != v1alpha1.Running || !v.facts.layout.wants(p.Spec.Index) {
			continue
		}
		if available(p) {
			equal := v.facts.revisions.wantedOf(v.facts.layout.canary[p.Spec.Index]).equal
			up[p.Spec.Index] = true
			updated[p.Spec.Index] = updated[p.Spec.Index] || equal[p.Status.PodRevision] && equal[p.Spec.Revision]
		}
	}
	v.avail = int32(len(up))
	for _, yes := range updated {
		if yes {
			v.updated++
		}
	}
	v.canaries = canaryStatuses(v.in.Set, v.facts, updated)
}

// canaryStatuses tells how far each canary of the spec is.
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

// canariesDone is since when every pod of every canary has been available at its Revision; nil while one is not, or none
// is wanted.
func (v *view) canariesDone(old *metav1.Time) *metav1.Time {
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
	now := metav1.NewTime(v.in.Now.Truncate(1e9))
	return &now
}

// available says whether a pod counts. While a grant to take it away is open, its status may be some seconds old.
func available(p *v1alpha1.StatefulPod) bool {
	leaving := statefulpod.Open(p) && p.Spec.Grant.Stage != v1alpha1.StageAdd
	return p.Status.Available && !leaving
}

// unreserved says whether a PodIndex is not reconciled yet, or differs from its StatefulPods.
func (v *view) unreserved() bool {
	for i := range v.in.Indexes {
		x := &v.in.Indexes[i]
		if x.Status.ObservedGeneration != x.Generation {
			return true
		}
		for _, e := range x.Spec.Indices {
			pod := v.facts.desired.statefulPods[e.Index]
			leftToWorkload := !workload.Of(v.in.Set).Creates() && e.Presence == v1alpha1.Present && (pod == nil || e.Revision == "")
			if !leftToWorkload && differs(e, pod) {
				return true
			}
		}
	}
	return false
}

func differs(e v1alpha1.StagedIndex, pod *v1alpha1.StatefulPod) bool {
	if e.Presence == v1alpha1.Absent {
		return pod != nil
	}
	return pod == nil || pod.Spec.State != v1alpha1.Running || pod.Spec.Revision != e.Revision || pod.Spec.Restart != e.Restart
}

// current is the Revision that all pods have in common; the last one that they had while they differ.
func (v *view) current() string {
	var running []string
	for i := range v.in.StatefulPods {
		running = withOnce(running, v.in.StatefulPods[i].Status.PodRevision)
	}
	for _, b := range v.in.Resting {
		running = append(running, b.running...)
	}
	common := ""
	for _, have := range running {
		if v.facts.revisions.baseline.equal[have] {
			have = v.facts.revisions.baseline.update
		}
		if have == "" || common != "" && have != common {
			return v.in.Set.Status.CurrentRevision
		}
		common = have
	}
	return cmp.Or(common, v.in.Set.Status.CurrentRevision)
}

// everAvailable remembers an index while it is wanted, has a StatefulPod, or is stopped with the whole set: a new pod
// of an index that had gone for good starts anew.
func everAvailable(in Input, f facts) string {
	kept := map[int32]bool{}
	known, err := indexrange.Parse(in.Set.Status.EverAvailable)
	if err != nil {
		known = nil // written by somebody else: what the StatefulPods say is all that is known
	}
	waiting := stopped(in)
	for _, i := range in.awake(indexrange.Indices(indexrange.Join(known))) {
		if f.layout.wants(i) || f.desired.statefulPods[i] != nil || waiting[i] {
			kept[i] = true
		}
	}
	for i := range in.StatefulPods {
		if hardcap.Served(&in.StatefulPods[i]) {
			kept[in.StatefulPods[i].Spec.Index] = true
		}
	}
	if workload.FactsOf(in.Set).Observed {
		maps.Copy(kept, indicesOfPods(in))
	}
	if hardcap.FoundRunning(in.Set) {
		for _, i := range f.layout.wanted {
			kept[i] = true
		}
	}
	ever := indexrange.Of(slices.Collect(maps.Keys(kept)))
	for _, b := range in.Resting {
		ever = append(ever, b.wanted...)
	}
	return indexrange.Format(indexrange.Join(ever))
}

// disagreement names what the sets of the application differ in; nothing is granted to any of them meanwhile.
func disagreement(in Input) string {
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

// urgent says whether a change must not wait: the generation, a condition's status, or a state that ends the watching.
func urgent(old, next v1alpha1.LiStatefulSetStatus) bool {
	if old.ObservedGeneration != next.ObservedGeneration || len(old.Conditions) != len(next.Conditions) {
		return true
	}
	had := map[string]metav1.ConditionStatus{}
	for _, c := range old.Conditions {
		had[c.Type] = c.Status
	}
	return slices.ContainsFunc(next.Conditions, func(c metav1.Condition) bool { return had[c.Type] != c.Status })
}
