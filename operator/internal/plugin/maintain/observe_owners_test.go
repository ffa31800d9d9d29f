package maintain

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"
	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"

	"assent.dev/assent/operator/internal/plan/upgrade"
)

func TestReadOwners(t *testing.T) {
	named := metav1.ObjectMeta{Namespace: "shop", Name: "web", UID: "web"}
	failure := appsv1.DeploymentCondition{Type: appsv1.DeploymentReplicaFailure, Status: corev1.ConditionTrue, Message: "failed quota"}
	orphan := &appsv1.ReplicaSet{ObjectMeta: inShop("web-5d8f"), Spec: appsv1.ReplicaSetSpec{Replicas: new(int32(3))}}
	orphan.Spec.Template.Labels = map[string]string{appsv1.DefaultDeploymentUniqueLabelKey: "5d8f"}
	job := func(status batchv1.JobStatus) []client.Object {
		return []client.Object{&batchv1.Job{ObjectMeta: named, Spec: batchv1.JobSpec{Parallelism: new(int32(3)), Completions: new(int32(5))}, Status: status}}
	}
	ofDeletedJob := func(reasons ...string) (events []client.Object) {
		for i, reason := range reasons {
			event := &corev1.Event{
				ObjectMeta: inShop(fmt.Sprint("event", i)), InvolvedObject: corev1.ObjectReference{Kind: "Job", Name: "web"},
				Type: corev1.EventTypeNormal, Reason: reason, Message: reason, LastTimestamp: metav1.Unix(int64(i+1), 0),
			}
			if reason == "Failed" {
				event.Type = corev1.EventTypeWarning
			}
			events = append(events, event)
		}
		return events
	}
	withinASecond := ofDeletedJob("Completed", "SuccessfulCreate")
	withinASecond[1].(*corev1.Event).LastTimestamp = metav1.Unix(1, 0)
	failed := batchv1.JobStatus{Conditions: []batchv1.JobCondition{{Type: batchv1.JobFailed, Status: corev1.ConditionTrue, Message: "backoff"}}}
	expired := job(failed)
	expired[0].SetFinalizers([]string{metav1.FinalizerDeleteDependents})
	expired[0].SetDeletionTimestamp(new(metav1.Now()))
	unproven := upgrade.Owner{Error: "it is deleted, and no event shows that it has succeeded"}
	for name, c := range map[string]struct {
		apiVersion, kind string
		objects          []client.Object
		want             upgrade.Owner
	}{
		"a Deployment's condition": {"apps/v1", "Deployment", []client.Object{&appsv1.Deployment{
			ObjectMeta: named, Spec: appsv1.DeploymentSpec{Replicas: new(int32(3))}, Status: appsv1.DeploymentStatus{Conditions: []appsv1.DeploymentCondition{failure}},
		}}, upgrade.Owner{Replicas: new(3), Error: "failed quota"}},
		"a StatefulSet's event": {"apps/v1", "StatefulSet", []client.Object{
			&appsv1.StatefulSet{ObjectMeta: named, Spec: appsv1.StatefulSetSpec{Replicas: new(int32(2))}},
			&corev1.Event{ObjectMeta: named, InvolvedObject: corev1.ObjectReference{UID: "web"}, Reason: "FailedCreate", Message: "violates PodSecurity"},
		}, upgrade.Owner{Replicas: new(2), Error: "violates PodSecurity"}},
		"an orphaned ReplicaSet": {"apps/v1", "Deployment", []client.Object{orphan}, upgrade.Owner{Replicas: new(3)}},
		"replicas of unknown meaning": {"example.com/v1", "Shards", []client.Object{&unstructured.Unstructured{Object: map[string]any{
			"apiVersion": "example.com/v1", "kind": "Shards", "metadata": map[string]any{"namespace": "shop", "name": "web"}, "spec": map[string]any{"replicas": int64(1)},
		}}}, upgrade.Owner{}},
		"a deleted owner":                     {"apps/v1", "Deployment", nil, upgrade.Owner{Replicas: new(0)}},
		"a deleted Job that has failed":       {"batch/v1", "Job", ofDeletedJob("Completed", "Failed"), upgrade.Owner{Error: "it is deleted, after the event: Failed"}},
		"a deleted Job that has ended":        {"batch/v1", "Job", ofDeletedJob("Failed", "Completed"), upgrade.Owner{Replicas: new(0)}},
		"a deleted Job that was quick":        {"batch/v1", "Job", withinASecond, upgrade.Owner{Replicas: new(0)}},
		"a deleted Job without events":        {"batch/v1", "Job", nil, unproven},
		"a Job that was deleted while it ran": {"batch/v1", "Job", ofDeletedJob("Completed", "SuccessfulCreate"), unproven},
		"a failed Job that is being deleted":  {"batch/v1", "Job", expired, upgrade.Owner{Error: "the Job has failed: backoff"}},
		"a Job near its end":                  {"batch/v1", "Job", job(batchv1.JobStatus{Succeeded: 4}), upgrade.Owner{Replicas: new(1)}},
		"a Job that is complete": {"batch/v1", "Job", job(batchv1.JobStatus{Conditions: []batchv1.JobCondition{{Type: batchv1.JobComplete, Status: corev1.ConditionTrue}}}),
			upgrade.Owner{Replicas: new(0)}},
		"a Job that has failed": {"batch/v1", "Job", job(failed), upgrade.Owner{Error: "the Job has failed: backoff"}},
	} {
		t.Run(name, func(t *testing.T) {
			u := &Upgrade{Client: fake.NewClientBuilder().WithObjects(c.objects...).
				WithIndex(&corev1.Event{}, "involvedObject.kind", func(o client.Object) []string { return []string{o.(*corev1.Event).InvolvedObject.Kind} }).
				WithIndex(&corev1.Event{}, "involvedObject.name", func(o client.Object) []string { return []string{o.(*corev1.Event).InvolvedObject.Name} }).
				WithIndex(&corev1.Event{}, "reason", func(o client.Object) []string { return []string{o.(*corev1.Event).Reason} }).
				WithIndex(&corev1.Event{}, "involvedObject.uid", func(o client.Object) []string { return []string{string(o.(*corev1.Event).InvolvedObject.UID)} }).Build()}
			w := upgrade.Workload{APIVersion: c.apiVersion, Kind: c.kind, Namespace: "shop", Name: "web"}
			owners, err := u.readOwners(t.Context(), []upgrade.Workload{w})
			require.NoError(t, err)
			require.Equal(t, c.want, owners[w])
		})
	}
}

