package operation

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/event"
	"assent.dev/assent/operator/internal/kube"
	"assent.dev/assent/operator/internal/metrics"
	plan "assent.dev/assent/operator/internal/plan/operation"
)

// writeStatuses stores the statuses that changed, each Operation's at most once an interval unless it is urgent. It
// returns when the next one is due.
func (c *Controller) writeStatuses(ctx context.Context, p plan.Plan) (time.Duration, error) {
	due, wait := c.dueStatuses(p)
	waits := make([]time.Duration, len(due))
	err := kube.Each(len(due), c.deps.Parallel, func(i int) (err error) {
		key := client.ObjectKeyFromObject(due[i].Operation)
		c.limiter.Take(key)
		waits[i], err = c.writeStatus(ctx, due[i])
		if due[i].Operation.Ended() {
			c.limiter.Forget(key)
		}
		return err
	})
	for _, w := range waits {
		wait = kube.Sooner(wait, w)
	}
	return wait, err
}

const (
	// Beyond smallOperation instances, an Operation whose pods finish is written progressFactor less often.
	smallOperation = 50
	progressFactor = 3
	// One late answer changes the reason of every waiting pod. So one reconcile writes at most maxWaitingEntries instances of Operations
	// without progress. Each Operation counts as at least minEntries.
	maxWaitingEntries = v1alpha1.BlockSize
	minEntries        = 16
)

// dueStatuses returns the statuses to write now, and when the next one is due.
func (c *Controller) dueStatuses(p plan.Plan) (due []*plan.StatusWrite, wait time.Duration) {
	waiting := 0
	for i := range p.Statuses {
		s := &p.Statuses[i]
		entries := len(s.Operation.Spec.Instances)
		progressed := s.Operation.Status.Progress != s.Before.Progress && !strings.HasPrefix(s.Operation.Status.Progress, "0/")
		if progressed && entries > smallOperation {
			entries *= progressFactor
		}
		left := c.limiter.Wait(client.ObjectKeyFromObject(s.Operation), entries)
		switch {
		case s.Urgent, left == 0 && progressed:
			due = append(due, s)
		case left == 0 && waiting < maxWaitingEntries:
			due = append(due, s)
			waiting = waiting + max(entries, minEntries)
		default:
			wait = kube.Sooner(wait, cmp.Or(left, statusInterval))
		}
	}
	return due, wait
}

// writeStatus stores one Operation's status, and emits its Events and spans. After a conflict it returns when to retry.
func (c *Controller) writeStatus(ctx context.Context, s *plan.StatusWrite) (time.Duration, error) {
	s.Operation = s.Operation.DeepCopy() // the answer is decoded into it
	err := c.deps.Writer.Status().Update(ctx, s.Operation)
	switch {
	case apierrors.IsNotFound(err):
		c.operationsWritten.NoteGone(s.Operation)
		return 0, nil
	case apierrors.IsConflict(err):
		now := &v1alpha1.Operation{}
		err := c.deps.Live.Get(ctx, client.ObjectKeyFromObject(s.Operation), now)
		if client.IgnoreNotFound(err) != nil {
			return 0, fmt.Errorf("reading Operation %s again: %w", s.Operation.Name, err)
		}
		if err == nil {
			c.operationsWritten.Note(now)
		}
		return conflictRetry, nil
	case err != nil:
		return 0, fmt.Errorf("writing the status of Operation %s: %w", s.Operation.Name, err)
	}
	c.operationsWritten.Note(s.Operation)
	c.emitEvents(s)
	c.deps.Traces.Stored(s.Operation, &s.Before)
	return 0, nil
}

// emitEvents reports what is new in the stored status: changed verdicts and codes, and steps that ended.
func (c *Controller) emitEvents(s *plan.StatusWrite) {
	before := map[string]v1alpha1.InstanceStatus{}
	for _, i := range s.Before.Instances {
		before[i.Pod] = i
	}
	for _, i := range s.Operation.Status.Instances {
		old := before[i.Pod]
		reason := firstReason(i.Reasons)
		oldReason := firstReason(old.Reasons)
		if len(i.Reasons) > 0 && (i.Verdict != old.Verdict || reason.Code != oldReason.Code) {
			event.Decision(c.deps.Events, s.Operation, i.Pod, i.Verdict, reason.Code, reason.Message)
		}
		if i.Verdict != "" && (i.Verdict != old.Verdict || reason.Code != oldReason.Code) {
			c.deps.Metrics.Decision(i.Verdict, reason.Code)
		}
		movedAsAsked := s.Operation.Spec.Type == v1alpha1.Disrupt && i.State == v1alpha1.Succeeded
		if i.State.Ended() && !old.State.Ended() && !movedAsAsked {
			event.Ended(c.deps.Events, s.Operation, i.Pod, i.State)
		}
	}
}

func firstReason(reasons []v1alpha1.Reason) v1alpha1.Reason {
	if len(reasons) == 0 {
		return v1alpha1.Reason{}
	}
	return reasons[0]
}

func (c *Controller) updateInstanceMetrics(application types.NamespacedName, p plan.Plan) {
	count := make(map[metrics.InstanceKey]int, len(p.Count))
	for k, n := range p.Count {
		count[metrics.InstanceKey{Type: string(k.Type), State: string(k.State)}] = n
	}
	c.deps.Metrics.Instances(application.String(), count)
}
