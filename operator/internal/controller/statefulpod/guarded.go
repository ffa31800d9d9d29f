package statefulpod

import (
	"context"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/kube"
	"assent.dev/assent/operator/internal/plan/guard"
)

// confirmGuarded reads a guarded pod's workload live before the Pod is deleted. It returns errOvertaken if the workload has
// changed since the approval, or if a Pod that is to come back would take its data with it.
func (c *Controller) confirmGuarded(ctx context.Context, spod *v1alpha1.StatefulPod, pod *corev1.Pod) error {
	if !spod.Spec.Guarded {
		return nil
	}
	set, err := c.ownerOf(ctx, c.deps.Live, spod)
	if err != nil {
		return err
	}
	if !set.StandsIn() || metav1.GetControllerOf(set) == nil {
		return errOvertaken
	}
	owner := metav1.GetControllerOf(set)
	w, err := kube.Workload(ctx, c.deps.Live, client.ObjectKeyFromObject(set), schema.FromAPIVersionAndKind(owner.APIVersion, owner.Kind))
	switch {
	case err != nil:
		return err
	case !guard.DoesAsGranted(w, set, spod, pod), w.GetUID() != owner.UID:
		return errOvertaken
	}
	reads := &kube.Reads{From: c.deps.Live, Namespace: spod.Namespace}
	for _, name := range w.ClaimNames(spod.Name) {
		claim := &corev1.PersistentVolumeClaim{}
		if spod.Spec.State == v1alpha1.Running && reads.Get(ctx, name, claim) && guard.GoesWithItsPod(claim) {
			return errOvertaken // the guard is about to take the claim back
		}
	}
	return reads.Err
}

// letGo says whether a guarded Pod only seems lost: its guard has ended, and the cache has no Pod without our labels.
func (c *Controller) letGo(ctx context.Context, spod *v1alpha1.StatefulPod) bool {
	if !spod.Spec.Guarded {
		return false
	}
	set, err := c.ownerOf(ctx, c.deps.Live, spod)
	return err == nil && set == nil
}
