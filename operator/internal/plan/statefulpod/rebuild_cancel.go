package statefulpod

import (
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"

	"assent.dev/assent/operator/api/v1alpha1"
)

// The way back reserves each old PV for its PVC's name, and lets the StatefulSet controller recreate the PVC. Kubernetes binds a
// PV whose claimRef has that name and no UID before any other, whatever its class is (FindMatchingVolume, syncUnboundClaim).

// cancelMark is the value of AnnotationAbandoned on an old PVC that must stay.
func (r *rebuilder) cancelMark() string { return "canceled/" + r.spec.ID }

// cancel plans the next write of the way back.
func (r *rebuilder) cancel() {
	intact, terminating := r.oldClaims()
	// A late delete would otherwise hit a PVC whose PV has the policy Delete again.
	if r.spec.Started && r.abandonDeletes(intact, r.cancelMark()) {
		return
	}
	if len(intact) < len(r.status.OldVolumes) && r.givesUpWayBack() {
		return
	}
	if r.podKeeps(terminating) && Ready(r.Pod) {
		// The member still serves from its old volumes, so its restart needs an approval like any other.
		r.enter(v1alpha1.RebuildInterrupted)
		r.deleteUnderGrant(nil)
		return
	}
	r.enter(v1alpha1.RebuildRestoring)
	r.status.PodUID = ""
	wake(r.plan, rebuildRetry)
	for _, planned := range []func() bool{r.reserveOldVolume, r.bindUnboundClaim, r.discardNewClaim, r.clearPod, r.awaitBinding, r.markOldVolume, r.restorePolicy} {
		if planned() {
			return
		}
	}
	r.enter(v1alpha1.RebuildCanceled)
}

// toRestore returns the volumes whose PVC is deleted, and that had a PV.
func (r *rebuilder) toRestore() []v1alpha1.OldVolume {
	return slices.DeleteFunc(slices.Clone(r.status.OldVolumes), func(old v1alpha1.OldVolume) bool {
		claim := r.oldClaim(old)
		return old.Volume == "" || (claim != nil && claim.DeletionTimestamp == nil)
	})
}

// isBack reports whether a PVC that stays has the old PV again.
func (r *rebuilder) isBack(old v1alpha1.OldVolume) bool {
	claim, volume := r.claimNamed(old.Claim), r.Volumes[old.Volume]
	if claim == nil || volume == nil || claim.DeletionTimestamp != nil || claim.Spec.VolumeName != old.Volume {
		return false
	}
	// A provisioner deletes a PV whose phase is still Released as soon as its policy is Delete.
	return isBoundTo(volume, claim) && volume.Status.Phase == corev1.VolumeBound && claim.Status.Phase == corev1.ClaimBound
}

// givesUpWayBack ends the rebuild if an old PV cannot be bound again. No new PVC is deleted for that.
func (r *rebuilder) givesUpWayBack() bool {
	for _, old := range r.toRestore() {
		volume := r.Volumes[old.Volume]
		switch {
		case r.isBack(old):
			continue
		case volume == nil || volume.DeletionTimestamp != nil:
			r.giveUp("PV %s of PVC %s was deleted, so the old volumes are not bound again", old.Volume, old.Claim)
		case !r.hasMarked(volume) || !r.namesClaim(volume, old.Claim):
			r.giveUp("somebody has changed PV %s of PVC %s, so the old volumes are not bound again", old.Volume, old.Claim)
		case !hasModes(volume, r.templateOf(old.Claim)):
			r.giveUp("PV %s lacks the access mode or volume mode of the template, so it stays with Retain; bind it to PVC %s yourself", old.Volume, old.Claim)
		default:
			continue
		}
		return true
	}
	return false
}

func (r *rebuilder) namesClaim(volume *corev1.PersistentVolume, claim string) bool {
	ref := volume.Spec.ClaimRef
	return ref != nil && ref.Namespace == r.StatefulPod.Namespace && ref.Name == claim
}

func (r *rebuilder) templateOf(claim string) *corev1.PersistentVolumeClaimSpec {
	at := slices.Index(ClaimNames(r.StatefulPod), claim)
	return &r.StatefulPod.Spec.Claims[at].Spec
}

func hasModes(volume *corev1.PersistentVolume, wanted *corev1.PersistentVolumeClaimSpec) bool {
	lacks := func(mode corev1.PersistentVolumeAccessMode) bool {
		return !slices.Contains(volume.Spec.AccessModes, mode)
	}
	sameMode := ptr.Deref(volume.Spec.VolumeMode, corev1.PersistentVolumeFilesystem) == ptr.Deref(wanted.VolumeMode, corev1.PersistentVolumeFilesystem)
	return sameMode && !slices.ContainsFunc(wanted.AccessModes, lacks)
}

