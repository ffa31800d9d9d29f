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
	"assent.dev/assent/operator/internal/model/unknownfields"
)

// waitRetry is when to look again at something that is waited for and that no watch announces.
const waitRetry = 2 * time.Second

// nodeRetry is when to look again at the nodes for a pod that waits for one.
const nodeRetry = 10 * time.Second

// Input is one look at a StatefulPod. Nothing in it is changed.
type Input struct {
	StatefulPod *v1alpha1.StatefulPod
	// Revision that the StatefulPod's spec names, and the one that the Pod was made from; nil when they do not exist.
	// They are only looked at when a Pod is missing, may be misplaced, or is to be updated in place.
	Revision, From *v1alpha1.Revision
	// Admitted is what the API server would make of a new Pod of Revision; nil when it cannot be asked. Only looked at for an update in place.
	Admitted *corev1.Pod
	// Pod of the StatefulPod's name, whoever owns it; nil when there is none.
	Pod *corev1.Pod
	// Claims of the StatefulPod's claim names that exist.
	Claims []corev1.PersistentVolumeClaim
	// Siblings are the other StatefulPods of the index and SiblingPods their Pods. They are only looked at when a Pod
	// is missing or claims are deleted.
	Siblings    []v1alpha1.StatefulPod
	SiblingPods []corev1.Pod
	// Retained: the set keeps claims after a scale-in. Read only before claims are deleted.
	Retained bool
	// Operated: an operator runs the guarded workload, and may have deleted a claim in order to replace the member.
	Operated bool
	// Evictable: the set lets autoscalers ask for evictions. Read only while the Pod is missing or NeedsSafeToEvict.
	Evictable bool
	// NodeGone: there is proof that nothing runs anymore on the node that the Pod is on, or was on last.
	NodeGone bool
	// Unavoided are those of the StatefulPod's AvoidNodes that a new Pod needs no rule for: they keep it away themselves, or may
	// have it back.
	Unavoided []string
	// Reach says where the StatefulPod's volumes can be used; nil when nobody has looked.
	Reach *Reach
	// Volumes are those of RebuildVolumeNames that exist. They are read only for a rebuild, and are nil if they may not be.
	Volumes map[string]*corev1.PersistentVolume
	// VolumesRefused says why the operator could not read or patch a PV just now.
	VolumesRefused string
	// Session that looks.
	Session string
	// Approval of the grant's decision in this leadership term; nil when it has none.
	Approval *approval.Held
	// LastError is the last refusal by the API server to create the Pod or a claim; empty when there was none.
	LastError string
	// Impossible is its refusal just now to update the Pod in place.
	Impossible string
	// EvictionRefused is its refusal just now to evict the Pod.
	EvictionRefused *v1alpha1.Reason
	// Growth is its last refusal to let a claim grow.
	Growth Refusal
	Now    time.Time
}

// Refusal is an error of the API server, and when to try again.
type Refusal struct {
	Text  string
	Until time.Time
}

// Verb is the one thing to do to the Pod, or to the claims that are deleted.
type Verb string

// Verbs.
const (
	// Nothing is to be done.
	Nothing Verb = ""
	// CreatePod brings the Pod into being: after an approval, or again because it is missing.
	CreatePod Verb = "create"
	// DeletePod removes it, exactly as approved.
	DeletePod Verb = "delete"
	// ClearPod removes a Pod that ended for good, or can never begin, to be made again.
	ClearPod Verb = "clear"
	// ForcePod removes a Pod whose node is proven to run nothing anymore, without waiting for that node.
	ForcePod Verb = "force"
	// Abandon makes an act on the Pod that may still be on its way fail.
	Abandon Verb = "abandon"
	// TakeOutOfService takes it out of service, as approved.
	TakeOutOfService Verb = "drain"
	// AdoptPod makes the StatefulPod its owner: it has none, and is as the StatefulPod's would be.
	AdoptPod Verb = "adopt"
	// LabelPod gives it the labels of a StatefulSet's pod, or tells cluster-autoscaler that it is like one.
	LabelPod Verb = "label"
	// ServePod puts it into service.
	ServePod Verb = "serve"
	// ForgetParameters takes off it what it was told for its start.
	ForgetParameters Verb = "forget-parameters"
	// UpdatePod changes its images and what tells of them, or notes what is about to change.
	UpdatePod Verb = "update"
	// ResizePod changes cpu and memory of its containers.
	ResizePod Verb = "resize"
	// DeleteClaims deletes claims, as approved.
	DeleteClaims Verb = "release"
	// AbandonClaimDeletion makes a deletion of claims that may still be on its way fail.
	AbandonClaimDeletion Verb = "abandon-release"
	// DeleteClaimsAndPod deletes the old PVCs of a rebuild and then the Pod, as approved.
	DeleteClaimsAndPod Verb = "rebuild"
	// DiscardClaims deletes the new PVCs of a canceled rebuild.
	DiscardClaims Verb = "discard-claim"
	// ChangeVolume and ChangeClaim patch a PV and a PVC of a rebuild.
	ChangeVolume Verb = "change-volume"
	ChangeClaim  Verb = "change-claim"
)

// Object is one of Kubernetes' API.
type Object interface {
	metav1.Object
	runtime.Object
}

