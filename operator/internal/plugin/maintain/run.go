package maintain

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/util/retry"

	"assent.dev/assent/operator/api/upgrading"
	"assent.dev/assent/operator/internal/plan/turn"
	"assent.dev/assent/operator/internal/plan/upgrade"
)

const (
	reconcileEvery = time.Second
	// leaseTimeout limits one write of the Lease.
	leaseTimeout = 15 * time.Second
)

// run carries out the plans of package upgrade while it holds the Lease.
type run struct {
	*Upgrade
	lease    *lease
	progress *progress
	state    upgrade.State
	memory   upgrade.Memory
	jobs     map[types.UID]*job
	// wakeUp ends the pause between two reconciles.
	wakeUp chan struct{}
	// obstacles and holds are those of the nodes that the last plan had inspected.
	obstacles map[types.UID][]string
	holds     map[types.UID]upgrade.Hold
	// needsSurvey is true if that plan needs a survey in the next input.
	needsSurvey bool
	// order is nil until a leader is known.
	order *turn.Order
}

// Run upgrades the nodes. It reports whether all of them are upgraded and all moved workloads are whole, and prints what is not.
func (u *Upgrade) Run(ctx context.Context) (complete bool, err error) {
	r := &run{Upgrade: u, progress: newProgress(u), jobs: map[types.UID]*job{}, wakeUp: make(chan struct{}, 1)}
	r.lease, err = u.acquireLease(ctx, r.progress)
	if err != nil {
		return false, err
	}
	if err := r.beginUpgrade(ctx); err != nil {
		return false, errors.Join(err, r.lease.releaseLease(ctx, false))
	}
	result, err := r.reconcileUntilOver(ctx)
	if !result.Finished && !errors.Is(err, errLeaseLost) {
		r.removeNotices(ctx)
	}
	r.progress.reportResult(result)
	for _, failure := range result.Failures {
		err = errors.Join(err, errors.New(failure))
	}
	return err == nil && len(result.LeftOut) == 0 && len(result.Short) == 0, errors.Join(err, r.lease.releaseLease(ctx, result.Finished))
}

// removeNotices cleans the nodes that are still pending when the run ends. If that fails, the operator does it.
func (r *run) removeNotices(ctx context.Context) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), leaseTimeout)
	defer cancel()
	err := retry.RetryOnConflict(retry.DefaultRetry, func() error {
		nodes, err := r.listMembers(ctx, r.state.Members)
		for i := range nodes {
			if notice, _ := upgrading.NoticeOf(&nodes[i]); notice.Lease == r.leaseKey().String() {
				err = errors.Join(err, r.patchNode(ctx, &nodes[i], upgrade.WithoutNotice(&nodes[i])))
			}
		}
		return err
	})
	if err != nil {
		r.progress.reportEvent(upgrade.Event{Kind: upgrade.EventWaiting, Text: "the operator will remove the notices from the pending nodes: " + err.Error()})
	}
}

// beginUpgrade stores the state of a new or resumed upgrade in the Lease.
func (r *run) beginUpgrade(ctx context.Context) error {
	selected, err := r.listNodes(ctx, r.Selector)
	if err != nil {
		return err
	}
	selected = slices.DeleteFunc(selected, func(n corev1.Node) bool { return !r.choice().includes(&n) })
	if err := r.lease.refuseOverlap(ctx, selected); err != nil {
		return err
	}
	stored := r.lease.storedState()
	state, resumed, err := r.beginState(stored, selected)
	if err != nil {
		return err
	}
	r.state = state
	if err := r.lease.storeState(ctx, state); err != nil {
		return fmt.Errorf("storing the upgrade in its Lease: %w", err)
	}
	r.progress.reportStart(state, resumed, stored != nil)
	return nil
}

// reconcileUntilOver reconciles until the upgrade ends, fails or is interrupted. It returns only once all jobs have ended.
func (r *run) reconcileUntilOver(interruptible context.Context) (upgrade.Result, error) {
	ctx, stop := context.WithCancelCause(interruptible)
	var renewals sync.WaitGroup
	renewals.Go(func() { stop(r.lease.keepRenewed(ctx)) })
	defer func() {
		stop(nil)
		renewals.Wait()
		for uid := range r.jobs {
			r.stopJob(uid)
		}
	}()
	lastSuccess := r.Clock.Now()
	for {
		result, err := r.reconcile(ctx)
		switch {
		case result != nil:
			return *result, nil
		case interruptible.Err() != nil:
			return upgrade.Result{}, errors.New("interrupted")
		case ctx.Err() != nil:
			return upgrade.Result{}, context.Cause(ctx)
		case errors.Is(err, errLeaseLost):
			return upgrade.Result{}, errLeaseLost
		case err == nil:
			lastSuccess = r.Clock.Now()
		case isRetryable(err) && r.Clock.Since(lastSuccess) <= upgrade.MaxOutage:
			r.progress.reportEvent(upgrade.Event{Kind: upgrade.EventWaiting, Text: "retrying after an error of the API server: " + err.Error()})
		case r.isCommandRunning(): // returning would interrupt that command
			r.memory = r.memory.WithFailure(err.Error())
			r.progress.reportEvent(upgrade.Event{Kind: upgrade.EventFailed, Text: "no further node is taken: " + err.Error()})
		default:
			return upgrade.Result{}, err
		}
		select {
		case <-ctx.Done():
		case <-r.wakeUp:
		case <-r.Clock.After(reconcileEvery):
		}
	}
}

