package turn

import (
	"context"
	"errors"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/kube"
	plan "assent.dev/assent/operator/internal/plan/turn"
)

// readInput reads all Nodes, and the applications with a pod on one that may be being emptied. No other application affects a turn.
func (c *Controller) readInput(ctx context.Context) (plan.Input, error) {
	in := plan.Input{Drainers: c.drainers, Now: c.deps.Clock.Now()}
	cluster := &kube.Reads{From: c.deps.Cached}
	in.Nodes = kube.List(ctx, cluster, &corev1.NodeList{}).Items
	in.Indexes = kube.List(ctx, cluster, &v1alpha1.PodIndexList{}, kube.WithMaintenance).Items
	applications := applicationsOn(ctx, cluster, plan.ConcernedNodes(in.Nodes, in.Indexes))
	// Pods are large, and their number rarely changes, so their lists get their size in advance.
	in.StatefulPods = make([]v1alpha1.StatefulPod, 0, c.pods.Load())
	in.Pods = make([]corev1.Pod, 0, c.pods.Load())
	err := cluster.Err
	for name := range applications {
		err = errors.Join(err, c.addApplication(ctx, &in, name))
	}
	if err != nil {
		return plan.Input{}, fmt.Errorf("reading the cache: %w", err)
	}
	return in, nil
}

// applicationsOn returns the applications with a pod on one of the nodes. A StatefulPod records its Pod's node a moment later,
// and keeps it while the Pod is missing, so both count.
func applicationsOn(ctx context.Context, cluster *kube.Reads, nodes map[string]bool) map[types.NamespacedName]bool {
	applications := map[types.NamespacedName]bool{}
	for node := range nodes {
		statefulPods := kube.List(ctx, cluster, &v1alpha1.StatefulPodList{}, kube.AboutNode(node)).Items
		for i := range statefulPods {
			if s := &statefulPods[i]; s.Status.Node == node {
				applications[applicationOf(s)] = true
			}
		}
		pods := kube.List(ctx, cluster, &corev1.PodList{}, kube.AboutNode(node)).Items
		for i := range pods {
			if pod := &pods[i]; pod.Spec.NodeName == node {
				applications[applicationOf(pod)] = true
			}
		}
	}
	return applications
}

func applicationOf(o client.Object) types.NamespacedName {
	return types.NamespacedName{Namespace: o.GetNamespace(), Name: o.GetLabels()[v1alpha1.LabelApplication]}
}

// addApplication adds an application's sets, Operations, StatefulPods and Pods to the input.
func (c *Controller) addApplication(ctx context.Context, in *plan.Input, name types.NamespacedName) error {
	reads := &kube.Reads{From: c.deps.Cached, Namespace: name.Namespace}
	ofApplication := client.MatchingLabels{v1alpha1.LabelApplication: name.Name}
	in.Sets = append(in.Sets, kube.SetsOf(ctx, reads, name.Name)...)
	in.Operations = append(in.Operations, kube.List(ctx, reads, &v1alpha1.OperationList{}, ofApplication).Items...)
	in.StatefulPods = append(in.StatefulPods, kube.List(ctx, reads, &v1alpha1.StatefulPodList{}, ofApplication).Items...)
	in.Pods = append(in.Pods, kube.List(ctx, reads, &corev1.PodList{}, ofApplication).Items...)
	return reads.Err
}
