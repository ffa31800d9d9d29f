package testbed

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"
)

// Limit of one job: something hangs when it takes longer.
const Limit = 30 * time.Minute

// Cost is what a job took. All but Wall is counted until the writes have stopped.
type Cost struct {
	Wall     time.Duration
	Requests Requests
	CPU      map[Process]time.Duration
	// Memory is the peak, in bytes.
	Memory map[Process]int64
}

// Measure does a job. The users are the accounts of the controller under test; the name is for the profiles.
func (b *Bed) Measure(ctx context.Context, name string, users []string, job func(context.Context) error) (Cost, error) {
	return b.measure(ctx, name, job, func(ctx context.Context) (Requests, error) { return b.audit.settle(ctx, users) })
}

// Sample is Measure for a stretch of work that goes on afterwards.
func (b *Bed) Sample(ctx context.Context, name string, users []string, job func(context.Context) error) (Cost, error) {
	return b.measure(ctx, name, job, func(context.Context) (Requests, error) {
		requests := Requests{}
		_, err := b.audit.read(users, requests)
		return requests, err
	})
}

func (b *Bed) measure(ctx context.Context, name string, job func(context.Context) error, requests func(context.Context) (Requests, error)) (Cost, error) {
	ctx, cancel := context.WithTimeout(ctx, Limit)
	defer cancel()
	c := Cost{CPU: map[Process]time.Duration{}, Memory: map[Process]int64{}}
	if _, err := b.audit.read(nil, Requests{}); err != nil {
		return c, err
	}
	running := b.pids()
	for process, pids := range running {
		before, err := cpuOf(pids)
		if err = errors.Join(err, forgetPeak(pids)); err != nil {
			return c, err
		}
		c.CPU[process] = -before
	}
	err := errors.Join(b.Profile(Operator, name), b.Profile(ACM, name), b.Profile(APIServer, name))
	if err == nil {
		begun := time.Now()
		err = job(ctx)
		c.Wall = time.Since(begun)
	}
	for _, p := range b.profiles {
		err = errors.Join(err, p.end())
	}
	b.profiles = nil
	if err != nil {
		return c, err
	}
	if c.Requests, err = requests(ctx); err != nil {
		return c, err
	}
	for process, pids := range b.pids() {
		if running[process] != nil && !slices.Equal(running[process], pids) {
			return c, fmt.Errorf("the %s ended during the job and was started again; see its log", process)
		}
		after, err := cpuOf(pids)
		if err != nil {
			return c, err
		}
		c.CPU[process] += after
		if c.Memory[process], err = peakOf(pids); err != nil {
			return c, err
		}
	}
	return c, nil
}

// Prepare does a job that is no result, and waits until the users' writes have stopped.
func (b *Bed) Prepare(ctx context.Context, users []string, job func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, Limit)
	defer cancel()
	if err := job(ctx); err != nil {
		return err
	}
	_, err := b.audit.settle(ctx, users)
	return err
}
