package maintenance

import (
	"context"
	"fmt"
	"slices"
	"strconv"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"assent.dev/assent/operator/api/guarding"
	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/kube"
	"assent.dev/assent/operator/internal/model/draining"
	"assent.dev/assent/operator/internal/model/workload"
	plan "assent.dev/assent/operator/internal/plan/maintenance"
)

// readBlock reads a block from the cache. It returns false if the block is gone, terminating or without an owner.
func (c *Controller) readBlock(ctx context.Context, key types.NamespacedName) (plan.Block, bool, error) {
	b := plan.Block{Index: &v1alpha1.PodIndex{}, Pods: map[string]*corev1.Pod{}, Nodes: map[string]*corev1.Node{},
		Revisions: map[string]*v1alpha1.Revision{}, Drainers: c.Drainers, Now: c.deps.Clock.Now()}
	if found, err := kube.Get(ctx, c.deps.Cached, key, b.Index, kube.Shared); err != nil || !found {
		return b, false, err
	}
	owner := metav1.GetControllerOf(b.Index)
	if b.Index.DeletionTimestamp != nil || owner == nil {
		return b, false, nil
	}
	reads := &kube.Reads{From: c.deps.Cached, Namespace: key.Namespace}
	list := kube.List(ctx, reads, &v1alpha1.StatefulPodList{}, client.MatchingLabels{
		v1alpha1.LabelSet: b.Index.Spec.Set, v1alpha1.LabelBlock: strconv.Itoa(int(b.Index.Spec.Block)),
	})
	set := &v1alpha1.LiStatefulSet{}
	if reads.Get(ctx, owner.Name, set) {
		b.Set = set
	}
	if reads.Err != nil {
		return b, false, reads.Err
	}
	b.StatefulPods = list.Items[:0]
	for i := range list.Items {
		s := &list.Items[i]
		if !kube.Owned(s, owner.UID) || s.DeletionTimestamp != nil {
			continue
		}
		b.StatefulPods = append(b.StatefulPods, *s)
		if err := c.readNode(ctx, c.deps.Cached, &b, s.Status.Node); err != nil {
			return b, false, err
		}
	}
	return b, true, c.readPods(ctx, &b)
}

// readPods reads the Pods of the indices that maintenance may concern, and their nodes. For a missing Pod it reads the Revision.
func (c *Controller) readPods(ctx context.Context, b *plan.Block) error {
	concerned := b.Concerned()
	for i := range b.StatefulPods {
		s := &b.StatefulPods[i]
		if !concerned[s.Spec.Index] {
			continue
		}
		pod := &corev1.Pod{}
		found, err := kube.Get(ctx, c.deps.Cached, client.ObjectKeyFromObject(s), pod, kube.Shared)
		if err != nil {
			return err
		}
		if found {
			b.Pods[s.Name] = pod
			if err := c.readNode(ctx, c.deps.Cached, b, pod.Spec.NodeName); err != nil {
				return err
			}
		} else if err := c.readRevision(ctx, b, s); err != nil {
			return err
		}
	}
	return nil
}

// readRevision adds the StatefulPod's Revision to the block, unless the block has it already.
func (c *Controller) readRevision(ctx context.Context, b *plan.Block, s *v1alpha1.StatefulPod) error {
	name := s.Spec.Revision
	if _, done := b.Revisions[name]; done {
		return nil
	}
	r := &v1alpha1.Revision{}
	found, err := kube.Get(ctx, c.deps.Cached, types.NamespacedName{Namespace: s.Namespace, Name: name}, r)
	if found {
		b.Revisions[name] = r
	}
	return err
}

// readNode adds the node to the block, as nil if it does not exist. It does nothing if the block has the node.
func (c *Controller) readNode(ctx context.Context, r client.Reader, b *plan.Block, name string) error {
	if _, done := b.Nodes[name]; done || name == "" {
		return nil
	}
	n := &corev1.Node{}
	found, err := kube.Get(ctx, r, types.NamespacedName{Name: name}, n, kube.Shared)
	if err != nil {
		return err
	}
	if !found {
		n = nil
	}
	b.Nodes[name] = n
	return nil
}

