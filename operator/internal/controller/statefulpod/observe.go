package statefulpod

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/kube"
	"assent.dev/assent/operator/internal/model/workload"
	"assent.dev/assent/operator/internal/plan/maintenance"
	plan "assent.dev/assent/operator/internal/plan/statefulpod"
)

// observe looks at a StatefulPod through a reader. It returns false if the StatefulPod is gone or going. What only some
// steps need is looked at for those alone.
func (c *Controller) observe(ctx context.Context, r client.Reader, key types.NamespacedName) (plan.Input, bool, error) {
	in := plan.Input{
		StatefulPod: &v1alpha1.StatefulPod{}, Session: c.deps.Session.ID, LastError: c.creation.of(key).Text, Growth: c.growth.of(key), Now: c.deps.Clock.Now(),
	}
	written, known := c.deps.StatefulPods.Peek(key)
	found, err := kube.Get(ctx, r, key, in.StatefulPod)
	if err != nil || !found || in.StatefulPod.DeletionTimestamp != nil {
		return in, false, err
	}
	if known && kube.Older(in.StatefulPod, written) {
		in.StatefulPod = written
	}
	pod := &corev1.Pod{}
	runs, err := kube.Get(ctx, r, key, pod)
	if err != nil {
		return in, false, err
	}
	if g := in.StatefulPod.Spec.Grant; g != nil {
		if held, known := c.deps.Approvals.Get(g.Decision); known {
			in.Approval = &held
		}
	}
	if runs {
		in.Pod = c.newest(r, pod)
	}
	for _, name := range plan.ClaimNames(in.StatefulPod) {
		claim := corev1.PersistentVolumeClaim{}
		if found, err = kube.Get(ctx, r, types.NamespacedName{Namespace: key.Namespace, Name: name}, &claim); err != nil {
			return in, false, err
		} else if found {
			in.Claims = append(in.Claims, claim)
		}
	}
	looks := []func(context.Context, client.Reader, *plan.Input) error{c.siblings, c.retention, c.node}
	if workload.OfPod(in.StatefulPod).Creates() {
		looks = append(looks, c.revisions, c.avoided, c.evictable)
	} else {
		looks = append(looks, c.operated)
	}
	for _, look := range looks {
		if err := look(ctx, r, &in); err != nil {
			return in, false, err
		}
	}
	return in, true, nil
}

// newest is the Pod as it was last seen live, if what is read is older: a StatefulPod's status does not go back in time
// because a change of its claims is heard of before the one of its Pod.
func (c *Controller) newest(r client.Reader, pod *corev1.Pod) *corev1.Pod {
	if r == c.deps.Live {
		c.seen.Note(pod)
		return pod
	}
	if latest, exists := c.seen.Latest(pod); exists {
		return latest
	}
	return pod
}

// revisions looks at what a missing Pod is made from, and at what one was made from that is to be updated in place.
func (c *Controller) revisions(ctx context.Context, _ client.Reader, in *plan.Input) (err error) {
	updates := plan.Updates(in.StatefulPod, in.Pod)
	if in.Pod != nil && !updates {
		return nil
	}
	if in.Revision, err = c.revision(ctx, in.StatefulPod.Namespace, in.StatefulPod.Spec.Revision); err != nil || !updates {
		return err
	}
	if in.From, err = c.revision(ctx, in.StatefulPod.Namespace, in.Pod.Labels[v1alpha1.LabelRevision]); err != nil {
		return err
	}
	return c.admitted(ctx, in)
}

