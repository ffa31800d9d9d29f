package kube

import (
	"context"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/model/unknownfields"
)

// Pods makes all changes to Pods and PVCs. Every method sends one request. All but the creating ones change exactly the object that was
// read: a conflict means that nothing was changed.
type Pods struct {
	client client.Client
}

// NewPods returns a Pods that writes through the client.
func NewPods(c client.Client) *Pods { return &Pods{client: c} }

// CreatePod creates a Pod. After a nil error it exists as answered, in pod. AlreadyExists is an error: the caller checks who owns the
// existing Pod.
func (p *Pods) CreatePod(ctx context.Context, pod *corev1.Pod, fields unknownfields.Fields) error {
	if err := Create(ctx, p.client, pod, fields); err != nil {
		return fmt.Errorf("creating pod %s: %w", pod.Name, err)
	}
	return nil
}

// DeletePod deletes exactly the Pod that was read: same UID, same resourceVersion. After a nil error its termination has
// begun or it is gone. With a grace period of 0 it is gone, without its node's confirmation. Nil keeps the Pod's own.
func (p *Pods) DeletePod(ctx context.Context, pod *corev1.Pod, gracePeriod *int64) error {
	options := []client.DeleteOption{Exactly(pod), client.PropagationPolicy(metav1.DeletePropagationBackground)}
	if gracePeriod != nil {
		options = append(options, client.GracePeriodSeconds(*gracePeriod))
	}
	if err := p.client.Delete(ctx, pod, options...); err != nil {
		return fmt.Errorf("deleting pod %s: %w", pod.Name, err)
	}
	return nil
}

// Part is a part of a Pod that is patched separately. WholePod is everything but its status and its containers' resources.
type Part string

// Parts of a Pod.
const (
	WholePod     Part = "pod"
	PodStatus    Part = "status"
	PodResources Part = "resources"
)

// ChangePod patches one part of the Pod that was read to its value in next. After a nil error it is stored, and next is the API server's
// answer.
func (p *Pods) ChangePod(ctx context.Context, pod, next *corev1.Pod, part Part) error {
	patch := client.StrategicMergeFrom(pod, client.MergeFromWithOptimisticLock{})
	var err error
	switch part {
	case PodStatus:
		err = p.client.Status().Patch(ctx, next, patch)
	case PodResources:
		err = p.client.SubResource("resize").Patch(ctx, next, patch)
	default:
		err = p.client.Patch(ctx, next, patch)
	}
	if err != nil {
		return fmt.Errorf("changing pod %s: %w", pod.Name, err)
	}
	return nil
}

// Abandon annotates the Pod or PVC that was read, so that a delete or patch that is still on its way fails its precondition. After a nil
// error, no request under the given decision can change it anymore.
func (p *Pods) Abandon(ctx context.Context, o client.Object, decision string) error {
	marked, ok := o.DeepCopyObject().(client.Object)
	if !ok {
		return fmt.Errorf("copying %T %s: it is no object of an API", o, o.GetName())
	}
	marked.SetAnnotations(labels.Merge(o.GetAnnotations(), labels.Set{v1alpha1.AnnotationAbandoned: decision}))
	if err := p.client.Patch(ctx, marked, client.MergeFromWithOptions(o, client.MergeFromWithOptimisticLock{})); err != nil {
		return fmt.Errorf("marking %T %s as not to be changed under decision %s: %w", o, o.GetName(), decision, err)
	}
	return nil
}

// CreatePVC creates a PVC. AlreadyExists is an error: the caller checks who owns the existing PVC.
func (p *Pods) CreatePVC(ctx context.Context, pvc *corev1.PersistentVolumeClaim, fields unknownfields.Fields) error {
	if err := Create(ctx, p.client, pvc, fields); err != nil {
		return fmt.Errorf("creating PVC %s: %w", pvc.Name, err)
	}
	return nil
}

// GrowPVC patches the stored PVC's storage request to that of pvc, whose other fields must be as read. After a nil error the storage is
// requested, but not provided yet.
func (p *Pods) GrowPVC(ctx context.Context, pvc *corev1.PersistentVolumeClaim) error {
	patch := fmt.Sprintf(`{"metadata":{"uid":%q,"resourceVersion":%q},"spec":{"resources":{"requests":{"storage":%q}}}}`,
		pvc.UID, pvc.ResourceVersion, pvc.Spec.Resources.Requests.Storage())
	if err := p.client.Patch(ctx, pvc.DeepCopy(), client.RawPatch(types.MergePatchType, []byte(patch))); err != nil {
		return fmt.Errorf("growing PVC %s to %s: %w", pvc.Name, pvc.Spec.Resources.Requests.Storage(), err)
	}
	return nil
}

// NoteFilled removes, from the PVC that was read, the annotation that says its index's data is still elsewhere.
func (p *Pods) NoteFilled(ctx context.Context, pvc *corev1.PersistentVolumeClaim) error {
	next := pvc.DeepCopy()
	delete(next.Annotations, v1alpha1.AnnotationFilling)
	if err := p.client.Patch(ctx, next, client.MergeFromWithOptions(pvc, client.MergeFromWithOptimisticLock{})); err != nil {
		return fmt.Errorf("noting on PVC %s that it has its index's data: %w", pvc.Name, err)
	}
	return nil
}

// DeletePVC is Delete for a PVC.
func (p *Pods) DeletePVC(ctx context.Context, pvc *corev1.PersistentVolumeClaim) error {
	return Delete(ctx, p.client, "PVC", pvc)
}

// Delete removes exactly the object that was read. After a nil error, NotFound included, it is terminating or gone.
func Delete(ctx context.Context, c client.Writer, kind string, o client.Object, options ...client.DeleteOption) error {
	if err := c.Delete(ctx, o, append(options, Exactly(o))...); client.IgnoreNotFound(err) != nil {
		return fmt.Errorf("deleting %s %s: %w", kind, o.GetName(), err)
	}
	return nil
}

// Exactly makes a delete fail unless the object has the UID and resourceVersion that were read.
func Exactly(o client.Object) client.Preconditions {
	return client.Preconditions{UID: new(o.GetUID()), ResourceVersion: new(o.GetResourceVersion())}
}

// StatefulPods makes the changes to a StatefulPod's spec, which holds what is approved.
type StatefulPods struct {
	client client.Client
}

// NewStatefulPods returns a StatefulPods that writes through the client.
func NewStatefulPods(c client.Client) *StatefulPods { return &StatefulPods{client: c} }

// Create creates a StatefulPod with its first grant. After a nil error it is stored as answered, in pod.
func (i *StatefulPods) Create(ctx context.Context, pod *v1alpha1.StatefulPod) error {
	if err := i.client.Create(ctx, pod); err != nil {
		return fmt.Errorf("creating StatefulPod %s: %w", pod.Name, err)
	}
	return nil
}

// Update stores what is approved, if the StatefulPod is still the one that was read. A conflict means that nothing was
// stored.
func (i *StatefulPods) Update(ctx context.Context, pod *v1alpha1.StatefulPod) error {
	Untrack(pod)
	if err := i.client.Update(ctx, pod); err != nil {
		return fmt.Errorf("updating StatefulPod %s: %w", pod.Name, err)
	}
	return nil
}

// Delete removes exactly the StatefulPod that was read. After a nil error, NotFound included, it is gone.
func (i *StatefulPods) Delete(ctx context.Context, pod *v1alpha1.StatefulPod) error {
	return Delete(ctx, i.client, "StatefulPod", pod, client.PropagationPolicy(metav1.DeletePropagationBackground))
}
