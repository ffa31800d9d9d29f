package listatefulset

import (
	"context"
	"errors"
	"fmt"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/event"
	"assent.dev/assent/operator/internal/kube"
	plan "assent.dev/assent/operator/internal/plan/listatefulset"
)

const fieldOwner = client.FieldOwner(plan.FieldOwner)

// needsLiveReads reports whether the plan writes more than statuses. It is then made again on live reads before it is carried out.
func needsLiveReads(p plan.Plan) bool {
	return !p.Adoption.Empty() || len(p.Revisions)+len(p.Unused)+len(p.Services)+len(p.RemoveServices)+len(p.RemovePDBs)+len(p.PVCs) > 0 ||
		!p.IndexChanges.Empty() || p.PDB != nil || !p.Scale.Empty()
}

// adoptOrphans makes the set the owner of the objects that have none, if they are still as they were read.
func (c *Controller) adoptOrphans(ctx context.Context, a plan.Adoption) error {
	for _, o := range slices.Concat(kube.Objects(a.Revisions), kube.Objects(a.StatefulPods), kube.Objects(a.Indexes)) {
		if err := c.deps.Writer.Update(ctx, o); err != nil {
			return fmt.Errorf("taking over %T %s: %w", o, o.GetName(), err)
		}
		if pod, ok := o.(*v1alpha1.StatefulPod); ok {
			c.deps.StatefulPods.Note(pod)
		}
		event.Adopted(c.deps.Events, o)
	}
	return nil
}

// applyPlan writes everything but the statuses. A Revision comes before the PodIndex that names it. Services, PDBs and
// PVCs come last, so that their failures do not hold up the pods.
func (c *Controller) applyPlan(ctx context.Context, in plan.Input, p plan.Plan) error {
	for i := range p.Revisions {
		r := &p.Revisions[i]
		if err := c.deps.Writer.Create(ctx, r); err != nil {
			return fmt.Errorf("creating revision %s: %w", r.Name, err)
		}
		event.RevisionCreated(c.deps.Events, in.Set, r)
	}
	if err := c.applyIndexes(ctx, in, p.IndexChanges); err != nil {
		return err
	}
	if err := c.deleteUnusedRevisions(ctx, in.Set, p.Unused); err != nil {
		return err
	}
	return errors.Join(c.applyServices(ctx, p), c.applyPDBs(ctx, p), c.patchPVCs(ctx, in, p.PVCs), c.applyScale(ctx, p.Scale))
}

// applyScale writes the set's number of replicas to the StatefulPods, and to the annotation of the Pod that the plan names.
func (c *Controller) applyScale(ctx context.Context, s plan.Scale) error {
	for i := range s.StatefulPods {
		next := &s.StatefulPods[i]
		if err := c.deps.Writer.Update(ctx, next); err != nil {
			return fmt.Errorf("writing spec.replicas of StatefulPod %s: %w", next.Name, err)
		}
		c.deps.StatefulPods.Note(next)
	}
	if s.Pod == nil {
		return nil
	}
	next := s.Pod.DeepCopy()
	metav1.SetMetaDataAnnotation(&next.ObjectMeta, v1alpha1.AnnotationReplicas, s.Mark)
	if err := c.deps.Writer.Patch(ctx, next, client.MergeFrom(s.Pod)); client.IgnoreNotFound(err) != nil {
		return fmt.Errorf("annotating Pod %s: %w", next.Name, err)
	}
	return nil
}

// applyIndexes creates and updates PodIndexes, and emits an Event for each whose desired state has changed.
func (c *Controller) applyIndexes(ctx context.Context, in plan.Input, s plan.IndexChanges) error {
	before := map[string]string{}
	for i := range in.Indexes {
		before[in.Indexes[i].Name] = plan.Describe(&in.Indexes[i])
	}
	for i := range s.Create {
		x := &s.Create[i]
		if err := c.deps.Writer.Create(ctx, x); err != nil {
			return fmt.Errorf("creating pod index %s: %w", x.Name, err)
		}
		event.Staged(c.deps.Events, in.Set, x, plan.Describe(x))
	}
	for i := range s.Update {
		x := &s.Update[i]
		kube.Untrack(x)
		if err := c.deps.Writer.Update(ctx, x); err != nil {
			return fmt.Errorf("updating pod index %s: %w", x.Name, err)
		}
		if now := plan.Describe(x); now != before[x.Name] {
			event.Staged(c.deps.Events, in.Set, x, now)
		}
	}
	return nil
}

// deleteUnusedRevisions removes Revisions that were read as unused, if they are still as read.
func (c *Controller) deleteUnusedRevisions(ctx context.Context, set *v1alpha1.LiStatefulSet, unused []v1alpha1.Revision) error {
	for i := range unused {
		r := &unused[i]
		if err := kube.Delete(ctx, c.deps.Writer, "revision", r); err != nil {
			return err
		}
		event.RevisionRemoved(c.deps.Events, set, r)
	}
	return nil
}
