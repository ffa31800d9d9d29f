// Package scenario has what happens to a real database in the end-to-end tests.
package scenario

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/test/harness/controlplane"
	"assent.dev/assent/test/harness/load"
	"assent.dev/assent/test/harness/localnode"
	"assent.dev/assent/test/harness/record"
	"assent.dev/assent/test/harness/stack"
	"assent.dev/assent/test/harness/wait"
)

// Options of a run.
type Options struct {
	// Dir for data and logs; it must exist. Root of the repository.
	Dir, Root string
	// Out gets the progress and the timeline.
	Out io.Writer
	// Nodes to run; those of the demo when there are none.
	Nodes []localnode.Node
	// Application to run on; etcd when it has no name.
	Application Application
	// Released is the program that runs in its released version; empty: none.
	Released stack.Program
	// Programs is a folder in which the operator and the ACM are built already; empty: the run builds them.
	Programs string
}

// Nodes on which the members run: one in each zone.
func Nodes() []localnode.Node {
	return []localnode.Node{{Name: "n-a1", Zone: "a"}, {Name: "n-b1", Zone: "b"}, {Name: "n-c1", Zone: "c"}}
}

// TwoInOneZone are nodes for three members, two of which share a zone.
func TwoInOneZone() []localnode.Node {
	return []localnode.Node{{Name: "n-a1", Zone: "a"}, {Name: "n-b1", Zone: "b"}, {Name: "n-b2", Zone: "b"}}
}

type demo struct {
	o      Options
	app    Application
	s      *stack.Stack
	rec    *record.Recorder
	quorum *record.Quorum
	writer *load.Writer
	// addresses of the members.
	addresses *stack.Network
	// beside ends what runs beside Kubernetes; nil when nothing does.
	beside func()
}

// Start brings the product up, applies the application's set and waits until it is whole and under load.
func Start(ctx context.Context, o Options) (*Run, error) {
	if o.Application.Name == "" {
		o.Application = Etcd()
	}
	if len(o.Nodes) == 0 {
		o.Nodes = Nodes()
	}
	addresses, err := stack.ReserveNetwork()
	if err != nil {
		return nil, err
	}
	so := stack.Options{Dir: o.Dir, Root: o.Root, Released: o.Released, Programs: o.Programs, Nodes: o.Nodes, Out: o.Out, Bundles: []string{"default", o.Application.bundle()}}
	if o.Application.Policies != nil {
		so.Policies = func(bundles string) error { return o.Application.Policies(bundles, addresses.Prefix) }
	}
	s, err := stack.Start(ctx, so)
	if err != nil {
		addresses.Free()
		return nil, err
	}
	r := &Run{demo: &demo{o: o, app: o.Application, s: s, addresses: addresses}}
	if err := r.begin(ctx); err != nil {
		err = r.explained(ctx, err)
		r.Close()
		return nil, err
	}
	r.begun = time.Now()
	return r, nil
}

func (d *demo) begin(ctx context.Context) error {
	var err error
	if d.rec, err = record.Start(ctx, d.s.ControlPlane.Config(), "default", d.o.Out); err != nil {
		return err
	}
	if err := d.apply(ctx); err != nil {
		return err
	}
	members := func() map[string]string { return d.rec.Addresses(d.app.Port) }
	ask, write := 100*time.Millisecond, 10*time.Millisecond
	if d.app.Large {
		ask, write = 300*time.Millisecond, 50*time.Millisecond
	}
	d.quorum = record.WatchQuorum(ctx, members, d.app.Member, ask)
	if err := until(ctx, "a member to say that it leads", func(context.Context) error {
		if d.leader() == "" {
			return errors.New("none does")
		}
		return nil
	}); err != nil {
		return err
	}
	d.rec.AskLeaders(d.quorum)
	addresses := func() []string { return slices.Sorted(maps.Values(members())) }
	store, err := d.app.Store(addresses())
	if err != nil {
		return err
	}
	d.writer = load.Start(ctx, store, addresses, write)
	d.rec.Say("-- a client begins to write, all the time")
	return nil
}

// apply starts the application and waits until all members are Ready.
func (d *demo) apply(ctx context.Context) error {
	if d.app.start != nil {
		return d.app.start(ctx, d)
	}
	if d.app.StatefulSet != "" {
		return d.applyStatefulSet(ctx)
	}
	lss, err := d.app.Manifest(d.o.Root, d.addresses.Prefix)
	if err != nil {
		return err
	}
	if err := d.surround(ctx); err != nil {
		return err
	}
	d.rec.Say("-- the user applies LiStatefulSet %s: %d members with volumes, policy %s", lss.Name, *lss.Spec.Replicas, lss.Spec.Policy)
	if err := d.s.Client.Create(ctx, lss); err != nil {
		return fmt.Errorf("creating the set: %w", err)
	}
	return d.whole(ctx)
}

