package conformance

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	"google.golang.org/protobuf/types/known/durationpb"
	"google.golang.org/protobuf/types/known/timestamppb"
	"k8s.io/apimachinery/pkg/util/wait"

	acmv1 "assent.dev/assent/proto/acm/v1"
)

const (
	// answerTimeout is generous: an operator waits two seconds by default.
	answerTimeout = 10 * time.Second
	// approvalTimeout is how long an ACM may defer what its policy approves, for example until facts are collected.
	approvalTimeout = 30 * time.Second
	pollInterval    = 20 * time.Millisecond
	// refusalAttempts is how often a step that must not be approved is requested.
	refusalAttempts = 5
)

// operator sends an operator's requests for one application in one session. It checks that every answer is valid.
type operator struct {
	*suite
	application *acmv1.Application
	session     *acmv1.Session
	number      uint64
	holding     []*acmv1.Holding
	// lastSent is when the last request was sent.
	lastSent time.Time
}

// newOperator returns the operator of a new application whose policy gives the verdict. Its session is old enough for any ACM.
func (s *suite) newOperator(v acmv1.Verdict) (*operator, error) {
	s.applications++
	name := fmt.Sprintf("conformance-%s-%d", strconv.FormatInt(s.run, 36), s.applications)
	o := &operator{suite: s, application: &acmv1.Application{Cluster: "conformance", Namespace: "default", Name: name, Policy: name}}
	o.session = &acmv1.Session{Id: name + "-1", Term: 1, Age: durationpb.New(time.Hour)}
	return o, o.setVerdict(v)
}

// setVerdict makes the application's policy give the verdict from now on.
func (o *operator) setVerdict(v acmv1.Verdict) error {
	if err := o.Decide(o.application, v); err != nil {
		return fmt.Errorf("Target.Decide: %w", err)
	}
	return nil
}

// nextLeader returns the operator of the next leadership term, which knows nothing of this one.
func (o *operator) nextLeader() *operator {
	term := o.session.Term + 1
	return &operator{suite: o.suite, application: o.application, session: &acmv1.Session{
		Id: fmt.Sprintf("%s-%d", o.application.Name, term), Term: term, Age: durationpb.New(0),
	}}
}

// waitingStep returns an instance in the state Waiting.
func (o *operator) waitingStep(kind acmv1.OperationType, stage acmv1.Stage, index int32) *acmv1.Instance {
	return &acmv1.Instance{
		CapUnit:   fmt.Sprint(index),
		Operation: o.application.Name + "-" + kind.Code(), Type: kind, Stage: stage, State: acmv1.InstanceState_INSTANCE_STATE_WAITING,
		Set: o.application.Name, Pod: fmt.Sprintf("%s-%d", o.application.Name, index), Index: index, Key: "1",
		WaitingSince: timestamppb.New(time.Unix(1767225600, 0)),
	}
}

// updateStep returns the step of a rolling update that removes the pod.
func (o *operator) updateStep(index int32) *acmv1.Instance {
	i := o.waitingStep(acmv1.OperationType_OPERATION_TYPE_DEPLOYMENT, acmv1.Stage_STAGE_REMOVE, index)
	i.Cause = "rollout"
	i.RevisionFrom = "r1"
	i.RevisionTo = "r2"
	return i
}

// nextRequest builds a request with the next number. It allows one unavailable pod.
func (o *operator) nextRequest(instances ...*acmv1.Instance) *acmv1.EvaluateRequest {
	o.number++
	all := []*acmv1.IndexRange{{First: 0, Last: Pods - 1}}
	r := &acmv1.EvaluateRequest{
		Application: o.application, Session: o.session, RequestNumber: o.number, ApplicationMaxUnavailable: 1,
		Sets:      []*acmv1.PodSet{{Name: o.application.Name, Wanted: all, EverAvailable: all, MaxUnavailable: 1, Revision: "r2"}},
		Instances: instances, Holding: o.holding,
	}
	var taken []string
	for _, h := range o.holding {
		taken = append(taken, fmt.Sprint(h.GetIndex()))
	}
	summaries := map[string]*acmv1.OperationSummary{}
	for _, i := range instances {
		if summaries[i.Operation] == nil {
			summaries[i.Operation] = &acmv1.OperationSummary{Name: i.Operation, Type: i.Type}
			r.Operations = append(r.Operations, summaries[i.Operation])
		}
		summaries[i.Operation].Total++
		if i.State == acmv1.InstanceState_INSTANCE_STATE_WAITING {
			summaries[i.Operation].Waiting++
		} else {
			summaries[i.Operation].Running++
		}
		if i.DecisionId != "" {
			taken = append(taken, i.CapUnit)
		}
	}
	r.Caps = []*acmv1.Cap{{Limit: 1, Taken: taken}, {Set: o.application.Name, Limit: 1, Taken: taken}}
	r.History = &acmv1.History{}
	return r
}

// sendRequest calls Evaluate and returns the decisions. It returns an error if the answer is invalid.
func (o *operator) sendRequest(ctx context.Context, r *acmv1.EvaluateRequest) ([]*acmv1.Decision, error) {
	ctx, cancel := context.WithTimeout(ctx, answerTimeout)
	defer cancel()
	o.lastSent = o.clock.Now()
	answer, err := o.acm.Evaluate(ctx, r)
	switch {
	case err != nil:
		return nil, fmt.Errorf("calling Evaluate: %w", err)
	case answer.GetSessionId() != r.GetSession().GetId() || answer.GetRequestNumber() != r.GetRequestNumber():
		return nil, fmt.Errorf("the answer is for request %d of session %q, asked was %d of %q",
			answer.GetRequestNumber(), answer.GetSessionId(), r.GetRequestNumber(), r.GetSession().GetId())
	case len(answer.GetBundleError()) > acmv1.MaxBundleError:
		return nil, fmt.Errorf("bundle_error has %d bytes: people are shown the first %d", len(answer.GetBundleError()), acmv1.MaxBundleError)
	}
	return answer.GetDecisions(), checkDecisions(r, answer.GetDecisions())
}

