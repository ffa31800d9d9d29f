package rollout

import (
	"context"
	"fmt"
	"slices"

	"assent.dev/assent/test/bench/testbed"
)

// nodes that the pods are spread over.
const nodes = 10

const (
	create   = "create"
	roll     = "roll"
	oneByOne = "one-by-one"
	inPlace  = "in-place"
)

// Jobs are the names of all that a peer can be asked to do.
var Jobs = []string{create, roll, oneByOne, inPlace}

// Options of a run.
type Options struct {
	testbed.Options
	// Pods of the large set, at least 10. A twentieth of them may be unavailable at once; the set that is updated one pod at a
	// time has a tenth of them.
	Pods int
	// Rounds, each with all peers; they take turns in being first.
	Rounds int
	// Peers and Jobs are lists with commas; empty means all.
	Peers, Jobs string
}

// Run measures the peers. On an error the samples so far are returned with it.
func Run(ctx context.Context, o Options) (Report, error) {
	var report Report
	if o.Pods < 10 || o.Rounds < 1 {
		return report, fmt.Errorf("pods %d, rounds %d: want at least 10 pods and 1 round", o.Pods, o.Rounds)
	}
	peers, err := testbed.Choose("peers", o.Peers, Peers)
	if err != nil {
		return report, err
	}
	jobs, err := testbed.Choose("jobs", o.Jobs, Jobs)
	if err != nil {
		return report, err
	}
	for round := range o.Rounds {
		for i := range peers {
			t := turn{o: o, name: peers[(round+i)%len(peers)], round: round, report: &report}
			for _, job := range jobs {
				t.jobs = append(t.jobs, jobOf(t.name, job))
			}
			if err := t.run(ctx); err != nil {
				return report, fmt.Errorf("round %d, %s: %w", round+1, t.name, err)
			}
		}
	}
	return report, nil
}

// jobOf is what a peer does when it is asked for a job: StatefulSet can only replace pods.
func jobOf(peer, job string) string {
	if (peer == statefulSet || peer == labeled) && job == inPlace {
		return roll
	}
	return job
}

// turn is one peer in one round, on a control plane of its own.
type turn struct {
	o      Options
	name   string
	round  int
	jobs   []string
	report *Report
	bed    *testbed.Bed
	peer   peer
	// pods of the set that is measured now.
	pods *testbed.Pods
}

func (t *turn) run(ctx context.Context) (err error) {
	cluster := testbed.Cluster{Name: fmt.Sprintf("%s-%d", t.name, t.round+1), Nodes: nodes}
	if t.name == kruise {
		cluster.KwokStages = readyAgain
	}
	if t.bed, err = testbed.Start(ctx, t.o.Options, cluster); err != nil {
		return err
	}
	defer t.bed.Close()
	t.peer = t.newPeer()
	if err := t.peer.Start(ctx); err != nil {
		return err
	}
	// The creation of the small set is never measured: it shows that the peer and the nodes are up.
	if err := t.life(ctx, testbed.Set{Name: "small", Replicas: t.o.Pods / 10, MaxUnavailable: 1}, t.chosen(oneByOne)); err != nil {
		return err
	}
	jobs := t.chosen(create, roll, inPlace)
	if len(jobs) == 0 {
		return nil
	}
	return t.life(ctx, testbed.Set{Name: "large", Replicas: t.o.Pods, MaxUnavailable: max(1, t.o.Pods/20)}, jobs)
}

func (t *turn) chosen(jobs ...string) []string {
	return slices.DeleteFunc(jobs, func(job string) bool { return !slices.Contains(t.jobs, job) })
}

// life makes a set and measures the jobs with it.
func (t *turn) life(ctx context.Context, set testbed.Set, jobs []string) (err error) {
	if t.pods, err = t.bed.Follow(ctx, set.Name, set.Replicas); err != nil {
		return err
	}
	defer t.pods.Stop()
	if !slices.Contains(jobs, create) {
		if err := t.bed.Prepare(ctx, t.peer.Users(), t.action(create, set)); err != nil {
			return err
		}
	}
	for _, job := range jobs {
		if t.name == labeled && job != create {
			// Pods start before the guard does, and a rollout that began now would be a plain one.
			guarded := func(ctx context.Context) error { return testbed.Product{Bed: t.bed}.AwaitGuarded(ctx, set) }
			if err := t.bed.Prepare(ctx, t.peer.Users(), guarded); err != nil {
				return err
			}
		}
		s := Sample{Job: job, Peer: t.name, Round: t.round, Pods: set.Replicas}
		before := t.pods.Begin()
		if s.Cost, err = t.bed.Measure(ctx, job, t.peer.Users(), t.action(job, set)); err != nil {
			return fmt.Errorf("%s: %w", job, err)
		}
		if job != create {
			s.Allowed = set.MaxUnavailable
			s.Unavailable, s.Kept = t.pods.End(before)
		}
		t.report.Samples = append(t.report.Samples, s)
		t.o.Say("round %d, %s, %s: %.1fs", t.round+1, s.Peer, s.title(), s.Wall.Seconds())
	}
	return nil
}

// action changes the set and waits until the last pod is as desired.
func (t *turn) action(job string, set testbed.Set) func(context.Context) error {
	return func(ctx context.Context) error {
		if err := begin(ctx, t.peer, job, set); err != nil {
			return err
		}
		return t.pods.Await(ctx, imageOf(job))
	}
}
