package fleet

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"assent.dev/assent/test/bench/testbed"
)

const (
	oneSet   = "one-set"
	manySets = "many-sets"

	tenth = "tenth"
	full  = "full"

	create  = "create"
	zone    = "zone"
	newSet  = "new-set"
	roll    = "roll"
	restart = "restart"
	single  = "one-by-one"
)

// The parts of a run, each in the order in which it is done.
var (
	Fleets = []string{oneSet, manySets}
	Sizes  = []string{tenth, full}
	Jobs   = []string{create, zone, newSet, roll, restart, single}
)

const (
	// smallSet is the number of pods in each of the many sets, and in a new set.
	smallSet = 10
	zones    = 20
	// podsPerNode is about what a kubelet allows.
	podsPerNode = 100
)

// budgetsAndServices is the process of the controllers of Kubernetes that look at a whole set whenever one of its pods changes.
const budgetsAndServices testbed.Process = "budgets and Services"

// Options of a run.
type Options struct {
	testbed.Options
	// Pods of the one set, and the number of the many Sets; each at least 10.
	Pods, Sets int
	// Rolled is the percentage of the pods that are rolled.
	Rolled int
	// Fleets, Sizes and Jobs are lists with commas; empty means all. A fleet is always created.
	Fleets, Sizes, Jobs string
}

// Run prints each row as soon as it is known. On an error the rows so far are returned with it.
func Run(ctx context.Context, o Options) (Report, error) {
	var report Report
	if o.Pods < 10 || o.Sets < 10 || o.Rolled < 1 || o.Rolled > 100 {
		return report, fmt.Errorf("pods %d, sets %d, rolled %d: want at least 10 pods, 10 sets, and 1 to 100 per cent rolled", o.Pods, o.Sets, o.Rolled)
	}
	fleets, errFleets := testbed.Choose("fleets", o.Fleets, Fleets)
	sizes, errSizes := testbed.Choose("sizes", o.Sizes, Sizes)
	jobs, errJobs := testbed.Choose("jobs", o.Jobs, Jobs)
	if err := errors.Join(errFleets, errSizes, errJobs); err != nil {
		return report, err
	}
	o.Say("%s", header())
	for _, size := range sizes {
		for _, name := range fleets {
			f := &fleet{o: o, name: name, size: size, sets: o.setsOf(name, size), report: &report}
			if err := f.run(ctx, jobs); err != nil {
				return report, fmt.Errorf("%s, %s size: %w", name, size, err)
			}
		}
	}
	return report, nil
}

// setsOf returns a fleet's sets. A twentieth of a set, or one pod, may be unavailable.
func (o Options) setsOf(name, size string) []testbed.Set {
	if size == tenth {
		o.Pods, o.Sets = o.Pods/10, o.Sets/10
	}
	count, replicas := 1, o.Pods
	if name == manySets {
		count, replicas = o.Sets, smallSet
	}
	sets := make([]testbed.Set, count)
	for i := range sets {
		sets[i] = testbed.Set{Name: fmt.Sprintf("set%d", i), Group: name, Replicas: replicas, MaxUnavailable: max(1, replicas/20)}
	}
	return sets
}

// fleet is sets of one size on a control plane of their own.
type fleet struct {
	testbed.Product
	o          Options
	name, size string
	sets       []testbed.Set
	pods       *testbed.Pods
	report     *Report
}

func (f *fleet) total() int { return len(f.sets) * f.sets[0].Replicas }

func (f *fleet) nodes() int { return zones * max(1, f.total()/zones/podsPerNode) }

func (f *fleet) run(ctx context.Context, jobs []string) (err error) {
	apart := []string{"disruption-controller", "endpointslice-controller", "endpoints-controller"}
	f.Bed, err = testbed.Start(ctx, f.o.Options, testbed.Cluster{
		Name: f.name + "-" + f.size, Nodes: f.nodes(), Zones: zones, Without: apart,
		// Five minutes, the default, of a large Service's Endpoints come near etcd's quota of 2 GiB.
		APIServerArgs: []string{"--etcd-compaction-interval=1m"},
	})
	if err != nil {
		return err
	}
	defer f.Close()
	if err := errors.Join(f.RunControllers(budgetsAndServices, apart...), f.Start(ctx)); err != nil {
		return err
	}
	if f.pods, err = f.Follow(ctx, f.name, f.total()); err != nil {
		return err
	}
	defer f.pods.Stop()
	// A first set shows that everything is up.
	if err := f.Prepare(ctx, f.Users(), func(ctx context.Context) error { return f.addSet(ctx, "first", 1) }); err != nil {
		return err
	}
	do := map[string]func(context.Context) error{
		create: f.create, zone: f.emptyZone, newSet: f.newSet, roll: f.roll, restart: f.restart, single: f.oneByOne,
	}
	order := Jobs
	if f.name == oneSet && f.o.Rolled < 100 { // its roll leaves it paused, which is no rest
		order = []string{create, zone, newSet, restart, roll, single}
	}
	for _, job := range order {
		if job != create && !slices.Contains(jobs, job) || job == single && f.name != oneSet {
			continue
		}
		if err := do[job](ctx); err != nil {
			return fmt.Errorf("%s: %w", job, err)
		}
	}
	return nil
}