// siblings reads the index's other StatefulPods and their Pods, if it ever had any. They may share claims or a hostname
// with a Pod to create, or use claims that are to be deleted.
func (c *Controller) siblings(ctx context.Context, r client.Reader, in *plan.Input) error {
	s := &in.StatefulPod.Spec
	if in.Pod != nil || s.State != v1alpha1.Running && !plan.DeletesClaims(in.StatefulPod) {
		return nil
	}
	if !plan.DeletesClaims(in.StatefulPod) { // the ledger may hear late of a StatefulPod, and what is deleted does not come back
		if only, err := c.onlyOne(ctx, in.StatefulPod); err != nil || only {
			return err
		}
	}
	same := client.MatchingLabels{v1alpha1.LabelSet: s.Set, v1alpha1.LabelIndex: strconv.Itoa(int(s.Index))}
	reads := &kube.Reads{From: r, Namespace: in.StatefulPod.Namespace}
	all := kube.List(ctx, reads, &v1alpha1.StatefulPodList{}, same).Items
	in.Siblings = slices.DeleteFunc(all, func(o v1alpha1.StatefulPod) bool { return o.Name == in.StatefulPod.Name })
	in.SiblingPods = kube.List(ctx, reads, &corev1.PodList{}, same).Items
	return reads.Err
}

// onlyOne says whether the index has never had another StatefulPod.
func (c *Controller) onlyOne(ctx context.Context, s *v1alpha1.StatefulPod) (bool, error) {
	block, err := c.seenBlock(ctx, s)
	return s.Spec.Incarnation == 0 && block != nil && highest(block, s.Spec.Index) == 0, err
}

// retention looks at what the set wants done with the claims of what is scaled in. A set that is gone or going keeps them.
func (c *Controller) retention(ctx context.Context, r client.Reader, in *plan.Input) error {
	if !plan.DeletesClaims(in.StatefulPod) {
		return nil
	}
	set, err := c.ownerOf(ctx, r, in.StatefulPod)
	in.Retained = set == nil || set.Spec.Retention == nil || set.Spec.Retention.WhenScaled != v1alpha1.RetentionDelete
	return err
}

// operated reads whether an operator runs the workload. That matters only for a claim that is being deleted.
func (c *Controller) operated(ctx context.Context, _ client.Reader, in *plan.Input) error {
	if !slices.ContainsFunc(in.Claims, func(c corev1.PersistentVolumeClaim) bool { return c.DeletionTimestamp != nil }) {
		return nil
	}
	set, err := c.ownerOf(ctx, c.deps.Cached, in.StatefulPod)
	in.Operated = workload.FactsOf(set).Owned
	return err
}

// evictable reads whether the set lets autoscalers ask. With DenyAll they are to leave its nodes alone, and cluster-autoscaler
// does not let a PDB keep it from trying a Pod that is safe to evict.
func (c *Controller) evictable(ctx context.Context, _ client.Reader, in *plan.Input) error {
	s := in.StatefulPod
	if in.Pod != nil && !plan.NeedsSafeToEvict(in.Pod) {
		return nil
	}
	set := &v1alpha1.LiStatefulSet{}
	found, err := kube.Get(ctx, c.deps.Cached, types.NamespacedName{Namespace: s.Namespace, Name: s.Spec.Set}, set, kube.Shared)
	in.Evictable = found && (set.Spec.Eviction == nil || set.Spec.Eviction.PDB != v1alpha1.PDBDenyAll)
	return err
}

// node looks what is told of the StatefulPod's node: whether the pod is to leave it, and whether there is proof that
// nothing runs there anymore. Only if the cache has such proof is the block read live. Where the StatefulPod's data can
// be used is then looked at anew: nodes come and go, and what was recorded may be old.
func (c *Controller) node(ctx context.Context, r client.Reader, in *plan.Input) error {
	node := in.StatefulPod.Status.Node
	if in.Pod != nil {
		node = in.Pod.Spec.NodeName
	}
	if node == "" {
		return nil
	}
	block, err := c.seenBlock(ctx, in.StatefulPod)
	switch {
	case err != nil:
		return err
	case block != nil && slices.ContainsFunc(block.Spec.Maintenance, func(m v1alpha1.MaintenanceWish) bool { return m.Index == in.StatefulPod.Spec.Index }):
	case c.deps.Nodes && node != in.StatefulPod.Status.Node && slices.ContainsFunc(in.Pod.Spec.Volumes, func(v corev1.Volume) bool { return v.PersistentVolumeClaim != nil }):
		return c.volumes(ctx, in) // the order of nodes is planned before any pod is asked to leave
	default:
		return nil
	}
	if proven(block, in, node) {
		index, err := c.podIndex(ctx, r, in.StatefulPod)
		if err != nil {
			return err
		}
		in.NodeGone = index != nil && proven(index, in, node)
	}
	return c.volumes(ctx, in)
}

