package listing

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestPause(t *testing.T) {
	for name, c := range map[string]struct {
		last          Result
		waiting, idle time.Duration
	}{
		"cheap":         {Result{Took: slow - 1, Shards: manyShards}, 0, 0},
		"many shards":   {Result{Took: 10 * time.Millisecond, Shards: 15_000}, 30 * time.Millisecond, 150 * time.Second},
		"slow":          {Result{Took: 2 * time.Second, Shards: 1}, 6 * time.Second, 200 * time.Second},
		"longest pause": {Result{Took: 10 * time.Second, Shards: 50_000}, 30 * time.Second, maxIdlePause},
	} {
		t.Run(name, func(t *testing.T) {
			require.Equal(t, c.waiting, c.last.Pause(true))
			require.Equal(t, c.idle, c.last.Pause(false))
		})
	}
}

func TestNextTimeLimit(t *testing.T) {
	for name, c := range map[string]struct {
		last          Result
		timeout, want time.Duration
	}{
		"the first":                   {Result{}, time.Second, 30 * time.Second},
		"after a quick one":           {Result{Took: time.Millisecond}, time.Second, shortLimit},
		"after a slow one":            {Result{Took: 6 * time.Second}, time.Second, 24 * time.Second},
		"never more than the longest": {Result{Took: 20 * time.Second}, time.Second, 30 * time.Second},
		"after a failure":             {Result{Took: shortLimit, Failed: true}, 2 * time.Second, time.Minute},
	} {
		t.Run(name, func(t *testing.T) { require.Equal(t, c.want, c.last.nextTimeLimit(c.timeout)) })
	}
}
