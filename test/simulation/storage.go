package simulation

import (
	"context"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

const (
	// pvcProtection is the finalizer that the API server gives each PVC.
	pvcProtection = "kubernetes.io/pvc-protection"
	// copyTakes is how long an empty member needs for the data, once it is Ready.
	copyTakes = 3 * time.Second
)

// storage is Kubernetes' PV controller and PVC protection, a provisioner, and the data on the volumes. Each action is one write.
type storage struct {
	w      *World
	client client.Client
	// filled are the PVs that have the application's data.
	filled map[string]bool
	// stuck is true while an empty member gets no data.
	stuck bool
	// foldersByPVC is true if the provisioner names a volume's folder after its PVC.
	foldersByPVC bool
	// unwatched is true if a changed PVC wakes no StatefulSet controller, as in Kubernetes. Otherwise it has a retry pending.
	unwatched bool
	watch     *storageInvariants
}

// addStorage must come before the first PVC.
func (w *World) addStorage() *storage {
	w.storage = &storage{w: w, client: w.API.Client("volume-controller"), filled: map[string]bool{}}
	w.storage.watch = newStorageInvariants(w)
	return w.storage
}

func (w *World) claim(name string) *corev1.PersistentVolumeClaim {
	for _, c := range objects[*corev1.PersistentVolumeClaim](w, claimKind) {
		if c.Name == name {
			return c
		}
	}
	return nil
}

func claimNamesOf(pod *corev1.Pod) (names []string) {
	for _, v := range pod.Spec.Volumes {
		if v.PersistentVolumeClaim != nil {
			names = append(names, v.PersistentVolumeClaim.ClaimName)
		}
	}
	return names
}

// allowsScheduling is false while a PVC of the pod is missing, is terminating, or names a PV that it is not bound to yet.
func (s *storage) allowsScheduling(pod *corev1.Pod) bool {
	return !slices.ContainsFunc(claimNamesOf(pod), func(name string) bool {
		c := s.w.claim(name)
		return c == nil || c.DeletionTimestamp != nil || (c.Spec.VolumeName != "" && c.Status.Phase != corev1.ClaimBound)
	})
}

// awaitsReservedVolume reports whether the scheduler knows of a PV that is reserved for an unbound PVC of the pod. It then has no
// volume provisioned (FindMatchingVolume). Its cache may be stale, so it can miss that PV once, which gives the PVC's name a third PV.
func (s *storage) awaitsReservedVolume(pod *corev1.Pod) bool {
	return slices.ContainsFunc(s.w.nodes.claims(pod), func(c *corev1.PersistentVolumeClaim) bool {
		volumes := 0
		isReserved := false
		for _, v := range objects[*corev1.PersistentVolume](s.w, volumeKind) {
			if ref := v.Spec.ClaimRef; ref.Name == c.Name {
				volumes++
				isReserved = isReserved || ref.UID == "" || ref.UID == c.UID
			}
		}
		return c.Spec.VolumeName == "" && isReserved && volumes >= 3
	})
}

// hasData reports whether the member of that name has all data on the volumes of its PVCs.
func (s *storage) hasData(pod string) bool {
	if !strings.HasPrefix(pod, s.w.guarded.set().Name+"-") {
		return true // a pod of another set needs none
	}
	for _, template := range s.w.guarded.set().Spec.VolumeClaimTemplates {
		c := s.w.claim(template.Name + "-" + pod)
		if c == nil || !s.filled[c.Spec.VolumeName] {
			return false
		}
	}
	return true
}

// describeVolume gives a new PV what a provisioner writes.
func (s *storage) describeVolume(v *corev1.PersistentVolume, c *corev1.PersistentVolumeClaim) {
	v.Spec.ClaimRef = &corev1.ObjectReference{Namespace: c.Namespace, Name: c.Name, UID: c.UID}
	v.Spec.Capacity, v.Spec.AccessModes = c.Spec.Resources.Requests, c.Spec.AccessModes
	v.Spec.PersistentVolumeReclaimPolicy = corev1.PersistentVolumeReclaimDelete
	if s.foldersByPVC {
		v.Spec.NFS = folderOf(c.Name)
	}
}

func folderOf(pvc string) *corev1.NFSVolumeSource {
	return &corev1.NFSVolumeSource{Server: "nfs.invalid", Path: "/" + pvc}
}

func (s *storage) possible(ctx context.Context) (actions []func()) {
	pods := objects[*corev1.Pod](s.w, podKind)
	for _, c := range objects[*corev1.PersistentVolumeClaim](s.w, claimKind) {
		keepsIt := func(p *corev1.Pod) bool { return p.Spec.NodeName != "" && slices.Contains(claimNamesOf(p), c.Name) }
		if c.DeletionTimestamp != nil && !slices.ContainsFunc(pods, keepsIt) {
			actions = append(actions, func() { s.w.nodes.must(s.client.Delete(ctx, c, noGrace)) })
		}
	}
	for _, v := range objects[*corev1.PersistentVolume](s.w, volumeKind) {
		if action := s.syncVolume(ctx, v); action != nil {
			actions = append(actions, action)
		}
	}
	for _, pod := range pods {
		if s.hasJustCopied(pod) {
			actions = append(actions, func() { s.fill(pod) })
		}
	}
	return actions
}

// hasJustCopied reports whether an empty member has been up for long enough to have the data.
func (s *storage) hasJustCopied(pod *corev1.Pod) bool {
	m := s.w.app.members[pod.Name]
	hasCopied := m != nil && m.up && m.uid == pod.UID && s.w.Clock.Since(m.caughtUp) > copyTakes
	return hasCopied && !s.stuck && !s.hasData(pod.Name)
}

func (s *storage) fill(pod *corev1.Pod) {
	s.w.note("%s has copied the data", pod.Name)
	for _, c := range s.w.nodes.claims(pod) {
		s.filled[c.Spec.VolumeName] = true
	}
}

// syncVolume returns the PV controller's next write for the PV, or nil (syncVolume and syncUnboundClaim in Kubernetes).
func (s *storage) syncVolume(ctx context.Context, v *corev1.PersistentVolume) func() {
	ref := v.Spec.ClaimRef
	c := s.w.claim(ref.Name)
	reserve := func(c *corev1.PersistentVolumeClaim) func() {
		next := v.DeepCopy()
		next.Spec.ClaimRef.UID = c.UID
		return func() { s.w.nodes.must(s.client.Update(ctx, next)) }
	}
	switch {
	// The provisioner looks only at the phase and the policy.
	case v.Status.Phase == corev1.VolumeReleased && v.Spec.PersistentVolumeReclaimPolicy == corev1.PersistentVolumeReclaimDelete:
		return func() { s.w.nodes.must(s.client.Delete(ctx, v)) }
	case ref.UID == "" && c != nil && fits(v, c):
		return reserve(c)
	case ref.UID == "":
		return s.setPhase(ctx, v, corev1.VolumeAvailable)
	case c == nil || c.UID != ref.UID:
		return s.setPhase(ctx, v, corev1.VolumeReleased)
	case c.Spec.VolumeName != "" && c.Spec.VolumeName != v.Name:
		return reserve(&corev1.PersistentVolumeClaim{})
	case v.Status.Phase != corev1.VolumeBound:
		return s.setPhase(ctx, v, corev1.VolumeBound)
	}
	next := c.DeepCopy()
	next.Spec.VolumeName, next.Status.Phase = v.Name, corev1.ClaimBound
	switch {
	case c.Spec.VolumeName == "":
		return func() { s.w.nodes.must(s.client.Update(ctx, next)) }
	case c.Status.Phase != corev1.ClaimBound:
		return func() { s.w.nodes.must(s.client.Status().Update(ctx, next)) }
	}
	return nil
}

// fits reports whether a PV that is reserved for the PVC's name is bound to it.
func fits(v *corev1.PersistentVolume, c *corev1.PersistentVolumeClaim) bool {
	isLargeEnough := v.Spec.Capacity.Storage().Cmp(*c.Spec.Resources.Requests.Storage()) >= 0
	return c.Spec.VolumeName == v.Name || (c.Spec.VolumeName == "" && isLargeEnough)
}

// setPhase returns nil if the PV has that phase.
func (s *storage) setPhase(ctx context.Context, v *corev1.PersistentVolume, phase corev1.PersistentVolumePhase) func() {
	if v.Status.Phase == phase {
		return nil
	}
	next := v.DeepCopy()
	next.Status.Phase = phase
	return func() { s.w.nodes.must(s.client.Status().Update(ctx, next)) }
}
