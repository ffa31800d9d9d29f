package guard

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/model/acmrequest"
)

const (
	// podRetry is when to check again for a new Pod. No watch announces it before it has our labels.
	podRetry = time.Second
	// problemRetry is when to check again for a policy or an admission policy that was not found.
	problemRetry = 10 * time.Second
)

// Input is what one reconcile has read under a workload's name. Nothing in it is changed.
type Input struct {
	// Workload and Set of that name; nil when there is none.
	Workload *Workload
	Set      *v1alpha1.LiStatefulSet
	// Indexes and StatefulPods with the set's label, whoever owns them. Only a workload that asks needs them, and Indexes only with a Set.
	Indexes      []v1alpha1.PodIndex
	StatefulPods []v1alpha1.StatefulPod
	// Operations of the set's application. They are read only while a delete is requested.
	Operations []v1alpha1.Operation
	// Pods and PVCs of the workload, and those that still have the guard's labels for its name.
	Pods []corev1.Pod
	PVCs []corev1.PersistentVolumeClaim
	// Policies of the namespace.
	Policies Policies
	// Policy is the ACM's answer about the policy that the workload names.
	Policy acmrequest.PolicyLookup
	// Hold is how the API server would hold the pods; empty when the admission policy is not installed.
	Hold v1alpha1.Hold
	// OldRules: the admission policies are of a release that held neither PVCs nor evictions.
	OldRules bool
	// NoPolicyRules: they know neither targets nor mode Observe.
	NoPolicyRules bool
	// EvictionProblem is why evictions would not wait for the policy; empty when they would.
	EvictionProblem string
	// Suspended: the admission policies hold no pod for now, and the operator must not act on any.
	Suspended bool
	// Bindings is the value for AnnotationBindings; empty if it is not known.
	Bindings string
	// Refused is why the API server rejects the stand-in. PodsRefused is why it has just refused to label or create a pod.
	Refused, PodsRefused string
	Now                  time.Time
}

// Plan is what to write, in the order of its fields.
type Plan struct {
	// Annotation is the new value of the workload's AnnotationObserved. The empty one removes it.
	Annotation *string
	// Remove the stand-in. Garbage collection removes what it owns, which is no Pod and no PVC.
	Remove bool
	// Ended says that the pods go on unguarded, and why.
	Ended string
	// Suspended describes a suspension that begins with StandIn.
	Suspended string
	// ExpiredRequests are StatefulPods whose deletion request has expired.
	ExpiredRequests []Relabel
	// Removed are StatefulPods to delete, since the workload has removed their members, or Assent is suspended.
	Removed []*v1alpha1.StatefulPod
	// Stopped is a Pod to delete without an approval, or nil: it is down, and a controller's delete of it was refused.
	Stopped *corev1.Pod
	// StandIn to store; without a resourceVersion it is new.
	StandIn *v1alpha1.LiStatefulSet
	// Detached are PVCs that lose their Pod as an owner. PVCs and Pods are those whose labels change.
	Detached, PVCs, Pods []Relabel
	// StatefulPods to create.
	StatefulPods []v1alpha1.StatefulPod
	// Clear are Pods that have ended, and Recreations those that are missing.
	Clear       []*corev1.Pod
	Recreations []Recreation
	// NotGuarded says why the workload does not get the guard that it asks for.
	NotGuarded string
	// Again is when to reconcile again; zero for never.
	Again time.Duration
	// OnlyWaits: there is nothing to write, and of all that no cache has, only a Pod without our labels could change that.
	OnlyWaits bool
}

// Idle says whether there is nothing to write and nothing to wait for.
func (p *Plan) Idle() bool { return !p.writes() && p.Again == 0 }

func (p *Plan) writes() bool {
	return p.Annotation != nil || p.Remove || p.StandIn != nil || p.Stopped != nil || len(p.ExpiredRequests)+len(p.Removed) > 0 || p.addsMembers() || p.recreates()
}

