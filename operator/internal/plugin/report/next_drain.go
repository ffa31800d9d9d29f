package report

import (
	"context"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"assent.dev/assent/operator/api/guarding"
	"assent.dev/assent/operator/internal/model/drainability"
	"assent.dev/assent/operator/internal/model/workload"
	"assent.dev/assent/operator/internal/plugin/snapshot"
)

// describeNextDrain returns what would become of a drain of an idle set, to be added to a sentence. It is empty if the policy would approve.
func (r *Reporter) describeNextDrain(ctx context.Context, set *snapshot.Set) string {
	state := set.Guard()
	veto := workload.FactsOf(set.LiStatefulSet).Veto
	switch {
	case state.Eviction == guarding.Refused:
		return ". A drain would not end, since Assent's operator does not answer"
	case state.Eviction == guarding.Passes:
		return ". A drain would not ask the policy"
	case veto != nil:
		return ". A drain would wait (" + veto.Code + "): " + veto.Message
	}
	if permanent := r.describePermanentHold(ctx, set); permanent != "" {
		return permanent
	}
	if next := drainability.Current(set.LiStatefulSet); next != nil && next.Status == metav1.ConditionFalse {
		return ". A drain would wait: " + next.Text() + r.offerSecondPod(set)
	}
	return describeForecast(set) + r.offerSecondPod(set)
}

// offerSecondPod returns how the set's only pod can be drained without an outage, to be added to a sentence, or "".
func (r *Reporter) offerSecondPod(set *snapshot.Set) string {
	way := set.Causes(r.Shell, r.Now, nil).SecondPod()
	if way.Command == "" {
		return ""
	}
	return ". To drain its only pod without an outage, " + way.Does + ": " + way.Command
}

// describeForecast returns why mode Enforce would hold a drain of an observed set, to be added to a sentence, or "".
func describeForecast(set *snapshot.Set) string {
	forecast := drainability.Forecast(set.LiStatefulSet)
	switch {
	case forecast == nil, forecast.Status != metav1.ConditionFalse, set.Guard().OperatorDown:
		return ""
	case forecast.Denied():
		return ". Under mode Enforce, a drain would be denied: " + forecast.Text()
	}
	return ". Under mode Enforce, a drain would wait: " + forecast.Text()
}
