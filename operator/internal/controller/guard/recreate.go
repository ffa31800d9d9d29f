package guard

import (
	"context"
	"errors"
	"fmt"

	appsv1 "k8s.io/api/apps/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/event"
	"assent.dev/assent/operator/internal/kube"
	plan "assent.dev/assent/operator/internal/plan/guard"
)

// recreatePod creates a Pod in the StatefulSet controller's place. If that controller was faster, its Pod is as good.
func (c *Controller) recreatePod(ctx context.Context, w *plan.Workload, m plan.Recreation) error {
	revision, err := c.readRevision(ctx, w, m.Revision)
	if err != nil {
		return err
	}
	pod, fields, err := w.ToPod(m, revision)
	switch {
	case err != nil:
	case m.DryRun:
		err = kube.Create(ctx, c.deps.Writer, pod, fields, client.DryRunAll)
	case m.Held == nil:
		err = c.createPVCs(ctx, w, pod.Name)
		if err == nil {
			err = kube.Create(ctx, c.deps.Writer, pod, fields)
		}
	default:
		// The pod's scale-in was held when the StatefulPods were listed. It may have been approved and carried out before the Pods were listed.
		now := &v1alpha1.StatefulPod{}
		if found, err := kube.Get(ctx, c.deps.Live, client.ObjectKeyFromObject(m.Held), now); !found || now.Spec.State != v1alpha1.Running {
			return err
		}
		err = kube.Create(ctx, c.deps.Writer, pod, fields)
	}
	if err == nil && !m.DryRun {
		event.Emit(c.deps.Events, w.Unstructured, event.ReasonPodRestored, "created the missing Pod "+pod.Name+", because the StatefulSet controller might not recreate it")
	}
	if client.IgnoreAlreadyExists(err) != nil {
		return fmt.Errorf("creating pod %s-%d: %w", w.GetName(), m.Index, err)
	}
	return nil
}

// readRevision returns the named ControllerRevision, or else the current one. A revision that no Pod uses may have been pruned; the
// current one never is (truncateHistory in Kubernetes).
func (c *Controller) readRevision(ctx context.Context, w *plan.Workload, name string) (*appsv1.ControllerRevision, error) {
	for _, name := range []string{name, w.CurrentRevision()} {
		revision := &appsv1.ControllerRevision{}
		if found, err := kube.Get(ctx, c.deps.Live, types.NamespacedName{Namespace: w.GetNamespace(), Name: name}, revision); err != nil || found {
			return revision, err
		}
	}
	return nil, errors.New("ControllerRevision " + name + " does not exist")
}

// createPVCs creates the pod's PVCs that do not exist yet.
func (c *Controller) createPVCs(ctx context.Context, w *plan.Workload, pod string) error {
	for n := range w.PVCNames(pod) {
		pvc, fields, err := w.ToPVC(n, pod)
		if err == nil {
			err = client.IgnoreAlreadyExists(kube.Create(ctx, c.deps.Writer, pvc, fields))
		}
		if err != nil {
			return err
		}
	}
	return nil
}