// avoided finds out which nodes a new Pod has to be told to avoid. Where Nodes may not be read, no mark is seen either.
func (c *Controller) avoided(ctx context.Context, _ client.Reader, in *plan.Input) (err error) {
	s := in.StatefulPod
	if len(s.Spec.AvoidNodes) == 0 || in.Pod != nil && in.Pod.Spec.NodeName != "" {
		return nil
	}
	if in.Revision, err = c.revision(ctx, s.Namespace, s.Spec.Revision); err != nil || in.Revision == nil {
		return err
	}
	pod, _, err := plan.ToPod(s, in.Revision)
	if err != nil {
		return nil //nolint:nilerr // the plan reads the same template, and says so
	}
	for _, name := range s.Spec.AvoidNodes {
		node, found := &corev1.Node{}, false
		if c.deps.Nodes {
			if found, err = kube.Get(ctx, c.deps.Cached, types.NamespacedName{Name: name}, node, kube.Shared); err != nil {
				return err
			}
		}
		if !found || !maintenance.MustAvoid(node, pod.Spec.Tolerations) {
			in.Unavoided = append(in.Unavoided, name)
		}
	}
	return nil
}

// seenBlock is the StatefulPod's block as the cache has it, nil when it has none. It is shared: never change it.
func (c *Controller) seenBlock(ctx context.Context, spod *v1alpha1.StatefulPod) (*v1alpha1.PodIndex, error) {
	block := &v1alpha1.PodIndex{}
	key := types.NamespacedName{Namespace: spod.Namespace, Name: v1alpha1.PodIndexName(spod.Spec.Set, spod.Spec.Index/v1alpha1.BlockSize)}
	if found, err := kube.Get(ctx, c.deps.Cached, key, block, kube.Shared); !found {
		return nil, err
	}
	return block, nil
}

// proven says whether the block tells that the node is gone, with the Pod if there is one: another Pod is on another node of that name.
func proven(block *v1alpha1.PodIndex, in *plan.Input, node string) bool {
	return slices.ContainsFunc(block.Spec.Maintenance, func(m v1alpha1.MaintenanceWish) bool {
		return m.NodeGone && m.Index == in.StatefulPod.Spec.Index && m.Node == node && (in.Pod == nil || m.PodUID == string(in.Pod.UID))
	})
}

// volumes looks where the StatefulPod's data can be used.
func (c *Controller) volumes(ctx context.Context, in *plan.Input) error {
	others, err := c.otherClaims(ctx, in)
	if err != nil {
		return err
	}
	var volumes []plan.Volume
	claims := slices.Concat(in.Claims, others)
	for i := range claims {
		name := claims[i].Spec.VolumeName
		if name == "" && in.Pod != nil && in.Pod.Spec.NodeName != "" {
			// It has one by now: what is seen is older than the pod's place.
			claim := corev1.PersistentVolumeClaim{}
			if _, err := kube.Get(ctx, c.deps.Live, client.ObjectKeyFromObject(&claims[i]), &claim); err != nil {
				return err
			}
			name = claim.Spec.VolumeName
		}
		if name == "" {
			continue
		}
		volume := &corev1.PersistentVolume{}
		found, err := kube.Get(ctx, c.deps.Live, types.NamespacedName{Name: name}, volume)
		if err != nil && !apierrors.IsForbidden(err) {
			return err
		}
		if !found {
			volume = nil
		}
		volumes = append(volumes, plan.Volume{Claim: claims[i].Name, Volume: volume, Other: i >= len(in.Claims)})
	}
	nodes := corev1.NodeList{}
	if c.deps.Nodes {
		if err := c.deps.Cached.List(ctx, &nodes, kube.Shared); err != nil {
			return fmt.Errorf("listing the nodes: %w", err)
		}
	}
	node := in.StatefulPod.Status.Node
	if in.Pod != nil && in.Pod.Spec.NodeName != "" {
		node = in.Pod.Spec.NodeName
	}
	if node == "" {
		nodes.Items = slices.DeleteFunc(slices.Clone(nodes.Items), func(n corev1.Node) bool { return slices.Contains(in.StatefulPod.Spec.AvoidNodes, n.Name) })
	}
	reach := plan.ReachOf(volumes, node, nodes.Items)
	in.Reach = &reach
	return nil
}

