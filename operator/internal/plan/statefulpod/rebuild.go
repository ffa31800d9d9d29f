package statefulpod

import (
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"

	"assent.dev/assent/operator/api/v1alpha1"
)

// A rebuild is planned from live reads alone, one write at a time:
//
//	store the old PVCs' UIDs -> retain their PVs -> delete the PVCs, then the Pod -> give the PVs their reclaim policy back
//
// The PVCs go before the Pod, which keeps them until it is gone. The other way round, the StatefulSet controller could start a Pod on
// the old volumes, or on some of them. rebuild_cancel.go has the way back.

// rebuildRetry is when to read a rebuild's objects again. No watch tells of PVs, or of new PVCs before they have our labels.
const rebuildRetry = time.Second

// RebuildPhase returns the phase of the StatefulPod's last rebuild. It is empty if there was none.
func RebuildPhase(spod *v1alpha1.StatefulPod) v1alpha1.RebuildPhase {
	if spod == nil || spod.Spec.Rebuild == nil {
		return ""
	}
	return RebuildStatus(spod).Phase
}

// RebuildStatus returns the status of the rebuild in the spec, which must exist.
func RebuildStatus(spod *v1alpha1.StatefulPod) v1alpha1.RebuildStatus {
	if status := spod.Status.Rebuild; status != nil && status.ID == spod.Spec.Rebuild.ID {
		return *status
	}
	return v1alpha1.RebuildStatus{ID: spod.Spec.Rebuild.ID, Phase: v1alpha1.RebuildPreparing}
}

// ActiveRebuild returns the StatefulPod's rebuild unless that has ended. The StatefulPod may be nil.
func ActiveRebuild(spod *v1alpha1.StatefulPod) *v1alpha1.Rebuild {
	phase := RebuildPhase(spod)
	if phase == "" || phase == v1alpha1.RebuildCompleted || phase == v1alpha1.RebuildCanceled {
		return nil
	}
	return spod.Spec.Rebuild
}

// HasRebuildGrant reports whether the StatefulPod has an open grant that belongs to a rebuild.
func HasRebuildGrant(spod *v1alpha1.StatefulPod) bool {
	return Open(spod) && spod.Spec.Grant.Rebuild != ""
}

// RebuildVolumeNames returns the PVs that the plan of a rebuild needs in Input.Volumes.
func RebuildVolumeNames(in Input) (names []string) {
	for _, old := range RebuildStatus(in.StatefulPod).OldVolumes {
		names = append(names, old.Volume)
	}
	for i := range in.Claims {
		names = append(names, in.Claims[i].Spec.VolumeName)
	}
	slices.Sort(names)
	return slices.DeleteFunc(slices.Compact(names), func(name string) bool { return name == "" })
}

// rebuilder plans one write of an active rebuild.
type rebuilder struct {
	Input
	plan   *Plan
	spec   *v1alpha1.Rebuild
	status *v1alpha1.RebuildStatus
}

// planRebuild plans a write only while the stored status is current. So the old volumes are on record before they change.
func planRebuild(in Input, p *Plan) {
	stored := RebuildStatus(in.StatefulPod)
	if in.VolumesRefused != "" {
		stored.Problem = in.VolumesRefused
	}
	r := rebuilder{Input: in, plan: p, spec: in.StatefulPod.Spec.Rebuild, status: stored.DeepCopy()}
	p.Rebuild = r.status
	switch {
	case r.spec.Canceled && len(stored.OldVolumes) == 0:
		r.status.Phase, r.status.Problem = v1alpha1.RebuildCanceled, ""
	case in.Volumes == nil:
		wake(p, nodeRetry)
	case r.spec.Canceled:
		r.cancel()
	case r.spec.CaughtUp != "":
		r.releaseOldVolumes()
	case len(stored.OldVolumes) == 0:
		r.noteOldVolumes()
	default:
		r.replaceVolumes()
	}
	if in.VolumesRefused != "" || !equality.Semantic.DeepEqual(*r.status, stored) {
		*p = Plan{Rebuild: r.status, Wake: p.Wake}
	}
}

