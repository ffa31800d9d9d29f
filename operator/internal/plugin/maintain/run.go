package maintain

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"assent.dev/assent/operator/internal/plan/maintenance"
	"assent.dev/assent/operator/internal/plan/turn"
)

const (
	lookEvery = time.Second
	// pickEvery is how often the sets are read while a node could be taken, and nothing has happened.
	pickEvery = 10 * time.Second
	// awayFor is how long the API server may fail. It may run on a node that reboots.
	awayFor = 10 * time.Minute
	// returnWithin is how long the last pods get to be available again.
	returnWithin = 10 * time.Minute
)

// run is one life of the command.
type run struct {
	*Upgrade
	*progress
	// jobs are the drains and commands that have been started, by node. ended wakes the loop when one ends.
	jobs  map[string]*job
	ended chan struct{}
	// since is when this run found each node in its stage.
	since map[string]time.Time
	// setAside were given back once, for the sake of other nodes. skipped are not tried again, each for its reason.
	setAside map[string]bool
	skipped  map[string]string
	// failed is not nil once no further node may be taken. stuck are the nodes at fault, which stay as they are.
	failed error
	stuck  map[string]bool
	// opened are the nodes that this run has given back for good, with the time.
	opened map[string]time.Time
	// pickAt is when to choose nodes again.
	pickAt time.Time
}

// Run upgrades the nodes. It returns those that an application did not let go, each with its reason.
func (u *Upgrade) Run(ctx context.Context) (skipped map[string]string, err error) {
	count, err := u.begin(ctx)
	if err != nil {
		return nil, err
	}
	defer func() {
		if err != nil || len(skipped) > 0 {
			fmt.Fprintln(u.Out, "If nodes are left, the same command goes on with them. --cancel gives them back.")
		}
	}()
	r := &run{
		Upgrade: u, progress: newProgress(u.Out, u.Clock, count), jobs: map[string]*job{}, ended: make(chan struct{}, 1),
		since: map[string]time.Time{}, setAside: map[string]bool{}, skipped: map[string]string{}, stuck: map[string]bool{}, opened: map[string]time.Time{},
	}
	defer func() {
		for name := range r.jobs {
			r.stop(name)
		}
	}()
	for worked := u.Clock.Now(); ; {
		over, err := r.look(ctx)
		switch {
		case ctx.Err() != nil:
			return nil, errors.New("interrupted")
		case err == nil && over:
			return r.skipped, r.failed
		case err == nil:
			worked = u.Clock.Now()
		case !passes(err) || u.Clock.Since(worked) > awayFor:
			r.fail("", err)
			if !r.commandsRun() {
				return nil, r.failed
			}
		default:
			r.tell("the API server", "is asked again: "+err.Error(), 0)
		}
		select {
		case <-ctx.Done():
		case <-r.ended:
		case <-u.Clock.After(lookEvery):
		}
	}
}

// passes says whether asking again may help.
func passes(err error) bool {
	var unreachable interface{ Timeout() bool } // as all errors of an HTTP client
	return errors.As(err, &unreachable) || apierrors.IsConflict(err) || apierrors.IsNotFound(err) || apierrors.IsTooManyRequests(err) ||
		apierrors.IsInternalError(err) || apierrors.IsServiceUnavailable(err) || apierrors.IsTimeout(err) || apierrors.IsServerTimeout(err)
}

func (r *run) fail(node string, err error) {
	if r.stuck[node] = true; r.failed == nil || node != "" {
		r.failed = errors.Join(r.failed, err)
		r.tell(node, "no further node is taken: "+err.Error(), 0)
	}
}

// look moves each node on, and says whether nothing is left to do.
func (r *run) look(ctx context.Context) (over bool, err error) {
	nodes, err := r.read(ctx)
	if err != nil {
		return false, err
	}
	var taken []node
	var waiting []string
	for _, n := range nodes {
		if n.taken() && !r.stuck[n.Name] {
			if n.record, err = r.advance(ctx, n); err != nil {
				return false, err
			}
		}
		if n.taken() {
			taken = append(taken, n)
		} else if n.Stage == pending && r.skipped[n.Name] == "" {
			waiting = append(waiting, n.Name)
		}
	}
	r.sweep(taken)
	if r.failed != nil {
		return !r.commandsRun() && !slices.ContainsFunc(taken, func(n node) bool { return !r.stuck[n.Name] }), nil
	}
	if len(taken)+len(waiting)+len(r.jobs) > 0 {
		return false, r.take(ctx, taken, waiting)
	}
	return !slices.ContainsFunc(nodes, r.awaitsPods), nil
}

