//go:build integration

package surge

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/client-go/util/workqueue"
	"k8s.io/utils/clock"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"
	"sigs.k8s.io/yaml"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/kube"
	"assent.dev/assent/operator/internal/model/draining"
	plan "assent.dev/assent/operator/internal/plan/surge"
	"assent.dev/assent/test/harness/controlplane"
	"assent.dev/assent/test/harness/wait"
	"assent.dev/assent/test/harness/wrap/live"
)

func TestMain(m *testing.M) { controlplane.Main(m) }

const (
	clusterCRD = `{apiVersion: apiextensions.k8s.io/v1, kind: CustomResourceDefinition, metadata: {name: clusters.postgresql.cnpg.io}, spec: {
  group: postgresql.cnpg.io, scope: Namespaced, names: {kind: Cluster, plural: clusters}, versions: [{name: v1, served: true, storage: true,
    subresources: {scale: {specReplicasPath: .spec.instances, statusReplicasPath: .status.instances}},
    schema: {openAPIV3Schema: {type: object, properties: {
      spec: {type: object, properties: {instances: {type: integer}}}, status: {type: object, x-kubernetes-preserve-unknown-fields: true}}}}}]}}`
	cluster = `{apiVersion: postgresql.cnpg.io/v1, kind: Cluster, metadata: {name: db}, spec: {instances: 1}, status: {currentPrimary: db-1, targetPrimary: db-1}}`
	pod     = `{apiVersion: v1, kind: Pod, metadata: {}, spec: {containers: [{name: main, image: db}]}}`
	pvc     = `{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {}, spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}`
	job     = `{apiVersion: batch/v1, kind: Job, metadata: {}, spec: {template: {spec: {restartPolicy: Never, containers: [{name: main, image: db}]}}}}`
)

// fixture is a Cluster on a real API server, without its operator. It serves Assent's own objects from memory, as during a drain of db-1.
type fixture struct {
	client.Client
	t         *testing.T
	namespace string
	cluster   *unstructured.Unstructured
	// set is nil once the guard has ended.
	set *v1alpha1.LiStatefulSet
}

func (f *fixture) Get(ctx context.Context, key client.ObjectKey, o client.Object, options ...client.GetOption) error {
	if set, isSet := o.(*v1alpha1.LiStatefulSet); isSet && f.set != nil {
		f.set.DeepCopyInto(set)
		return nil
	}
	return f.Client.Get(ctx, key, o, options...)
}

func (f *fixture) List(ctx context.Context, list client.ObjectList, options ...client.ListOption) error {
	switch list := list.(type) {
	case *v1alpha1.PodIndexList:
		list.Items = []v1alpha1.PodIndex{{Spec: v1alpha1.PodIndexSpec{Maintenance: []v1alpha1.MaintenanceWish{{Emptied: true}}}}}
	case *v1alpha1.StatefulPodList:
		list.Items = []v1alpha1.StatefulPod{{ObjectMeta: metav1.ObjectMeta{Name: "db-1"}}}
	default:
		return f.Client.List(ctx, list, options...)
	}
	return nil
}

func (f *fixture) Update(_ context.Context, o client.Object, _ ...client.UpdateOption) error {
	f.set = o.(*v1alpha1.LiStatefulSet)
	return nil
}

func parse(t *testing.T, manifest string) *unstructured.Unstructured {
	o := &unstructured.Unstructured{}
	require.NoError(t, yaml.Unmarshal([]byte(manifest), o))
	return o
}

// newFixture returns a Cluster that the controller has scaled, and whose second instance is stuck in its Job.
func newFixture(t *testing.T, c client.Client) *fixture {
	f := &fixture{Client: c, t: t, namespace: live.Namespace(t, c), cluster: parse(t, cluster)}
	f.cluster.SetNamespace(f.namespace)
	wait.NoError(t, "the CRD", func() error { return c.Create(t.Context(), f.cluster) })
	f.createPart(pvc, "db-1", "primary")
	primary := f.createPart(pod, "db-1", "primary")
	primary.Object["status"] = map[string]any{"phase": "Running", "conditions": []any{map[string]any{"type": "Ready", "status": "True"}}}
	require.NoError(t, c.Status().Update(t.Context(), primary))
	f.set = &v1alpha1.LiStatefulSet{Spec: v1alpha1.LiStatefulSetSpec{
		Disruption: &v1alpha1.Disruption{OnlyPod: v1alpha1.OnlyPodSurge},
		Guards:     &v1alpha1.Guards{Kind: "Policy", Owners: new(primary.GetOwnerReferences())},
	}}
	f.set.Status.Conditions = []metav1.Condition{{Type: v1alpha1.ConditionMembersVisible, Status: metav1.ConditionTrue}}
	f.reconcile(f.newController(), kube.Request(f.namespace, "db"))
	require.Equal(t, int64(2), f.instances())
	f.createPart(pvc, "db-2", "")
	f.createPart(job, "db-2", "")
	return f
}

