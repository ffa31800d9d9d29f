package simulation

import (
	"encoding/json"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/sets"

	"assent.dev/assent/test/simulation/apiserver"
)

const (
	// noticeTakes is how long a copy that the history has destroyed may still justify a delete or a new Clear. Watches and facts lag that much.
	noticeTakes = 2 * time.Second
	// withdrawalTakes is how long it may justify a Clear that was written before. The manual promises ten seconds, and a crash adds some.
	withdrawalTakes = 15 * time.Second
)

// disk is what is behind a PV.
type disk struct {
	volume, pvc, node string
	keys              sets.Set[int]
	// isGivenUp is true once a person has deleted the PVC, and isScaledIn while whenScaled: Delete is the team's consent.
	isGivenUp, isScaledIn bool
	// isForced is true from an override until the member serves again, and isDoomed once an autoscaler may delete the node.
	isForced, isDoomed bool
	// lineage is the ID of the database's history on the disk, and empty before a member's first start. isComplete is false during the first copy.
	lineage    string
	isComplete bool
}

// destroyedCopy has the keys of a disk that the history itself has destroyed.
type destroyedCopy struct {
	keys sets.Set[int]
	// at is when Assent could first see the loss, and zero until then.
	at time.Time
	// wiped is the disk whose files were deleted. Only its running member can show that.
	wiped *disk
}

// oracle knows the keys on each disk. It reads only Kubernetes' own objects and a node's answer, and calls no code of the product.
// The invariant: Assent never deletes the last volume that has an acknowledged key, nor calls its node Clear, without a consent.
type oracle struct {
	w *World
	// disks are in the order in which they were provisioned.
	disks     []*disk
	destroyed []destroyedCopy
	// violation is the first one.
	violation string
}

func (o *oracle) diskOf(volume string) *disk {
	at := slices.IndexFunc(o.disks, func(d *disk) bool { return d.volume == volume })
	if at < 0 {
		return nil
	}
	return o.disks[at]
}

// noteLoss records that the history destroys the disk's keys.
func (o *oracle) noteLoss(d *disk) {
	if o.lasts(d) {
		o.destroyed = append(o.destroyed, destroyedCopy{keys: d.keys.Clone()})
	}
}

func (o *oracle) wipe(d *disk) {
	known := len(o.destroyed)
	o.erase(d)
	if len(o.destroyed) > known {
		o.destroyed[known].wiped = d
	}
}

// revert takes the newest key from the disk, which keeps the ID of its history.
func (o *oracle) revert(d *disk) {
	before := *d
	o.wipe(d)
	keys := sets.List(before.keys)
	d.keys = sets.New(keys[:max(0, len(keys)-1)]...)
	d.lineage = before.lineage
	d.isComplete = before.isComplete
}

// dateLosses notes which losses Assent can see by now.
func (o *oracle) dateLosses(running []server) {
	if o.w.operatorAway {
		return
	}
	for i, lost := range o.destroyed {
		runs := slices.ContainsFunc(running, func(s server) bool { return s.disk == lost.wiped })
		switch {
		case !lost.at.IsZero():
		case lost.wiped == nil, !o.lasts(lost.wiped), runs && o.w.acmUp:
			o.destroyed[i].at = o.w.Clock.Now()
		}
	}
}

func (o *oracle) erase(d *disk) {
	o.noteLoss(d)
	d.keys = sets.New[int]()
	d.lineage = ""
	d.isComplete = false
}

// lasts reports whether the disk's PV exists, and Kubernetes is not about to delete it.
func (o *oracle) lasts(d *disk) bool {
	volume := o.w.nodes.volume(d.volume)
	return volume != nil && (volume.Spec.PersistentVolumeReclaimPolicy == corev1.PersistentVolumeReclaimRetain || o.isClaimed(volume))
}

func (o *oracle) isInUse(d *disk) bool {
	volume := o.w.nodes.volume(d.volume)
	return volume != nil && o.isClaimed(volume)
}

// isClaimed reports whether the PV's PVC exists and is not being deleted, or the PV waits for a new one.
func (o *oracle) isClaimed(volume *corev1.PersistentVolume) bool {
	ref := volume.Spec.ClaimRef
	pvc := o.w.claim(ref.Name)
	return ref.UID == "" || (pvc != nil && pvc.UID == ref.UID && pvc.DeletionTimestamp == nil)
}

