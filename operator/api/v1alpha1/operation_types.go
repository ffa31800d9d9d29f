package v1alpha1

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
)

// OperationType is what is to be done to pods.
//
// +kubebuilder:validation:Enum=scale-out;scale-in;deployment;disruption;swap
type OperationType string

// Operation types.
const (
	// ScaleOut: a desired index gets its StatefulPod, its PVCs and its Pod.
	ScaleOut OperationType = "scale-out"
	// ScaleIn: the pod of an index that is no longer desired is removed.
	ScaleIn OperationType = "scale-in"
	// Deployment: a pod is updated or restarted, and keeps its PVCs.
	Deployment OperationType = "deployment"
	// Disrupt: a pod leaves its node for an eviction or a temporary maintenance, and keeps its PVCs.
	Disrupt OperationType = "disruption"
	// SwapPods: a pod is replaced by one on another node, because its node is retired or lost.
	SwapPods OperationType = "swap"
)

// Causes of Operations.
const (
	// CauseRollout: the set's revision has changed.
	CauseRollout = "rollout"
	// CauseCanary: a pod is to get a canary's revision.
	CauseCanary = "canary"
	// CauseRestart: a restart was requested.
	CauseRestart = "restart"
	// CauseDrift: somebody has edited the Pod, so that it differs from its Revision. A policy sees the cause restart.
	CauseDrift = "drift"
	// CauseEdit: the number or choice of indices was edited.
	CauseEdit = "edit"
	// CauseMaintenance: the pod's Node is marked for maintenance.
	CauseMaintenance = "maintenance"
	// CauseEviction: somebody has requested the pod's eviction.
	CauseEviction = "eviction"
	// CauseNodeLost: the pod's Node is deleted, or is tainted out-of-service.
	CauseNodeLost = "node-lost"
	// CauseRestore: a lost Pod needs an approval to be recreated.
	CauseRestore = "restore"
	// CauseRebuild: a guarded pod is to get empty volumes.
	CauseRebuild = "rebuild"
)

// Short is the type's part of an Operation's name.
func (t OperationType) Short() string {
	switch t {
	case ScaleOut:
		return "out"
	case ScaleIn:
		return "in"
	case Deployment:
		return "dep"
	case Disrupt:
		return "dis"
	case SwapPods:
		return "swap"
	}
	return string(t)
}

// Stage is one part of an operation that needs an approval of its own.
//
// +kubebuilder:validation:Enum=add;drain;update;remove;release
type Stage string

// Stages.
const (
	// StageAdd: a pod is created.
	StageAdd Stage = "add"
	// StageDrain: the pod is taken out of service, before remove or update. This stage runs only with spec.trafficDrain.
	StageDrain Stage = "drain"
	// StageUpdate: the Pod is updated in place.
	StageUpdate Stage = "update"
	// StageRemove: the Pod is deleted. In a deployment or a disruption it is then recreated.
	StageRemove Stage = "remove"
	// StageRelease: the PVCs are deleted. This stage runs only if the retention asks for it, or if a swap that removed
	// its pod first gives a local disk up. That swap deletes no PVC that the set retains.
	StageRelease Stage = "release"
)

// InstanceState is where one pod of an Operation stands. Granted, Acting, Holding and Verifying are in flight.
//
// +kubebuilder:validation:Enum=Waiting;Denied;Granted;Acting;Holding;Verifying;Succeeded;Withdrawn;Superseded
type InstanceState string

// Instance states.
const (
	// Waiting: the stage has no approval yet. The reason code says why.
	Waiting InstanceState = "Waiting"
	// Denied: the ACM has denied the stage. It decides again when the desired state or the policy changes, or after retry_after.
	Denied InstanceState = "Denied"
	// Granted: the approval is stored, and nothing has been done yet.
	Granted InstanceState = "Granted"
	// Acting: the API server has accepted the change. The Pod terminates, leaves its Service, or loses its PVCs.
	Acting InstanceState = "Acting"
	// Holding: the Pod is gone, and waits for its node.
	Holding InstanceState = "Holding"
	// Verifying: the change is done, and the Pod is not available yet.
	Verifying InstanceState = "Verifying"
	// Succeeded: the pod is available as desired, or is removed. This state is final.
	Succeeded InstanceState = "Succeeded"
	// Withdrawn: the change was canceled before it began, and preparations are undone. This state is final.
	Withdrawn InstanceState = "Withdrawn"
	// Superseded: another Operation took over while the pod was unavailable. This state is final.
	Superseded InstanceState = "Superseded"
)

