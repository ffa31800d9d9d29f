package server

import (
	"context"
	"fmt"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
	"google.golang.org/protobuf/proto"
	clocktesting "k8s.io/utils/clock/testing"

	"assent.dev/assent/acm/internal/deciding/evaluator"
	"assent.dev/assent/acm/internal/model/facts"
	acmv1 "assent.dev/assent/proto/acm/v1"
)

// Every request gets an answer that can be sent, and at most as many approvals as pods may go at once.
func FuzzEvaluateRequest(f *testing.F) {
	odd := request(1)
	odd.Sets[0].EverAvailable = []*acmv1.IndexRange{{First: -1, Last: 1<<31 - 1}}
	full := request(2)
	full.Instances = append(full.Instances, waiting(0), waiting(2))
	full.Holding = []*acmv1.Holding{{DecisionId: "d", Operation: "op-2", Type: 3, Stage: 3, Set: "etcd", Pod: "etcd-0"}}
	full.Disabled = []*acmv1.DisabledCheck{{Name: "quorum"}}
	full.Forced = []*acmv1.Forced{{DecisionId: "f", Operation: "op-1", Pod: "etcd-1"}}
	counted := proto.CloneOf(full)
	counted.Holding, counted.Caps, counted.History = nil, []*acmv1.Cap{{Set: "etcd", Limit: 3}}, &acmv1.History{Approved: []int64{2, -1}}
	twice := request(3)
	twice.Instances = append(twice.Instances, twice.Instances[0])
	for _, seed := range []*acmv1.EvaluateRequest{request(1), odd, full, counted, twice, {}} {
		raw, err := proto.Marshal(seed)
		require.NoError(f, err)
		f.Add(raw)
	}
	f.Fuzz(func(t *testing.T, raw []byte) {
		r := &acmv1.EvaluateRequest{}
		if proto.Unmarshal(raw, r) != nil {
			return
		}
		// All pods are up: a pod that is down or gone may be repaired beyond the cap.
		store, pods := facts.NewStore(nil), map[string]*facts.Pod{}
		for _, i := range r.GetInstances() {
			pods[i.GetPod()] = &facts.Pod{Set: i.GetSet(), Index: int(i.GetIndex()), Phase: "Running", Ready: true, Available: true}
		}
		store.Apply(facts.Changes{At: 1, Pods: pods})
		countAsAnOperator(r)
		p, ids := approving(), 0
		j := evaluator.New(evaluator.Deps{
			Policies: p, Facts: &source{Store: store}, Clock: clocktesting.NewFakeClock(start), Log: ignore{},
			NewID: func() string { ids++; return fmt.Sprint(ids) }, Notify: func(string) {}, ExpiresAfter: evaluator.DefaultExpiresAfter, BatchTimeout: evaluator.DefaultBatchTimeout,
		})
		for range 2 {
			answer := ResponseOf(j.Evaluate(context.Background(), StateOf(r)), "")
			_, err := proto.Marshal(answer)
			require.NoError(t, err)
			removed := 0
			for _, d := range answer.GetDecisions() {
				if d.GetVerdict() == acmv1.Verdict_VERDICT_APPROVE && d.GetStage() != acmv1.Stage_STAGE_ADD && d.GetStage() != acmv1.Stage_STAGE_RELEASE {
					removed++
				}
			}
			require.LessOrEqual(t, removed, max(0, int(r.GetApplicationMaxUnavailable())))
		}
	})
}

// countAsAnOperator makes a request with caps agree with itself: the ACM believes the operator's count.
func countAsAnOperator(r *acmv1.EvaluateRequest) {
	if len(r.GetCaps()) == 0 {
		return
	}
	ofSets := slices.DeleteFunc(r.Caps, func(c *acmv1.Cap) bool { return c.GetSet() == "" })
	r.Caps = append(ofSets, &acmv1.Cap{Limit: r.GetApplicationMaxUnavailable()})
	for n, i := range r.GetInstances() {
		i.CapUnit, i.CapExempt = fmt.Sprint(n), false
	}
}