// awaitsPods says whether a pod that has left an opened node is not available yet. Until then the upgrade has not succeeded.
func (r *run) awaitsPods(n node) bool {
	at, opened := r.opened[n.Name]
	if !opened || !maintenance.Answers(n.Node) {
		return false
	}
	why, left := "its pods", returnWithin-r.Clock.Since(at)
	if a := maintenance.AnswerOf(n.Node); a != nil && a.Reason != "" {
		why = a.Reason
	}
	if left <= 0 {
		r.fail(n.Name, fmt.Errorf("%s is upgraded, but still waits for %s", n.Name, why))
	} else {
		r.remind(n.Name, "waits for "+why, left)
	}
	return left > 0
}

// sweep ends the jobs of nodes that are gone: a command may replace its node.
func (r *run) sweep(taken []node) {
	for _, name := range slices.Sorted(maps.Keys(r.jobs)) {
		j := r.jobs[name]
		if slices.ContainsFunc(taken, func(n node) bool { return n.Name == name }) || j.command && !j.over() {
			continue
		}
		if r.stop(name); j.command && j.err != nil {
			r.fail(name, fmt.Errorf("the command for %s: %w", name, j.err))
		} else {
			r.done(name, "is gone")
		}
	}
}

func (r *run) commandsRun() bool {
	return slices.ContainsFunc(slices.Collect(maps.Values(r.jobs)), func(j *job) bool { return j.command && !j.over() })
}

// take marks as many nodes as fit beside those that are out.
func (r *run) take(ctx context.Context, taken []node, waiting []string) error {
	if len(waiting) == 0 || r.Clock.Now().Before(r.pickAt) {
		return nil
	}
	pool, err := r.pool(ctx)
	if err != nil {
		return err
	}
	waiting = pool.InOrder(waiting)
	fresh := slices.DeleteFunc(slices.Clone(waiting), func(name string) bool { return r.setAside[name] })
	if len(fresh) > 0 {
		waiting = fresh
	}
	var out []string
	for _, n := range taken {
		// A node that is held has stopped nothing, and gives its place to those that have not been tried.
		if t := turn.Of(n.Node); len(fresh) > 0 && n.Stage == emptying && t != nil && t.State == turn.Waiting && len(t.Holders) > 0 {
			r.setAside[n.Name] = true
			_, err := r.giveBack(ctx, n, "comes later: it waits for "+t.WaitsFor())
			return err
		}
		out = append(out, n.Name)
	}
	r.pickAt = r.Clock.Now().Add(pickEvery)
	for _, name := range pool.Pick(out, waiting, r.MaxNodes-len(out)-r.away(out)) {
		id := "maintain-" + strconv.FormatInt(r.Clock.Now().UnixNano(), 36)
		if _, err := r.enter(ctx, name, pending, record{Stage: emptying, ID: id}); err != nil {
			return err
		}
		r.tell(name, "is cordoned and marked", r.Deadline)
	}
	return nil
}

// away counts the commands that still run for a Node that is deleted. Those nodes are out too.
func (r *run) away(out []string) (n int) {
	for name := range r.jobs {
		if !slices.Contains(out, name) {
			n++
		}
	}
	return n
}

// enter moves a node, and returns its new record.
func (r *run) enter(ctx context.Context, name string, from stage, to record) (record, error) {
	if err := move(ctx, r.Client, name, from, to); err != nil {
		return record{}, err
	}
	if r.since[name] = r.Clock.Now(); !to.taken() {
		r.pickAt = time.Time{}
	}
	return to, nil
}

func (r *run) giveBack(ctx context.Context, n node, why string) (record, error) {
	r.stop(n.Name)
	r.tell(n.Name, why, 0)
	return r.enter(ctx, n.Name, emptying, record{Stage: pending})
}

