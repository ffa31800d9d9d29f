package maintain

import (
	"context"
	"fmt"
	"slices"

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
		Phase      string             `json:"phase"`
		Succeeded  int                `json:"succeeded"`
		Conditions []metav1.Condition `json:"conditions"`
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
	if apierrors.IsNotFound(err) || object.GetDeletionTimestamp() != nil {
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
		return fields.outcomeOfTask(), nil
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
	owner.Error, err = u.lastFailedCreate(ctx, object)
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

// outcomeOfTask reads how a task has ended. Pods and Argo's Workflows have a phase. Tekton sets the condition Succeeded to true or false,
// and Kubeflow sets Succeeded or Failed. The result is empty while the task runs, and for any other form.
func (f ownerFields) outcomeOfTask() upgrade.Owner {
	const succeeded, failed = "Succeeded", "Failed"
	for _, c := range f.Status.Conditions {
		if (c.Type == succeeded && c.Status == metav1.ConditionFalse) || (c.Type == failed && c.Status == metav1.ConditionTrue) {
			return upgrade.Owner{Error: "the task has failed: " + c.Message}
		}
	}
	switch {
	case f.Status.Phase == failed || f.Status.Phase == "Error":
		return upgrade.Owner{Error: "the task has the phase " + f.Status.Phase}
	case f.Status.Phase == succeeded || meta.IsStatusConditionTrue(f.Status.Conditions, succeeded):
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

// lastFailedCreate returns the message of the owner's last event FailedCreate. A StatefulSet and a Job report a refused pod only there.
func (u *Upgrade) lastFailedCreate(ctx context.Context, owner client.Object) (string, error) {
	events := &corev1.EventList{}
	selector := client.MatchingFields{"involvedObject.uid": string(owner.GetUID()), "reason": "FailedCreate"}
	if err := u.Client.List(ctx, events, client.InNamespace(owner.GetNamespace()), selector); err != nil || len(events.Items) == 0 {
		return "", err
	}
	return slices.MaxFunc(events.Items, func(a, b corev1.Event) int { return a.LastTimestamp.Compare(b.LastTimestamp.Time) }).Message, nil
}
