package takeover

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/model/spodstate"
)

// pvcRename gives a PV to a PVC of another name. The PV's claimRef goes straight from one PVC to the other, and the old PVC is
// deleted afterwards. So the PV is never Released, and its reclaim policy never applies.
type pvcRename struct {
	name string
	// from is the old PVC, and to is the PVC that has the new name now. Each is nil if there is none.
	from, to *corev1.PersistentVolumeClaim
}

func newPVCRename(v *view, from, to string) pvcRename {
	return pvcRename{name: to, from: findByName(v.pvcs.Items, from), to: findByName(v.pvcs.Items, to)}
}

// pvcRenames returns a rename for each of the pod's PVCs whose name a StatefulSet would not use.
func pvcRenames(v *view, s *v1alpha1.StatefulPod) (renames []pvcRename) {
	for _, t := range v.set.Spec.VolumeClaimTemplates {
		from := spodstate.PVCName(s, t.Name)
		to := v1alpha1.ClaimName(t.Name, originalName(v, s))
		if from != to {
			renames = append(renames, newPVCRename(v, from, to))
		}
	}
	return renames
}

func (r pvcRename) lacksVolume() bool { return r.from == nil || r.from.Spec.VolumeName == "" }

// isNameTaken reports whether another PVC has the new name. That is usually the one that the index had before its first swap.
func (r pvcRename) isNameTaken() bool {
	return r.to != nil && r.to.Spec.VolumeName != r.from.Spec.VolumeName
}

func (r pvcRename) isDone() bool { return isBound(r.to) && !r.isNameTaken() }

// isPending reports whether the new PVC exists, and waits for the PV.
func (r pvcRename) isPending() bool {
	isCreated := r.to != nil && r.to.DeletionTimestamp == nil && !r.lacksVolume() && !r.isNameTaken()
	return isCreated && !isBound(r.to)
}

// discardWrite deletes the pending PVC, unless its PV has begun to move. Only the PV shows that at once.
func (r pvcRename) discardWrite() write {
	discard := deleteWrite(r.to)
	return write{discard.what, func(ctx context.Context, c client.Client) error {
		pv := &corev1.PersistentVolume{}
		if err := c.Get(ctx, client.ObjectKey{Name: r.from.Spec.VolumeName}, pv); client.IgnoreNotFound(err) != nil {
			return err
		}
		if ref := pv.Spec.ClaimRef; ref != nil && ref.Name == r.name {
			return nil
		}
		return discard.do(ctx, c)
	}}
}

func isBound(c *corev1.PersistentVolumeClaim) bool {
	return c != nil && c.Status.Phase == corev1.ClaimBound
}

// keptName is the name under which a PVC that was in the way keeps its data.
func keptName(c *corev1.PersistentVolumeClaim) string {
	return fmt.Sprintf("%s-old-%.8s", c.Name, c.UID)
}

func checkPVCRename(v *view, rename pvcRename, r *report) {
	if rename.from == nil {
		return // checkPod reports that
	}
	if rename.lacksVolume() {
		r.addRefusal("PVC %s has no volume yet; wait until it is bound", rename.from.Name)
		return
	}
	if rename.isNameTaken() && isBound(rename.to) && rename.to.DeletionTimestamp == nil {
		r.addNote("PVC %s is in the way, and keeps its data as %s. Delete that when you no longer need it.", rename.name, keptName(rename.to))
	}
	for i := range v.otherPods {
		for _, pvc := range []string{rename.from.Name, rename.name} {
			if pod := &v.otherPods[i]; mountsPVC(pod, pvc) {
				r.addRefusal("pod %s uses PVC %s, which has to be renamed; delete that pod", pod.Name, pvc)
			}
		}
	}
}

func mountsPVC(pod *corev1.Pod, pvc string) bool {
	return slices.ContainsFunc(pod.Spec.Volumes, func(v corev1.Volume) bool {
		return v.PersistentVolumeClaim != nil && v.PersistentVolumeClaim.ClaimName == pvc
	})
}

// createRenamedPVCs returns the next step that creates the new PVCs, or the zero step if all exist. They stay Pending, so the
// pod may still run.
func createRenamedPVCs(v *view, renames []pvcRename) step {
	for _, rename := range renames {
		switch {
		case rename.to == nil:
			return step{writes: []write{createWrite(rename.newPVC())}}
		case rename.to.DeletionTimestamp != nil:
			return step{waitsFor: "Kubernetes to delete PVC " + rename.name}
		case rename.isNameTaken():
			return freePVCName(v, rename.to)
		}
	}
	return step{}
}

// freePVCName returns the next step that renames a PVC which is in the way. Unless that is Bound, deleting it releases no PV.
func freePVCName(v *view, c *corev1.PersistentVolumeClaim) step {
	rename := newPVCRename(v, c.Name, keptName(c))
	switch {
	case !isBound(c) || rename.isDone():
		return step{writes: []write{deleteWrite(c)}}
	case rename.to == nil:
		return step{writes: []write{createWrite(rename.newPVC())}}
	}
	return rename.bindStep()
}

