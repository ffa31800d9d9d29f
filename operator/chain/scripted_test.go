package chain

import (
	"fmt"
	"time"

	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/event"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/model/acmrequest"
	acmv1 "assent.dev/assent/proto/acm/v1"
)

// scripted is an ACM.
type scripted struct {
	// evaluate answers one waiting instance; nil approves.
	evaluate func(acmrequest.Question, *acmv1.Instance) acmrequest.Decision
	// away: nobody answers, a call fails at once. silent: the call never ends.
	away, silent bool
	// whole: it does not say that it takes requests that omit something.
	whole bool
	// questions so far.
	questions []acmrequest.Question
	pending   *acmrequest.Question
	answer    *acmrequest.Answer
	decisions int
	notified  bool
	// problem of the policy: with every answer, and where nothing is asked once it is told.
	problem string
	told    bool
}

func (s *scripted) Ask(q acmrequest.Question) {
	s.questions = append(s.questions, q)
	s.pending, s.answer = &q, nil
}

func (s *scripted) Answer(types.NamespacedName) (acmrequest.Answer, bool) {
	if s.answer == nil {
		return acmrequest.Answer{}, false
	}
	a := *s.answer
	s.answer = nil
	return a, true
}

func (s *scripted) Follow(types.NamespacedName, string, string) {}

func (s *scripted) Unfollow(types.NamespacedName) {}

func (s *scripted) Notified(types.NamespacedName) bool {
	n := s.notified
	s.notified = false
	return n
}

func (s *scripted) PolicyStatus(types.NamespacedName) (acmrequest.PolicyStatus, bool) {
	told := s.told
	s.told = false
	return acmrequest.PolicyStatus{Policy: "default", Problem: s.problem}, told
}

func (s *scripted) Changed() <-chan event.TypedGenericEvent[types.NamespacedName] { return nil }

// deliver ends the question under way.
func (s *scripted) deliver() {
	if s.pending == nil || s.silent {
		return
	}
	q := *s.pending
	s.pending = nil
	s.answer = s.answerTo(q)
}

func (s *scripted) answerTo(q acmrequest.Question) *acmrequest.Answer {
	a := &acmrequest.Answer{Session: q.Session, Number: q.Number, Problem: s.problem, TakesOmitted: !s.whole}
	if s.away {
		a.Failure, a.Message = acmrequest.CodeUnavailable, "no ACM can be reached"
		return a
	}
	for _, i := range q.State.Instances {
		if i.State == acmv1.InstanceState_INSTANCE_STATE_WAITING {
			a.Decisions = append(a.Decisions, s.decide(q, i))
		}
	}
	return a
}

func (s *scripted) decide(q acmrequest.Question, i *acmv1.Instance) acmrequest.Decision {
	d := acmrequest.Decision{Verdict: acmrequest.Approve}
	if s.evaluate != nil {
		d = s.evaluate(q, i)
	}
	s.decisions++
	d.ID, d.Operation, d.Pod, d.Stage = fmt.Sprintf("d%d", s.decisions), i.Operation, i.Pod, v1alpha1.Stage(i.Stage.Code())
	if d.Verdict == acmrequest.Approve && d.ExpiresAfter == 0 {
		d.ExpiresAfter = 30 * time.Second
	}
	return d
}

func deferred(code, message string) acmrequest.Decision {
	return acmrequest.Decision{Verdict: acmrequest.Defer, Reasons: []v1alpha1.Reason{{Code: code, Message: message}}}
}