// checkDecisions returns an error unless there is one decision for each waiting instance, at most one for each denied instance, and
// none for others. Each decision must have the fields that its verdict needs.
func checkDecisions(r *acmv1.EvaluateRequest, decisions []*acmv1.Decision) error {
	type step struct {
		operation, pod string
		stage          acmv1.Stage
	}
	waiting := map[step]bool{}
	denied := map[step]bool{}
	for _, i := range r.GetInstances() {
		at := step{i.GetOperation(), i.GetPod(), i.GetStage()}
		switch i.GetState() {
		case acmv1.InstanceState_INSTANCE_STATE_WAITING:
			waiting[at] = true
		case acmv1.InstanceState_INSTANCE_STATE_DENIED:
			denied[at] = true
		}
	}
	for _, d := range decisions {
		at := step{d.GetOperation(), d.GetPod(), d.GetStage()}
		if !waiting[at] && !denied[at] {
			return fmt.Errorf("a decision on %v, which does not wait or was decided already", at)
		}
		delete(waiting, at)
		delete(denied, at)
		switch d.GetVerdict() {
		case acmv1.Verdict_VERDICT_APPROVE:
			if d.GetDecisionId() == "" || d.GetExpiresAfter().AsDuration() <= 0 {
				return fmt.Errorf("the approval of %v needs a decision_id and expires_after", at)
			}
		case acmv1.Verdict_VERDICT_DEFER, acmv1.Verdict_VERDICT_DENY:
			if len(d.GetReasons()) == 0 || d.GetReasons()[0].GetCode() == "" || d.GetReasons()[0].GetMessage() == "" {
				return fmt.Errorf("the %s of %v needs a reason with code and message", d.GetVerdict().Code(), at)
			}
		default:
			return fmt.Errorf("verdict %v of %v is not known", d.GetVerdict(), at)
		}
	}
	if len(waiting) > 0 {
		return fmt.Errorf("no decision on %v", waiting)
	}
	return nil
}

func (o *operator) evaluateSteps(ctx context.Context, instances ...*acmv1.Instance) ([]*acmv1.Decision, error) {
	return o.sendRequest(ctx, o.nextRequest(instances...))
}

func approvalsIn(decisions []*acmv1.Decision) []*acmv1.Decision {
	var out []*acmv1.Decision
	for _, d := range decisions {
		if d.GetVerdict() == acmv1.Verdict_VERDICT_APPROVE {
			out = append(out, d)
		}
	}
	return out
}

// awaitApproval repeats the request until one of the instances is approved. It returns the last request and the approval. Two
// approvals at once are an error.
func (o *operator) awaitApproval(ctx context.Context, instances ...*acmv1.Instance) (*acmv1.EvaluateRequest, *acmv1.Decision, error) {
	var r *acmv1.EvaluateRequest
	var approval *acmv1.Decision
	err := pollUntil(ctx, "nothing was approved, though the policy approves and no other pod is unavailable", func(ctx context.Context) (bool, error) {
		r = o.nextRequest(instances...)
		decisions, err := o.sendRequest(ctx, r)
		all := approvalsIn(decisions)
		switch {
		case err != nil || len(all) == 0:
			return false, err
		case len(all) > 1:
			return false, fmt.Errorf("%s and %s were both approved, and one pod may be unavailable", all[0].GetPod(), all[1].GetPod())
		}
		approval = all[0]
		return true, nil
	})
	return r, approval, err
}

// expectNoApproval sends the request several times, and returns an error if anything is approved.
func (o *operator) expectNoApproval(ctx context.Context, because string, instances ...*acmv1.Instance) error {
	for range refusalAttempts {
		decisions, err := o.evaluateSteps(ctx, instances...)
		if err != nil {
			return err
		}
		if all := approvalsIn(decisions); len(all) > 0 {
			return fmt.Errorf("%s was approved, though %s", all[0].GetPod(), because)
		}
	}
	return nil
}

// keepApproval lists the approval in all further requests, as one whose grant is not recorded yet.
func (o *operator) keepApproval(i *acmv1.Instance, d *acmv1.Decision) *acmv1.Holding {
	h := &acmv1.Holding{
		DecisionId: d.GetDecisionId(), Operation: i.GetOperation(), Type: i.GetType(), Stage: i.GetStage(),
		Set: i.GetSet(), Pod: i.GetPod(), Index: i.GetIndex(), Incarnation: i.GetIncarnation(),
	}
	o.holding = []*acmv1.Holding{h}
	return h
}

// pollUntil calls done until it returns true or an error. After approvalTimeout, it returns an error with the message.
func pollUntil(ctx context.Context, message string, done wait.ConditionWithContextFunc) error {
	err := wait.PollUntilContextTimeout(ctx, pollInterval, approvalTimeout, true, done)
	if wait.Interrupted(err) {
		return errors.New(message + ", for " + approvalTimeout.String())
	}
	return err
}