// InFlight reports whether the step is approved and has not ended. Such a step counts against the caps.
func (s InstanceState) InFlight() bool {
	return s == Granted || s == Acting || s == Holding || s == Verifying
}

// Ended reports whether the state is terminal.
func (s InstanceState) Ended() bool {
	return s == Succeeded || s == Withdrawn || s == Superseded
}

// No request changes both status and spec. So the rule below spares a write of progress the comparison of 256 instances.

// Operation is one type of change and the pods it concerns. Its spec is immutable; approval is per pod. Its status is a
// summary of the StatefulPods' grants.
//
// Written by: the podindex controller (spec), the operation controller (status).
//
// +kubebuilder:object:root=true
// +kubebuilder:subresource:status
// +kubebuilder:resource:shortName=op,categories=assent
// +kubebuilder:printcolumn:name="Type",type=string,JSONPath=`.spec.type`
// +kubebuilder:printcolumn:name="Set",type=string,JSONPath=`.spec.set`,priority=1
// +kubebuilder:printcolumn:name="Done",type=string,JSONPath=`.status.progress`
// +kubebuilder:printcolumn:name="State",type=string,JSONPath=`.status.state`
// +kubebuilder:printcolumn:name="Reason",type=string,JSONPath=`.status.reason`
// +kubebuilder:printcolumn:name="Waiting for",type=string,JSONPath=`.status.message`
// +kubebuilder:printcolumn:name="Since",type=date,JSONPath=`.status.since`
// +kubebuilder:printcolumn:name="Age",type=date,JSONPath=`.metadata.creationTimestamp`
// +kubebuilder:validation:XValidation:rule="has(self.status) && has(self.status.progress) && (!has(oldSelf.status) || !has(oldSelf.status.progress) || self.status.progress != oldSelf.status.progress) || self.spec == oldSelf.spec",message="spec: an Operation is immutable; edit the LiStatefulSet, which withdraws it and creates another"
type Operation struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata,omitempty"`

	Spec   OperationSpec   `json:"spec"`
	Status OperationStatus `json:"status,omitempty"`
}

// Ended reports whether every instance has ended.
func (o *Operation) Ended() bool {
	if len(o.Status.Instances) < len(o.Spec.Instances) {
		return false
	}
	for i := range o.Status.Instances {
		if !o.Status.Instances[i].State.Ended() {
			return false
		}
	}
	return true
}

// OperationList is a list of Operations.
//
// +kubebuilder:object:root=true
type OperationList struct {
	metav1.TypeMeta `json:",inline"`
	metav1.ListMeta `json:"metadata,omitempty"`
	Items           []Operation `json:"items"`
}

// Target is what the pods of an Operation should become.
type Target struct {
	// Revision wanted (scale-out, deployment).
	// +optional
	Revision string `json:"revision,omitempty"`
	// Restart id wanted (scale-out, deployment).
	// +optional
	Restart string `json:"restart,omitempty"`
	// Node under maintenance (disruption, swap).
	// +optional
	Node string `json:"node,omitempty"`
}

// OperationSpec is the change to make. It is immutable.
type OperationSpec struct {
	// Set that the pods belong to.
	Set string `json:"set"`
	// Application of the set.
	Application string `json:"application"`
	// PodIndex that has the reservation for this Operation.
	PodIndex string `json:"podIndex"`
	// Type of the change.
	Type OperationType `json:"type"`
	// Cause: rollout, canary, restart, drift, edit, maintenance, eviction, node-lost, restore, rebuild.
	Cause string `json:"cause"`
	// Target is what the pods should become.
	// +optional
	Target Target `json:"target,omitempty"`
	// Generation of the PodIndex from which the Operation was created.
	Generation int64 `json:"generation"`
	// Deadline by which maintenance happens anyway.
	// +optional
	Deadline *metav1.Time `json:"deadline,omitempty"`
	// Instances has one entry for each pod.
	// +listType=atomic
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=256
	Instances []OperationInstance `json:"instances"`
}

// OperationInstance names one pod of the Operation.
type OperationInstance struct {
	// Index of the pod.
	Index int32 `json:"index"`
	// Incarnation is the pod's replacement number.
	Incarnation int32 `json:"incarnation"`
	// Pod is the StatefulPod's and the Pod's name.
	Pod string `json:"pod"`
	// RevisionFrom is the pod's revision before the change.
	// +optional
	RevisionFrom string `json:"revisionFrom,omitempty"`
	// Canary that the index belongs to.
	// +optional
	Canary string `json:"canary,omitempty"`
	// Replacement is the new pod's replacement number (swap only). Pod names the old pod.
	// +optional
	Replacement int32 `json:"replacement,omitempty"`
}

