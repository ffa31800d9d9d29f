package evaluator

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"assent.dev/assent/acm/internal/model/contract"
	"assent.dev/assent/acm/internal/model/decision"
	"assent.dev/assent/acm/internal/model/facts"
)

// rollout is a request in the middle of an update of n pods: a twentieth is in flight, which is all that may be, and the
// rest waits. One number higher, one pod further on, it is the next one.
func rollout(c *fixture, n, number int) *decision.State {
	wanted := []facts.Range{{First: 0, Last: n - 1}}
	s := &decision.State{
		Application: decision.ApplicationRef{Namespace: "d", Name: "a", Policy: "a"}, Session: decision.Session{ID: "s1", ExclusiveFor: time.Hour},
		RequestNumber: uint64(number), MaxUnavailable: n / 20,
		Sets: []decision.Set{{Name: "a", Wanted: wanted, EverAvailable: wanted, MaxUnavailable: n / 20}},
	}
	for i := range n {
		in := decision.Instance{Step: step(i), State: decision.Waiting, WaitingSince: t0, Key: "k"}
		in.Operation = fmt.Sprintf("a-%d-dep-1", i/256)
		if (i+number)%20 == 0 {
			in.State, in.DecisionID, in.StateSince = decision.Verifying, fmt.Sprintf("x%d", i), t0
		}
		s.Instances = append(s.Instances, in)
		s.Pods = append(s.Pods, decision.PodVersion{Name: pod(i), UID: fmt.Sprint(i), ResourceVersion: "1", Ready: true})
	}
	return s
}

// BenchmarkEvaluate is one request in the middle of an update, without the evaluation of Rego.
func BenchmarkEvaluate(b *testing.B) {
	for _, n := range []int{100, 1_000, 10_000} {
		b.Run(fmt.Sprintf("%d pods", n), func(b *testing.B) {
			c := newFixture(b)
			pods := map[string]*facts.Pod{}
			for i := range n {
				pods[pod(i)] = &facts.Pod{Set: "a", Index: i, Phase: "Running", Ready: true, Available: true, UID: fmt.Sprint(i)}
			}
			now := decision.Unix(c.clock.Now())
			c.facts.Apply(facts.Changes{At: now, Pods: pods, Seen: 1})
			c.policy.manifest = contract.Manifest{Collectors: map[string]contract.CollectorSpec{facts.Kubernetes: {MaxAge: 10 * time.Second}}}
			number := 0
			b.ReportAllocs()
			for b.Loop() {
				b.StopTimer()
				number++
				s := rollout(c, n, number)
				c.log = nil
				b.StartTimer()
				require.Len(b, c.evaluator.Evaluate(context.Background(), s).Decisions, n-n/20)
			}
		})
	}
}
