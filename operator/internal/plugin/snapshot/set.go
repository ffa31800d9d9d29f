package snapshot

import (
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	"assent.dev/assent/operator/api/guarding"
	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/diagnose/cause"
	"assent.dev/assent/operator/internal/model/workload"
	"assent.dev/assent/operator/internal/plan/guard"
)

// Set is a LiStatefulSet or a stand-in, with the objects that the operator creates for it.
type Set struct {
	*v1alpha1.LiStatefulSet
	Revisions    []v1alpha1.Revision
	Operations   []v1alpha1.Operation
	StatefulPods []v1alpha1.StatefulPod
	// Workload is the StatefulSet of a stand-in; nil for other sets and kinds, and when it cannot be read.
	Workload *appsv1.StatefulSet
	// Policies are those of its namespace.
	Policies guard.Policies
	// Application has all sets that share this one's policy and cap, this one included.
	Application []*Set
	// Network is read only for why, and only while the ACM cannot see the members.
	Network *cause.Network
	// RejoinUndeclared is as in cause.Input, and is set only for why.
	RejoinUndeclared bool

	circumstances guarding.Circumstances
	// InTrialInstallation is true if Assent is installed in the size trial.
	InTrialInstallation bool
	pods                []corev1.Pod
	nodes               map[string]cause.Node
}

// ApplicationKey returns the namespace and name of the set's application.
func (s *Set) ApplicationKey() types.NamespacedName {
	return types.NamespacedName{Namespace: s.Namespace, Name: s.ApplicationName()}
}

// WorkloadKind returns the kind of the object that users edit.
func (s *Set) WorkloadKind() string { return workload.FactsOf(s.LiStatefulSet).Kind }

// StatusIsStale reports whether the operator has not processed the latest edit of the set or its workload yet.
func (s *Set) StatusIsStale() bool {
	if s.IsSuspended() { // no edit waits for the operator
		return false
	}
	if s.Status.ObservedGeneration < s.Generation {
		return true
	}
	return s.Workload != nil && workload.FactsOf(s.LiStatefulSet).Generation < s.Workload.Generation
}

// Steps returns the steps that have not ended. A step that has no status yet is Waiting.
func (s *Set) Steps() []cause.Step {
	var steps []cause.Step
	for o := range s.Operations {
		op := &s.Operations[o]
		for i, wanted := range op.Spec.Instances {
			status := &v1alpha1.InstanceStatus{Index: wanted.Index, Pod: wanted.Pod, State: v1alpha1.Waiting, Since: &op.CreationTimestamp}
			if i < len(op.Status.Instances) { // the status has the order of the spec
				status = &op.Status.Instances[i]
			}
			if !status.State.Ended() {
				steps = append(steps, cause.Step{Operation: op, InstanceStatus: status})
			}
		}
	}
	return steps
}
