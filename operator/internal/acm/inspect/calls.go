package inspect

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"google.golang.org/grpc"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/model/acmrequest"
	acmv1 "assent.dev/assent/proto/acm/v1"
)

// answer has the result of one call. Its JSON passes between an operator and a plugin of different versions.
type answer struct {
	Members     map[string]Member `json:"members,omitempty"`
	Verdicts    []Verdict         `json:"verdicts,omitempty"`
	Explanation Explanation       `json:"explanation,omitzero"`
	Recording   json.RawMessage   `json:"recording,omitempty"`
	// Stage repeats that of the request if the verdicts are about it. Another ACM may ignore the request's stage.
	Stage v1alpha1.Stage `json:"stage,omitempty"`
}

// callACM makes the call that the spec names, and converts its response.
func callACM(ctx context.Context, conn grpc.ClientConnInterface, a *acmv1.Application, spec v1alpha1.InspectionSpec) (answer, error) {
	switch spec.Call {
	case v1alpha1.InspectMembers:
		response, err := acmv1.NewInspectServiceClient(conn).GetApplication(ctx, &acmv1.GetApplicationRequest{Application: a})
		return answer{Members: membersOf(response)}, err
	case v1alpha1.InspectPreview:
		response, err := acmv1.NewClusterManagerServiceClient(conn).Preview(ctx, previewRequest(a, spec))
		got := answer{Verdicts: verdictsOf(response)}
		decisions := response.GetDecisions()
		if len(decisions) > 0 && decisions[0].GetStage().Code() == string(spec.Stage) {
			got.Stage = spec.Stage
		}
		return got, err
	case v1alpha1.InspectExplain:
		if len(spec.Pods) != 1 {
			return answer{}, errors.New("spec.pods: name one pod")
		}
		response, err := acmv1.NewInspectServiceClient(conn).Explain(ctx, &acmv1.ExplainRequest{Application: a, Pod: spec.Pods[0], Operation: spec.Operation})
		return answer{Explanation: explanationOf(response)}, err
	case v1alpha1.InspectRecord:
		response, err := acmv1.NewPolicyServiceClient(conn).GetMembers(ctx, &acmv1.GetMembersRequest{Application: a, Record: true})
		if err == nil && response.GetRecording() == nil {
			err = errors.New("this ACM does not support recordings")
		}
		return answer{Recording: response.GetRecording()}, err
	}
	return answer{}, fmt.Errorf("spec.call: %.40q is unknown; write Members, Preview, Explain or Record", spec.Call)
}

func previewRequest(a *acmv1.Application, spec v1alpha1.InspectionSpec) *acmv1.PreviewRequest {
	r := &acmv1.PreviewRequest{Application: a, Type: acmv1.OperationTypeOf(string(spec.Type)), Pods: spec.Pods}
	r.Stage = acmv1.StageOf(string(spec.Stage))
	r.Cause = spec.Cause
	for _, u := range spec.Updates {
		r.Updates = append(r.Updates, &acmv1.PreviewUpdate{
			Pods: u.Pods, RevisionFrom: u.RevisionFrom, RevisionTo: u.RevisionTo, ImagesFrom: u.ImagesFrom, ImagesTo: u.ImagesTo, Rollback: u.Rollback,
		})
	}
	return r
}

func applicationOf(cluster string, set *v1alpha1.LiStatefulSet) *acmv1.Application {
	return &acmv1.Application{Cluster: cluster, Namespace: set.Namespace, Name: set.ApplicationName(), Policy: set.Spec.Policy}
}

// Member is what the ACM's facts say of a pod. What is unknown is empty.
type Member struct {
	Role string `json:"role,omitempty"`
	Zone string `json:"zone,omitempty"`
	// Problem is why a member is not healthy, in the words of the database or its collector.
	Problem string `json:"problem,omitempty"`
	// ProblemFact names the fact that Problem is from, as acmrequest.ProblemOf returns it.
	ProblemFact string `json:"problemFact,omitempty"`
	// Condition is what the member names as wrong with it. It may still be healthy.
	Condition *v1alpha1.MemberCondition `json:"condition,omitempty"`
}

// Members returns the pods of the set's application, by name.
func (c *Client) Members(ctx context.Context, set *v1alpha1.LiStatefulSet) (map[string]Member, error) {
	got, err := c.callWithFallback(ctx, set, v1alpha1.InspectionSpec{Call: v1alpha1.InspectMembers})
	return got.Members, err
}