func isRetryable(err error) bool {
	var unreachable interface{ Timeout() bool } // as all errors of an HTTP client
	return errors.As(err, &unreachable) || apierrors.IsConflict(err) || apierrors.IsNotFound(err) || apierrors.IsTooManyRequests(err) ||
		apierrors.IsInternalError(err) || apierrors.IsServiceUnavailable(err) || apierrors.IsTimeout(err) || apierrors.IsServerTimeout(err)
}

// reconcile computes one plan, stores its state, and then carries it out. The result is nil until the run is over.
func (r *run) reconcile(ctx context.Context) (*upgrade.Result, error) {
	in, err := r.readInput(ctx)
	r.obstacles = map[types.UID][]string{} // they are too old for a retry after an error
	r.holds = map[types.UID]upgrade.Hold{}
	if err != nil {
		return nil, err
	}
	plan, err := upgrade.Make(in)
	if err != nil {
		return nil, err
	}
	changes := len(plan.Actions) > 0 || !reflect.DeepEqual(plan.State, r.state)
	if changes {
		attempt, cancel := context.WithTimeout(ctx, leaseTimeout)
		defer cancel()
		if err := r.lease.storeState(attempt, plan.State); err != nil {
			return nil, fmt.Errorf("storing the upgrade in its Lease: %w", err)
		}
	}
	r.state = plan.State
	r.memory = plan.Memory
	r.needsSurvey = plan.NeedsSurvey
	if r.Replaces {
		r.lastSurvey = nil // a command destroys disks, so they are judged by a survey that is newer than this plan's input
	}
	r.progress.reportPlan(plan)
	for _, action := range plan.Actions {
		err = errors.Join(err, r.applyAction(ctx, action, in.Nodes))
	}
	if err != nil {
		return nil, err
	}
	if changes || plan.NeedsSurvey {
		r.triggerReconcile()
	}
	return plan.Result, nil
}

// applyAction carries out one action of a plan.
func (r *run) applyAction(ctx context.Context, a upgrade.Action, nodes []corev1.Node) error {
	if a.Stop {
		r.stopJob(a.UID)
	}
	if a.Inspect {
		if err := r.inspectNode(ctx, a); err != nil {
			return err
		}
	}
	if a.Write != nil {
		at := slices.IndexFunc(nodes, func(n corev1.Node) bool { return n.UID == a.UID })
		err := r.patchNode(ctx, &nodes[at], a.Write)
		if apierrors.IsConflict(err) || apierrors.IsNotFound(err) {
			return nil // the next plan sees what has changed
		}
		if err != nil && a.Optional && !isRetryable(err) {
			r.memory = r.memory.WithRefusedNotice(a.UID)
			return nil
		}
		if err != nil {
			return err
		}
	}
	if a.Event.Kind != "" {
		r.progress.reportEvent(a.Event)
	}
	if a.Start != "" {
		r.startJob(ctx, a)
	}
	return nil
}

// inspectNode finds the node's obstacles and its hold for the next plan. After an error, the node does not count as inspected.
func (r *run) inspectNode(ctx context.Context, a upgrade.Action) error {
	obstacles, err := r.Obstacles(ctx, a.Node)
	if err != nil {
		return err
	}
	lastPods, err := r.lastPodObstacles(ctx, a.Node, r.state.SkippedWorkloads())
	if err != nil {
		return err
	}
	hold, err := r.holdOn(ctx, a.Node)
	if err != nil {
		return err
	}
	r.obstacles[a.UID] = slices.Concat(obstacles, lastPods, r.lastSurvey.lastNodeObstacles(a.Node, r.state))
	if hold != nil {
		r.holds[a.UID] = *hold
	}
	return nil
}

// triggerReconcile ends the pause before the next reconcile. It never blocks.
func (r *run) triggerReconcile() {
	select {
	case r.wakeUp <- struct{}{}:
	default:
	}
}
