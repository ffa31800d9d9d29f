package maintenance

import (
	"context"
	"fmt"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/diagnose/disks"
	"assent.dev/assent/operator/internal/kube"
)

// readDisks returns the node's local disks. It reads the owners of those that may hold the node through r.
func (c *Controller) readDisks(ctx context.Context, r client.Reader, n *corev1.Node) (found []disks.Disk, err error) {
	nodes := &corev1.NodeList{}
	if err := c.deps.Cached.List(ctx, nodes, kube.Shared); err != nil {
		return nil, fmt.Errorf("listing the nodes: %w", err)
	}
	pvcs, err := c.readPVCs(ctx)
	if err != nil {
		return nil, err
	}
	residents, err := c.readResidents(ctx, n.Name)
	if err != nil {
		return nil, err
	}
	namespaces, err := c.namespacesWithData(ctx, n, pvcs, residents)
	if err != nil {
		return nil, err
	}
	staticLeft := disks.MaxStaticVolumes
	for _, namespace := range namespaces {
		cluster := disks.Cluster{Namespace: namespace, Nodes: nodes.Items, PVCs: pvcs[namespace]}
		if err := readOwners(ctx, c.deps.Cached, residents[namespace], &cluster); err != nil {
			return nil, err
		}
		candidates, static := disks.Candidates(n, cluster)
		static = static[:min(len(static), staticLeft)]
		staticLeft -= len(static)
		cluster.Volumes, err = c.readVolumes(ctx, slices.Concat(candidates, static))
		if err != nil {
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

// namespacesWithData returns the namespaces that have a PVC, a pod on the node, a set with a hostPath volume, or a disk that the node remembers.
func (c *Controller) namespacesWithData(ctx context.Context, n *corev1.Node, pvcs map[string][]corev1.PersistentVolumeClaim, residents map[string][]corev1.Pod) ([]string, error) {
	reads := &kube.Reads{From: c.deps.Cached}
	members, err := c.statefulPodsOn(ctx, n.Name)
	if err != nil {
		return nil, err
	}
	names := disks.NamespacesOn(n, disks.Cluster{Sets: kube.List(ctx, reads, &v1alpha1.LiStatefulSetList{}).Items, StatefulPods: members})
	names = slices.AppendSeq(names, maps.Keys(pvcs))
	names = slices.AppendSeq(names, maps.Keys(residents))
	names = slices.DeleteFunc(names, func(name string) bool { return len(c.Namespaces) > 0 && !slices.Contains(c.Namespaces, name) })
	slices.Sort(names)
	return slices.Compact(names), reads.Err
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
	if err := kube.ListIn(ctx, c.deps.Live, c.Namespaces, list, c.livePodsOn(node)); err != nil {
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

// readVolumes returns those of the named PVs that exist. The operator may not list PVs, so it has no cache of them.
func (c *Controller) readVolumes(ctx context.Context, names []string) (volumes []corev1.PersistentVolume, err error) {
	reads := &kube.Reads{From: c.deps.Live}
	for _, name := range names {
		volume := corev1.PersistentVolume{}
		if reads.Get(ctx, name, &volume) {
			volumes = append(volumes, volume)
		}
	}
	return volumes, reads.Err
}
