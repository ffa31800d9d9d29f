package operation

import (
	"time"

	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/model/acmrequest"
	"assent.dev/assent/operator/internal/model/approval"
	"assent.dev/assent/operator/internal/model/draining"
	"assent.dev/assent/operator/internal/model/spodstate"
)

// Ref names one instance: one pod of one Operation.
type Ref struct{ Operation, Pod string }

// LastDecision is the latest decision about an instance. The Operation's status may lag behind it.
type LastDecision struct {
	// Stage is the stage that was decided; empty for whatever stage the instance is at.
	Stage   v1alpha1.Stage
	Verdict acmrequest.Verdict
	// DecisionID of a denial or of the approval that was recorded.
	DecisionID string
	Reasons    []v1alpha1.Reason
	Needs      []v1alpha1.Need
	// Key is the state that a denial is valid for; see denialKey. RetryAt is when the ACM is asked again.
	Key     string
	RetryAt time.Time
	// DenialToken is the token that the ACM sent with a denial.
	DenialToken string
	// WaitingSince is when the ACM was first asked about the stage.
	WaitingSince time.Time
	// NeedsSince and MaxPreparing are as in the status. They outlast the decision that set them. The map is read-only.
	NeedsSince   map[string]metav1.Time
	MaxPreparing int32
	// AwaitsTurn is true if the step has been prepared, and only waits for its turn. Each plan derives it again.
	AwaitsTurn bool
	// PastPreparation is as in the status, and read-only.
	PastPreparation *v1alpha1.Period
	// BlockedBy is kept across deferrals that have only system reasons.
	BlockedBy BlockingRule
	// Prechecked is true once the instance's precheck has ended. It outlasts all later decisions.
	Prechecked bool
	// PrecheckExpires is when the approval that ended the precheck expires.
	PrecheckExpires time.Time
	// LackedProof is true if the last approval was void, since it gave up data without a proof of a copy.
	LackedProof bool
}

// Code returns the first reason's code, or "" if there is no reason.
func (last LastDecision) Code() string {
	if len(last.Reasons) == 0 {
		return ""
	}
	return last.Reasons[0].Code
}

// systemCode returns the first reason's code, or "" if a policy rule gave that reason.
func (last LastDecision) systemCode() string {
	if len(last.Reasons) == 0 {
		return ""
	}
	return acmrequest.SystemCode(last.Reasons[0])
}

// Input is what one reconcile has read of an application. It is read-only. Objects that belong to none of the sets by owner
// references, such as leftovers of a deleted set of the same name, are ignored.
type Input struct {
	Application  types.NamespacedName
	Sets         []v1alpha1.LiStatefulSet
	Indexes      []v1alpha1.PodIndex
	Operations   []v1alpha1.Operation
	StatefulPods []v1alpha1.StatefulPod
	Pods         []corev1.Pod
	// Idle are summaries of blocks from an earlier plan with the same Basis. The lists omit the objects that they summarize.
	Idle []*Block
	// WholeUpTo is the Size up to which no block is idle.
	WholeUpTo int
	// Revisions of sets that update in place, and PVCs while there are scale-outs to ask about; others do not matter.
	Revisions []v1alpha1.Revision
	PVCs      []corev1.PersistentVolumeClaim
	// Templates are what is known of the RevisionsInUse, by name.
	Templates map[string]Template
	// Policy is the object that the sets name; nil for a bundle of the cluster.
	Policy *v1alpha1.Policy
	// RunsActions: the action controller runs.
	RunsActions bool
	// PDBs of the namespace, while NeedsNodes.
	PDBs []policyv1.PodDisruptionBudget
	// IsDryRun is true for a drain or an edit that has not begun. HasDrainCleaner matters only then: a real eviction reaches Strimzi's Drain Cleaner anyway.
	IsDryRun, HasDrainCleaner bool
	// Refused has, by Revision, why the API server would reject a Pod of that Revision, and until when that result is valid.
	Refused map[string]spodstate.Refusal
	// ClosedWays are the steps whose way back is closed.
	ClosedWays map[Ref]ClosedWay
	// CannotCreatePods and CannotDeletePVCs are true if the operator lacks that right.
	CannotCreatePods, CannotDeletePVCs bool
	// Nodes of the cluster, while NeedsNodes; none where they may not be read.
	Nodes []corev1.Node
	// LostNodes are those of the Pods' nodes that are proven to run nothing anymore. No kubelet corrects the status of their Pods.
	LostNodes map[string]bool
	// Turns is true if the turn controller orders the Nodes that are being emptied.
	Turns bool
	// Drainers are the operator's --drainer.
	Drainers draining.Drainers
	// Absent names StatefulPods that a live read proved absent; OperationsGone the same of Operations.
	Absent         map[string]bool
	OperationsGone map[string]bool
	// Session, Term and Age identify the leadership term, and say how long it has lasted.
	Session string
	Term    int64
	Age     time.Duration
	// ExclusiveFor is for how long no other leader can have been given an approval that it may still act on.
	ExclusiveFor time.Duration
	// Held are the leadership term's approvals for the application.
	Held          []approval.Tracked
	LastDecisions map[Ref]LastDecision
	// PolicyStatus is the last one that the ACM sent in this leadership term; nil before the first.
	PolicyStatus *acmrequest.PolicyStatus
	Now          time.Time
}

