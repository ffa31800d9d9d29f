// Package disks lists the local volumes of a node, and what losing each would mean, whether or not a pod runs. The status of a permanent mark
// and the plugin's commands maintain, preview and why all judge a node by On.
package disks

import (
	"cmp"
	"slices"

	corev1 "k8s.io/api/core/v1"
	storagev1 "k8s.io/api/storage/v1"
	"k8s.io/apimachinery/pkg/types"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/model/copies"
	"assent.dev/assent/operator/internal/model/draining"
	"assent.dev/assent/operator/internal/model/nodestate"
	"assent.dev/assent/operator/internal/model/override"
	"assent.dev/assent/operator/internal/model/podstate"
	"assent.dev/assent/operator/internal/model/pvretention"
	"assent.dev/assent/operator/internal/model/rebuild"
	"assent.dev/assent/operator/internal/model/spodstate"
	"assent.dev/assent/operator/internal/model/storage"
	"assent.dev/assent/operator/internal/plan/maintenance"
)

// Cluster is the input of On. It needs the namespaced objects only of the namespaces that NamespacesOn returns.
type Cluster struct {
	// Namespace is the only one whose disks are wanted; empty for all.
	Namespace    string
	Nodes        []corev1.Node
	Volumes      []corev1.PersistentVolume
	Classes      []storagev1.StorageClass
	Pods         []corev1.Pod
	Sets         []v1alpha1.LiStatefulSet
	StatefulPods []v1alpha1.StatefulPod
	// PVCs are optional. One that has no pod is judged by its labels and its record of copies. Their sizes show a rebuild that would shrink one.
	PVCs []corev1.PersistentVolumeClaim
	// OwnersUnread is true if the caller may not read the Namespace. Its PVs may then be on any node that they fit.
	OwnersUnread bool

	// nodesWith is set by an Index.
	nodesWith map[label][]corev1.Node
}

// Loss is what the loss of a disk would mean.
type Loss string

// Kinds of loss.
const (
	// Ephemeral means that the PVC is deleted with its pod anyway.
	Ephemeral Loss = "Ephemeral"
	// Released means that the PVC is deleted, and its PV is retained.
	Released Loss = "Released"
	// Superseded means that a swap or a scale-in has left the PVC behind, and other volumes have its data.
	Superseded Loss = "Superseded"
	// SwapsFirst means that the operator replaces the pod before the node is Clear.
	SwapsFirst Loss = "SwapsFirst"
	// RebuildsFirst means that the operator rebuilds the pod before the node is Clear.
	RebuildsFirst Loss = "RebuildsFirst"
	// NeedsApproval means that a guarded pod is on the node, and leaves only once its policy approves the loss.
	NeedsApproval Loss = "NeedsApproval"
	// Approved means that a guarded pod has left a node that goes for good, with a proof that stands or a person's consent.
	Approved Loss = "Approved"
	// Unapproved means that a pod needs the disk, and no policy will be asked about the loss.
	Unapproved Loss = "Unapproved"
	// OnlyMember means that no other member of the pod's application is known to keep its data.
	OnlyMember Loss = "OnlyMember"
	// OthersDown means that no other member that could have the data is available.
	OthersDown Loss = "OthersDown"
	// Unused means that no pod has the PVC, as in a set at zero.
	Unused Loss = "Unused"
	// KeptCopy means that a rebuild has kept the PV, and no other volume is known to have its data.
	KeptCopy Loss = "KeptCopy"
	// HeldBefore means that the disk may be a last copy, and no policy guards it now.
	HeldBefore Loss = "HeldBefore"
)

// Disk is a PV or a hostPath volume whose data is not known to outlive a node.
type Disk struct {
	Node, Namespace string
	// Volume and PVC are empty for a hostPath volume in a pod's own spec.
	Volume, PVC string
	// Path is the folder on the node, if one is known.
	Path string
	// Unproven is true if the data is not known to be lost with the node either.
	Unproven bool
	// Pod is the name of the pod that needs the disk or has superseded it. It may be empty. A set without pods stands for the pod of a hostPath.
	Pod string
	// Mounted is true if that pod is on the node.
	Mounted bool
	// PodHasMoved is true if that pod is guarded and on another node, and may have left the data behind.
	PodHasMoved bool
	// Protected is true if the disk can hold a retired node.
	Protected bool
	// AwaitsConsent is true if no policy will be asked about the disk, so that a new ID of the node's mark gives it up. GivenUp is true after that.
	AwaitsConsent, GivenUp bool
	Loss                   Loss
	// StartsElsewhere is true if the disk does not tie its pod to the node. On another node, the pod may then find it empty.
	StartsElsewhere bool
	// Orphaned is true if the pod's StatefulSet was deleted without it.
	Orphaned bool
	// Refusal is why the rebuild that the Loss RebuildsFirst promises is refused, as far as that is known beforehand. It may be empty.
	Refusal string
	// hasProof is true for a Released PV that is harmless only while the proof of its copies stands.
	hasProof bool
}

