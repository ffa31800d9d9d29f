package maintenance

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/diagnose/disks"
	"assent.dev/assent/operator/internal/event"
	"assent.dev/assent/operator/internal/kube"
	"assent.dev/assent/operator/internal/model/nodestate"
	plan "assent.dev/assent/operator/internal/plan/maintenance"
)

// fieldOwner owns the fields that this controller writes.
const fieldOwner = client.FieldOwner("assent-maintenance")

// reconcileBlock updates the maintenance requests of a block, and returns when to reconcile again. It confirms each lost node by a live read.
func (c *Controller) reconcileBlock(ctx context.Context, key types.NamespacedName) (time.Duration, error) {
	b, ok, err := c.readBlock(ctx, key)
	if err != nil || !ok {
		return 0, err
	}
	requests := plan.ToRequests(b)
	confirmed := sets.New[string]()
	for {
		unconfirmed := slices.DeleteFunc(slices.Clone(requests.Lost), confirmed.Has)
		if len(unconfirmed) == 0 {
			break
		}
		if err := c.confirmLostNodes(ctx, &b, unconfirmed); err != nil {
			return 0, err
		}
		confirmed.Insert(unconfirmed...)
		requests = plan.ToRequests(b)
	}
	if err := c.writeRequests(ctx, b.Index, requests); err != nil {
		return 0, err
	}
	if err := c.forgetEvictions(ctx, &b, requests.ExpiredEvictions); err != nil || requests.RequeueAt.IsZero() {
		return 0, err
	}
	return requests.RequeueAt.Sub(b.Now), nil
}

// writeRequests stores the block's whole list under an optimistic lock. The listatefulset controller uses the same
// lock, and leaves the list as it read it.
func (c *Controller) writeRequests(ctx context.Context, index *v1alpha1.PodIndex, requests plan.Requests) error {
	if !requests.Changed {
		return nil
	}
	next := index.DeepCopy()
	next.Spec.Maintenance = requests.List
	kube.Untrack(next)
	patch := client.MergeFromWithOptions(index, client.MergeFromWithOptimisticLock{})
	if err := c.deps.Writer.Patch(ctx, next, patch, fieldOwner); err != nil {
		return fmt.Errorf("writing the maintenance requests of pod index %s: %w", index.Name, err)
	}
	return nil
}

// forgetEvictions removes the eviction annotation from the named StatefulPods. The patch fails if an eviction was retried meanwhile.
func (c *Controller) forgetEvictions(ctx context.Context, b *plan.Block, expired []string) error {
	for i := range b.StatefulPods {
		s := &b.StatefulPods[i]
		if !slices.Contains(expired, s.Name) {
			continue
		}
		next := s.DeepCopy()
		delete(next.Annotations, v1alpha1.AnnotationEvictionWish)
		patch := client.MergeFromWithOptions(s, client.MergeFromWithOptimisticLock{})
		if err := c.deps.Writer.Patch(ctx, next, patch, fieldOwner); client.IgnoreNotFound(err) != nil {
			return fmt.Errorf("removing the eviction recorded on %s: %w", s.Name, err)
		}
	}
	return nil
}

// updateNodeAnswer updates the maintenance status annotation of a marked Node, and returns when to reconcile again.
func (c *Controller) updateNodeAnswer(ctx context.Context, name string) (time.Duration, error) {
	n := &corev1.Node{}
	found, err := kube.Get(ctx, c.deps.Cached, types.NamespacedName{Name: name}, n)
	if err != nil || !found || !plan.NeedsAnswer(n) {
		c.reliances.set(name, nil)
		return 0, err
	}
	if !c.deps.Rights.Allow(ctx, "", kube.PatchNodes) {
		return openRetry, nil
	}
	next, err := c.planAnswer(ctx, c.deps.Cached, kube.AboutNode(name), n)
	if err == nil && next.changed && (next.State == nodestate.Clear || len(next.reliesOn) > 0) {
		// On Clear somebody may switch the node off, and on Denied maintain leaves it out. So live reads confirm both.
		next, err = c.planAnswer(ctx, c.deps.Live, livePodsOn(name), n)
	}
	if err != nil {
		return 0, err
	}
	if next.State == nodestate.Clear {
		c.reliances.set(name, next.reliesOn)
	} else {
		c.reliances.set(name, nil)
	}
	if next.changed {
		if err := c.writeAnswer(ctx, n, &next.Answer); err != nil {
			return 0, err
		}
	}
	if next.State == nodestate.Waiting || next.State == nodestate.Denied || len(next.reliesOn) > 0 {
		return openRetry, nil
	}
	return 0, nil
}