// Plan lists the writes, in the order of its fields, and has the next request to the ACM.
type Plan struct {
	// Returns revert grants that can no longer be acted on.
	Returns []Return
	// Removals are StatefulPods to delete, once a live read shows that they have no Pod.
	Removals []Removal
	// Adjustments are changes of StatefulPods that take nothing away, and so need no approval.
	Adjustments []Adjustment
	// Forced are approvals from an override. They are received like those of an ACM.
	Forced []Forced
	// Grants to record.
	Grants []Grant
	// Recorded are decisions whose grants are seen to be stored.
	Recorded []string
	// Void are decisions whose approvals were not used. The next request omits them, which releases them in the ACM.
	Void []string
	// Forget are decisions whose approvals no longer need to be tracked.
	Forget []string
	// Statuses that differ from what is stored.
	Statuses []StatusWrite
	// Sets whose status changes: the condition PolicyAccepted, or removedPods.
	Sets []SetWrite
	// LastDecisions for the next reconcile.
	LastDecisions map[Ref]LastDecision
	// Count of live instances by type and state.
	Count map[Kind]int
	// Open is true if there is something to ask the ACM, or to report to it.
	Open bool
	// Overtaken are decisions whose grants the caps do not allow anymore.
	Overtaken map[string]bool
	// Full: the caps allow none of the steps that wait, so nothing begins before a pod is back.
	Full bool
	// UntriedUpdates names the update of each instance whose zone waits for a first pod. One pod tries all updates of the same name.
	UntriedUpdates map[Ref]string
	// WaysBack has, only in a dry run, the way back of each step that has one.
	WaysBack map[Ref]WayBack
	// Request to ask, without its number.
	Request acmrequest.Question
	// About has the state of each pod that the request asks about.
	About map[Ref]About
	// Idle are the blocks that the next reconcile may skip unless they change, by name.
	// Woken is true if a block that this reconcile skipped is no longer idle, so that another reconcile is needed.
	Idle  map[string]*Block
	Woken bool
	// IdleParts summarize the idle pods of the other blocks, by the block's name.
	IdleParts map[string]*Block
	// Wake is when to reconcile again if nothing happens; zero for never.
	Wake time.Time
}

// Kind is the type and state by which live instances are counted.
type Kind struct {
	Type  v1alpha1.OperationType
	State v1alpha1.InstanceState
}

// Return reverts a grant: the StatefulPod gets back the spec that was approved before.
type Return struct {
	// StatefulPod as it is to be stored.
	StatefulPod *v1alpha1.StatefulPod
	Decision    string
	// Certain is true if no call to the API server can be in flight for the grant. Otherwise the approval has to be revoked first.
	Certain bool
	// WithoutPod is true if the grant may be reverted only after a live read shows no Pod.
	WithoutPod bool
	// EvaluatedUID is the UID of the grant's Pod, when the cache shows another Pod or none. The cache may lag, so the
	// grant is taken back only if a live read does not show this Pod either.
	EvaluatedUID types.UID
	Ref          Ref
	Why          v1alpha1.Reason
}

// Adjustment is a StatefulPod as it is to be stored.
type Adjustment struct {
	StatefulPod *v1alpha1.StatefulPod
	// Why is the text of the Event; empty if the change is not worth one.
	Why string
}

// Forced is an approval from an override.
type Forced struct {
	approval.Approval
	Override  *v1alpha1.Override
	Operation *v1alpha1.Operation
}

// Removal deletes a StatefulPod whose Pod is gone.
type Removal struct {
	StatefulPod *v1alpha1.StatefulPod
	Why         string
}

// Grant records an approval.
type Grant struct {
	// StatefulPod as it is to be stored; without a resourceVersion it is to be created.
	StatefulPod *v1alpha1.StatefulPod
	Operation   *v1alpha1.Operation
	Ref         Ref
	Stage       v1alpha1.Stage
	Decision    string
	// Warnings are the approval's.
	Warnings []v1alpha1.Reason
	// WayBack must be open before the grant is written.
	WayBack WayBack
	// ConfirmAbsent is true if live reads of the PodIndex and of the set must first agree that the index is not wanted.
	ConfirmAbsent bool
	// ConfirmLost is true if a live read must first show that the Pod to be restored does not exist.
	ConfirmLost bool
	Set         string
	Index       int32
	// Deadline for the write.
	Deadline time.Time
}

// StatusWrite is an Operation with its new status. It shares the rest with the input.
type StatusWrite struct {
	Operation *v1alpha1.Operation
	Before    v1alpha1.OperationStatus
	// Urgent is true if the write must not be delayed: the Operation is complete, or a step, an action or a node waits for it.
	Urgent bool
}

// SetWrite is a set with its new status. Problem is why the ACM rejects its policy; empty unless that is new.
type SetWrite struct {
	Set     *v1alpha1.LiStatefulSet
	Problem string
}

// About is the state of a pod at the time of a request.
type About struct {
	PodUID string
	Down   bool
	Key    string
}
