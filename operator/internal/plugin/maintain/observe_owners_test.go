package maintain

import (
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
		"a deleted owner":    {"apps/v1", "Deployment", nil, upgrade.Owner{Replicas: new(0)}},
		"a Job near its end": {"batch/v1", "Job", job(batchv1.JobStatus{Succeeded: 4}), upgrade.Owner{Replicas: new(1)}},
		"a Job that is complete": {"batch/v1", "Job", job(batchv1.JobStatus{Conditions: []batchv1.JobCondition{{Type: batchv1.JobComplete, Status: corev1.ConditionTrue}}}),
			upgrade.Owner{Replicas: new(0)}},
		"a Job that has failed": {"batch/v1", "Job", job(batchv1.JobStatus{Conditions: []batchv1.JobCondition{{Type: batchv1.JobFailed, Status: corev1.ConditionTrue, Message: "backoff"}}}),
			upgrade.Owner{Error: "the Job has failed: backoff"}},
	} {
		t.Run(name, func(t *testing.T) {
			u := &Upgrade{Client: fake.NewClientBuilder().WithObjects(c.objects...).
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
	for name, c := range map[string]struct {
		status map[string]any
		want   upgrade.Owner
	}{
		"a true condition Succeeded":     {condition("Succeeded", "True"), done},
		"a false condition Succeeded":    {condition("Succeeded", "False"), failed},
		"an unknown condition Succeeded": {condition("Succeeded", "Unknown"), upgrade.Owner{}},
		"the condition Failed":           {condition("Failed", "True"), failed},
		"the phase Succeeded":            {map[string]any{"phase": "Succeeded"}, done},
		"the phase Error":                {map[string]any{"phase": "Error"}, upgrade.Owner{Error: "the task has the phase Error"}},
		"another form":                   {map[string]any{"phase": int64(3)}, upgrade.Owner{}},
	} {
		t.Run(name, func(t *testing.T) {
			task := &unstructured.Unstructured{Object: map[string]any{
				"apiVersion": "example.com/v1", "kind": "Task", "metadata": map[string]any{"namespace": "ci", "name": "build"}, "status": c.status,
			}}
			u := &Upgrade{Client: fake.NewClientBuilder().WithObjects(task).Build()}
			got, err := u.readOwner(t.Context(), upgrade.Workload{APIVersion: "example.com/v1", Kind: "Task", Namespace: "ci", Name: "build", IsTask: true})
			require.NoError(t, err)
			require.Equal(t, c.want, got)
		})
	}
}
