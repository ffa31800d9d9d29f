// Package surge gives a single instance of CloudNativePG a second one for the time of a drain, and takes the Cluster back to one.
//
// Assent writes a record, and sets spec.instances to 2. CloudNativePG clones the primary, and switches over since the node is cordoned.
// Once the ACM has proven that the new primary has the data of the old one, Assent sets spec.instances to 1.
//
// Assent cannot say which instance goes. These rules of CloudNativePG 1.30 decide (its internal/controller):
//
//   - findDeletableInstance takes an instance without a Pod, even the primary. Otherwise it takes a Ready one that is not labeled primary.
//     So Assent shrinks a Cluster only while its primary is Ready and labeled, and no switchover is under way.
//   - reconcileResources and reconcilePods scale down only while no Job runs, and all Pods exist and are Ready.
//     So Assent itself deletes a second instance that is stuck, provided that it has never been the primary.
package surge

import (
	"fmt"
	"slices"
	"strings"
	"time"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/model/acmrequest"
	"assent.dev/assent/operator/internal/model/copies"
	"assent.dev/assent/operator/internal/model/draining"
	"assent.dev/assent/operator/internal/model/podstate"
)

// minDeadline is the least time that a second instance gets. It needs a limit, since its replication slot keeps WAL on the primary's disk.
const minDeadline = time.Hour

// Input is what one reconcile has read.
type Input struct {
	// Name is that of the set. Set is nil once the guard has ended.
	Name         string
	Set          *v1alpha1.LiStatefulSet
	Indexes      []v1alpha1.PodIndex
	StatefulPods []v1alpha1.StatefulPod
	// Recorded is the PVC with the set's record, or nil.
	Recorded *corev1.PersistentVolumeClaim
	// Cluster is nil if it does not exist. Pods, PVCs and Jobs are those with its label.
	Cluster *Cluster
	Pods    []corev1.Pod
	PVCs    []corev1.PersistentVolumeClaim
	Jobs    []batchv1.Job
	// MayScale is true if the operator has the rights of the component surge.
	MayScale bool
	// Objection is the policy's reason against the drain, with an empty code if it has none. It is nil until the policy is asked.
	Objection *v1alpha1.Reason
	Now       time.Time
}

// Plan is what to write, in the order of its fields.
type Plan struct {
	// AskAbout is a pod whose Objection the planner needs. Nothing else is set then.
	AskAbout string
	// Hold is the value for draining.SurgeHold.
	Hold v1alpha1.Reason
	// Record is nil, and Instances zero, for no change.
	Record    *Patch
	Instances int32
	// Delete has the PVCs, Jobs and Pod of a stuck second instance. The PVCs are first, or CloudNativePG would recreate the Pod.
	Delete []metav1.Object
}

// Make returns the next step.
func Make(in Input) Plan {
	if in.Recorded == nil {
		return in.planStart()
	}
	r := recordOf(in.Recorded)
	if in.Cluster == nil || in.Cluster.UID != r.Cluster {
		return Plan{Record: removeRecord(in.Recorded)}
	}
	switch count := in.Cluster.Spec.Instances; {
	case !in.MayScale:
		return Plan{Hold: lacksRights(in.Recorded.Name)}
	case count == 1 && in.Cluster.Generation == r.Generation:
		return in.planGrowth()
	case count == 1 && in.Cluster.Generation > r.Generation+1: // growing and shrinking are two edits
		return in.planCleanup(r)
	case count == 2 && slices.Equal(in.Cluster.managersOfCount(), []string{FieldManager}):
		return in.planHandover(r)
	}
	// The team has edited the Cluster before Assent did, or wants this number of instances.
	return Plan{Record: removeRecord(in.Recorded)}
}

// planStart writes the record if the only instance has to leave its node.
func (in *Input) planStart() Plan {
	if !draining.Surges(in.Set) || len(in.StatefulPods) != 1 {
		return Plan{}
	}
	first := in.StatefulPods[0].Name
	if !in.MayScale {
		return Plan{Hold: lacksRights(first)}
	}
	pvc := named(in.PVCs, first)
	if pvc == nil || metav1.HasLabel(pvc.ObjectMeta, v1alpha1.AnnotationSurge) || !in.isSingleAndLeaving(first) {
		return Plan{}
	}
	if p, waits := in.awaitStart(first); waits {
		return p
	}
	c := in.Cluster
	r := record{Cluster: c.UID, Generation: c.Generation, PromotedAt: c.Status.PromotedAt, Since: metav1.NewTime(in.Now)}
	return Plan{Hold: in.hold(first, "gets a second instance"), Record: r.storeOn(pvc, in.Name)}
}