// bindRenamedPVCs returns the next step that gives the PVs of an index without a running pod to its new PVCs, or the zero step if they
// have them.
func bindRenamedPVCs(v *view, index int32, renames []pvcRename) step {
	if writes := retireOtherPVCs(v, index, renames); len(writes) > 0 {
		return step{writes: writes}
	}
	for _, rename := range renames {
		// This write also makes the PV controller read the PVC again, which it would otherwise do only every 15 seconds.
		label := patchWrites(rename.to, func(c *corev1.PersistentVolumeClaim) {
			c.Labels = mergeMaps(c.Labels, identityLabels(v.set, index))
		})
		if !rename.isDone() || len(label) > 0 {
			next := rename.bindStep()
			next.writes = append(next.writes, label...)
			return next
		}
	}
	return step{}
}

// retireOtherPVCs returns the writes that take the replacement number from the PVCs of the index's other swaps. The renamed PVCs get
// the number 0, so those would pass for newer.
func retireOtherPVCs(v *view, index int32, renames []pvcRename) (writes []write) {
	for _, c := range pvcsOfSet(v) {
		of, incarnation, ok := v1alpha1.IdentityOf(c.Labels)
		isRenamed := slices.ContainsFunc(renames, func(r pvcRename) bool { return r.from.Name == c.Name })
		if ok && of == index && incarnation > 0 && !isRenamed {
			writes = append(writes, patchWrites(&c, func(c *corev1.PersistentVolumeClaim) { delete(c.Labels, v1alpha1.LabelIncarnation) })...)
		}
	}
	return writes
}

func pvcsOfSet(v *view) []corev1.PersistentVolumeClaim {
	return slices.DeleteFunc(slices.Clone(v.pvcs.Items), func(c corev1.PersistentVolumeClaim) bool { return c.Labels[v1alpha1.LabelSet] != v.name })
}

// newPVC returns the PVC of the new name. It names the PV, so no provisioner creates an empty one for it.
func (r pvcRename) newPVC() *corev1.PersistentVolumeClaim {
	annotations := withoutReservedKeys(r.from.Annotations)
	// With pv.kubernetes.io/bind-completed, the PV controller would call the PVC Lost (syncBoundClaim).
	maps.DeleteFunc(annotations, func(key, _ string) bool { return strings.HasPrefix(key, "pv.kubernetes.io/") })
	c := &corev1.PersistentVolumeClaim{
		ObjectMeta: metav1.ObjectMeta{Namespace: r.from.Namespace, Name: r.name, Labels: withoutReservedKeys(r.from.Labels), Annotations: annotations},
		Spec:       *r.from.Spec.DeepCopy(),
	}
	c.Spec.DataSource = nil
	c.Spec.DataSourceRef = nil
	return c
}

// bindStep reserves the PV for the new PVC, by a claimRef without a UID (Kubernetes' manual: Reserving a PersistentVolume).
func (r pvcRename) bindStep() step {
	reserve := func(ctx context.Context, c client.Client) error {
		pv := &corev1.PersistentVolume{}
		if err := c.Get(ctx, client.ObjectKey{Name: r.from.Spec.VolumeName}, pv); err != nil {
			return err
		}
		ref := pv.Spec.ClaimRef
		switch {
		case ref != nil && ref.Namespace == r.from.Namespace && ref.Name == r.name:
			return nil
		case ref == nil || ref.UID != r.from.UID:
			return fmt.Errorf("it no longer belongs to PVC %s; check its spec.claimRef", r.from.Name)
		}
		next := pv.DeepCopy()
		next.Spec.ClaimRef = &corev1.ObjectReference{APIVersion: ref.APIVersion, Kind: ref.Kind, Namespace: ref.Namespace, Name: r.name}
		return c.Patch(ctx, next, client.MergeFromWithOptions(pv, client.MergeFromWithOptimisticLock{}))
	}
	return step{writes: []write{{"patch PersistentVolume " + r.from.Spec.VolumeName, reserve}}, waitsFor: "Kubernetes to bind PVC " + r.name}
}

// deleteReplacedPVCs returns the writes that delete those PVCs of the old Pod whose PVs the renamed StatefulPod has.
func deleteReplacedPVCs(v *view, old *corev1.Pod, renamed *v1alpha1.StatefulPod) (writes []write) {
	for _, volume := range old.Spec.Volumes {
		if volume.PersistentVolumeClaim == nil {
			continue
		}
		rename := newPVCRename(v, volume.PersistentVolumeClaim.ClaimName, v1alpha1.ClaimName(volume.Name, renamed.Name))
		isReplaced := !rename.lacksVolume() && rename.from.Name != rename.name && rename.isDone()
		if isReplaced && rename.from.DeletionTimestamp == nil {
			writes = append(writes, deleteWrite(rename.from))
		}
	}
	return writes
}
