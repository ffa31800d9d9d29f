// Package wouldhold records the steps that went on only because their Policy has mode Observe. They are stored in the set's status,
// where the metrics and kubectl assent status read them: any replica of the operator may hear of a step.
package wouldhold

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/client-go/util/retry"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/log"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/event"
	"assent.dev/assent/operator/internal/plan/explain"
	"assent.dev/assent/operator/internal/plan/question"
)

// maxLast is how many steps a status keeps.
const maxLast = 10

// onConflict outlasts a drain that evicts several pods of a set at once.
var onConflict = wait.Backoff{Steps: 20, Duration: 5 * time.Millisecond, Jitter: 4}

// Recorder is safe for concurrent use.
type Recorder struct {
	Live   client.Reader
	Writer client.StatusClient
	Events event.Recorder
}

// Record stores the steps of a set, and emits an event for each new one. It only logs a failure: no step waits for its record.
func (r Recorder) Record(ctx context.Context, key client.ObjectKey, steps ...v1alpha1.ObservedStep) {
	var set *v1alpha1.LiStatefulSet
	var added []v1alpha1.ObservedStep
	err := retry.RetryOnConflict(onConflict, func() error {
		now := &v1alpha1.LiStatefulSet{}
		if err := r.Live.Get(ctx, key, now); err != nil {
			return err
		}
		if set, added = now, add(&now.Status, steps); len(added) == 0 {
			return nil
		}
		return r.Writer.Status().Update(ctx, set)
	})
	if client.IgnoreNotFound(err) != nil {
		log.FromContext(ctx).Error(err, "cannot record what the policy would have held", "set", key)
	}
	for _, s := range added {
		event.Emit(r.Events, set, event.ReasonWouldHold,
			fmt.Sprintf("%s: policy %s would %s the %s: %s: %s", s.Pod, set.Spec.Policy, s.Verdict, explain.Type(s.Type, ""), s.Reason.Code, s.Reason.Message))
	}
}

// add leaves out what is there: a step has several stages, and an eviction that a PDB refuses is repeated.
func add(status *v1alpha1.LiStatefulSetStatus, steps []v1alpha1.ObservedStep) (added []v1alpha1.ObservedStep) {
	status.WouldHold = cmp.Or(status.WouldHold, &v1alpha1.WouldHold{})
	sum := status.WouldHold
	for _, s := range steps {
		if slices.ContainsFunc(sum.Last, func(o v1alpha1.ObservedStep) bool {
			return o.Pod == s.Pod && o.PodUID == s.PodUID && o.Type == s.Type && o.Reason.Code == s.Reason.Code
		}) {
			continue
		}
		if s.Verdict == string(question.Deny) {
			sum.Denied++
		} else {
			sum.Deferred++
		}
		sum.Last, added = slices.Insert(sum.Last[:min(len(sum.Last), maxLast-1)], 0, s), append(added, s)
	}
	return added
}