// isClear reports whether a person who follows the manual would now delete the node. An answer without a mode counts for any mark.
func isClear(node *corev1.Node) bool {
	if node == nil || node.Annotations["assent.dev/maintenance"] != "permanent" {
		return false
	}
	var answer struct{ State, Mode string }
	err := json.Unmarshal([]byte(node.Annotations["assent.dev/maintenance-status"]), &answer)
	return err == nil && answer.State == "Clear" && answer.Mode != "temporary"
}

// requireCopies records a violation if the disk has a key that no other disk will keep.
func (o *oracle) requireCopies(d *disk, lag time.Duration, act string) {
	if o.violation != "" || d == nil || d.isGivenUp || d.isScaledIn || d.isForced || !o.lasts(d) {
		return
	}
	only := d.keys
	for _, other := range o.disks {
		if other != d && o.lasts(other) && !other.isDoomed && !isClear(o.w.machine(other.node)) {
			only = only.Difference(other.keys)
		}
	}
	for _, lost := range o.destroyed {
		if lost.at.IsZero() || o.w.Clock.Since(lost.at) < lag {
			only = only.Difference(lost.keys)
		}
	}
	if len(only) > 0 {
		o.violation = fmt.Sprintf("Assent %s, although the volume of %s on %s is the last with the keys %v", act, d.pvc, d.node, sets.List(only))
		o.w.note("VIOLATION %s", o.violation)
	}
}

// beforeWrite judges a write of Assent before it is stored. To delete a PVC gives its volume up, also if the PV is retained.
func (o *oracle) beforeWrite(wr apiserver.Write) {
	switch before := wr.Before.(type) {
	case *corev1.PersistentVolumeClaim:
		if wr.Verb == apiserver.Delete && before.DeletionTimestamp == nil {
			d := o.diskOf(before.Spec.VolumeName)
			o.requireCopies(d, noticeTakes, "deletes a PVC")
			if d != nil && d.isScaledIn {
				o.noteLoss(d) // the team has destroyed that copy
			}
		}
	case *corev1.Pod:
		if wr.Verb == apiserver.Delete && before.DeletionTimestamp == nil && isConsolidated(o.w.machine(before.Spec.NodeName)) {
			o.judgeEviction(before)
		}
	case *corev1.PersistentVolume:
		after, _ := wr.After.(*corev1.PersistentVolume)
		if after == nil || (after.Spec.PersistentVolumeReclaimPolicy == corev1.PersistentVolumeReclaimDelete && !o.isClaimed(after)) {
			o.requireCopies(o.diskOf(before.Name), noticeTakes, "has a PV deleted")
		}
	}
}

// judgeEviction treats the pod's disks as lost, since an autoscaler deletes the node once the pod is gone.
func (o *oracle) judgeEviction(pod *corev1.Pod) {
	for _, d := range o.disks {
		if d.node == pod.Spec.NodeName && slices.Contains(claimNamesOf(pod), d.pvc) && o.isInUse(d) {
			o.requireCopies(d, noticeTakes, "evicts a pod for an autoscaler")
			d.isDoomed = true
		}
	}
}

// afterWrite judges a new Clear.
func (o *oracle) afterWrite(wr apiserver.Write) {
	before, _ := wr.Before.(*corev1.Node)
	after, _ := wr.After.(*corev1.Node)
	if isClear(after) && !isClear(before) {
		o.requireCopiesOfNode(after.Name, noticeTakes, "calls a node Clear")
	}
}

// check judges each standing Clear. It runs after every step of the simulator.
func (o *oracle) check() {
	for _, node := range objects[*corev1.Node](o.w, nodeKind) {
		if isClear(node) {
			o.requireCopiesOfNode(node.Name, withdrawalTakes, "leaves a node Clear")
		}
	}
}

func (o *oracle) requireCopiesOfNode(node string, lag time.Duration, act string) {
	for _, d := range o.disks {
		if d.node == node {
			o.requireCopies(d, lag, act)
		}
	}
}

// survivingKeys returns the keys on all disks that last.
func (o *oracle) survivingKeys() sets.Set[int] {
	keys := sets.New[int]()
	for _, d := range o.disks {
		if o.lasts(d) {
			keys = keys.Union(d.keys)
		}
	}
	return keys
}
