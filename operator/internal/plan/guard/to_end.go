package guard

import (
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/diagnose/waitreason"
)

// left describes why the stand-in's policy no longer decides; empty if it never held the pods. The API server holds their deletes, and
// the policy may deny them, before the guard is complete and says so.
func left(in Input, why string) string {
	if !in.Set.StandsIn() || Observes(in.Set) || in.Set.Annotations[v1alpha1.AnnotationGuardedBy] == "" && in.Set.Spec.Guards.Hold == "" {
		return ""
	}
	return fmt.Sprintf("policy %s no longer decides when a pod of %s may go: %s", in.Set.Spec.Policy, in.Set.Name, why)
}

// ended says why pods that were guarded run on without the guard; empty if they go with their workload.
func ended(in Input, why string) string {
	w := in.Workload
	switch {
	case why != "", !in.Set.StandsIn():
	case IsGroup(in.Set) && !slices.ContainsFunc(in.Pods, func(p corev1.Pod) bool { return p.DeletionTimestamp == nil }):
		return ""
	case IsGroup(in.Set):
		why = "Policy " + in.Set.Spec.Guards.TargetedBy + " is deleted, or its spec.targets no longer selects the pods"
	case w != nil && w.GetDeletionTimestamp() == nil && Targeted(in.Set):
		why = "Policy " + in.Set.Spec.Guards.TargetedBy + " is deleted, or its spec.targets no longer selects the StatefulSet"
	case w != nil && w.GetDeletionTimestamp() == nil:
		why = "the label " + v1alpha1.LabelPolicy + " is gone"
	case orphaned(in):
		why = "the " + in.Set.Spec.Guards.Kind + " was deleted without its pods"
	default:
		return ""
	}
	return left(in, why)
}

// orphaned says whether a deleted workload leaves its pods behind.
func orphaned(in Input) bool {
	return in.Workload != nil && slices.Contains(in.Workload.GetFinalizers(), metav1.FinalizerOrphanDependents) ||
		slices.ContainsFunc(in.Pods, func(p corev1.Pod) bool { return metav1.GetControllerOf(&p) == nil })
}

// leftApplication: the policy and the cap of another application know nothing of the former one's pods.
func leftApplication(in Input) string {
	now := in.Workload.Options()
	return left(in, fmt.Sprintf("it has left application %s for %s%s, under policy %s",
		in.Set.ApplicationName(), now.ApplicationName(), waitreason.WrittenBy(in.Workload, v1alpha1.LabelApplication), now.Spec.Policy))
}

// leftWithItsOwner is empty if a workload that has taken another's name is decided about in the same way.
func leftWithItsOwner(in Input) string {
	now := in.Workload.Options()
	if *now.Decider() == *in.Set.Decider() && now.ApplicationName() == in.Set.ApplicationName() {
		return ""
	}
	return left(in, fmt.Sprintf("its %s was replaced by one with policy %s, ACM %s and application %s",
		in.Set.Spec.Guards.Kind, now.Spec.Policy, now.ACMName(), now.ApplicationName()))
}

// Interrupted describes that the workload with this UID lacked its label, and has it again; empty if it is another, or still lacks it.
func Interrupted(in Input, unlabeled types.UID) string {
	if !in.Workload.Asks() || in.Workload.GetUID() != unlabeled || !in.Workload.labeled() || Targeted(in.Set) {
		return ""
	}
	return left(in, "the label "+v1alpha1.LabelPolicy+" was gone for a moment, and is back"+waitreason.WrittenBy(in.Workload, v1alpha1.LabelPolicy))
}

// StandInDeleted describes that somebody has deleted in.Set; empty if its workload goes too. Nothing else would tell of a label that
// changes before the next stand-in holds the pods.
func StandInDeleted(in Input) string {
	if in.Workload == nil && Targeted(in.Set) {
		return ended(in, "")
	}
	if w := in.Workload; w == nil || w.GetDeletionTimestamp() != nil || !metav1.IsControlledBy(in.Set, w) {
		return ""
	}
	return left(in, "its stand-in was deleted, with all Operations; the guard starts over if the label is there")
}