// enter sets the phase. A problem of the last one is over then.
func (r *rebuilder) enter(phase v1alpha1.RebuildPhase) {
	if r.status.Phase != phase {
		r.status.Phase, r.status.Problem = phase, ""
	}
}

// giveUp ends the rebuild, and leaves all volumes as they are.
func (r *rebuilder) giveUp(format string, args ...any) {
	r.status.Phase, r.status.Problem = v1alpha1.RebuildCanceled, fmt.Sprintf(format, args...)
}

func (r *rebuilder) claimNamed(name string) *corev1.PersistentVolumeClaim {
	at := slices.IndexFunc(r.Claims, func(c corev1.PersistentVolumeClaim) bool { return c.Name == name })
	if at < 0 {
		return nil
	}
	return &r.Claims[at]
}

// oldClaim returns nil once the old PVC is gone, whatever has its name then.
func (r *rebuilder) oldClaim(old v1alpha1.OldVolume) *corev1.PersistentVolumeClaim {
	claim := r.claimNamed(old.Claim)
	if claim == nil || string(claim.UID) != old.ClaimUID {
		return nil
	}
	return claim
}

// oldClaims returns the old PVCs that are not deleted, and those that are terminating.
func (r *rebuilder) oldClaims() (intact, terminating []*corev1.PersistentVolumeClaim) {
	for _, old := range r.status.OldVolumes {
		claim := r.oldClaim(old)
		switch {
		case claim == nil:
		case claim.DeletionTimestamp == nil:
			intact = append(intact, claim)
		default:
			terminating = append(terminating, claim)
		}
	}
	return intact, terminating
}

// podKeeps reports whether a Pod that nobody has deleted keeps one of the PVCs. Kubernetes' PVC protection ignores a Pod
// without a node (podUsesPVCForDeletion).
func (r *rebuilder) podKeeps(claims []*corev1.PersistentVolumeClaim) bool {
	if r.Pod == nil || r.Pod.Spec.NodeName == "" || r.Pod.DeletionTimestamp != nil {
		return false
	}
	return slices.ContainsFunc(claims, func(c *corev1.PersistentVolumeClaim) bool { return uses(r.Pod, c.Name) })
}

// noteOldVolumes fixes the PVCs that this rebuild may delete.
func (r *rebuilder) noteOldVolumes() {
	var all []v1alpha1.OldVolume
	for i := range r.Claims {
		claim := &r.Claims[i]
		isRequested := len(r.spec.ClaimUIDs) == 0 || slices.Contains(r.spec.ClaimUIDs, string(claim.UID))
		switch {
		case !isRequested:
			r.giveUp("PVC %s was created after the request, so nothing is deleted now; ask again only if that PVC is to go too. "+
				"A PV that an earlier rebuild has kept has the annotation %s", claim.Name, v1alpha1.AnnotationRetainedFor)
			return
		case claim.DeletionTimestamp != nil:
			r.giveUp("PVC %s is being deleted already; delete pod %s, and it starts with a new one", claim.Name, r.StatefulPod.Name)
			return
		case ofAnother(r.StatefulPod, claim) != "":
			r.giveUp("PVC %s is that of pod %s of another set, so nothing is deleted", claim.Name, ofAnother(r.StatefulPod, claim))
			return
		}
		all = append(all, r.describe(claim))
	}
	if len(all) == 0 {
		r.giveUp("pod %s has no PVC from a volumeClaimTemplate", r.StatefulPod.Name)
		return
	}
	r.status.OldVolumes, r.status.Problem = all, ""
}

func (r *rebuilder) describe(claim *corev1.PersistentVolumeClaim) v1alpha1.OldVolume {
	old := v1alpha1.OldVolume{
		Claim: claim.Name, ClaimUID: string(claim.UID), StorageClass: ptr.Deref(claim.Spec.StorageClassName, ""), Request: *claim.Spec.Resources.Requests.Storage(),
	}
	volume := r.Volumes[claim.Spec.VolumeName]
	if volume != nil && claim.Status.Phase != corev1.ClaimLost {
		old.Volume, old.Capacity = volume.Name, *volume.Spec.Capacity.Storage()
	}
	return old
}

