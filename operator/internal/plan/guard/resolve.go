package guard

import (
	"cmp"
	"fmt"
	"slices"

	appsv1 "k8s.io/api/apps/v1"
	"k8s.io/apimachinery/pkg/types"

	"assent.dev/assent/operator/api/v1alpha1"
)

// resolution is what Policies say of a workload. With the zero value, its label alone counts.
type resolution struct {
	// policy and acm decide, where the label does not name them.
	policy, acm string
	// application is the Policy's, and counts where no label names one.
	application string
	// targetedBy is the Policy that selects it. Its UID is empty once it no longer does.
	targetedBy  string
	targetedUID types.UID
	// holds is nil for all steps, and busyWhen for the defaults.
	holds    v1alpha1.Holds
	busyWhen []v1alpha1.OwnerStatus
	// options are the Policy's, and count where no annotation names them.
	options v1alpha1.GuardOptions
	// found: the policy is a Policy, so no ACM need be asked whether it exists.
	found bool
	// observed: nothing is held.
	observed bool
	// byStandIn: only the present stand-in keeps it guarded. keepsData: that is for the PVCs of a scale-in.
	byStandIn, keepsData bool
	problem              string
}

// Resolve finds out which policy decides about the workload, and in which mode. The set of its name may be nil.
func (w *Workload) Resolve(policies Policies, set *v1alpha1.LiStatefulSet) {
	w.resolved = w.byTargets(policies, set)
	r, held := &w.resolved, set.StandsIn() && !Observes(set)
	if p := policies.named(w.Policy()); p != nil {
		r.options = p.Spec.GuardOptions
	}
	// A Policy's status tells only of its own ACM's floor.
	if p := policies.named(w.Policy()); p != nil && w.Options().ACMName() == (&v1alpha1.LiStatefulSet{Spec: spec{ACM: p.Spec.ACM}}).ACMName() {
		r.found, r.observed = true, holdsNothing(p, held || w.labeled() && !Observes(set))
		if w.labeled() && someSteps(p.Spec.Holds) != nil {
			r.problem = fmt.Sprintf("the label %s holds all steps, whatever spec.holds of Policy %s says; remove the label, and let spec.targets select it", v1alpha1.LabelPolicy, p.Name)
		}
	}
	// For the label, config/guards/unlabel.yaml refuses such an end. No admission policy sees all ways to this one.
	ends := r.observed || Targeted(set) && !w.Asks() || !w.HoldsBack(v1alpha1.HeldScaleIns)
	if ends && held && set.Spec.Guards.Held().Has(v1alpha1.HeldScaleIns) && w.dataWouldGo() {
		*r = resolution{
			policy: set.Spec.Policy, acm: set.Spec.ACM, application: set.Spec.Application, targetedBy: set.Spec.Guards.TargetedBy, found: true, byStandIn: true, keepsData: true,
			holds: set.Spec.Guards.Held(), options: r.options,
			problem: fmt.Sprintf("no Policy holds scale-ins anymore, but the guard stays: Kubernetes would delete the PVCs of the surplus pods at once; "+
				"raise spec.replicas to %d, or set spec.persistentVolumeClaimRetentionPolicy.whenScaled: Retain", w.statefulSet.Status.Replicas),
		}
	}
}

// byTargets also notes the Policy that selects a labeled StatefulSet. Its hold is then in place when an owner drops the label.
func (w *Workload) byTargets(policies Policies, set *v1alpha1.LiStatefulSet) (r resolution) {
	soFar := ""
	if Targeted(set) && !IsGroup(set) {
		soFar = set.Spec.Guards.TargetedBy
	}
	all := policies.selecting(w, soFar)
	if len(all) == 0 || w.GroupVersionKind() != StatefulSetKind {
		return r
	}
	p := all[0]
	if r.targetedBy = p.Name; p.DeletionTimestamp == nil { // else the garbage collector takes the owner away again
		r.targetedUID = p.UID
	}
	if w.labeled() && w.GetLabels()[v1alpha1.LabelPolicy] != p.Name {
		if p.Spec.Mode == v1alpha1.PolicyObserve { // it must not make the label's guard hold more
			return resolution{}
		}
		return r
	}
	r.policy, r.acm, r.application, r.found = p.Name, p.Spec.ACM, applicationOf(p, w), true
	if r.busyWhen = p.Spec.BusyWhen; !w.labeled() {
		r.holds = someSteps(p.Spec.Holds)
	}
	if _, err := Targets(p); err != nil {
		r.byStandIn, r.problem = true, fmt.Sprintf("Policy %s keeps this set, and selects no further one: %v", p.Name, err)
	} else if len(all) > 1 && !w.labeled() {
		r.problem = fmt.Sprintf("Policies %s and %s both select it, and only %[1]s decides; narrow spec.targets of one", p.Name, all[1].Name)
	}
	return r
}