// plannedAnswer is the answer that a Node should carry.
type plannedAnswer struct {
	nodestate.Answer
	changed bool
	// reliesOn are the namespaces of the node's disks whose loss depends on PVs and on other members. PVs are not watched.
	reliesOn []string
}

// planAnswer reads what is on the Node through r, and returns its answer.
func (c *Controller) planAnswer(ctx context.Context, r client.Reader, onNode client.ListOption, n *corev1.Node) (next plannedAnswer, err error) {
	view, err := c.readNodeView(ctx, r, onNode, n)
	if err != nil {
		return next, err
	}
	if view.NeedsDisks() {
		found, err := c.readDisks(ctx, r, n)
		switch {
		case apierrors.IsForbidden(err):
			view.Disks.Refusal = fmt.Sprintf("%.512s", err.Error())
		case err != nil:
			return next, err
		default:
			view.Disks = disks.Report(found)
		}
		for _, d := range found {
			if d.IsWatched() {
				next.reliesOn = append(next.reliesOn, d.Namespace)
			}
		}
	}
	next.Answer, next.changed = plan.ToAnswer(view)
	if next.State != nodestate.Clear || !next.changed {
		return next, nil
	}
	// No cache has such pods, so they are read only before the node turns Clear.
	view.AwaitingGuard, err = c.readPodsAwaitingGuard(ctx, n.Name)
	next.Answer, next.changed = plan.ToAnswer(view)
	return next, err
}

// writeAnswer stores the answer if the Node is still as it was read, and emits an Event for a new state.
func (c *Controller) writeAnswer(ctx context.Context, n *corev1.Node, a *nodestate.Answer) error {
	text, err := json.Marshal(a)
	if err != nil {
		return err
	}
	next := n.DeepCopy()
	metav1.SetMetaDataAnnotation(&next.ObjectMeta, v1alpha1.AnnotationMaintenanceStatus, string(text))
	patch := client.MergeFromWithOptions(n, client.MergeFromWithOptimisticLock{})
	if err := c.deps.Writer.Patch(ctx, next, patch, fieldOwner); err != nil {
		return fmt.Errorf("answering on node %s: %w", n.Name, err)
	}
	if old := nodestate.AnswerOf(n); old == nil || old.State != a.State || old.Mode != a.Mode || old.RequestID != a.RequestID {
		c.emitAnswerEvent(n, a)
	}
	return nil
}

func (c *Controller) emitAnswerEvent(n *corev1.Node, a *nodestate.Answer) {
	switch a.State {
	case nodestate.Waiting:
		event.Emit(c.deps.Events, n, event.ReasonMaintenanceWaiting, fmt.Sprintf("%d pods left: %s", a.Pods, a.Reason))
	case nodestate.Denied:
		event.Emit(c.deps.Events, n, event.ReasonMaintenanceDenied, fmt.Sprintf("%d pods left: %s", a.Pods, a.Reason))
	case nodestate.Clear:
		message := "no pod that Assent manages runs on this node, and none will start here while the node is marked"
		if a.UnjudgedDisks > 0 {
			message += fmt.Sprintf("; local disks that no policy has judged: %d", a.UnjudgedDisks)
		}
		event.Emit(c.deps.Events, n, event.ReasonMaintenanceClear, message)
	case nodestate.Returned:
		event.Emit(c.deps.Events, n, event.ReasonMaintenanceReturned, "the node's maintenance mark was removed, and all pods are back")
	}
}