// surround makes what the set needs beside it.
func (d *demo) surround(ctx context.Context) error {
	var err error
	if d.app.Beside != nil {
		if d.beside, err = d.app.Beside(d.addresses.Prefix); err != nil {
			return err
		}
	}
	if d.app.Others == nil {
		return nil
	}
	all, err := d.app.Others(d.o.Root, d.addresses.Prefix)
	if err != nil {
		return err
	}
	for _, o := range all {
		if err := d.s.Client.Create(ctx, o); err != nil {
			return fmt.Errorf("creating %s %s: %w", o.GetObjectKind().GroupVersionKind().Kind, o.GetName(), err)
		}
	}
	return nil
}

// leader is the pod whose member last said that it leads; empty before the first did.
func (d *demo) leader() string {
	return d.quorum.Leader()
}

// Run is a set that is up and under load.
type Run struct {
	*demo
	begun time.Time
	// outage: in this part all members were lost on purpose, so nobody is blamed for the majority.
	// stopped: the user stopped them, so nobody is blamed for who went when, either.
	outage, stopped bool
	// extraElections is how many leaders beyond one the present life may stop.
	extraElections int
	resumed        Resumed
	// whyFlags say who asks why. Without them an administrator does.
	whyFlags string
	// restarted counts the pods that the take-over or the way back restarted.
	restarted int
	// parts of a life that have run.
	parts []part
}

// Stack gives the parts, to explore.
func (r *Run) Stack() *stack.Stack { return r.s }

// ControlPlane gives the control plane.
func (r *Run) ControlPlane() *controlplane.ControlPlane { return r.s.ControlPlane }

// Close stops everything.
func (r *Run) Close() {
	if r.quorum != nil {
		r.quorum.Stop()
	}
	if r.rec != nil {
		r.rec.Stop()
	}
	r.s.Close()
	if r.beside != nil {
		r.beside()
	}
	r.addresses.Free()
}

// Finish stops the load, compares and reads the decision log.
func (r *Run) Finish(ctx context.Context) (Result, error) {
	report, err := r.writer.Finish(ctx)
	if err != nil {
		return Result{}, err
	}
	return r.result(report)
}

// result is what was seen since the last chapter began.
func (r *Run) result(report load.Report) (Result, error) {
	res := Result{
		Load: report, MostDownByUs: r.rec.MostDownByUs(), Resumed: r.resumed, RestartedByTakeOver: r.restarted,
		Samples: r.quorum.Samples(), Leaderless: r.quorum.LongestLeaderless(), Took: time.Since(r.begun),
		NoVoters: r.app.Voters == nil, Election: cmp.Or(r.app.Election, electionLimit),
	}
	res.Spare, res.Counted = r.quorum.Spare()
	res.readHandovers(r.rec.Handovers())
	res.StoppedLeading = r.rec.StoppedLeading()
	return res, res.readDecisions(r.s.DecisionLog)
}

// RollingUpdate is part (a): one member after another, the leader last.
func (r *Run) RollingUpdate(ctx context.Context) error {
	r.rec.Say("== (a) a rolling update; the leader is %s", r.leader())
	if err := r.round(ctx, 1); err != nil {
		return err
	}
	return r.whole(ctx)
}

// MemberLostBetweenSteps is part (b): an updated member dies with its node before the next step.
func (r *Run) MemberLostBetweenSteps(ctx context.Context) error {
	r.rec.Say("== (b) a second update; between two steps a member that is already updated is lost with its node")
	before := r.newestName(ctx)
	updated, err := r.updateFirstPod(ctx, 2)
	if err != nil {
		return err
	}
	pod, err := r.pod(ctx, updated)
	if err != nil {
		return err
	}
	return r.withoutNode(ctx, before, pod.Spec.NodeName)
}

// explainsTheWait shows what kubectl says of a step that the policy defers.
func (r *Run) explainsTheWait(ctx context.Context) error {
	return r.shows(ctx, []string{"get", "op"}, "quorum.", "caught_up.", "budget.", "leader.")
}

// updateFirstPod begins an update, pauses it, and returns the first pod once no step is under way.
// An Operation's status may be a second late, and a quick machine begins the next step in that time. So the pause follows
// the Pod's stop, and a second step that began all the same may end.
func (r *Run) updateFirstPod(ctx context.Context, round int) (string, error) {
	before, stops := r.newestName(ctx), len(r.rec.Stops())
	if err := r.round(ctx, round); err != nil {
		return "", err
	}
	if err := until(ctx, "the first step", func(context.Context) error {
		if len(r.rec.Stops()) == stops {
			return errors.New("no pod was stopped")
		}
		return nil
	}); err != nil {
		return "", err
	}
	r.rec.Say("-- the user pauses the rollout, so that there is a between")
	if err := r.pause(ctx, v1alpha1.PausedRollout); err != nil {
		return "", err
	}
	goesOn := func(in v1alpha1.InstanceStatus) bool {
		return in.State != v1alpha1.Succeeded && (in.State != v1alpha1.Waiting || !hasReason(in, func(code string) bool { return code == "set.paused" }))
	}
	return r.rec.Stops()[stops].Pod, until(ctx, "each pod to be updated or paused", func(ctx context.Context) error {
		op, err := r.deployment(ctx)
		if err == nil && (op.Name == before || len(op.Status.Instances) == 0 || slices.ContainsFunc(op.Status.Instances, goesOn)) {
			return fmt.Errorf("%s is %s: %+v", op.Name, op.Status.State, op.Status.Instances)
		}
		return err
	})
}