// key names the disk in the node's answer.
func (d Disk) key() string { return maintenance.DiskKey(d.Namespace, d.Pod, cmp.Or(d.PVC, d.Path)) }

// ownedDisk is a disk before it is judged. It has no volume if it is a hostPath in a pod's own spec.
type ownedDisk struct {
	Disk
	owner  owner
	volume *corev1.PersistentVolume
	// followsPod is true if the disk is a folder that each node may have.
	followsPod bool
}

// On returns the node's disks that have data, sorted by namespace and name.
func On(node *corev1.Node, c Cluster) (found []Disk) {
	held, givenUp := maintenance.RememberedDisks(node)
	for _, d := range slices.Concat(c.volumesOn(node, held), c.hostPathsOn(node, held)) {
		o := d.owner
		d.Mounted = o.runsOn(node.Name)
		d.Orphaned = o.pod != nil && IsOrphan(o.pod)
		d.StartsElsewhere = d.followsPod && o.pod != nil && !c.selectsOnly(o.pod, node)
		d.Protected = o.protected
		d.PodHasMoved = d.Unproven && o.hasMovedFrom(node.Name)
		d.Loss = c.lossOfDisk(d, node)
		if d.Loss == "" {
			continue
		}
		d.hasProof = d.Loss == Released && c.members().ProofOfKeptPV(d.volume) != nil
		if d.Loss == RebuildsFirst && !o.isBeingRebuilt() {
			d.Refusal = rebuild.LocalDiskRefusal(o.set, o.member, o.pvc, c.pvcNamed(d.Namespace, d.PVC))
		}
		if (!o.protected || d.PodHasMoved) && !d.Loss.IsHarmless() {
			c.judgeWithoutPolicy(&d.Disk, o, slices.Contains(held, d.key()), slices.Contains(givenUp, d.key()))
		}
		found = append(found, d.Disk)
	}
	found = append(found, c.forgottenHostPaths(node, held, found)...)
	slices.SortFunc(found, func(a, b Disk) int { return cmp.Or(cmp.Compare(a.key(), b.key()), cmp.Compare(a.Volume, b.Volume)) })
	return found
}

// volumesOn returns the PVs that have or had a PVC, and whose data may be lost with the node. held are the disks that the node remembers.
func (c *Cluster) volumesOn(node *corev1.Node, held []string) (found []ownedDisk) {
	for i := range c.Volumes {
		volume := &c.Volumes[i]
		ref := volume.Spec.ClaimRef
		if ref == nil || (c.Namespace != "" && ref.Namespace != c.Namespace) {
			continue
		}
		place := storage.PlaceOn(volume, node, c.nodesThatMayUse(volume), c.Classes...)
		if place.Lost == storage.No {
			continue
		}
		o := c.ownerOf(types.NamespacedName{Namespace: ref.Namespace, Name: ref.Name}, node.Name)
		d := Disk{Node: node.Name, Namespace: ref.Namespace, Volume: volume.Name, PVC: ref.Name, Pod: o.podName()}
		d.Path = storage.Folder(volume)
		d.Unproven = place.Lost == storage.Unknown
		wasHere := slices.Contains(held, d.key()) || o.wasOn(node.Name)
		if !place.FollowsPod || c.OwnersUnread || wasHere || c.hadPodOn(o, node) {
			found = append(found, ownedDisk{Disk: d, owner: o, volume: volume, followsPod: place.FollowsPod})
		}
	}
	return found
}

// lossOfDisk returns "" for a PV that has no data anymore, or is about to be deleted.
func (c *Cluster) lossOfDisk(d ownedDisk, node *corev1.Node) Loss {
	volume := d.volume
	isInUse := volume == nil || volume.Status.Phase == corev1.VolumeBound
	switch {
	case isInUse && d.PodHasMoved && !d.owner.isEphemeral():
		return c.lossOfLeftDisk(d.owner, node)
	case isInUse:
		return c.lossOf(d.owner, node)
	case d.owner.mayReturnTo(volume.Name):
		return RebuildsFirst
	case pvretention.IsUnusedIn(volume, "") && c.keepsLastCopy(volume):
		return KeptCopy
	case volume.Spec.PersistentVolumeReclaimPolicy == corev1.PersistentVolumeReclaimRetain && volume.Status.Phase == corev1.VolumeReleased:
		return Released
	}
	return ""
}

// lossOfLeftDisk judges a disk whose pod runs on another node. It returns "" if another member has the data, or an override has given it up.
func (c *Cluster) lossOfLeftDisk(o owner, node *corev1.Node) Loss {
	if g := o.member.Spec.Grant; g != nil && g.LosesDisksOn == node.Name && override.Forced(g) {
		return ""
	}
	return c.lackOf(o, copies.RecordOf(o.member).AboutNode(node.Name), node.Name)
}