// replaceVolumes goes forward until the old PVCs are gone.
func (r *rebuilder) replaceVolumes() {
	for i, old := range r.status.OldVolumes {
		// It may have got its PV, or have grown, since it was noted.
		if claim := r.oldClaim(old); claim != nil && claim.DeletionTimestamp == nil {
			r.status.OldVolumes[i] = r.describe(claim)
		}
	}
	intact, terminating := r.oldClaims()
	untouched := len(intact) == len(r.status.OldVolumes)
	retained := r.retainOldVolumes()
	switch {
	case untouched && !retained:
		r.enter(v1alpha1.RebuildPreparing)
	case untouched:
		r.enter(v1alpha1.RebuildPrepared)
	case len(intact) > 0 || r.podKeeps(terminating):
		r.enter(v1alpha1.RebuildInterrupted)
	case len(terminating) > 0:
		r.enter(v1alpha1.RebuildReplacing)
		wake(r.plan, rebuildRetry)
		return
	default:
		r.enter(v1alpha1.RebuildCatchingUp)
		r.awaitNewPod()
		return
	}
	if retained {
		r.status.Problem = ""
		r.deleteUnderGrant(intact)
	}
}

// retainOldVolumes reports whether no PV would go with an old PVC. Otherwise it plans the next patch.
func (r *rebuilder) retainOldVolumes() bool {
	for _, old := range r.status.OldVolumes {
		claim, volume := r.oldClaim(old), r.Volumes[old.Volume]
		switch {
		case claim == nil || volume == nil:
		case !isBoundTo(volume, claim):
			// Anybody can write a PV's name into a PVC. Only the PV's own claimRef proves that it is this team's.
			r.status.Problem = fmt.Sprintf("PV %s is not bound to PVC %s, which names it; wait for the binding, or delete the PVC yourself", volume.Name, claim.Name)
			wake(r.plan, nodeRetry)
			return false
		case !r.retains(volume):
			r.changeVolume(volume, r.retained(volume))
			return false
		}
	}
	return true
}

func isBoundTo(volume *corev1.PersistentVolume, claim *corev1.PersistentVolumeClaim) bool {
	return volume.Spec.ClaimRef != nil && volume.Spec.ClaimRef.UID == claim.UID
}

// hasMarked reports whether this very rebuild has noted the PV's reclaim policy. A former leader that still works on an earlier
// rebuild can so not undo this one's Retain.
func (r *rebuilder) hasMarked(volume *corev1.PersistentVolume) bool {
	return volume != nil && volume.Annotations[v1alpha1.AnnotationRetainedFor] == r.spec.ID
}

func (r *rebuilder) retains(volume *corev1.PersistentVolume) bool {
	return r.hasMarked(volume) && volume.Spec.PersistentVolumeReclaimPolicy == corev1.PersistentVolumeReclaimRetain
}

// retained returns the PV with the policy Retain. The same write notes the former policy, so no crash can lose it.
func (r *rebuilder) retained(volume *corev1.PersistentVolume) *corev1.PersistentVolume {
	next := volume.DeepCopy()
	policy := volume.Spec.PersistentVolumeReclaimPolicy
	// An earlier rebuild may have ended with its guard, and have left Retain behind.
	isNoted := policy == corev1.PersistentVolumeReclaimRetain && metav1.HasAnnotation(volume.ObjectMeta, v1alpha1.AnnotationReclaimPolicy)
	if !isNoted {
		metav1.SetMetaDataAnnotation(&next.ObjectMeta, v1alpha1.AnnotationReclaimPolicy, string(policy))
	}
	metav1.SetMetaDataAnnotation(&next.ObjectMeta, v1alpha1.AnnotationRetainedFor, r.spec.ID)
	next.Spec.PersistentVolumeReclaimPolicy = corev1.PersistentVolumeReclaimRetain
	return next
}

// withFormerPolicy returns the PV as it was before the rebuild.
func withFormerPolicy(volume *corev1.PersistentVolume) *corev1.PersistentVolume {
	next := volume.DeepCopy()
	if former := volume.Annotations[v1alpha1.AnnotationReclaimPolicy]; former != "" {
		next.Spec.PersistentVolumeReclaimPolicy = corev1.PersistentVolumeReclaimPolicy(former)
	}
	delete(next.Annotations, v1alpha1.AnnotationReclaimPolicy)
	delete(next.Annotations, v1alpha1.AnnotationRetainedFor)
	return next
}