// Plan is what to do about a StatefulPod.
type Plan struct {
	Verb Verb
	// Decision under which the act has to begin; empty for one that needs no approval, or has begun.
	Decision string
	// CreateClaims to create before anything else.
	CreateClaims []*corev1.PersistentVolumeClaim
	// GrowClaims are existing ones as they are to become. A refusal stops nothing else.
	GrowClaims []*corev1.PersistentVolumeClaim
	// FilledClaims have the index's data from now on, which is to be noted on them before the pod counts as having been available:
	// then those that had it before may go.
	FilledClaims []*corev1.PersistentVolumeClaim
	// Claims to delete, or to mark, for DeleteClaims and AbandonClaimDeletion.
	Claims []*corev1.PersistentVolumeClaim
	// From is the PV or PVC to patch as it was read, and To as it is to become.
	From, To Object
	// Rebuild is the next status of an active rebuild.
	Rebuild *v1alpha1.RebuildStatus
	// Pod to create, or what the Pod is to become.
	Pod *corev1.Pod
	// Unknown are the fields of the Pod to create that its type lacks.
	Unknown unknownfields.Fields
	// Restores: the Pod to create replaces one that nobody was allowed to take away.
	Restores bool
	// Wait says what the Pod's creation, or a step, waits for; empty when for nothing.
	Wait string
	// Impossible says why what was granted cannot be done as granted.
	Impossible string
	// Status of the StatefulPod and whether it should be written now.
	Status      v1alpha1.StatefulPodStatus
	WriteStatus bool
	// Interim: the status only repeats how far the Pod of a slow step is. It may wait when there are many such.
	Interim bool
	// Wake is when to look again if nothing happens; zero for never.
	Wake time.Duration
}

// Make plans one step for a pod that the operator creates. With the same input after the step was done it plans nothing.
func Make(in Input) Plan { return planWith(in, step) }

func planWith(in Input, step func(Input, *Plan)) Plan {
	p := Plan{Impossible: in.Impossible}
	if in.StatefulPod.DeletionTimestamp == nil {
		step(in, &p)
	}
	toStatus(in, &p)
	return p
}

func step(in Input, p *Plan) {
	running := in.StatefulPod.Spec.State == v1alpha1.Running
	if running {
		tendClaims(in, p)
	}
	switch {
	case in.Pod == nil && running:
		create(in, p)
	case in.Pod == nil:
		deleteClaims(in, p)
		if in.StatefulPod.Spec.Node != "" && in.Reach != nil && !in.Reach.NodeLocal {
			wake(p, nodeRetry) // it waits for its node, and another one may join that will do
		}
	case running && adoptable(in):
		adopt(in, p)
	case len(in.StatefulPod.OwnerReferences) == 0 && len(in.Pod.OwnerReferences) == 0:
		// A take-over or a restore is under way. Nobody must be advised to delete this Pod.
		wake(p, waitRetry)
	case !Owned(in.StatefulPod, in.Pod):
		p.wait(fmt.Sprintf("a Pod %s exists that is not this StatefulPod's; the Pod is created once that one is gone: delete it if nobody needs it", in.Pod.Name))
	case in.Pod.DeletionTimestamp != nil:
		// With a grace period of 0 only finalizers hold it, which nobody can force.
		if in.NodeGone && graceOf(in.Pod) > 0 {
			p.Verb = ForcePod
		}
	case running && in.NodeGone && in.Reach != nil && !in.Reach.NodeLocal:
		p.Verb = ForcePod
	case awaitsAct(in):
		act(in, p)
	case running && Terminal(in.Pod) && EvidenceOf(in.StatefulPod, in.Pod) != Changed:
		clearEnded(in, p)
	case running && misplaced(in) && EvidenceOf(in.StatefulPod, in.Pod) != Changed:
		p.Verb = ClearPod
	default:
		tend(in, p)
	}
}

// tendClaims makes and grows the claims of a pod that is to run.
func tendClaims(in Input, p *Plan) {
	c := toClaims(in)
	p.GrowClaims = c.grow
	if available(in) {
		p.FilledClaims = c.filling
	}
	if c.growing != "" {
		wake(p, in.Growth.Until.Sub(in.Now))
		// Changes of a claim are announced to the StatefulPod that it is named after.
		if in.StatefulPod.Spec.ClaimsFrom != "" {
			wake(p, patience)
		}
	}
	if in.Pod == nil || pending(in.Pod) {
		p.CreateClaims = c.missing
		if c.waits != "" {
			p.wait(c.waits)
		}
	}
}

// tend keeps a Pod that stays: into service when it can serve, and rid of what was for its start only or was asked of its node
// in vain.
func tend(in Input, p *Plan) {
	if len(avoided(in.StatefulPod, in.Pod)) > 0 {
		wake(p, nodeRetry) // it may become misplaced
	}
	if serves(in) {
		p.Verb, p.Pod = ServePod, withGate(in.Pod, corev1.ConditionTrue, in.Now)
		return
	}
	if next := withoutParameters(in.StatefulPod, in.Pod, AvailabilityOf(in.StatefulPod, in.Pod, in.Now)); next != nil {
		p.Verb, p.Pod = ForgetParameters, next
		return
	}
	if undone := inplace.Undo(in.Pod, in.StatefulPod.Status.Impossible); undone != nil {
		p.Verb, p.Pod = ResizePod, undone
		return
	}
	next := labeled(in.StatefulPod, in.Pod)
	if next = cmp.Or(evictable(in, cmp.Or(next, in.Pod)), next); next != nil {
		p.Verb, p.Pod = LabelPod, next
	}
}

// wait notes what is waited for without anybody announcing its end.
func (p *Plan) wait(text string) {
	p.Wait = text
	wake(p, waitRetry)
}

func wake(p *Plan, in time.Duration) {
	if in > 0 && (p.Wake == 0 || in < p.Wake) {
		p.Wake = in
	}
}

func pending(pod *corev1.Pod) bool {
	return pod.DeletionTimestamp == nil && pod.Spec.NodeName == ""
}

// inHand is the StatefulPod's own grant while it is open.
func inHand(spod *v1alpha1.StatefulPod) *v1alpha1.Grant {
	if Open(spod) {
		return Own(spod)
	}
	return nil
}