// OperationStatus is where each pod stands.
type OperationStatus struct {
	// ObservedGeneration is the generation that the status is about.
	// +optional
	ObservedGeneration int64 `json:"observedGeneration,omitempty"`
	// Progress for people: "1/3" when one step of three has succeeded.
	// +optional
	Progress string `json:"progress,omitempty"`
	// State is the state of the most advanced instance. At the end it is Complete, or Withdrawn or Superseded if no step has succeeded.
	// +optional
	State string `json:"state,omitempty"`
	// Reason is the reason code of the instance that state describes.
	// +optional
	Reason string `json:"reason,omitempty"`
	// Message says which pod waits for what, such as "etcd-1: 1 of 3 voters would be up, 2 needed".
	// +optional
	Message string `json:"message,omitempty"`
	// Since is when state or reason last changed.
	// +optional
	Since *metav1.Time `json:"since,omitempty"`
	// CompletedAt is when the last instance ended.
	// +optional
	CompletedAt *metav1.Time `json:"completedAt,omitempty"`
	// Instances has one entry for each pod, in the order of the spec.
	// +optional
	// +listType=atomic
	Instances []InstanceStatus `json:"instances,omitempty"`
	// Conditions: Complete.
	// +optional
	// +listType=map
	// +listMapKey=type
	Conditions []metav1.Condition `json:"conditions,omitempty"`
}

// InstanceStatus is the state of one pod in the Operation, and the last decision about it.
type InstanceStatus struct {
	// Index of the pod.
	Index int32 `json:"index"`
	// Pod is the pod's name.
	Pod string `json:"pod"`
	// Stage that the pod is in, or waits for.
	// +optional
	Stage Stage `json:"stage,omitempty"`
	// State of that stage.
	State InstanceState `json:"state"`
	// Since is when the state last changed.
	// +optional
	Since *metav1.Time `json:"since,omitempty"`
	// WaitingSince is when the ACM was first asked about this instance.
	// +optional
	WaitingSince *metav1.Time `json:"waitingSince,omitempty"`
	// Verdict of the last answer: approve, defer, deny.
	// +optional
	Verdict string `json:"verdict,omitempty"`
	// DecisionID of the last answer that was acted on, or of the denial.
	// +optional
	DecisionID string `json:"decisionID,omitempty"`
	// Key identifies the desired state that a denial applies to.
	// +optional
	Key string `json:"key,omitempty"`
	// DenialToken came with a denial. The operator sends it back, so that the ACM can check whether the denial still stands.
	// +optional
	DenialToken string `json:"denialToken,omitempty"`
	// RetryAt is when a denied step is evaluated again.
	// +optional
	RetryAt *metav1.Time `json:"retryAt,omitempty"`
	// Reasons of the last answer; at most 8.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=8
	Reasons []Reason `json:"reasons,omitempty"`
	// Needs say what would make the step safe.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=8
	Needs []Need `json:"needs,omitempty"`
	// NeedsSince says when each action was first asked for. A need that is met stays here until the step ends or stops preparing.
	// +optional
	NeedsSince map[string]metav1.Time `json:"needsSince,omitempty"`
	// PastPreparation says when the step had needs that it has given up. If the pod went down in that time, rules still hold it.
	// +optional
	PastPreparation *Period `json:"pastPreparation,omitempty"`
	// MaxPreparing is how many pods the policy lets prepare at once. The operator opens that many scale-ins of the set.
	// +optional
	MaxPreparing int32 `json:"maxPreparing,omitempty"`
	// SupersededBy names the Operation that took over.
	// +optional
	SupersededBy string `json:"supersededBy,omitempty"`
}

// Period is a span of time in the past.
type Period struct {
	// Since is when the period began.
	Since metav1.Time `json:"since"`
	// Until is when the period ended.
	Until metav1.Time `json:"until"`
}

