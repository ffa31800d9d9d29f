package surge

import (
	"context"
	"errors"
	"fmt"
	"slices"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/client-go/util/workqueue"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/log"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/kube"
	"assent.dev/assent/operator/internal/model/draining"
	"assent.dev/assent/operator/internal/model/workload"
	plan "assent.dev/assent/operator/internal/plan/surge"
)

// findRecords queues the sets for which an earlier leader has left a record. Their stand-ins may be gone.
func (c *Controller) findRecords(ctx context.Context, queue workqueue.TypedRateLimitingInterface[reconcile.Request]) error {
	for _, namespace := range c.namespaces {
		search, done := context.WithCancel(ctx)
		go wait.UntilWithContext(search, func(ctx context.Context) {
			pvcs := &corev1.PersistentVolumeClaimList{}
			if err := c.deps.Live.List(ctx, pvcs, client.InNamespace(namespace), client.HasLabels{v1alpha1.AnnotationSurge}); err != nil {
				log.FromContext(ctx).Error(err, "cannot look for Clusters that have a second instance for a drain")
				return
			}
			for i := range pvcs.Items {
				request := kube.Request(pvcs.Items[i].Namespace, pvcs.Items[i].Labels[v1alpha1.AnnotationSurge])
				c.mayHaveRecord.Store(request.NamespacedName, true)
				queue.Add(request)
			}
			done()
		}, idlePoll)
	}
	return nil
}

// readInput reads only the cache for an idle set, and everything live for any other.
func (c *Controller) readInput(ctx context.Context, key types.NamespacedName) (plan.Input, error) {
	in, err := c.readSet(ctx, c.deps.Cached, key)
	if err != nil {
		return in, err
	}
	_, mayHaveRecord := c.mayHaveRecord.Load(key)
	isDrained := draining.Surges(in.Set) && slices.ContainsFunc(in.Indexes, func(x v1alpha1.PodIndex) bool { return len(x.Spec.Maintenance) > 0 })
	hasHold := in.Set != nil && draining.SurgeHold(in.Set).Code != ""
	if !mayHaveRecord && !isDrained && !hasHold {
		return in, nil
	}
	in, err = c.readSet(ctx, c.deps.Live, key)
	if err != nil {
		return in, err
	}
	reads := &kube.Reads{From: c.deps.Live, Namespace: key.Namespace}
	recorded := kube.List(ctx, reads, &corev1.PersistentVolumeClaimList{}, client.MatchingLabels{v1alpha1.AnnotationSurge: key.Name}).Items
	at := slices.IndexFunc(recorded, func(pvc corev1.PersistentVolumeClaim) bool { return pvc.DeletionTimestamp == nil })
	switch {
	case reads.Err != nil:
		return in, reads.Err
	case at >= 0:
		in.Recorded = &recorded[at]
		c.mayHaveRecord.Store(key, true)
		err = c.readCluster(ctx, &in, reads, in.Recorded.Labels[plan.LabelCluster])
		return in, err
	}
	c.mayHaveRecord.Delete(key)
	if isDrained && draining.Surges(in.Set) {
		err = c.readCluster(ctx, &in, reads, draining.ClusterOf(in.Set).Name)
	}
	return in, err
}

func (c *Controller) readSet(ctx context.Context, from client.Reader, key types.NamespacedName) (plan.Input, error) {
	in := plan.Input{Name: key.Name, Now: c.deps.Clock.Now()}
	reads := &kube.Reads{From: from, Namespace: key.Namespace}
	set := &v1alpha1.LiStatefulSet{}
	if reads.Get(ctx, key.Name, set) && !workload.Of(set).Creates() && set.DeletionTimestamp == nil {
		in.Set = set
		ofSet := client.MatchingLabels{v1alpha1.LabelSet: key.Name}
		in.Indexes = kube.List(ctx, reads, &v1alpha1.PodIndexList{}, ofSet).Items
		in.StatefulPods = kube.List(ctx, reads, &v1alpha1.StatefulPodList{}, ofSet).Items
	}
	in.MayScale = c.deps.Rights.Allow(ctx, key.Namespace, kube.ScaleClusters) && c.deps.Rights.Allow(ctx, key.Namespace, kube.DeletePVCs)
	return in, reads.Err
}

// readCluster reads the Cluster after its parts, so that the plan knows of a promotion that has begun meanwhile.
func (c *Controller) readCluster(ctx context.Context, in *plan.Input, reads *kube.Reads, name string) error {
	if name == "" {
		return nil
	}
	ofCluster := client.MatchingLabels{plan.LabelCluster: name}
	in.Pods = kube.List(ctx, reads, &corev1.PodList{}, ofCluster).Items
	in.PVCs = kube.List(ctx, reads, &corev1.PersistentVolumeClaimList{}, ofCluster).Items
	if in.MayScale {
		in.Jobs = kube.List(ctx, reads, &batchv1.JobList{}, ofCluster).Items
	}
	o := kube.OfKind(plan.ClusterKind)
	if !reads.Get(ctx, name, o) || o.GetDeletionTimestamp() != nil {
		return reads.Err
	}
	in.Cluster = &plan.Cluster{}
	if err := errors.Join(reads.Err, runtime.DefaultUnstructuredConverter.FromUnstructured(o.Object, in.Cluster)); err != nil {
		return fmt.Errorf("reading Cluster %s: %w", name, err)
	}
	return nil
}
