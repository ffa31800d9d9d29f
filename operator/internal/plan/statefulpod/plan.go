package statefulpod

import (
	"cmp"
	"fmt"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/model/approval"
	"assent.dev/assent/operator/internal/model/inplace"
	"assent.dev/assent/operator/internal/model/podstate"
	"assent.dev/assent/operator/internal/model/rebuild"
	"assent.dev/assent/operator/internal/model/spodstate"
	"assent.dev/assent/operator/internal/model/unknownfields"
)

// waitRetry is the requeue delay while waiting for something that no watch reports.
const waitRetry = 2 * time.Second

// nodeRetry is the requeue delay for a pod that waits for a node.
const nodeRetry = 10 * time.Second

// Input is what one reconcile has read about a StatefulPod. The planner does not modify it.
type Input struct {
	StatefulPod *v1alpha1.StatefulPod
	// Revision is the one that the StatefulPod's spec names, and From the one that the Pod was created from; nil if they do not exist.
	// Revision is read only if a Pod is missing, may avoid a node needlessly, or is to be updated in place. From is not read for a guarded pod.
	Revision, From *v1alpha1.Revision
	// Admitted is the API server's dry-run result for a new Pod of Revision; nil if there is none. Read only for an in-place update.
	Admitted *corev1.Pod
	// Pod of the StatefulPod's name, whoever owns it; nil when there is none.
	Pod *corev1.Pod
	// PVCs are the existing PVCs that have one of the StatefulPod's PVC names.
	PVCs []corev1.PersistentVolumeClaim
	// Siblings are the other StatefulPods of the index, and SiblingPods their Pods. They are read only if a Pod
	// is missing or PVCs are deleted.
	Siblings    []v1alpha1.StatefulPod
	SiblingPods []corev1.Pod
	// Retained: the set keeps PVCs after a scale-in. Read only before PVCs are deleted.
	Retained bool
	// RecreatesVolumes: the set's swap.volumes is Recreate. Read with Retained.
	RecreatesVolumes bool
	// Operated: an operator runs the guarded workload, and may have deleted a PVC in order to replace the member.
	Operated bool
	// Evictable: the set lets autoscalers ask for evictions. Read only while the Pod is missing or NeedsSafeToEvict.
	Evictable bool
	// NodeGone: there is proof that nothing runs anymore on the node that the Pod is on, or was on last.
	NodeGone bool
	// NodesWithoutRule are those of the StatefulPod's AvoidNodes that a new Pod needs no affinity rule for: the node repels the Pod
	// by itself, or the Pod may return to it.
	NodesWithoutRule []string
	// Spread is read only if NeedsSpread.
	Spread *Spread
	// Reach says where the StatefulPod's volumes can be used; nil if they were not read.
	Reach *Reach
	// Volumes are the existing PVs of RebuildVolumeNames. They are read only for a rebuild. The map is nil if the operator may not read PVs.
	Volumes map[string]*corev1.PersistentVolume
	// Nodes are read only for a rebuild.
	Nodes *rebuild.RebuildNodes
	// Supply is read only if NeedsSupply; nil if the operator may not read it.
	Supply *Supply
	// VolumesRefused says why the operator could not read or patch a PV just now.
	VolumesRefused string
	// Session is the current leadership term.
	Session string
	// Approval of the grant's decision in this leadership term; nil when it has none.
	Approval *approval.Tracked
	// LastError is the last refusal by the API server to create the Pod or a PVC; empty when there was none.
	LastError string
	// Impossible is the API server's refusal, in this reconcile, to update the Pod in place.
	Impossible string
	// EvictionRefused is the API server's refusal, in this reconcile, to evict the Pod.
	EvictionRefused *v1alpha1.Reason
	// Growth is the API server's last refusal to resize a PVC.
	Growth spodstate.Refusal
	Now    time.Time
}

// Verb names a Plan's main write: to the Pod, to PVCs, or to a PV.
type Verb string