func (p *Plan) addsMembers() bool {
	return len(p.Detached)+len(p.PVCs)+len(p.Pods)+len(p.StatefulPods) > 0
}

func (p *Plan) recreates() bool { return len(p.Clear)+len(p.Recreations) > 0 }

func (p *Plan) again(in time.Duration) {
	if p.Again == 0 || in < p.Again {
		p.Again = in
	}
}

// Make plans one step.
func Make(in Input) Plan {
	p := step(in)
	annotate(in, &p)
	p.OnlyWaits = p.OnlyWaits && p.Again > 0 && !p.writes()
	return p
}

func step(in Input) Plan {
	w := in.Workload
	switch {
	case awaitsRestore(in):
		return stalled(in, fmt.Sprintf("it is restored, and holds the pods until their StatefulSet and Policy %s are restored too; "+
			"to free them: kubectl delete lss %s -n %s", in.Set.Spec.Guards.TargetedBy, in.Set.Name, in.Set.Namespace))
	case awaitsSuccessor(in):
		return untilSuccessor(in)
	case !w.Asks():
		return release(in, "")
	case in.Set != nil && !in.Set.StandsIn():
		return Plan{Again: problemRetry, NotGuarded: fmt.Sprintf(
			"LiStatefulSet %s has the same name, so nothing is approved; if that one has the pods, delete this %s with --cascade=orphan", in.Set.Name, w.GetKind())}
	case in.Set != nil && Observes(in.Set) != w.Observed(): // StatefulPods, Operations and the PDB go with the stand-in
		return Plan{Remove: true, Ended: left(in, "Policy "+w.Policy()+" has mode Observe")}
	case in.Set != nil && !metav1.IsControlledBy(in.Set, w):
		return replace(in, leftWithItsOwner(in)) // recreated, or restored from a backup
	case in.Set != nil && in.Set.ApplicationName() != w.Options().ApplicationName():
		return replace(in, leftApplication(in)) // a set cannot change that
	}
	if why := cmp.Or(w.Unfit(), in.Refused, noPolicy(in)); why != "" {
		return release(in, why)
	}
	if !w.statusIsCurrent() {
		return Plan{} // its controller writes the status, and the watch brings it
	}
	if in.Suspended {
		return whileSuspended(in, toMembers(in))
	}
	return keep(in, toMembers(in))
}

// NeedsProbes says whether the plan depends on what the admission policies hold. The input has the stand-in's last word on that.
// A complete guard that only waits for Pods or labels them needs no newer one, and a probe costs the API server time for each
// labeled StatefulSet of the namespace.
func NeedsProbes(in Input) bool {
	if in.Suspended {
		return false
	}
	p := Make(in)
	return p.StandIn != nil || p.recreates() || in.Hold == v1alpha1.HoldByPod
}