// Record returns the HTTP responses that the collectors of the set's application get, as JSON. The ACM gives them only to the operator.
func (c *Client) Record(ctx context.Context, set *v1alpha1.LiStatefulSet) (json.RawMessage, error) {
	got, err := c.throughOperator(ctx, set, v1alpha1.InspectionSpec{Call: v1alpha1.InspectRecord})
	return got.Recording, err
}

// These stand in for the role of a member that is not healthy, and of a Ready one that does not answer while another is healthy.
const (
	RoleUnhealthy    = "unhealthy"
	RoleUnresponsive = "unresponsive"
)

func membersOf(response *acmv1.GetApplicationResponse) map[string]Member {
	members := map[string]Member{}
	facts := response.GetFacts().GetFields() // as docs/reference/facts.md has them
	factsByMember := facts["members"].GetStructValue().GetFields()
	leader := facts["election"].GetStructValue().GetFields()["leader"].GetStringValue()
	someHealthy := false // if not, silence is more likely the network's or the login's fault
	for _, m := range factsByMember {
		someHealthy = someHealthy || m.GetStructValue().GetFields()["healthy"].GetBoolValue()
	}
	for name, pod := range facts["pods"].GetStructValue().GetFields() {
		memberFacts := factsByMember[name].GetStructValue().GetFields()
		m := Member{Role: acmv1.PlainText(memberFacts["role"].GetStringValue()), Zone: pod.GetStructValue().GetFields()["zone"].GetStringValue()}
		healthy, known := memberFacts["healthy"]
		switch {
		case known && !healthy.GetBoolValue(): // Kubernetes may still call the pod available
			m.Role = RoleUnhealthy
		case someHealthy && !known && memberFacts != nil && pod.GetStructValue().GetFields()["ready"].GetBoolValue():
			m.Role = RoleUnresponsive
		case name == leader:
			m.Role = "leader"
		}
		if m.Role == RoleUnhealthy || m.Role == RoleUnresponsive {
			m.Problem, m.ProblemFact = acmrequest.ProblemOf(memberFacts)
		}
		m.Condition = acmrequest.ConditionOf(name, memberFacts)
		members[name] = m
	}
	return members
}

// Verdict is what the ACM would say about one pod.
type Verdict struct {
	Pod     string             `json:"pod"`
	Verdict acmrequest.Verdict `json:"verdict"`
	Reasons []v1alpha1.Reason  `json:"reasons,omitempty"`
	// Needs are the actions that the policy wants of the application first.
	Needs []string `json:"needs,omitempty"`
	// Warnings are those of an approval, without the reasons that did not count.
	Warnings []v1alpha1.Reason `json:"warnings,omitempty"`
}

// Preview answers in the ACM's order, each pod as if those approved before it were in flight. Pods that do not exist are left out.
func (c *Client) Preview(
	ctx context.Context, set *v1alpha1.LiStatefulSet, kind v1alpha1.OperationType, pods []string, updates ...v1alpha1.InspectionUpdate,
) ([]Verdict, error) {
	got, err := c.callWithFallback(ctx, set, v1alpha1.InspectionSpec{Call: v1alpha1.InspectPreview, Type: kind, Pods: pods, Updates: updates})
	return got.Verdicts, err
}

// PreviewMark is Preview for the drain of pods from nodes that are marked for maintenance.
func (c *Client) PreviewMark(ctx context.Context, set *v1alpha1.LiStatefulSet, pods ...string) ([]Verdict, error) {
	spec := v1alpha1.InspectionSpec{Call: v1alpha1.InspectPreview, Type: v1alpha1.Disrupt, Cause: v1alpha1.CauseMaintenance, Pods: pods}
	got, err := c.callWithFallback(ctx, set, spec)
	return got.Verdicts, err
}

// PreviewLostDisk asks about the loss of a guarded pod's local disk. The verdict is empty if the ACM cannot preview that.
func (c *Client) PreviewLostDisk(ctx context.Context, set *v1alpha1.LiStatefulSet, pod, cause string) (Verdict, error) {
	spec := v1alpha1.InspectionSpec{Call: v1alpha1.InspectPreview, Type: v1alpha1.SwapPods, Stage: v1alpha1.StageRemove, Cause: cause, Pods: []string{pod}}
	got, err := c.callWithFallback(ctx, set, spec)
	if err != nil || got.Stage != spec.Stage || len(got.Verdicts) == 0 {
		return Verdict{}, err
	}
	return got.Verdicts[0], nil
}