func (r *Run) withoutNode(ctx context.Context, before, node string) error {
	r.rec.Say("-- node %s loses power; then the user resumes the rollout", node)
	r.s.Nodes.Node(node).PowerOff()
	deletions := r.rec.Deletions()
	if err := r.resumeUntilDeferred(ctx, before); err != nil {
		return err
	}
	if err := r.explainsTheWait(ctx); err != nil {
		return err
	}
	if err := wait.Holds(ctx, 5*time.Second, func(context.Context) error {
		if now := r.rec.Deletions(); now != deletions {
			return fmt.Errorf("%d pods were stopped while the cluster was not whole", now-deletions)
		}
		return nil
	}); err != nil {
		return err
	}
	r.rec.Say("-- for 5 s nothing was touched; node %s returns", node)
	if err := r.s.Nodes.Node(node).PowerOn(ctx); err != nil {
		return fmt.Errorf("switching %s on: %w", node, err)
	}
	return r.whole(ctx)
}

func (r *Run) resumeUntilDeferred(ctx context.Context, before string) error {
	if err := r.pause(ctx, ""); err != nil {
		return err
	}
	waits := func(in v1alpha1.InstanceStatus) bool {
		return in.State == v1alpha1.Waiting && in.Verdict == "defer" && hasReason(in, isPolicy)
	}
	_, err := r.instance(ctx, before, "the next step to be deferred by the policy", waits)
	return err
}

func isPolicy(code string) bool {
	for _, system := range []string{"acm.", "facts.", "policy.", "bundle.", "cap.", "pod.", "set.", "session.", "grant.", "state."} {
		if strings.HasPrefix(code, system) {
			return false
		}
	}
	return true
}

func (r *Run) pause(ctx context.Context, mode v1alpha1.PauseMode) error {
	return r.edit(ctx, func(lss *v1alpha1.LiStatefulSet) error {
		lss.Spec.Paused = mode
		return nil
	})
}

// PolicyEdit is part (c): the team forbids deployments with kubectl apply, and allows them again.
func (r *Run) PolicyEdit(ctx context.Context) error {
	r.rec.Say("== (c) the team edits its policy: no deployments")
	thaw, err := r.freezeByPolicy(ctx)
	if err != nil {
		return err
	}
	before := r.newestName(ctx)
	if err := r.round(ctx, 3); err != nil {
		return err
	}
	if _, err := r.instance(ctx, before, "the update to be denied", frozen); err != nil {
		return err
	}
	if err := r.shows(ctx, []string{"get", "op"}, freezeMessage); err != nil {
		return err
	}
	r.rec.Say("-- the team undoes the edit")
	if err := thaw(); err != nil {
		return err
	}
	return r.whole(ctx)
}

// WithoutACM is part (d): no approvals, no disruption; a killed pod comes back; the update goes on later.
func (r *Run) WithoutACM(ctx context.Context) error {
	r.rec.Say("== (d) the ACM is killed; then the user edits the template")
	r.s.StopACM()
	before, deletions := r.newestName(ctx), r.rec.Deletions()
	if err := r.round(ctx, 4); err != nil {
		return err
	}
	away := func(in v1alpha1.InstanceStatus) bool {
		return in.State == v1alpha1.Waiting && hasReason(in, func(code string) bool { return code == "acm.unavailable" })
	}
	if _, err := r.instance(ctx, before, "the update to wait for the ACM", away); err != nil {
		return err
	}
	if err := r.killAndReturn(ctx, "etcd-1"); err != nil {
		return err
	}
	if err := wait.Holds(ctx, 5*time.Second, func(context.Context) error {
		if now := r.rec.Deletions(); now != deletions+1 {
			return fmt.Errorf("%d pods were stopped while the ACM was away, want only the one killed by hand", now-deletions)
		}
		return nil
	}); err != nil {
		return err
	}
	r.rec.Say("-- for 5 s more nothing else was touched")
	if err := r.show(ctx, "get", "lss,op"); err != nil {
		return err
	}
	if err := r.returnOfTheACM(ctx, before); err != nil {
		return err
	}
	return r.whole(ctx)
}

// killAndReturn deletes a Pod by hand and waits until another one with its name is Ready.
func (r *Run) killAndReturn(ctx context.Context, name string) error {
	pod, err := r.pod(ctx, name)
	if err != nil {
		return err
	}
	r.rec.Say("-- somebody kills Pod %s", name)
	if err := r.s.Client.Delete(ctx, pod, client.GracePeriodSeconds(0)); err != nil {
		return fmt.Errorf("deleting %s: %w", name, err)
	}
	return until(ctx, name+" to come back without an ACM", func(ctx context.Context) error {
		now, err := r.pod(ctx, name)
		if apierrors.IsNotFound(err) || err == nil && (now.UID == pod.UID || !podReady(now)) {
			return fmt.Errorf("%s is not back", name)
		}
		return err
	})
}
