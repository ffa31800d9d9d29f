package maintain

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/util/retry"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/plan/maintenance"
)

// stage is how far an upgrade has come with a node. A node that is done has no record.
type stage string

const (
	// listed: the nodes of the upgrade are being chosen. Only once all are listed does one become pending, so a node without a
	// record is known to be done.
	listed stage = "listed"
	// pending: it has the taint that keeps pods away.
	pending stage = "pending"
	// emptying: it is cordoned and marked.
	emptying stage = "emptying"
	// running: the command may have begun.
	running stage = "running"
	// returning: the command has succeeded.
	returning stage = "returning"
)

// record is a Node's annotation assent.dev/maintain.
type record struct {
	Stage stage `json:"stage"`
	// ID is the mark's, by which an answer is known to be for this attempt.
	ID string `json:"id,omitempty"`
	// Cordoned: somebody had cordoned the node before, so it stays so.
	Cordoned bool `json:"cordoned,omitempty"`
	// BootID is the node's before the command.
	BootID string `json:"bootID,omitempty"`
}

// taken says whether the node is closed for the upgrade.
func (r record) taken() bool {
	return r.Stage == emptying || r.Stage == running || r.Stage == returning
}

// recordOf has no stage for a node without one.
func recordOf(n *corev1.Node) (r record, err error) {
	text, has := n.Annotations[v1alpha1.AnnotationMaintain]
	if has && (json.Unmarshal([]byte(text), &r) != nil || !r.taken() && r.Stage != listed && r.Stage != pending) {
		return r, fmt.Errorf("node %s: the annotation %s cannot be read; remove it, and check by hand whether the node is upgraded", n.Name, v1alpha1.AnnotationMaintain)
	}
	return r, nil
}

// apply makes the Node what the stage says, from what it was under the record before.
func (r record) apply(n *corev1.Node, before record) error {
	if before.taken() {
		r.Cordoned = r.Cordoned || before.Cordoned
	} else if r.Cordoned = n.Spec.Unschedulable; r.taken() && maintenance.MarkOf(n) != nil {
		return fmt.Errorf("somebody else has marked node %s; wait until that is over, or leave the node out", n.Name)
	}
	if r.taken() && !before.taken() { // one that is left of an earlier maintenance would open every team's window
		delete(n.Annotations, v1alpha1.AnnotationMaintenanceDeadline)
	}
	switch {
	case r.taken():
		n.Spec.Unschedulable = true
		metav1.SetMetaDataAnnotation(&n.ObjectMeta, v1alpha1.AnnotationMaintenance, maintenance.Temporary)
		metav1.SetMetaDataAnnotation(&n.ObjectMeta, v1alpha1.AnnotationMaintenanceID, r.ID)
	case before.taken():
		n.Spec.Unschedulable = r.Cordoned
		delete(n.Annotations, v1alpha1.AnnotationMaintenance)
		delete(n.Annotations, v1alpha1.AnnotationMaintenanceID)
		delete(n.Annotations, v1alpha1.AnnotationMaintenanceDeadline)
	}
	n.Spec.Taints = slices.DeleteFunc(n.Spec.Taints, func(t corev1.Taint) bool { return t.Key == v1alpha1.AnnotationMaintain })
	if r.Stage == "" {
		delete(n.Annotations, v1alpha1.AnnotationMaintain)
		return nil
	}
	n.Spec.Taints = append(n.Spec.Taints, corev1.Taint{Key: v1alpha1.AnnotationMaintain, Effect: corev1.TaintEffectPreferNoSchedule})
	text, err := json.Marshal(r)
	metav1.SetMetaDataAnnotation(&n.ObjectMeta, v1alpha1.AnnotationMaintain, string(text))
	return err
}

// move takes a node from one record to the next in one write, so a crash leaves either. It fails if somebody else has moved it.
func move(ctx context.Context, c client.Client, name string, from stage, to record) error {
	err := retry.RetryOnConflict(retry.DefaultRetry, func() error {
		n := &corev1.Node{}
		if err := c.Get(ctx, client.ObjectKey{Name: name}, n); err != nil {
			return err
		}
		before, err := recordOf(n)
		switch {
		case err != nil:
			return err
		case before.Stage == to.Stage && before.ID == to.ID: // the answer to an earlier try was lost
			return nil
		case before.Stage != from:
			return fmt.Errorf("it is %q, not %q; does maintain run twice?", before.Stage, from)
		}
		next := n.DeepCopy()
		if err := to.apply(next, before); err != nil {
			return err
		}
		return c.Patch(ctx, next, client.MergeFromWithOptions(n, client.MergeFromWithOptimisticLock{}))
	})
	if err != nil {
		return fmt.Errorf("changing node %s: %w", name, err)
	}
	return nil
}