func (r *rebuilder) changeVolume(from, to *corev1.PersistentVolume) {
	r.plan.Verb, r.plan.From, r.plan.To = ChangeVolume, from, to
}

// deleteUnderGrant deletes the PVCs and the Pod while the approval lasts. Afterwards it has the grant taken back, so that the
// policy is asked again.
func (r *rebuilder) deleteUnderGrant(claims []*corev1.PersistentVolumeClaim) {
	g := inHand(r.StatefulPod)
	if g == nil || g.Rebuild != r.spec.ID || r.StatefulPod.Status.Impossible == g.Decision {
		return
	}
	wasCanceled := func(c *corev1.PersistentVolumeClaim) bool {
		return c.Annotations[v1alpha1.AnnotationAbandoned] == r.cancelMark()
	}
	if slices.ContainsFunc(claims, wasCanceled) {
		return // the StatefulPod was read before the rebuild was canceled
	}
	isEvaluatedPod := r.Pod != nil && string(r.Pod.UID) == g.PodUID
	switch {
	case isEvaluatedPod && r.Pod.DeletionTimestamp == nil:
		if under(r.Input, r.plan, DeleteClaimsAndPod) {
			r.plan.Claims = claims
		} else if r.plan.Verb == Abandon {
			r.abandonDeletes(claims, g.Decision)
		}
	case isEvaluatedPod && usable(r.Input): // a Pod on a dead node terminates for as long as nobody declares the node lost
		r.plan.Verb, r.plan.Decision, r.plan.Claims = DeleteClaimsAndPod, g.Decision, claims
	case !r.abandonDeletes(claims, g.Decision):
		r.plan.Impossible = fmt.Sprintf("decision %s was not acted on in time; the rebuild is asked about again", g.Decision)
	}
}

// abandonDeletes makes late deletes of the PVCs fail their precondition. It returns false if all are marked already.
func (r *rebuilder) abandonDeletes(claims []*corev1.PersistentVolumeClaim, mark string) bool {
	isMarked := func(c *corev1.PersistentVolumeClaim) bool { return c.Annotations[v1alpha1.AnnotationAbandoned] == mark }
	left := slices.DeleteFunc(slices.Clone(claims), isMarked)
	if len(left) == 0 {
		return false
	}
	r.plan.Verb, r.plan.Decision, r.plan.Claims = AbandonClaimDeletion, mark, left
	return true
}

// awaitNewPod notes the Pod that runs on the new volumes. Only that Pod can have caught up.
func (r *rebuilder) awaitNewPod() {
	r.status.PodUID = ""
	switch {
	case r.podLacksClaim():
		r.plan.Verb = ClearPod
	case r.Pod != nil && r.Pod.Spec.NodeName != "" && r.Pod.DeletionTimestamp == nil:
		r.status.PodUID = string(r.Pod.UID)
	default:
		wake(r.plan, waitRetry)
	}
}

// podLacksClaim reports whether a Pod without a node waits for a PVC that is gone. The StatefulSet controller recreates that PVC
// only in its next sync, and watches no PVCs. Deleting the Pod, which has never run, causes that sync.
func (r *rebuilder) podLacksClaim() bool {
	if r.Pod == nil || !pending(r.Pod) {
		return false
	}
	isMissing := func(old v1alpha1.OldVolume) bool { return r.claimNamed(old.Claim) == nil && uses(r.Pod, old.Claim) }
	return slices.ContainsFunc(r.status.OldVolumes, isMissing)
}

// releaseOldVolumes gives each old PV its reclaim policy back, unless somebody has given it to another PVC.
func (r *rebuilder) releaseOldVolumes() {
	for _, old := range r.status.OldVolumes {
		volume := r.Volumes[old.Volume]
		if r.hasMarked(volume) && volume.Spec.ClaimRef != nil && string(volume.Spec.ClaimRef.UID) == old.ClaimUID {
			r.changeVolume(volume, withFormerPolicy(volume))
			return
		}
	}
	r.enter(v1alpha1.RebuildCompleted)
}