// planGrowth scales the Cluster. The record may be from before a crash, so all conditions are checked again.
func (in *Input) planGrowth() Plan {
	first := in.Recorded.Name
	if !in.isSingleAndLeaving(first) {
		return Plan{Record: removeRecord(in.Recorded)}
	}
	p, waits := in.awaitStart(first)
	switch {
	case p.AskAbout != "":
		return p
	case waits:
		p.Record = removeRecord(in.Recorded)
		return p
	}
	return Plan{Hold: in.hold(first, "gets a second instance"), Instances: 2}
}

func (in *Input) isSingleAndLeaving(first string) bool {
	return in.mustLeave(first) && in.Cluster != nil && in.Cluster.Spec.Instances == 1 && in.steadyPrimary() == first && !in.isPaused()
}

// awaitStart returns the plan while the Cluster must not grow yet. The policy is asked now, since nothing can hold the switchover later.
func (in *Input) awaitStart(first string) (p Plan, waits bool) {
	switch {
	case in.Cluster.mayBeReplica():
		p.Hold = final(in.hold(first, "is a replica cluster, in which nothing proves a copy; add an instance, or set disruption.onlyPod: Stop"))
	case !copies.PolicySeesMembers(in.Set):
		p.Hold = in.hold(first, "gets a second instance once the policy sees its members; see the condition MembersVisible")
	case len(in.partsBeside(first)) > 0:
		p.Hold = in.hold(first, "gets a second instance once the Pod, PVCs and Jobs of its former one are gone")
	case in.Objection == nil:
		p.AskAbout = first
	case in.Objection.Code != "":
		p.Hold = in.hold(first, fmt.Sprintf("gets a second instance once the policy allows the drain (%s: %s)", in.Objection.Code, in.Objection.Message))
	default:
		return Plan{}, false
	}
	return p, true
}

// planHandover waits while the Cluster has two instances, and then shrinks it.
func (in *Input) planHandover(r record) Plan {
	first := in.Recorded.Name
	hasMoved := in.Cluster.Status.CurrentPrimary != first
	isCalledOff := r.GaveUp || !in.mustLeave(first)
	switch {
	case (hasMoved || isCalledOff) && in.mayShrink(r):
		return Plan{Hold: in.hold(first, "goes back to one instance"), Instances: 1}
	case hasMoved && in.isOverdue(r):
		return Plan{} // the policy decides, as for any pair
	case hasMoved:
		return Plan{Hold: in.hold(first, "has switched over, and goes back to one instance once "+first+" has rejoined and its copy is proven")}
	case isCalledOff:
		return Plan{Hold: in.hold(first, "goes back to one instance once its primary is Ready and has all the data")}
	case in.isOverdue(r):
		r.GaveUp = true
		return Plan{Hold: in.hold(first, "goes back to one instance"), Record: r.storeOn(in.Recorded, in.Name)}
	case in.hasReadyReplica():
		return Plan{Hold: in.hold(first, "has a second instance; CloudNativePG switches over once that streams, and the node is cordoned")}
	}
	return Plan{Hold: in.hold(first, "gets a second instance; if that finds no node, volume or quota, see: kubectl events --types=Warning -n "+in.Cluster.Namespace)}
}

// planCleanup waits until one instance is left. After a failure it keeps the record until the drain ends, so that nothing is tried twice.
func (in *Input) planCleanup(r record) Plan {
	first := in.Recorded.Name
	managers := in.Cluster.managersOfCount()
	surplus := in.partsBeside(first)
	switch {
	case in.Cluster.Status.CurrentPrimary != first && in.isOverdue(r):
		return Plan{}
	case len(surplus) > 0:
		p := Plan{Hold: in.hold(first, "goes back to one instance")}
		if in.hasAlwaysLed(r) && !in.hasReadyReplica() {
			p.Delete = slices.DeleteFunc(surplus, func(o metav1.Object) bool { return o.GetDeletionTimestamp() != nil })
		}
		return p
	case !in.mustLeave(first):
		// The drain has ended.
	case r.GaveUp:
		return Plan{Hold: final(in.hold(first, fmt.Sprintf("is back at one instance, since the second did not take over in %s; "+
			"remove the cause or raise progressDeadlineSeconds, then reopen the node and drain it again", in.deadline())))}
	case !slices.Contains(managers, FieldManager):
		return Plan{Hold: final(in.hold(first, fmt.Sprintf("was set back to one instance by %.100q; leave spec.instances out of its manifest, or give Argo CD "+
			"ignoreDifferences for /spec/instances and RespectIgnoreDifferences=true; then reopen the node and drain it again", strings.Join(managers, ", "))))}
	}
	return Plan{Record: removeRecord(in.Recorded)}
}

