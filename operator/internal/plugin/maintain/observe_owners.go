package maintain

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/plan/upgrade"
)

// ownerFields are the fields that Kubernetes' workloads have in common with most custom resources, and those of a Job or a task.
type ownerFields struct {
	Spec struct {
		Replicas    *int `json:"replicas"`
		Parallelism *int `json:"parallelism"`
		Completions *int `json:"completions"`
		Suspend     bool `json:"suspend"`
	} `json:"spec"`
	Status struct {
		Phase          string             `json:"phase"`
		CompletionTime any                `json:"completionTime"`
		Succeeded      int                `json:"succeeded"`
		Conditions     []metav1.Condition `json:"conditions"`
	} `json:"status"`
}

// groupsThatCountPods are the API groups in which spec.replicas is the number of pods. Elsewhere it may be that of one shard.
var groupsThatCountPods = []string{corev1.GroupName, appsv1.GroupName, v1alpha1.GroupVersion.Group}

// readOwners reads the objects of the workloads. If the user may not read one, the run waits for all its pods.
func (u *Upgrade) readOwners(ctx context.Context, workloads []upgrade.Workload) (map[upgrade.Workload]upgrade.Owner, error) {
	owners := map[upgrade.Workload]upgrade.Owner{}
	for _, w := range workloads {
		owner, err := u.readOwner(ctx, w)
		if err != nil && !apierrors.IsForbidden(err) && !meta.IsNoMatchError(err) {
			return nil, fmt.Errorf("reading %s: %w", w, err)
		}
		owners[w] = owner
	}
	return owners, nil
}

func (u *Upgrade) readOwner(ctx context.Context, w upgrade.Workload) (owner upgrade.Owner, err error) {
	object := &unstructured.Unstructured{}
	object.SetAPIVersion(w.APIVersion)
	object.SetKind(w.Kind)
	err = u.Client.Get(ctx, client.ObjectKey{Namespace: w.Namespace, Name: w.Name}, object)
	if apierrors.IsNotFound(err) && w.Kind == "Deployment" {
		return u.readOrphanedReplicaSets(ctx, w)
	}
	if apierrors.IsNotFound(err) && w.EndsByItself() {
		return u.readDeletedTask(ctx, w)
	}
	// A time to live deletes a failed task too, so a task's status counts for as long as it exists.
	if apierrors.IsNotFound(err) || (object.GetDeletionTimestamp() != nil && !w.EndsByItself()) {
		return upgrade.Owner{Replicas: new(0)}, nil
	}
	if err != nil {
		return owner, err
	}
	var fields ownerFields
	if runtime.DefaultUnstructuredConverter.FromUnstructured(object.Object, &fields) != nil {
		fields = ownerFields{} // a custom resource may use these names for something else
	}
	if w.IsTask {
		return fields.outcomeOfTask(object.GroupVersionKind().Group), nil
	}
	if slices.Contains(groupsThatCountPods, object.GroupVersionKind().Group) {
		owner.Replicas = fields.Spec.Replicas
	}
	if w.Kind == "Job" {
		if c := meta.FindStatusCondition(fields.Status.Conditions, string(batchv1.JobFailed)); c != nil && c.Status == metav1.ConditionTrue {
			return upgrade.Owner{Error: "the Job has failed: " + c.Message}, nil
		}
		owner.Replicas = new(fields.podsOfJob())
	}
	if c := meta.FindStatusCondition(fields.Status.Conditions, string(appsv1.DeploymentReplicaFailure)); c != nil && c.Status == metav1.ConditionTrue {
		owner.Error = c.Message
		return owner, nil
	}
	// A StatefulSet and a Job report a refused pod only by an event.
	last, err := u.lastEvent(ctx, w.Namespace, client.MatchingFields{"involvedObject.uid": string(object.GetUID()), "reason": "FailedCreate"})
	owner.Error = last.Message
	return owner, err
}

// readOrphanedReplicaSets returns the sum of the ReplicaSets that outlive a Deployment, as after kubectl delete --cascade=orphan.
func (u *Upgrade) readOrphanedReplicaSets(ctx context.Context, w upgrade.Workload) (upgrade.Owner, error) {
	sets := &appsv1.ReplicaSetList{}
	if err := u.Client.List(ctx, sets, client.InNamespace(w.Namespace)); err != nil {
		return upgrade.Owner{}, err
	}
	owner := upgrade.Owner{Replicas: new(0)}
	for _, set := range sets.Items {
		if set.DeletionTimestamp != nil || set.Name != w.Name+"-"+set.Spec.Template.Labels[appsv1.DefaultDeploymentUniqueLabelKey] {
			continue
		}
		*owner.Replicas += int(ptr.Deref(set.Spec.Replicas, 1))
		for _, c := range set.Status.Conditions {
			if c.Type == appsv1.ReplicaSetReplicaFailure && c.Status == corev1.ConditionTrue {
				owner.Error = c.Message
			}
		}
	}
	return owner, nil
}