// Verbs.
const (
	// Nothing is to be done.
	Nothing Verb = ""
	// CreatePod creates the Pod: after an approval, or because it is missing.
	CreatePod Verb = "create"
	// DeletePod deletes the Pod, exactly as approved.
	DeletePod Verb = "delete"
	// ClearPod deletes a Pod without an approval, so that it is recreated. The Pod has ended, is unscheduled and needlessly avoids a node
	// or lacks a PVC, or blocks the deletion of a PVC in the rollback of a rebuild.
	ClearPod Verb = "clear"
	// ForcePod deletes a Pod whose node is proven to run nothing anymore, without waiting for that node.
	ForcePod Verb = "force"
	// Abandon annotates the Pod, so that a write that may still be in flight fails its precondition.
	Abandon Verb = "abandon"
	// TakeOutOfService sets the Pod's readiness gate to false, as approved.
	TakeOutOfService Verb = "drain"
	// AdoptPod makes the StatefulPod the owner of a matching Pod that has no owner.
	AdoptPod Verb = "adopt"
	// LabelPod adds the operator's own labels, those of a StatefulSet's pod, or cluster-autoscaler's annotation safe-to-evict.
	LabelPod Verb = "label"
	// ServePod sets the Pod's readiness gate to true.
	ServePod Verb = "serve"
	// ForgetParameters removes the annotations with the parameters of the Pod's first start.
	ForgetParameters Verb = "forget-parameters"
	// UpdatePod changes the Pod's images with their labels and annotations, or records the change that is about to start.
	UpdatePod Verb = "update"
	// ResizePod changes cpu and memory of its containers.
	ResizePod Verb = "resize"
	// DeletePVCs deletes PVCs, as approved.
	DeletePVCs Verb = "release"
	// AbandonPVCDeletion annotates PVCs, so that a delete that may still be in flight fails its precondition.
	AbandonPVCDeletion Verb = "abandon-release"
	// DeletePVCsAndPod deletes the old PVCs of a rebuild and then the Pod, as approved.
	DeletePVCsAndPod Verb = "rebuild"
	// DiscardPVCs deletes the new PVCs of a canceled rebuild.
	DiscardPVCs Verb = "discard-claim"
	// ChangeVolume and ChangePVC patch a PV and a PVC of a rebuild.
	ChangeVolume Verb = "change-volume"
	ChangePVC    Verb = "change-claim"
)

// Object is a Kubernetes API object.
type Object interface {
	metav1.Object
	runtime.Object
}

// Plan is what to do about a StatefulPod.
type Plan struct {
	Verb Verb
	// Decision is the approval that the write needs; empty if it needs none, or continues a step that has begun.
	// For Abandon and AbandonPVCDeletion, it is the value of the annotation to write.
	Decision string
	// CreatePVCs are the PVCs to create before any other write.
	CreatePVCs []*corev1.PersistentVolumeClaim
	// GrowPVCs are existing PVCs with their new size. If the API server refuses one, the rest of the plan goes on.
	GrowPVCs []*corev1.PersistentVolumeClaim
	// FilledPVCs are PVCs that now have the index's data. That is recorded on them before the pod counts as having been available,
	// because the PVCs that had the data before may be deleted from then on.
	FilledPVCs []*corev1.PersistentVolumeClaim
	// PVCs are the PVCs to delete or annotate, for the verbs that do so.
	PVCs []*corev1.PersistentVolumeClaim
	// From is the PV or PVC to patch as it was read, and To as it is to become.
	From, To Object
	// Rebuild is the next status of an active rebuild.
	Rebuild *v1alpha1.RebuildStatus
	// Pod is the Pod to create, or the existing Pod with its changes.
	Pod *corev1.Pod
	// Unknown are the fields of the Pod to create that the Go type lacks.
	Unknown unknownfields.Fields
	// Restores is true if the Pod to create replaces one that was lost without an approval.
	Restores bool
	// Wait says what the Pod's creation, or a step, waits for. It is empty if nothing waits.
	Wait string
	// Impossible says why what was granted cannot be done as granted.
	Impossible string
	// Status of the StatefulPod and whether it should be written now.
	Status      v1alpha1.StatefulPodStatus
	WriteStatus bool
	// Interim is true if the status only reports the progress of a slow step. Such a write may be delayed when there are many.
	Interim bool
	// Wake is the delay until the next reconcile if no event comes; zero for none.
	Wake time.Duration
}

// Make plans one write for a pod that the operator creates. Once that write shows in the input, Make does not plan it again.
func Make(in Input) Plan { return planWith(in, planNextWrite) }

// planWith runs the step function, unless the StatefulPod is being deleted, and then computes the status.
func planWith(in Input, step func(Input, *Plan)) Plan {
	p := Plan{Impossible: in.Impossible}
	if in.StatefulPod.DeletionTimestamp == nil {
		step(in, &p)
	}
	toStatus(in, &p)
	return p
}