func TestOutcomeOfTask(t *testing.T) {
	condition := func(kind, status string) map[string]any {
		return map[string]any{"conditions": []any{map[string]any{"type": kind, "status": status, "message": "evicted"}}}
	}
	done, failed := upgrade.Owner{Replicas: new(0)}, upgrade.Owner{Error: "the task has failed: evicted"}
	const tekton, argo, kubeflow = "tekton.dev/v1", "argoproj.io/v1alpha1", "kubeflow.org/v1"
	completed := condition("Succeeded", "False")
	completed["completionTime"] = "2026-01-01T00:00:00Z"
	for name, c := range map[string]struct {
		apiVersion string
		status     map[string]any
		want       upgrade.Owner
	}{
		"Tekton/succeeded":              {tekton, condition("Succeeded", "True"), done},
		"Tekton/failed":                 {tekton, completed, failed},
		"Tekton/an error that may pass": {tekton, condition("Succeeded", "False"), upgrade.Owner{}},
		"Tekton/running":                {tekton, condition("Succeeded", "Unknown"), upgrade.Owner{}},
		"Kubeflow/succeeded":            {kubeflow, condition("Succeeded", "True"), done},
		"Kubeflow/failed":               {kubeflow, condition("Failed", "True"), failed},
		"Argo/succeeded":                {argo, map[string]any{"phase": "Succeeded"}, done},
		"Argo/an error":                 {argo, map[string]any{"phase": "Error"}, upgrade.Owner{Error: "the task has the phase Error"}},
		"a VM that was shut down":       {"kubevirt.io/v1", map[string]any{"phase": "Succeeded"}, upgrade.Owner{}},
		"another form":                  {"example.com/v1", map[string]any{"phase": int64(3)}, upgrade.Owner{}},
	} {
		t.Run(name, func(t *testing.T) {
			task := &unstructured.Unstructured{Object: map[string]any{
				"apiVersion": c.apiVersion, "kind": "Task", "metadata": map[string]any{"namespace": "ci", "name": "build"}, "status": c.status,
			}}
			u := &Upgrade{Client: fake.NewClientBuilder().WithObjects(task).Build()}
			got, err := u.readOwner(t.Context(), upgrade.Workload{APIVersion: c.apiVersion, Kind: "Task", Namespace: "ci", Name: "build", IsTask: true})
			require.NoError(t, err)
			require.Equal(t, c.want, got)
		})
	}
}