// keep plans for a workload that is guarded. The stand-in comes first: everything else is derived from it.
func keep(in Input, members []member) Plan {
	if gone := scaledInUnseen(in, members); len(gone) > 0 {
		return Plan{Removed: gone, Again: podRetry}
	}
	var p Plan
	expire(in, members, &p)
	p.Removed = removed(in, wantedIndices(in, members))
	stopped, waits := stoppedMember(in, members)
	p.Stopped = stopped
	if waits { // no watch announces the policy's answer
		p.again(podRetry)
	}
	set := toStandIn(in, members)
	if in.Bindings != "" {
		metav1.SetMetaDataAnnotation(&set.ObjectMeta, v1alpha1.AnnotationBindings, in.Bindings)
	}
	if in.Set == nil || !equality.Semantic.DeepEqual(set.Spec, in.Set.Spec) || !equality.Semantic.DeepEqual(set.ObjectMeta, in.Set.ObjectMeta) {
		p.StandIn = set
		return p
	}
	// An observed stand-in gets no StatefulPods, so no controller of the chain can act on its pods.
	if in.Workload.Observed() {
		return onlyLabel(in, members)
	}
	labelMembers(in, members, &p)
	p.Detached = detachPVCs(in)
	recreate(in, members, &p)
	unknown := slices.ContainsFunc(members, func(m member) bool { return m.isNew(in.Set) })
	g := set.Spec.Guards
	if g.Refused = cmp.Or(in.PodsRefused, g.Refused); !p.addsMembers() && !p.recreates() {
		g.Refused = ""
	}
	switch {
	case in.missingPart() != "":
		delete(set.Annotations, v1alpha1.AnnotationGuardedBy)
	case !p.addsMembers() && !unknown:
		metav1.SetMetaDataAnnotation(&set.ObjectMeta, v1alpha1.AnnotationGuardedBy, set.Spec.Policy)
	}
	if g.Refused != in.Set.Spec.Guards.Refused || !maps.Equal(set.Annotations, in.Set.Annotations) {
		return Plan{StandIn: set, Again: p.Again}
	}
	if len(members) < in.Workload.expectedPods() || unknown {
		p.again(podRetry)
	}
	switch {
	case g.Refused != "":
		p.Again = problemRetry
	case !g.PolicyFound, g.Problem != "", in.Workload.statefulSet != nil && g.Hold == v1alpha1.HoldByPod, lacksPVCs(in, members):
		p.again(problemRetry)
	default:
		p.OnlyWaits = !unknown
	}
	return p
}

// MissesPart reports whether a probe has found an admission policy or the eviction webhook out of force.
func (in *Input) MissesPart() bool { return in.missingPart() != "" }

// missingPart says what the installation lacks to hold deletes, PVCs and evictions; empty when nothing.
func (in *Input) missingPart() string {
	switch {
	case in.Suspended:
		return ""
	case in.NoPolicyRules:
		return NoPolicyRules
	case in.Hold == "":
		return NoRule
	case in.OldRules:
		return OldRules
	}
	return in.EvictionProblem
}

// holdsPVCs says whether the API server keeps Pods from owning their PVCs.
func (in *Input) holdsPVCs() bool { return in.Hold != "" && !in.OldRules && !in.NoPolicyRules }

// hadPolicy says whether the workload is guarded by a policy that was found.
func (in *Input) hadPolicy() bool { return in.Set.StandsIn() && in.Set.Spec.Guards.PolicyFound }

// KnowsPolicy says whether the policy that the workload names was found earlier, so that no ACM need be asked.
func (in *Input) KnowsPolicy() bool {
	wanted := in.Workload.Options()
	return in.hadPolicy() && wanted.Spec.Policy == in.Set.Spec.Policy && wanted.ACMName() == in.Set.ACMName()
}

// noPolicy says why the guard does not begin. A typing error must not block a rollout that nothing can ever approve. A guard
// that has begun never ends this way: a lost bundle must not free a database's pods.
func noPolicy(in Input) string {
	policy := in.Workload.GetLabels()[v1alpha1.LabelPolicy]
	switch {
	case in.hadPolicy(), in.Policy.Found:
	case in.Policy.Missing != "":
		return fmt.Sprintf("label %s: %s", v1alpha1.LabelPolicy, in.Policy.Missing)
	case slices.ContainsFunc(in.Pods, func(p corev1.Pod) bool { return p.Labels[v1alpha1.LabelUnguarded] == policy }):
		return fmt.Sprintf("label %s: no ACM answers whether policy %s exists by now", v1alpha1.LabelPolicy, policy)
	}
	return ""
}

// Refusal describes the API server's refusal of what was planned. Of several answers, one line each, the first will do.
func Refusal(planned Plan, answer string) string {
	answer, _, _ = strings.Cut(answer, "\n")
	if !planned.addsMembers() && planned.recreates() {
		return "the API server refuses: " + answer
	}
	return "its pods are neither updated nor evicted, because the API server refuses: " + answer +
		"; allow that, or take the label " + v1alpha1.LabelPolicy + " away until the pods meet the rule"
}
