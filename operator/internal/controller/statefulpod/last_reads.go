package statefulpod

import (
	"context"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/kube"
	"assent.dev/assent/operator/internal/plan/guard"
)

// lastReads makes the reads of the last check before a delete. It lasts for that one check, and so may hold its context.
type lastReads struct {
	ctx  context.Context
	c    *Controller
	spod *v1alpha1.StatefulPod
}

// Set returns the set that owns the StatefulPod.
func (l lastReads) Set() (*v1alpha1.LiStatefulSet, error) {
	return l.c.ownerOf(l.ctx, l.c.deps.Live, l.spod)
}

// Workload returns the stand-in's workload, with its owners. It reads the kind that the stand-in names as its owner.
func (l lastReads) Workload(standIn *v1alpha1.LiStatefulSet) (*guard.Workload, error) {
	owner := metav1.GetControllerOf(standIn)
	kind := schema.FromAPIVersionAndKind(owner.APIVersion, owner.Kind)
	w, err := l.c.deps.Targets.Workload(l.ctx, l.c.deps.Live, client.ObjectKeyFromObject(standIn), standIn, kind)
	if err != nil {
		return nil, err
	}
	return w, l.c.deps.Targets.ReadOwners(l.ctx, w, standIn)
}

// PVC returns the named PVC of the StatefulPod's namespace, or nil if it does not exist.
func (l lastReads) PVC(name string) (*corev1.PersistentVolumeClaim, error) {
	pvc := &corev1.PersistentVolumeClaim{}
	found, err := kube.Get(l.ctx, l.c.deps.Live, types.NamespacedName{Namespace: l.spod.Namespace, Name: name}, pvc)
	if !found {
		return nil, err
	}
	return pvc, nil
}