// PreviewReplacement asks about the replacement of a pod that has stopped. The verdict is empty if the ACM cannot preview that.
func (c *Client) PreviewReplacement(ctx context.Context, set *v1alpha1.LiStatefulSet, pod string) (Verdict, error) {
	spec := v1alpha1.InspectionSpec{
		Call: v1alpha1.InspectPreview, Type: v1alpha1.SwapPods, Stage: v1alpha1.StageAdd, Cause: v1alpha1.CauseMaintenance, Pods: []string{pod},
	}
	got, err := c.callWithFallback(ctx, set, spec)
	if err != nil || len(got.Verdicts) == 0 || got.Verdicts[0].Pod == pod {
		return Verdict{}, err
	}
	return got.Verdicts[0], nil
}

// maxWarning keeps the answer about many pods within maxAnswerBytes.
const maxWarning = 256

func verdictsOf(response *acmv1.PreviewResponse) []Verdict {
	var verdicts []Verdict
	for _, d := range response.GetDecisions() {
		v := Verdict{Pod: d.GetPod(), Verdict: acmrequest.Verdict(d.GetVerdict().Code())}
		for _, r := range d.GetReasons() {
			reason := acmrequest.ReasonOf(r)
			reason.Message = r.GetMessage()
			v.Reasons = append(v.Reasons, reason)
		}
		for _, w := range d.GetWarnings()[:min(len(d.GetWarnings()), acmv1.MaxReasons)] {
			if v.Verdict == acmrequest.Approve && !w.GetDisabled() {
				v.Warnings = append(v.Warnings, v1alpha1.Reason{Code: w.GetCode(), Message: acmv1.CutText(w.GetMessage(), maxWarning)})
			}
		}
		for _, n := range d.GetNeeds() {
			v.Needs = append(v.Needs, n.GetAction())
		}
		verdicts = append(verdicts, v)
	}
	return verdicts
}

// Explanation is the ACM's newest decision about a pod.
type Explanation struct {
	Time    time.Time `json:"time"`
	ID      string    `json:"id"`
	Reasons []Reason  `json:"reasons,omitempty"`
}

// Reason is one argument against a step, with the rule that gave it.
type Reason struct {
	Code    string `json:"code,omitempty"`
	Message string `json:"message,omitempty"`
	// Place is the rule's file and line.
	Place       string `json:"place,omitempty"`
	Title       string `json:"title,omitempty"`
	Description string `json:"description,omitempty"`
	// Facts that decided come first.
	Facts []Fact `json:"facts,omitempty"`
}

// Fact is a value that a rule has read.
type Fact struct {
	Path string `json:"path"`
	// Value is JSON; empty when the fact was absent.
	Value string `json:"value,omitempty"`
	// Absent is why the fact was absent: the error of its collector or member. It is empty when no cause is known.
	Absent    string `json:"absent,omitempty"`
	Collector string `json:"collector,omitempty"`
	// Age at the time of the decision.
	Age *metav1.Duration `json:"age,omitempty"`
}

// Explain returns the newest decision about the pod in the Operation.
func (c *Client) Explain(ctx context.Context, set *v1alpha1.LiStatefulSet, operation, pod string) (Explanation, error) {
	got, err := c.callWithFallback(ctx, set, v1alpha1.InspectionSpec{Call: v1alpha1.InspectExplain, Operation: operation, Pods: []string{pod}})
	return got.Explanation, err
}

func explanationOf(response *acmv1.ExplainResponse) Explanation {
	var e Explanation
	e.Time = response.GetTime().AsTime()
	e.ID = response.GetDecision().GetDecisionId()
	for _, r := range response.GetReasons() {
		reason := Reason{Code: r.GetCode(), Message: r.GetMessage(), Place: r.GetPlace(), Title: r.GetTitle(), Description: r.GetDescription()}
		for _, f := range r.GetRead() {
			fact := Fact{Path: f.GetPath(), Value: f.GetValue(), Absent: f.GetAbsent(), Collector: f.GetCollector()}
			if f.GetAge() != nil {
				fact.Age = &metav1.Duration{Duration: f.GetAge().AsDuration()}
			}
			reason.Facts = append(reason.Facts, fact)
		}
		e.Reasons = append(e.Reasons, reason)
	}
	return e
}
