package fleet

import (
	"context"
	"time"

	"golang.org/x/sync/errgroup"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/test/bench/testbed"
)

// measure does a job that concerns that many pods. The time is the job's; the other costs count until everything rests.
func (f *fleet) measure(ctx context.Context, job string, pods int, do func(context.Context) error) error {
	var wall time.Duration
	cost, err := f.Measure(ctx, job, f.Users(), func(ctx context.Context) error {
		begun := time.Now()
		if err := do(ctx); err != nil {
			return err
		}
		wall = time.Since(begun)
		return f.AwaitRest(ctx)
	})
	if err != nil {
		return err
	}
	cost.Wall = wall
	f.record(job, pods, cost)
	return nil
}

func (f *fleet) record(job string, pods int, cost testbed.Cost) {
	row := Row{Fleet: f.name, Size: f.size, Job: job, Sets: len(f.sets), Replicas: f.sets[0].Replicas, Pods: pods, Cost: cost}
	f.report.Rows = append(f.report.Rows, row)
	f.o.Say("%s", row)
}

// each writes some sets at a time, so that the user is not the bottleneck.
func each(sets []testbed.Set, write func(testbed.Set) error) error {
	var all errgroup.Group
	all.SetLimit(8)
	for _, s := range sets {
		all.Go(func() error { return write(s) })
	}
	return all.Wait()
}

func (f *fleet) create(ctx context.Context) error {
	return f.measure(ctx, create, f.total(), func(ctx context.Context) error {
		if err := each(f.sets, func(s testbed.Set) error { return f.Create(ctx, s) }); err != nil {
			return err
		}
		return f.pods.Await(ctx, testbed.Image(1))
	})
}

// addSet makes a set beside the fleet and waits for its pods.
func (f *fleet) addSet(ctx context.Context, name string, replicas int) error {
	if err := f.Create(ctx, testbed.Set{Name: name, Replicas: replicas, MaxUnavailable: 1}); err != nil {
		return err
	}
	pods, err := f.Follow(ctx, name, replicas)
	if err != nil {
		return err
	}
	defer pods.Stop()
	return pods.Await(ctx, testbed.Image(1))
}

func (f *fleet) newSet(ctx context.Context) error {
	return f.measure(ctx, newSet, smallSet, func(ctx context.Context) error { return f.addSet(ctx, "at-rest", smallSet) })
}

// roll updates some of the many sets, all at once. The one set is updated whole, so that all its pods wait, and is paused after
// its share. A new set is made as soon as the first pod has been rolled.
func (f *fleet) roll(ctx context.Context) error {
	sets, image := f.sets[:max(1, len(f.sets)*f.o.Rolled/100)], testbed.Image(2)
	pods := len(sets) * sets[0].Replicas
	// Each of the many sets is rolled whole, even if that is more than the share: a paused set would keep the next job from its rest.
	share := pods
	if f.name == oneSet {
		share = min(pods, max(1, f.total()*f.o.Rolled/100))
	}
	do := func(ctx context.Context) error {
		if err := each(sets, func(s testbed.Set) error { return f.Update(ctx, s, image, false) }); err != nil {
			return err
		}
		if err := f.pods.AwaitSome(ctx, image, 1); err != nil {
			return err
		}
		begun := time.Now()
		if err := f.addSet(ctx, "meanwhile", smallSet); err != nil {
			return err
		}
		f.record(newSet+" in "+roll, smallSet, testbed.Cost{Wall: time.Since(begun)})
		if err := f.pods.AwaitSome(ctx, image, share); err != nil || share == pods {
			return err
		}
		if err := f.Edit(ctx, &v1alpha1.LiStatefulSet{ObjectMeta: sets[0].Meta()}, map[string]any{"paused": v1alpha1.PausedAll}); err != nil {
			return err
		}
		return f.pods.AwaitOff(ctx, nil)
	}
	if share == pods {
		return f.measure(ctx, roll, pods, do)
	}
	// After a restart the ACM approves nothing until the last operator's approvals have expired. The first set waits for that.
	if err := f.Prepare(ctx, f.Users(), f.rollFirst); err != nil {
		return err
	}
	cost, err := f.Measure(ctx, roll, f.Users(), do)
	if err == nil {
		f.record(roll, cost.Requests[testbed.Request{Own: true, Verb: "delete", Kind: "pods"}], cost)
	}
	return err
}

// oneByOne updates the one set a pod at a time, and measures some pods from the middle while all others wait. Before them
// the Operations' statuses are written, about one with each pod.
func (f *fleet) oneByOne(ctx context.Context) error {
	set, image := f.sets[0], testbed.Image(3)
	before, pods := 1+2*set.Replicas/v1alpha1.BlockSize, min(100, set.Replicas/2)
	ctx, cancel := context.WithTimeout(ctx, testbed.Limit)
	defer cancel()
	spec := map[string]any{"template": set.Template(image), "maxUnavailable": 1, "paused": nil}
	if err := f.Edit(ctx, &v1alpha1.LiStatefulSet{ObjectMeta: set.Meta()}, spec); err != nil {
		return err
	}
	if err := f.pods.AwaitSome(ctx, image, before); err != nil {
		return err
	}
	cost, err := f.Sample(ctx, single, f.Users(), func(ctx context.Context) error { return f.pods.AwaitSome(ctx, image, before+pods) })
	if err == nil {
		f.record(single, pods, cost)
	}
	return err
}

func (f *fleet) rollFirst(ctx context.Context) error {
	pods, err := f.Follow(ctx, "first", 1)
	if err != nil {
		return err
	}
	defer pods.Stop()
	if err := f.Update(ctx, testbed.Set{Name: "first"}, testbed.Image(2), false); err != nil {
		return err
	}
	return pods.Await(ctx, testbed.Image(2))
}