// planNextWrite chooses the next write for a Pod that the operator creates. The first case that applies wins.
func planNextWrite(in Input, p *Plan) {
	running := in.StatefulPod.Spec.State == v1alpha1.Running
	if running {
		planPVCs(in, p)
	}
	switch {
	case in.Pod == nil && running:
		planPodCreation(in, p)
	case in.Pod == nil:
		planPVCDeletion(in, p)
		if in.StatefulPod.Spec.Node != "" && in.Reach != nil && !in.Reach.NodeLocal {
			requeueAfter(p, nodeRetry) // the pod waits for its node, but another suitable node may join
		}
	case running && isAdoptable(in):
		planAdoption(in, p)
	case len(in.StatefulPod.OwnerReferences) == 0 && len(in.Pod.OwnerReferences) == 0:
		// A take-over or a restore is under way, so the status must not advise deleting this Pod.
		requeueAfter(p, waitRetry)
	case !spodstate.Owned(in.StatefulPod, in.Pod):
		p.waitAndRetry(fmt.Sprintf("a Pod %s exists that is not this StatefulPod's; the Pod is created once that one is gone: delete it if nobody needs it", in.Pod.Name))
	case in.Pod.DeletionTimestamp != nil:
		// With a grace period of 0 only finalizers block the Pod, and a forced delete does not remove those.
		if in.NodeGone && gracePeriodOf(in.Pod) > 0 {
			p.Verb = ForcePod
		}
	case running && in.NodeGone && in.Reach != nil && !in.Reach.NodeLocal:
		// The Pod is lost with its node, but its data is not, so it is recreated elsewhere.
		p.Verb = ForcePod
	case hasGrantToActOn(in):
		actOnGrant(in, p)
	case running && podstate.Terminal(in.Pod) && spodstate.EvidenceOf(in.StatefulPod, in.Pod) != spodstate.Changed:
		clearEndedPod(in, p)
	case running && avoidsNodeNeedlessly(in) && spodstate.EvidenceOf(in.StatefulPod, in.Pod) != spodstate.Changed:
		p.Verb = ClearPod
	default:
		maintainPod(in, p)
	}
}

// planPVCs plans to create and resize the PVCs of a pod that should run.
func planPVCs(in Input, p *Plan) {
	c := comparePVCs(in)
	p.GrowPVCs = c.toResize
	if podIsAvailable(in) {
		p.FilledPVCs = c.filling
	}
	if c.resizeMessage != "" {
		requeueAfter(p, in.Growth.Until.Sub(in.Now))
		// A PVC's events go to the StatefulPod that the PVC is named after, so this one has to poll.
		if in.StatefulPod.Spec.ClaimsFrom != "" {
			requeueAfter(p, statusDelay)
		}
	}
	if in.Pod == nil || isUnscheduled(in.Pod) {
		p.CreatePVCs = c.toCreate
		if c.waitMessage != "" {
			p.waitAndRetry(c.waitMessage)
		}
	}
}

// maintainPod plans the writes to a running Pod that need no approval: putting it into service, removing its start parameters,
// undoing a resize that its node did not apply, and adding missing labels and annotations.
func maintainPod(in Input, p *Plan) {
	if len(avoidedNodes(in, in.Pod)) > 0 {
		requeueAfter(p, nodeRetry) // avoiding those nodes may become needless
	}
	if shouldEnterService(in) {
		p.Verb = ServePod
		p.Pod = withGate(in.Pod, corev1.ConditionTrue, in.Now)
		return
	}
	if next := withoutParameters(in.StatefulPod, in.Pod, spodstate.AvailabilityOf(in.StatefulPod, in.Pod, in.Now)); next != nil {
		p.Verb = ForgetParameters
		p.Pod = next
		return
	}
	if undone := inplace.Undo(in.Pod, in.StatefulPod.Status.Impossible); undone != nil {
		p.Verb = ResizePod
		p.Pod = undone
		return
	}
	next := withOwnLabels(in.StatefulPod, in.Pod)
	if labeled := withStatefulSetLabels(in.StatefulPod, cmp.Or(next, in.Pod)); labeled != nil {
		next = labeled
	}
	if annotated := withSafeToEvict(in, cmp.Or(next, in.Pod)); annotated != nil {
		next = annotated
	}
	if next != nil {
		p.Verb = LabelPod
		p.Pod = next
	}
}

// waitAndRetry records what the plan waits for, and requeues because no watch reports the end of that wait.
func (p *Plan) waitAndRetry(text string) {
	p.Wait = text
	requeueAfter(p, waitRetry)
}

// requeueAfter sets p.Wake to the delay, unless an earlier reconcile is planned. It ignores a delay that is not positive.
func requeueAfter(p *Plan, delay time.Duration) {
	if delay > 0 && (p.Wake == 0 || delay < p.Wake) {
		p.Wake = delay
	}
}

// isUnscheduled reports whether the Pod has no node yet and is not terminating.
func isUnscheduled(pod *corev1.Pod) bool {
	return pod.DeletionTimestamp == nil && pod.Spec.NodeName == ""
}