func (f *fixture) createPart(manifest, instance, role string) *unstructured.Unstructured {
	o := parse(f.t, manifest)
	o.SetNamespace(f.namespace)
	o.SetName(instance)
	o.SetLabels(map[string]string{plan.LabelCluster: "db", "cnpg.io/instanceName": instance, "cnpg.io/instanceRole": role})
	o.SetOwnerReferences([]metav1.OwnerReference{*metav1.NewControllerRef(f.cluster, plan.ClusterKind)})
	require.NoError(f.t, f.Create(f.t.Context(), o))
	return o
}

func (f *fixture) newController() *Controller {
	approve := func(context.Context, *v1alpha1.LiStatefulSet, string) v1alpha1.Reason { return v1alpha1.Reason{} }
	return New(kube.Deps{Cached: f, Live: f, Writer: f, Clock: clock.RealClock{}}, approve, f.namespace)
}

// reconcile takes several steps. After each it does the work of the controller that releases unused PVCs.
func (f *fixture) reconcile(c *Controller, request reconcile.Request) {
	for range 4 {
		_, err := c.Reconcile(f.t.Context(), request)
		require.NoError(f.t, err)
		for _, pvc := range f.pvcs() {
			if pvc.DeletionTimestamp != nil {
				pvc.Finalizers = nil
				require.NoError(f.t, f.Client.Update(f.t.Context(), &pvc))
			}
		}
	}
}

func (f *fixture) pvcs() []corev1.PersistentVolumeClaim {
	list := &corev1.PersistentVolumeClaimList{}
	require.NoError(f.t, f.List(f.t.Context(), list, client.InNamespace(f.namespace)))
	return list.Items
}

func (f *fixture) instances() any {
	require.NoError(f.t, f.Get(f.t.Context(), client.ObjectKeyFromObject(f.cluster), f.cluster))
	return f.cluster.Object["spec"].(map[string]any)["instances"]
}

func (f *fixture) applyAsGitOps(instances int64) {
	o := parse(f.t, cluster)
	o.SetNamespace(f.namespace)
	o.Object["spec"] = map[string]any{"instances": instances}
	require.NoError(f.t, f.Apply(f.t.Context(), client.ApplyConfigurationFromUnstructured(o), client.FieldOwner("gitops"), client.ForceOwnership))
	f.reconcile(f.newController(), kube.Request(f.namespace, "db"))
}

func (f *fixture) requireOnlyFirstInstance() {
	require.Equal(f.t, int64(1), f.instances())
	require.Len(f.t, f.pvcs(), 1)
	require.Equal(f.t, "db-1", f.pvcs()[0].Name)
	jobs := &batchv1.JobList{}
	require.NoError(f.t, f.List(f.t.Context(), jobs, client.InNamespace(f.namespace)))
	require.Empty(f.t, jobs.Items)
}

// The planner relies on what the API server notes about a write of the subresource scale.
func TestController(t *testing.T) {
	_, c := live.Cluster(t, controlplane.Options{})
	require.NoError(t, c.Create(t.Context(), parse(t, clusterCRD)))
	t.Run("a new leader cleans up without a stand-in", func(t *testing.T) {
		f := newFixture(t, c)
		f.set = nil
		controller := f.newController()
		queue := workqueue.NewTypedRateLimitingQueue(workqueue.DefaultTypedControllerRateLimiter[reconcile.Request]())
		defer queue.ShutDown()
		require.NoError(t, controller.findRecords(t.Context(), queue))
		wait.For(t, "the record to be found", func() bool { return queue.Len() > 0 })
		request, _ := queue.Get()
		f.reconcile(controller, request)
		f.requireOnlyFirstInstance()
		require.NotContains(t, f.pvcs()[0].Labels, v1alpha1.AnnotationSurge)
	})
	t.Run("a reset is not fought", func(t *testing.T) {
		f := newFixture(t, c)
		f.applyAsGitOps(1)
		f.requireOnlyFirstInstance()
		require.Contains(t, draining.SurgeHold(f.set).Message, `by "gitops"`)
	})
	t.Run("the team keeps the second instance", func(t *testing.T) {
		f := newFixture(t, c)
		f.applyAsGitOps(2)
		f.set = nil
		f.reconcile(f.newController(), kube.Request(f.namespace, "db"))
		require.Equal(t, int64(2), f.instances())
		require.Len(t, f.pvcs(), 2)
		require.NotContains(t, f.pvcs()[0].Labels, v1alpha1.AnnotationSurge)
	})
}