// Reason explains a decision. It comes from a policy, from the ACM or from the operator.
type Reason struct {
	// Code is the reason code, such as quorum.majority.
	Code string `json:"code"`
	// Message explains the reason to people.
	// +optional
	Message string `json:"message,omitempty"`
	// Author is Operator, ACM or Policy. A policy may give any code, also one of the system's. Earlier releases name no author.
	// +optional
	Author ReasonAuthor `json:"author,omitempty"`
	// Kind is UnknownFact, Final, Floor, AwaitsAction, AwaitsRemoval, PDB or SecondPDB, if one of them applies.
	// +optional
	Kind ReasonKind `json:"kind,omitempty"`
	// Subject names the one pod or PDB that the reason is about.
	// +optional
	Subject string `json:"subject,omitempty"`
	// Members names the members that a reason without a subject is about, as in db-1,db-2.
	// +optional
	Members string `json:"members,omitempty"`
	// Ends is itself, planned, repair or decision, if the reason's rule declares how it ends.
	// +optional
	Ends ReasonEnd `json:"ends,omitempty"`
	// Cost is nothing, pause, outage or data, if the rule declares what ignoring the reason costs.
	// +optional
	Cost ReasonCost `json:"cost,omitempty"`
	// Setting is the JSON that accepts just this reason when it is merged into a Policy's spec.checks, or into the spec of the PDB.
	// +optional
	Setting string `json:"setting,omitempty"`
}

// ReasonEnd says how a reason ends.
type ReasonEnd string

// The ways in which a reason ends.
const (
	// EndsByItself: it ends by itself.
	EndsByItself ReasonEnd = "itself"
	// EndsAsPlanned: somebody intends the hold, and it ends as planned.
	EndsAsPlanned ReasonEnd = "planned"
	// EndsWithRepair: it ends once the application is healthy, which may need a repair.
	EndsWithRepair ReasonEnd = "repair"
	// EndsWithDecision: it lasts until a person decides.
	EndsWithDecision ReasonEnd = "decision"
)

// ReasonCost is the worst result of ignoring a reason.
type ReasonCost string

// The costs of ignoring a reason.
const (
	// CostsNothing: the rule only chooses the order or the time.
	CostsNothing ReasonCost = "nothing"
	// CostsPause: requests or a job are interrupted for a moment.
	CostsPause ReasonCost = "pause"
	// CostsOutage: the application, or a part of it, may stop serving.
	CostsOutage ReasonCost = "outage"
	// CostsData: data may be lost.
	CostsData ReasonCost = "data"
)

// ReasonAuthor says who gave a reason.
type ReasonAuthor string

// The authors of reasons.
const (
	// AuthorOperator: the operator holds the step itself, or has no answer.
	AuthorOperator ReasonAuthor = "Operator"
	// AuthorACM: the ACM holds the step, whatever the rules say.
	AuthorACM ReasonAuthor = "ACM"
	// AuthorPolicy: a rule or a check holds the step. Only such a reason can be skipped by an override.
	AuthorPolicy ReasonAuthor = "Policy"
)

// ReasonKind tells reasons apart where their code does not.
type ReasonKind string

// The kinds of reasons.
const (
	// KindUnknownFact: the policy cannot tell. What was prepared for the step stays.
	KindUnknownFact ReasonKind = "UnknownFact"
	// KindFinal: waiting does not help, since the application is as healthy as it can be.
	KindFinal ReasonKind = "Final"
	// KindAwaitsAction: the reason has a need, or will have one once another reason has ended.
	KindAwaitsAction ReasonKind = "AwaitsAction"
	// KindAwaitsRemoval: no pod runs the reason's members, and they count until a person removes them.
	KindAwaitsRemoval ReasonKind = "AwaitsRemoval"
	// KindFloor: the platform's floor gave the reason.
	KindFloor ReasonKind = "Floor"
	// KindPDB: a PDB allows no disruption. The subject is what may be patched: the PDB, or the resource of its operator.
	KindPDB ReasonKind = "PDB"
	// KindSecondPDB: the subject is a second PDB that selects the pod.
	KindSecondPDB ReasonKind = "SecondPDB"
)

// Need names an action that would make a deferred step safe.
type Need struct {
	// Action that is needed, such as leader.transfer.
	Action string `json:"action"`
	// Subject is what the action is about, usually a pod.
	// +optional
	Subject string `json:"subject,omitempty"`
	// Parameters of the action, as the rule gave them.
	// +optional
	// +kubebuilder:pruning:PreserveUnknownFields
	Parameters *runtime.RawExtension `json:"parameters,omitempty"`
	// ByACM is true if the ACM has a built-in action for this need. An action of the Policy takes precedence.
	// +optional
	ByACM bool `json:"byACM,omitempty"`
	// Undo is true if the built-in action is undone after the step.
	// +optional
	Undo bool `json:"undo,omitempty"`
}