// otherClaims are those that the pod template names. They lack our labels, so no cache has them.
func (c *Controller) otherClaims(ctx context.Context, in *plan.Input) ([]corev1.PersistentVolumeClaim, error) {
	s, pod := in.StatefulPod, in.Pod
	if pod == nil && workload.OfPod(s).Creates() {
		revision, err := c.revision(ctx, s.Namespace, s.Spec.Revision)
		if revision == nil || err != nil {
			return nil, err
		}
		pod, _, _ = plan.ToPod(s, revision) //nolint:errcheck // the plan reads the same template, and says so
	}
	var claims []corev1.PersistentVolumeClaim
	reads := &kube.Reads{From: c.deps.Live, Namespace: s.Namespace}
	for _, name := range plan.OtherClaims(s, pod) {
		if claim := (corev1.PersistentVolumeClaim{}); reads.Get(ctx, name, &claim) {
			claims = append(claims, claim)
		}
	}
	return claims, reads.Err
}

// revision reads from the cache first, since a Revision never changes; nil when it does not exist.
func (c *Controller) revision(ctx context.Context, namespace, name string) (*v1alpha1.Revision, error) {
	for _, r := range []client.Reader{c.deps.Cached, c.deps.Live} {
		revision := &v1alpha1.Revision{}
		if found, err := kube.Get(ctx, r, types.NamespacedName{Namespace: namespace, Name: name}, revision); err != nil || found {
			return revision, err
		}
	}
	return nil, nil
}

// podIndex is the block that the StatefulPod's index is in; nil when it does not exist.
func (c *Controller) podIndex(ctx context.Context, r client.Reader, spod *v1alpha1.StatefulPod) (*v1alpha1.PodIndex, error) {
	index := &v1alpha1.PodIndex{}
	name := v1alpha1.PodIndexName(spod.Spec.Set, spod.Spec.Index/v1alpha1.BlockSize)
	found, err := kube.Get(ctx, r, types.NamespacedName{Namespace: spod.Namespace, Name: name}, index)
	if err != nil || !found {
		return nil, err
	}
	return index, nil
}

// ownerOf is the set that owns the StatefulPod; nil when it is gone or being deleted, or another one of its name
// exists.
func (c *Controller) ownerOf(ctx context.Context, r client.Reader, spod *v1alpha1.StatefulPod) (*v1alpha1.LiStatefulSet, error) {
	owner := metav1.GetControllerOf(spod)
	if owner == nil {
		return nil, nil
	}
	set := &v1alpha1.LiStatefulSet{}
	found, err := kube.Get(ctx, r, types.NamespacedName{Namespace: spod.Namespace, Name: owner.Name}, set)
	if err != nil || !found || set.UID != owner.UID || set.DeletionTimestamp != nil {
		return nil, err
	}
	return set, nil
}

// wantedAgain reads live whether a scaled-in index is desired again, because deleting a StatefulPod or its claims
// cannot be undone. It returns a conflict while the set's last edit has not reached the PodIndex.
func (c *Controller) wantedAgain(ctx context.Context, spod *v1alpha1.StatefulPod) (bool, error) {
	if spod.Spec.Grant.Type != v1alpha1.ScaleIn {
		return false, nil
	}
	index, err := c.podIndex(ctx, c.deps.Live, spod)
	if err != nil || index == nil {
		return true, err
	}
	set, err := c.ownerOf(ctx, c.deps.Live, spod)
	if err != nil || set == nil {
		return true, err
	}
	if index.Spec.SetGeneration != set.Generation {
		return true, apierrors.NewConflict(v1alpha1.GroupVersion.WithResource("podindices").GroupResource(), index.Name, errors.New("its set has changed since"))
	}
	for _, e := range index.Spec.Indices {
		if e.Index == spod.Spec.Index {
			return e.Presence == v1alpha1.Present, nil
		}
	}
	return false, nil
}