// mayShrink reports whether the instance that CloudNativePG would remove has no data that the primary lacks.
func (in *Input) mayShrink(r record) bool {
	if in.hasAlwaysLed(r) {
		return true
	}
	primary := in.steadyPrimary()
	replica := in.readyReplica()
	if primary == "" || replica == nil || in.isPaused() {
		return false
	}
	s := named(in.StatefulPods, replica.Name)
	if len(in.StatefulPods) == 0 {
		return in.Cluster.hasRejoined(replica.Name) // the guard has ended, so no ACM proves anything
	}
	if s == nil {
		return false
	}
	onlyPrimary := copies.Members(func(name string) copies.Member {
		if holder := named(in.StatefulPods, name); holder != nil && name == primary {
			return copies.MemberOf(holder, named(in.Pods, name))
		}
		return copies.Member{}
	})
	// A proof with a Leader is from before the switchover.
	proof := copies.RecordOf(s).Present()
	verdict, _ := onlyPrimary.Judge(proof)
	return verdict == copies.Proven && proof.Leader == "" && len(proof.Groups) > 0
}

// hasAlwaysLed reports whether the first instance is the primary, and no other has been since the record was written.
func (in *Input) hasAlwaysLed(r record) bool {
	return in.steadyPrimary() == in.Recorded.Name && in.Cluster.Status.PromotedAt == r.PromotedAt
}

// steadyPrimary returns the primary, or "" unless it is Ready, labeled, keeps its PVCs, and is to stay the primary.
func (in *Input) steadyPrimary() string {
	name := in.Cluster.Status.CurrentPrimary
	pod := named(in.Pods, name)
	losesPVC := slices.ContainsFunc(in.PVCs, func(pvc corev1.PersistentVolumeClaim) bool {
		return pvc.Labels[labelInstance] == name && pvc.DeletionTimestamp != nil
	})
	if name != in.Cluster.Status.TargetPrimary || !isUp(pod) || pod.Labels[labelRole] != "primary" || losesPVC {
		return ""
	}
	return name
}

func (in *Input) hasReadyReplica() bool { return in.readyReplica() != nil }

// readyReplica returns a Ready instance other than the primary, or nil. The Pod of a Job does not belong to the Cluster itself.
func (in *Input) readyReplica() *corev1.Pod {
	for i := range in.Pods {
		if pod := &in.Pods[i]; in.isPartBeside(pod, in.Cluster.Status.CurrentPrimary) && isUp(pod) {
			return pod
		}
	}
	return nil
}

// partsBeside returns the PVCs, Jobs and Pods of all instances but one.
func (in *Input) partsBeside(instance string) (parts []metav1.Object) {
	for i := range in.PVCs {
		parts = append(parts, &in.PVCs[i])
	}
	for i := range in.Jobs {
		parts = append(parts, &in.Jobs[i])
	}
	for i := range in.Pods {
		parts = append(parts, &in.Pods[i])
	}
	return slices.DeleteFunc(parts, func(o metav1.Object) bool { return !in.isPartBeside(o, instance) })
}

func (in *Input) isPartBeside(o metav1.Object, instance string) bool {
	of := o.GetLabels()[labelInstance]
	return of != "" && of != instance && metav1.IsControlledBy(o, in.Cluster)
}

// mustLeave reports whether the pod's node is being emptied, and its team wants a second instance for that.
func (in *Input) mustLeave(pod string) bool {
	s := named(in.StatefulPods, pod)
	if s == nil || !draining.ConsentsToSurge(in.Set) {
		return false
	}
	return slices.ContainsFunc(in.Indexes, func(x v1alpha1.PodIndex) bool {
		return slices.ContainsFunc(x.Spec.Maintenance, func(m v1alpha1.MaintenanceWish) bool { return m.Index == s.Spec.Index && m.Emptied })
	})
}

func (in *Input) isPaused() bool { return in.Set != nil && in.Set.Spec.Paused == v1alpha1.PausedAll }

func (in *Input) deadline() time.Duration {
	if in.Set == nil {
		return minDeadline
	}
	return max(minDeadline, time.Duration(ptr.Deref(in.Set.Spec.ProgressDeadlineSeconds, 0))*time.Second)
}

func (in *Input) isOverdue(r record) bool { return in.Now.Sub(r.Since.Time) >= in.deadline() }

func (in *Input) hold(pod, state string) v1alpha1.Reason {
	return v1alpha1.Reason{Code: acmrequest.CodeOwnerBusy, Subject: pod, Message: "Cluster " + in.Cluster.Name + " " + state}
}

func lacksRights(pod string) v1alpha1.Reason {
	return final(v1alpha1.Reason{Code: acmrequest.CodeOwnerBusy, Subject: pod, Message: "Assent's operator may not give " + pod + " a second instance; " +
		"have the platform team add the component or Helm value surge, or set disruption.onlyPod: Stop"})
}

func final(r v1alpha1.Reason) v1alpha1.Reason {
	r.Kind = v1alpha1.KindFinal
	return r
}

func isUp(pod *corev1.Pod) bool { return podstate.Ready(pod) && pod.DeletionTimestamp == nil }

func named[T any, P interface {
	*T
	GetName() string
}](list []T, name string) *T {
	for i := range list {
		if P(&list[i]).GetName() == name {
			return &list[i]
		}
	}
	return nil
}
