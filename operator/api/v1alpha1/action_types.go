package v1alpha1

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/intstr"
)

// MaxCallSeconds is the longest timeout of a Call.
const MaxCallSeconds = 30

// Action meets one need of a Policy's rules.
type Action struct {
	// Need is the name of the action as a rule's need gives it, such as leader.transfer.
	// +kubebuilder:validation:MaxLength=63
	// +kubebuilder:validation:Pattern=`^[a-z][a-z0-9_.-]*$`
	Need string `json:"need"`
	// Call is an HTTP request that is repeated while a waiting step has the need, so it must be idempotent. Its url, path, header values
	// and body may use {subject}, {application}, {namespace} and {parameters.NAME}.
	Call Call `json:"call"`
	// Parameters add facts to the need's parameters. Each value is a path below data.facts.raw, such as http.{pod}.node_id.
	// {pod} is the step's pod, and {subject} the need's. While one is missing, the step waits and no call is made.
	// +kubebuilder:validation:MaxProperties=8
	// +optional
	Parameters map[string]string `json:"parameters,omitempty"`

	// Undo is an HTTP request that is sent after the step, or when the step is called off, and is repeated until it succeeds. It is sent
	// even if the call never arrived.
	// +optional
	Undo *Call `json:"undo,omitempty"`
	// UndoWhen is Always by default. With CalledOff, a step that has succeeded keeps what the call did, as a decommission should.
	// PodRunning is like Always, but the undo begins once the new pod runs, and does not wait until it is Ready.
	// +kubebuilder:validation:Enum=Always;CalledOff;PodRunning
	// +optional
	UndoWhen UndoWhen `json:"undoWhen,omitempty"`
	// RepeatSeconds is the pause between two calls, and between two tries of the undo. Default 10.
	// +kubebuilder:validation:Minimum=1
	// +kubebuilder:validation:Maximum=86400
	// +optional
	RepeatSeconds int32 `json:"repeatSeconds,omitempty"`
}

// UndoWhen says after which steps an action is undone.
type UndoWhen string

// UndoCalledOff spares a step that has succeeded.
const UndoCalledOff UndoWhen = "CalledOff"

// UndoPodRunning begins the undo once the step's new pod runs. It is for a call whose effect keeps that pod from becoming Ready.
const UndoPodRunning UndoWhen = "PodRunning"

// Call is one HTTP request. Its url, path, header values and body may have the placeholders {subject}, {application}, {namespace}
// and {parameters.NAME}.
type Call struct {
	// Method is POST by default.
	// +kubebuilder:validation:Enum=GET;POST;PUT;PATCH;DELETE
	// +optional
	Method string `json:"method,omitempty"`
	// URL of a Service in the namespace, in place of port and path.
	// +kubebuilder:validation:MaxLength=1024
	// +optional
	URL string `json:"url,omitempty"`
	// Port is a number or the name of a container port, of the pod that is the need's subject.
	// +optional
	Port *intstr.IntOrString `json:"port,omitempty"`
	// Path on that port, perhaps with a query.
	// +kubebuilder:validation:MaxLength=1024
	// +optional
	Path string `json:"path,omitempty"`
	// Headers are sent too. Credentials come from spec.connection.
	// +kubebuilder:validation:MaxProperties=16
	// +optional
	Headers map[string]string `json:"headers,omitempty"`
	// Body is sent as JSON. A text that is only a placeholder keeps the parameter's type.
	// +kubebuilder:pruning:PreserveUnknownFields
	// +kubebuilder:validation:Type=object
	// +optional
	Body *runtime.RawExtension `json:"body,omitempty"`
	// Accept lists the HTTP statuses that count as success beside 2xx.
	// +kubebuilder:validation:MaxItems=16
	// +kubebuilder:validation:items:Minimum=200
	// +kubebuilder:validation:items:Maximum=599
	// +listType=atomic
	// +optional
	Accept []int32 `json:"accept,omitempty"`
	// SuccessWhen is a jq program that must give true for the answer's body, such as `.status == 200`. A body that is no JSON is a text.
	// +kubebuilder:validation:MaxLength=1024
	// +optional
	SuccessWhen string `json:"successWhen,omitempty"`
	// TimeoutSeconds is 10 by default.
	// +kubebuilder:validation:Minimum=1
	// +kubebuilder:validation:Maximum=30
	// +optional
	TimeoutSeconds int32 `json:"timeoutSeconds,omitempty"`
}

// ActionRecord is stored before the first call for a need, and is removed once the undo has succeeded.
type ActionRecord struct {
	// Application of the step.
	Application string `json:"application"`
	// Set of the step.
	Set string `json:"set"`
	// Operation of the step.
	Operation string `json:"operation"`
	// Pod of the step.
	Pod string `json:"pod"`
	// Index of that pod.
	Index int32 `json:"index"`
	// ACM names the ACM that makes the calls.
	ACM string `json:"acm"`
	// Need is the need as the rule returned it.
	Need Need `json:"need"`
	// Since is when the rule first returned the need.
	Since metav1.Time `json:"since"`
	// Digest is a hash of the action's call and undo. The ACM makes no call if the action has changed since. It is empty for the ACM's built-in actions.
	Digest string `json:"digest"`
	// Undo is a copy of the action's undo. A later edit of the Policy does not change it.
	// +optional
	Undo *Call `json:"undo,omitempty"`
	// UndoWhen is a copy of the action's undoWhen.
	// +optional
	UndoWhen UndoWhen `json:"undoWhen,omitempty"`
	// CalledAt is the time since which the call has succeeded.
	// +optional
	CalledAt *metav1.Time `json:"calledAt,omitempty"`
	// UndoingSince is when the undo became due.
	// +optional
	UndoingSince *metav1.Time `json:"undoingSince,omitempty"`
	// Failure is why the last try failed.
	// +optional
	Failure string `json:"failure,omitempty"`
	// Answer is the request and the beginning of its answer, if the last try succeeded.
	// +optional
	Answer string `json:"answer,omitempty"`
}

// RemovedMember is stored before the ACM removes a member from its cluster, which nothing undoes.
type RemovedMember struct {
	// Pod of the member.
	Pod string `json:"pod"`
	// Since is when the policy asked for the removal.
	Since metav1.Time `json:"since"`
}

// Shipped reports whether the record is for an action that comes with the ACM.
func (r *ActionRecord) Shipped() bool { return r.Digest == "" && r.Need.ByACM }

// OwesUndo reports whether the record stays until an undo has succeeded.
func (r *ActionRecord) OwesUndo() bool {
	return r.Undo != nil || (r.Shipped() && r.Need.Undo)
}

// ActionFor returns the action for a need, or nil.
func (s *PolicySpec) ActionFor(need string) *Action {
	for i := range s.Actions {
		if s.Actions[i].Need == need {
			return &s.Actions[i]
		}
	}
	return nil
}

// Digest returns a hash of the call and the undo. It is stable, because the API server sends the keys of a body sorted.
func (a *Action) Digest() string {
	text, err := json.Marshal([]*Call{&a.Call, a.Undo})
	if err != nil {
		return "" // a body that is no JSON cannot have come from the API server
	}
	sum := sha256.Sum256(text)
	return hex.EncodeToString(sum[:8])
}