// reserveOldVolume comes first, so that no further PVC of that name gets an empty volume.
func (r *rebuilder) reserveOldVolume() bool {
	for _, old := range r.toRestore() {
		claim, volume := r.claimNamed(old.Claim), r.Volumes[old.Volume]
		isBeingBound := claim != nil && claim.DeletionTimestamp == nil && isBoundTo(volume, claim)
		if volume.Spec.ClaimRef.UID == "" || isBeingBound {
			continue
		}
		next := r.retained(volume)
		next.Spec.ClaimRef.UID, next.Spec.ClaimRef.ResourceVersion = "", ""
		// Kubernetes skips even a reserved PV that is smaller than the PVC. restorePolicy writes the true size back.
		if wanted := r.templateOf(old.Claim).Resources.Requests.Storage(); wanted.Cmp(*volume.Spec.Capacity.Storage()) > 0 {
			next.Spec.Capacity = corev1.ResourceList{corev1.ResourceStorage: *wanted}
		}
		r.changeVolume(volume, next)
		return true
	}
	return false
}

// bindUnboundClaim names the old PV in a new PVC that has none yet, so that PVC need not be deleted.
func (r *rebuilder) bindUnboundClaim() bool {
	for _, old := range r.toRestore() {
		claim := r.claimNamed(old.Claim)
		if claim == nil || claim.DeletionTimestamp != nil || claim.Spec.VolumeName != "" {
			continue
		}
		next := claim.DeepCopy()
		next.Spec.VolumeName = old.Volume
		r.plan.Verb, r.plan.From, r.plan.To = ChangeClaim, claim, next
		return true
	}
	return false
}

// discardNewClaim deletes a PVC that has another volume. That PV is retained first, since the member may have written to it.
func (r *rebuilder) discardNewClaim() bool {
	for _, old := range r.toRestore() {
		claim := r.claimNamed(old.Claim)
		if claim == nil || claim.DeletionTimestamp != nil || claim.Spec.VolumeName == old.Volume {
			continue
		}
		volume := r.Volumes[claim.Spec.VolumeName]
		hasVolume := volume != nil && isBoundTo(volume, claim)
		switch {
		case hasVolume && !slices.Contains(r.status.KeptVolumes, volume.Name):
			r.status.KeptVolumes = append(r.status.KeptVolumes, volume.Name)
		case hasVolume && !r.retains(volume):
			r.changeVolume(volume, r.retained(volume))
		default:
			r.plan.Verb, r.plan.Claims = DiscardClaims, []*corev1.PersistentVolumeClaim{claim}
		}
		return true
	}
	return false
}

// clearPod deletes a Pod that keeps a deleted PVC, or lacks one.
func (r *rebuilder) clearPod() bool {
	var terminating []*corev1.PersistentVolumeClaim
	for _, old := range r.status.OldVolumes {
		if claim := r.claimNamed(old.Claim); claim != nil && claim.DeletionTimestamp != nil {
			terminating = append(terminating, claim)
		}
	}
	if !r.podKeeps(terminating) && !r.podLacksClaim() {
		return false
	}
	r.plan.Verb = ClearPod
	return true
}

func (r *rebuilder) awaitBinding() bool {
	return slices.ContainsFunc(r.toRestore(), func(old v1alpha1.OldVolume) bool { return !r.isBack(old) })
}

// markOldVolume notes on a PVC that its class or size is not that of its PV, so that `rebuild --all` still finds it.
func (r *rebuilder) markOldVolume() bool {
	for _, old := range r.toRestore() {
		claim := r.claimNamed(old.Claim)
		isAsBefore := ptr.Deref(claim.Spec.StorageClassName, "") == old.StorageClass && claim.Spec.Resources.Requests.Storage().Equal(old.Request)
		if isAsBefore || claim.Annotations[v1alpha1.AnnotationOldVolume] == old.Volume {
			continue
		}
		next := claim.DeepCopy()
		metav1.SetMetaDataAnnotation(&next.ObjectMeta, v1alpha1.AnnotationOldVolume, old.Volume)
		r.plan.Verb, r.plan.From, r.plan.To = ChangeClaim, claim, next
		return true
	}
	return false
}

// restorePolicy ends the Retain of an old PV that is bound to a PVC that stays.
func (r *rebuilder) restorePolicy() bool {
	for _, old := range r.status.OldVolumes {
		claim, volume := r.claimNamed(old.Claim), r.Volumes[old.Volume]
		if !r.hasMarked(volume) || claim == nil || !isBoundTo(volume, claim) {
			continue
		}
		next := withFormerPolicy(volume)
		if r.oldClaim(old) == nil && r.templateOf(old.Claim).Resources.Requests.Storage().Cmp(old.Capacity) > 0 {
			next.Spec.Capacity = corev1.ResourceList{corev1.ResourceStorage: old.Capacity}
		}
		r.changeVolume(volume, next)
		return true
	}
	return false
}