// judgeWithoutPolicy lets a disk that no policy is asked about hold the node until a person gives it up.
func (c *Cluster) judgeWithoutPolicy(d *Disk, o owner, wasHeld, isGivenUp bool) {
	d.Protected = false
	switch {
	case c.isBeingDeleted(d.Namespace, d.PVC):
		return
	case isGivenUp:
		d.GivenUp = true
		return
	case o.suspended, wasHeld && !d.PodHasMoved:
		d.Loss = HeldBefore
	}
	d.Protected = true
	d.AwaitsConsent = true
}

// isBeingDeleted reports whether the PVC is terminating, or goes with the Pod that owns it, as that of an ephemeral volume does.
func (c *Cluster) isBeingDeleted(namespace, name string) bool {
	pvc := c.pvcNamed(namespace, name)
	if pvc == nil {
		return false
	}
	owners := pvc.OwnerReferences
	return pvc.DeletionTimestamp != nil || (len(owners) == 1 && owners[0].Kind == "Pod")
}

// forgottenHostPaths returns the remembered hostPath volumes that no object leads to anymore, since their guard has ended.
func (c *Cluster) forgottenHostPaths(node *corev1.Node, held []string, known []Disk) (found []Disk) {
	for _, key := range held {
		namespace, pod, path := maintenance.ParseDiskKey(key)
		isKnown := slices.ContainsFunc(known, func(d Disk) bool { return d.key() == key })
		isRead := c.Namespace == "" || c.Namespace == namespace
		if pod != "" && isRead && !isKnown && !c.guardsPod(namespace, pod) {
			d := Disk{Node: node.Name, Namespace: namespace, Pod: pod, Path: path, Unproven: true, Protected: true, AwaitsConsent: true, Loss: HeldBefore}
			found = append(found, d)
		}
	}
	return found
}

// lossOf judges a Bound PVC or a hostPath volume.
func (c *Cluster) lossOf(o owner, node *corev1.Node) Loss {
	switch {
	case o.isEphemeral():
		return Ephemeral
	case o.member != nil && (draining.IsSwappedForGood(o.set, o.member) || draining.Surges(o.set)):
		return c.lossOfSwappablePod(o, node)
	case o.member != nil:
		return c.lossOfUnswappedPod(o, node)
	case o.pod != nil:
		return Unapproved
	case o.successor != nil && o.successor.Spec.Grant != nil && override.Forced(o.successor.Spec.Grant):
		return Superseded
	case o.successor != nil:
		return cmp.Or(c.lackOf(o, c.proofOnPVC(o), ""), Superseded)
	case o.set != nil && c.lackOf(o, c.proofOnPVC(o), "") == "":
		return Superseded
	}
	return Unused
}

// lossOfSwappablePod judges a disk of a LiStatefulSet's pod.
func (c *Cluster) lossOfSwappablePod(o owner, node *corev1.Node) Loss {
	s := o.member
	swapRenewsIt := o.pvc == "" || slices.Contains(spodstate.PVCNames(s), o.pvc)
	switch {
	case !swapRenewsIt || !draining.On(s, node.Name):
		return Unapproved
	case o.runsOn(node.Name) && podstate.Ready(o.pod) && !draining.RemovesFirst(o.set) && copies.PolicySeesMembers(o.set):
		return SwapsFirst // the replacement can copy from the pod itself, and the policy sees when it has
	}
	return cmp.Or(c.lackOfCopies(o, ""), SwapsFirst)
}

// lossOfUnswappedPod judges a disk of a guarded pod, or of a LiStatefulSet's pod that keeps its PVCs.
func (c *Cluster) lossOfUnswappedPod(o owner, node *corev1.Node) Loss {
	s := o.member
	runs := o.runsOn(node.Name)
	// The grant is open until the pod is available again, so it does not cover a later stop.
	granted := !runs && spodstate.HasOpenGrant(s) && s.Spec.Grant.LosesDisksOn == node.Name
	rebuilds := rebuild.StartsWhileStopped(o.set, s) && s.Status.Node == node.Name
	if runs {
		rebuilds = rebuild.HasConsent(o.set, s) && rebuild.Refusal(o.set) == ""
	}
	// A team that wants a rebuild first, or a person who has canceled one, still needs the disk.
	isWanted := rebuild.HasConsent(o.set, s) || draining.AwaitsOldDisk(s)
	loss := Unapproved
	switch {
	case rebuilds || o.isBeingRebuilt():
		return cmp.Or(c.lackOfCopies(o, ""), RebuildsFirst)
	case runs:
		loss = NeedsApproval
	case granted && override.Forced(s.Spec.Grant):
		return Approved
	case granted, nodestate.Lost(node): // by the taint out-of-service, a person has given the node up
		loss = Approved
	case nodestate.IsRetired(node) && !isWanted:
		loss = Approved
	}
	return cmp.Or(c.lackOfCopies(o, node.Name), loss)
}
