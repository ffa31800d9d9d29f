package kube

import (
	"errors"

	"golang.org/x/sync/errgroup"
)

// Each calls do for 0 to n-1, at most limit calls at once, and returns all errors. With a limit of 1 or less the calls are made in order,
// and the first error ends them.
func Each(n, limit int, do func(i int) error) error {
	if limit <= 1 {
		for i := range n {
			if err := do(i); err != nil {
				return err
			}
		}
		return nil
	}
	errs := make([]error, n)
	var calls errgroup.Group
	calls.SetLimit(limit)
	for i := range n {
		calls.Go(func() error {
			errs[i] = do(i)
			return nil
		})
	}
	return errors.Join(append(errs, calls.Wait())...)
}
