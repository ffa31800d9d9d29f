package maintenance

import (
	"context"
	"errors"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	storagev1 "k8s.io/api/storage/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/sets"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/diagnose/disks"
	"assent.dev/assent/operator/internal/kube"
)

// readDisks returns the node's local disks. It reads the owners of those that may hold the node through r.
func (c *Controller) readDisks(ctx context.Context, r client.Reader, n *corev1.Node) (found []disks.Disk, err error) {
	base, err := c.readStorage(ctx)
	if err != nil {
		return nil, err
	}
	pvcs, err := c.readPVCs(ctx)
	if err != nil {
		return nil, err
	}
	residents, err := c.readResidents(ctx, n.Name)
	if err != nil {
		return nil, err
	}
	for _, namespace := range sets.List(sets.KeySet(residents).Insert(disks.NamespacesOn(n, base)...)) {
		cluster := disks.Cluster{Namespace: namespace, Nodes: base.Nodes, Volumes: base.Volumes, Classes: base.Classes, PVCs: pvcs[namespace]}
		cluster.OwnersUnread = len(c.Namespaces) > 0 && !slices.Contains(c.Namespaces, namespace)
		if cluster.OwnersUnread {
			found = append(found, disks.On(n, cluster)...)
			continue
		}
		if err := readOwners(ctx, c.deps.Cached, residents[namespace], &cluster); err != nil {
			return nil, err
		}
		// r may be live, so it is used only for the few namespaces that have a disk on the node.
		if len(disks.On(n, cluster)) == 0 {
			continue
		}
		if err := readOwners(ctx, r, residents[namespace], &cluster); err != nil {
			return nil, err
		}
		found = append(found, disks.On(n, cluster)...)
	}
	return found, nil
}

// readStorage returns what disks.NamespacesOn needs. It reads PVs and StorageClasses live, since only a retired node needs them all.
func (c *Controller) readStorage(ctx context.Context) (cluster disks.Cluster, err error) {
	cached := &kube.Reads{From: c.deps.Cached}
	live := &kube.Reads{From: c.deps.Live}
	cluster.Nodes = kube.List(ctx, cached, &corev1.NodeList{}).Items
	cluster.Sets = kube.List(ctx, cached, &v1alpha1.LiStatefulSetList{}).Items
	cluster.StatefulPods = kube.List(ctx, cached, &v1alpha1.StatefulPodList{}).Items
	cluster.Volumes = kube.List(ctx, live, &corev1.PersistentVolumeList{}).Items
	cluster.Classes = kube.List(ctx, live, &storagev1.StorageClassList{}).Items
	return cluster, errors.Join(cached.Err, live.Err)
}

// readPVCs returns all PVCs by namespace. It reads live, since the cache has only those with Assent's labels.
func (c *Controller) readPVCs(ctx context.Context) (map[string][]corev1.PersistentVolumeClaim, error) {
	list := &corev1.PersistentVolumeClaimList{}
	if err := kube.ListIn(ctx, c.deps.Live, c.Namespaces, list); err != nil {
		return nil, fmt.Errorf("listing the PVCs: %w", err)
	}
	byNamespace := map[string][]corev1.PersistentVolumeClaim{}
	for i := range list.Items {
		namespace := list.Items[i].Namespace
		byNamespace[namespace] = append(byNamespace[namespace], list.Items[i])
	}
	return byNamespace, nil
}

// readResidents returns the node's pods that lack Assent's labels, by namespace. It reads live, since no cache has them.
func (c *Controller) readResidents(ctx context.Context, node string) (map[string][]corev1.Pod, error) {
	list := &corev1.PodList{}
	if err := kube.ListIn(ctx, c.deps.Live, c.Namespaces, list, livePodsOn(node)); err != nil {
		return nil, fmt.Errorf("listing the pods on node %s: %w", node, err)
	}
	byNamespace := map[string][]corev1.Pod{}
	for i := range list.Items {
		if pod := &list.Items[i]; pod.Spec.NodeName == node && !metav1.HasLabel(pod.ObjectMeta, v1alpha1.LabelSet) {
			byNamespace[pod.Namespace] = append(byNamespace[pod.Namespace], *pod)
		}
	}
	return byNamespace, nil
}

// readOwners sets the cluster's Sets, Pods and StatefulPods to those of its namespace, and adds the residents.
func readOwners(ctx context.Context, r client.Reader, residents []corev1.Pod, cluster *disks.Cluster) error {
	reads := &kube.Reads{From: r, Namespace: cluster.Namespace}
	cluster.Sets = kube.List(ctx, reads, &v1alpha1.LiStatefulSetList{}).Items
	cluster.Pods = slices.Concat(kube.List(ctx, reads, &corev1.PodList{}, client.HasLabels{v1alpha1.LabelSet}).Items, residents)
	cluster.StatefulPods = kube.List(ctx, reads, &v1alpha1.StatefulPodList{}).Items
	return reads.Err
}