// confirmLostNodes replaces in the block the named StatefulPods, whose nodes seem lost, and their Pods and nodes by live reads.
func (c *Controller) confirmLostNodes(ctx context.Context, b *plan.Block, lost []string) error {
	nodesReadLive := map[string]bool{}
	for i := range b.StatefulPods {
		s := &b.StatefulPods[i]
		if !slices.Contains(lost, s.Name) {
			continue
		}
		fresh := &v1alpha1.StatefulPod{}
		pod := &corev1.Pod{}
		key := client.ObjectKeyFromObject(s)
		found, err := kube.Get(ctx, c.deps.Live, key, fresh)
		if err != nil {
			return err
		}
		if !found || fresh.UID != s.UID {
			fresh = s.DeepCopy()
			fresh.Status.Node = "" // it is gone, so it is on no node
		}
		b.StatefulPods[i] = *fresh
		found, err = kube.Get(ctx, c.deps.Live, key, pod)
		if err != nil {
			return err
		}
		delete(b.Pods, s.Name)
		if found {
			b.Pods[s.Name] = pod
		}
		for _, name := range []string{fresh.Status.Node, pod.Spec.NodeName} {
			if nodesReadLive[name] {
				continue
			}
			nodesReadLive[name] = true
			delete(b.Nodes, name)
			if err := c.readNode(ctx, c.deps.Live, b, name); err != nil {
				return err
			}
		}
	}
	return nil
}

// readNodeView returns the Node with Assent's Pods, Operations and StatefulPods on it. Pods are read through r, for which onNode
// selects those of the node. The rest is read from the cache.
func (c *Controller) readNodeView(ctx context.Context, r client.Reader, onNode client.ListOption, n *corev1.Node) (plan.NodeView, error) {
	view := plan.NodeView{Node: n, Now: c.deps.Clock.Now()}
	pods := &corev1.PodList{}
	ops := &v1alpha1.OperationList{}
	if err := kube.ListIn(ctx, r, c.Namespaces, pods, onNode, client.HasLabels{v1alpha1.LabelSet}, kube.Shared); err != nil {
		return view, fmt.Errorf("listing the pods on node %s: %w", n.Name, err)
	}
	for i := range pods.Items {
		ours, err := isManagedPod(ctx, r, &pods.Items[i])
		if err != nil {
			return view, err
		}
		if ours {
			view.Pods = append(view.Pods, pods.Items[i])
		}
	}
	if err := c.deps.Cached.List(ctx, ops, kube.AboutNode(n.Name), kube.Shared); err != nil {
		return view, fmt.Errorf("listing the operations about node %s: %w", n.Name, err)
	}
	view.Operations = ops.Items
	rebuilding := &v1alpha1.StatefulPodList{}
	if err := c.deps.Cached.List(ctx, rebuilding, kube.AboutNode(n.Name), kube.Shared); err != nil {
		return view, fmt.Errorf("listing the rebuilds from node %s: %w", n.Name, err)
	}
	view.Rebuilding = slices.DeleteFunc(rebuilding.Items, func(s v1alpha1.StatefulPod) bool { return draining.RebuildNode(&s) != n.Name })
	var err error
	view.StatefulPods, err = c.statefulPodsOn(ctx, n.Name)
	return view, err
}

// isManagedPod reports whether a Pod with Assent's label has a StatefulPod or a set. Anybody may write the label, and nothing would ever
// move a Pod that only has the label. Nor would anything move a Pod under mode Observe, or one whose set is suspended.
func isManagedPod(ctx context.Context, r client.Reader, pod *corev1.Pod) (bool, error) {
	reads := &kube.Reads{From: r, Namespace: pod.Namespace}
	name := pod.Labels[v1alpha1.LabelSet]
	set := &v1alpha1.LiStatefulSet{}
	found, err := kube.Get(ctx, r, client.ObjectKeyFromObject(pod), &v1alpha1.StatefulPod{}, kube.Shared)
	if err != nil {
		return false, err
	}
	if !found && name != "" {
		found = reads.Get(ctx, name, set) && workload.FactsOf(set).Guard.Mode != guarding.Suspended
	}
	return found && pod.Labels[v1alpha1.LabelGuard] != string(v1alpha1.HoldNone), reads.Err
}

func (c *Controller) statefulPodsOn(ctx context.Context, node string) ([]v1alpha1.StatefulPod, error) {
	list := &v1alpha1.StatefulPodList{}
	if err := c.deps.Cached.List(ctx, list, kube.AboutNode(node), kube.Shared); err != nil {
		return nil, fmt.Errorf("listing the StatefulPods on node %s: %w", node, err)
	}
	return slices.DeleteFunc(list.Items, func(s v1alpha1.StatefulPod) bool { return s.Status.Node != node }), nil
}

// livePodsOn returns the option that selects the Pods of one node in the API server. Callers must filter the result too.
func livePodsOn(node string) client.ListOption {
	return client.MatchingFields{"spec.nodeName": node}
}