// advance takes a node that is out one stage further, if it is ready for that.
func (r *run) advance(ctx context.Context, n node) (record, error) {
	if r.since[n.Name].IsZero() {
		r.since[n.Name] = r.Clock.Now()
	}
	left := r.Deadline - r.Clock.Since(r.since[n.Name])
	switch n.Stage {
	case emptying:
		return r.empty(ctx, n, left)
	case running:
		return r.execute(ctx, n)
	}
	switch rebooted := n.Status.NodeInfo.BootID != n.BootID; {
	case maintenance.Ready(n.Node) && (rebooted || !r.Reboots):
		next, err := r.enter(ctx, n.Name, returning, record{})
		if err == nil && n.Cordoned {
			r.done(n.Name, "is back, and stays cordoned as it was before")
		} else if err == nil {
			r.opened[n.Name] = r.Clock.Now()
			r.done(n.Name, "is back")
		}
		return next, err
	case left <= 0:
		r.fail(n.Name, fmt.Errorf("%s is not back %s after its command", n.Name, r.Deadline))
	case r.Reboots && !rebooted:
		r.tell(n.Name, "waits for its reboot", left)
	default:
		r.tell(n.Name, "waits until it is Ready", left)
	}
	return n.record, nil
}

// empty waits for the operator's answer, and then for the drain of the other pods.
func (r *run) empty(ctx context.Context, n node, left time.Duration) (record, error) {
	isClear, why, final := answerOf(n)
	j := r.jobs[n.Name]
	if isClear && j != nil {
		why = "the drain of its other pods: " + j.lastLine()
	}
	switch {
	case r.failed != nil:
		return r.giveBack(ctx, n, "is given back")
	case j != nil && j.over() && j.err != nil:
		r.fail("", fmt.Errorf("the drain of %s: %w: %s", n.Name, j.err, j.lastLine()))
	case j != nil && j.over() && isClear:
		r.stop(n.Name)
		next, err := r.enter(ctx, n.Name, emptying, record{Stage: running, ID: n.ID, BootID: n.Status.NodeInfo.BootID})
		if err == nil {
			r.startCommand(ctx, n.Name)
		}
		return next, err
	case final || left <= 0:
		r.skipped[n.Name] = why
		return r.giveBack(ctx, n, "is left out: it waits for "+why)
	case isClear && j == nil:
		r.tell(n.Name, "is clear of Assent's pods; draining the others", left)
		r.start(ctx, n.Name, r.Drain, nil)
	case !isClear && turn.Of(n.Node).WaitsFor() != "":
		r.tell(n.Name, "waits for "+why, left)
	default:
		r.remind(n.Name, "waits for "+why, left)
	}
	return n.record, nil
}

// answerOf reads what the operator says of a marked node. final: only a person can end the wait.
func answerOf(n node) (isClear bool, why string, final bool) {
	a, t := maintenance.AnswerOf(n.Node), turn.Of(n.Node)
	switch {
	case a == nil || a.RequestID != n.ID:
		return false, "the operator's answer", false
	case a.State == maintenance.Clear:
		return true, "", false
	case t.WaitsFor() == "" || a.State == maintenance.Denied:
		return false, a.Reason, a.State == maintenance.Denied
	}
	return false, t.WaitsFor(), slices.ContainsFunc(t.Holders, func(h turn.Holder) bool { return h.Final })
}

func (r *run) startCommand(ctx context.Context, name string) {
	r.tell(name, "is empty; running the command", 0)
	r.start(ctx, name, r.Exec, func(line string) { r.quote(name, line) })
}

// execute runs the command again if an earlier run has not seen it end.
func (r *run) execute(ctx context.Context, n node) (record, error) {
	j, next := r.jobs[n.Name], n.record
	switch next.Stage = returning; {
	case j == nil && r.Reboots && n.Status.NodeInfo.BootID != n.BootID:
		return r.enter(ctx, n.Name, running, next)
	case j == nil && r.failed != nil:
		r.stuck[n.Name] = true
	case j == nil:
		r.startCommand(ctx, n.Name)
	case j.over() && j.err != nil:
		r.fail(n.Name, fmt.Errorf("the command for %s: %w; the node stays cordoned", n.Name, j.err))
	case j.over():
		next, err := r.enter(ctx, n.Name, running, next)
		if err == nil {
			r.stop(n.Name)
			r.wake()
		}
		return next, err
	}
	return n.record, nil
}