// someSteps is in one order, and nil if all steps are held.
func someSteps(holds v1alpha1.Holds) v1alpha1.Holds {
	all := v1alpha1.Holds{v1alpha1.HeldDrains, v1alpha1.HeldRollouts, v1alpha1.HeldScaleIns, v1alpha1.HeldDeletes}
	if some := slices.DeleteFunc(slices.Clone(all), func(step v1alpha1.Held) bool { return !holds.Has(step) }); len(some) < len(all) {
		return some
	}
	return nil
}

// HoldsBack says whether such steps wait for the policy, or would without mode Observe.
func (w *Workload) HoldsBack(step v1alpha1.Held) bool { return w.resolved.holds.Has(step) }

func (w *Workload) labeled() bool {
	_, labeled := w.GetLabels()[v1alpha1.LabelPolicy]
	return labeled
}

// Policy names the policy that the workload asks for.
func (w *Workload) Policy() string {
	return cmp.Or(w.resolved.policy, w.GetLabels()[v1alpha1.LabelPolicy])
}

// HasPolicy says whether that policy is known to exist. A nil workload has none.
func (w *Workload) HasPolicy() bool { return w.Asks() && w.resolved.found }

// Observed says whether its Policy only records what it would hold. A nil workload is not.
func (w *Workload) Observed() bool { return w.Asks() && w.resolved.observed }

// PolicyHold is the hold that follows from Policies; empty where the label alone counts.
func (w *Workload) PolicyHold() v1alpha1.Hold {
	switch {
	case w.resolved.observed:
		return v1alpha1.HoldNone
	case w.resolved.holds != nil:
		return v1alpha1.HoldPartial
	case w.resolved.targetedBy != "":
		return v1alpha1.HoldByTarget
	}
	return ""
}

// readOptions is ReadOptions with what a Policy adds.
func (w *Workload) readOptions(into *spec) (problems []string) {
	o := w.resolved.options.DeepCopy()
	into.MaxUnavailable, into.ApplicationMaxUnavailable, into.ProgressDeadlineSeconds = o.MaxUnavailable, o.ApplicationMaxUnavailable, o.ProgressDeadlineSeconds
	into.Paused, into.Disruption, into.Eviction = o.Paused, o.Disruption, o.Eviction
	problems = ReadOptions(w, into)
	into.Policy, into.ACM, into.Application = w.Policy(), cmp.Or(into.ACM, w.resolved.acm), cmp.Or(into.Application, w.resolved.application)
	if w.resolved.observed {
		into.Paused = ""
	}
	switch {
	case w.resolved.observed, !w.HoldsBack(v1alpha1.HeldDrains):
		into.Eviction = nil
		e := made(&into.Eviction)
		e.PDB, e.Unanswered = v1alpha1.PDBNone, v1alpha1.UnansweredPDB
	case w.resolved.holds != nil:
		// An operator may add and remove a PDB of its own at any time, and Kubernetes evicts no pod that has two.
		e := made(&into.Eviction)
		e.PDB = cmp.Or(e.PDB, v1alpha1.PDBNone)
	}
	if err := CheckBusyWhen(w.resolved.busyWhen); err != nil {
		problems = append(problems, "Policy "+w.resolved.targetedBy+": "+err.Error())
	}
	if w.resolved.problem != "" {
		problems = append(problems, w.resolved.problem)
	}
	return problems
}

// deletesData says whether a StatefulSet's scale-in deletes PVCs.
func deletesData(s *appsv1.StatefulSet) bool {
	r := s.Spec.PersistentVolumeClaimRetentionPolicy
	return r != nil && r.WhenScaled == appsv1.DeletePersistentVolumeClaimRetentionPolicyType && len(s.Spec.VolumeClaimTemplates) > 0
}

// dataWouldGo says whether Kubernetes might delete PVCs as soon as the guard ends. A new StatefulSet has not counted its pods yet.
func (w *Workload) dataWouldGo() bool {
	s := w.statefulSet
	return s != nil && deletesData(s) && (!w.statusIsCurrent() || s.Status.Replicas > w.replicas)
}