// readDeletedTask reads how a task has ended that a time to live may have deleted. Its events outlast it, by default for an hour.
// Without one that reports its success, the task may have failed.
func (u *Upgrade) readDeletedTask(ctx context.Context, w upgrade.Workload) (upgrade.Owner, error) {
	last, err := u.lastEvent(ctx, w.Namespace, client.MatchingFields{"involvedObject.kind": w.Kind, "involvedObject.name": w.Name})
	switch {
	case reportsSuccess(last):
		return upgrade.Owner{Replicas: new(0)}, nil
	case last.Type == corev1.EventTypeWarning:
		return upgrade.Owner{Error: "it is deleted, after the event: " + last.Message}, nil
	}
	return upgrade.Owner{Error: "it is deleted, and no event shows that it has succeeded"}, err
}

// reportsSuccess knows the reason Completed of Kubernetes' Job controller (recordJobFinished), and reasons such as Tekton's Succeeded
// and Argo's WorkflowSucceeded.
func reportsSuccess(event corev1.Event) bool {
	reason := strings.TrimPrefix(event.Reason, event.InvolvedObject.Kind)
	return reason == "Completed" || reason == "Succeeded"
}

// groupsWithPhases are the API groups in which the phase Succeeded means that the work is done. KubeVirt gives it to a VM that was shut down.
var groupsWithPhases = []string{corev1.GroupName, "argoproj.io"}

// outcomeOfTask reads how a task has ended. The result is empty while the task runs, and for any other form than these:
//   - Tekton's condition Succeeded, as in the table of statuses in its page "TaskRuns". A false one is final only with a completionTime.
//   - The conditions Succeeded and Failed of Kubeflow's training jobs (JobConditionType).
//   - The phase of a pod, and of a Workflow of Argo (WorkflowPhase.Completed).
func (f ownerFields) outcomeOfTask(group string) upgrade.Owner {
	const succeeded, failed = "Succeeded", "Failed"
	isFinal := group != "tekton.dev" || f.Status.CompletionTime != nil
	for _, c := range f.Status.Conditions {
		if (c.Type == succeeded && c.Status == metav1.ConditionFalse && isFinal) || (c.Type == failed && c.Status == metav1.ConditionTrue) {
			return upgrade.Owner{Error: "the task has failed: " + c.Message}
		}
	}
	switch {
	case f.Status.Phase == failed || f.Status.Phase == "Error":
		return upgrade.Owner{Error: "the task has the phase " + f.Status.Phase}
	case f.Status.Phase == succeeded && slices.Contains(groupsWithPhases, group), meta.IsStatusConditionTrue(f.Status.Conditions, succeeded):
		return upgrade.Owner{Replicas: new(0)}
	}
	return upgrade.Owner{}
}

// podsOfJob returns how many pods a Job still runs at once, as in Kubernetes' page "Jobs".
func (f ownerFields) podsOfJob() int {
	isComplete := meta.IsStatusConditionTrue(f.Status.Conditions, string(batchv1.JobComplete))
	parallelism := ptr.Deref(f.Spec.Parallelism, 1)
	switch {
	case isComplete || f.Spec.Suspend:
		return 0
	case f.Spec.Completions != nil:
		return min(parallelism, *f.Spec.Completions-f.Status.Succeeded)
	case f.Status.Succeeded > 0: // a work queue gets no new pod after its first success
		return 0
	}
	return parallelism
}

// lastEvent returns the latest of the selected events, or an empty one. Within one second, a success counts as the latest, and then a warning.
func (u *Upgrade) lastEvent(ctx context.Context, namespace string, selector client.MatchingFields) (corev1.Event, error) {
	events := &corev1.EventList{}
	if err := u.Client.List(ctx, events, client.InNamespace(namespace), selector); err != nil || len(events.Items) == 0 {
		return corev1.Event{}, err
	}
	rankOf := func(event corev1.Event) int {
		switch {
		case reportsSuccess(event):
			return 2
		case event.Type == corev1.EventTypeWarning:
			return 1
		}
		return 0
	}
	return slices.MaxFunc(events.Items, func(a, b corev1.Event) int {
		return cmp.Or(a.LastTimestamp.Compare(b.LastTimestamp.Time), rankOf(a)-rankOf(b))
	}), nil
}
