package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"assent.dev/assent/operator/internal/plugin/report"
	"assent.dev/assent/operator/internal/plugin/screen"
	"assent.dev/assent/operator/internal/plugin/snapshot"
)

const (
	// minWatchDelay is the minimum delay between two reads of the status.
	minWatchDelay = time.Second
	// watchDelayFactor is the delay after a read, as a multiple of the read's duration. It keeps a large set from loading the API server.
	watchDelayFactor = 4
	// missingSetTimeout is how long --until-done waits for a set that does not exist. A take-over deletes the stand-in before it creates the set.
	missingSetTimeout = time.Minute
)

// watchStatus reads and prints the status repeatedly. Unlike a cache fed by watches, a read fails when the API server is unreachable, and the
// output can say so.
func (r *reportRun) watchStatus(ctx context.Context, status *report.Status, read func(context.Context) (*report.Status, error), untilDone bool) error {
	shown := ""
	lastRead := status
	pause := minWatchDelay
	var missingSince time.Time
	for {
		if err := r.drawStatus(status, &shown); err != nil {
			return err
		}
		if untilDone {
			r.exitCode = status.Outcome.ExitCode()
			if status.Outcome != report.Waits {
				return nil
			}
		}
		select {
		case <-ctx.Done():
			return nil
		case <-r.clock.After(pause):
		}
		began := r.clock.Now()
		next, err := read(ctx)
		pause = max(minWatchDelay, watchDelayFactor*r.clock.Since(began))
		isMissing := errors.Is(err, snapshot.ErrNoSet)
		if !isMissing {
			missingSince = time.Time{}
		} else if missingSince.IsZero() {
			missingSince = began
		}
		switch {
		case ctx.Err() != nil:
			return nil
		case untilDone && isMissing && r.clock.Since(missingSince) >= missingSetTimeout:
			return err
		case err != nil:
			stale := *lastRead
			stale.Lacks = append(slices.Clone(lastRead.Lacks), fmt.Sprintf("the current status: %v", err))
			status = &stale
		default:
			status, lastRead = next, next
		}
	}
}

// drawStatus redraws a terminal. To any other output it appends the status, unless only the time estimates have changed.
// shown holds the JSON of the status that was appended last, without those estimates.
func (r *reportRun) drawStatus(status *report.Status, shown *string) error {
	text, err := renderReport(r, status, screen.Status)
	if err != nil {
		return err
	}
	_, height, isTerminal := r.terminalSize()
	isTable := r.format == "table" || r.format == "wide"
	if isTerminal && isTable {
		_, err := io.WriteString(r.out, screen.Frame(text, height))
		return err
	}
	current, err := screen.JSON(withoutEstimates(status))
	if err != nil || current == *shown {
		return err
	}
	if *shown != "" {
		switch {
		case isTable:
			text = "\n" + text
		case r.format == "yaml":
			text = "---\n" + text
		}
	}
	*shown = current
	_, err = io.WriteString(r.out, text)
	return err
}

// withoutEstimates returns a copy of the status without the estimates of the time left.
func withoutEstimates(status *report.Status) report.Status {
	s := *status
	s.Sets = slices.Clone(s.Sets)
	for i := range s.Sets {
		if p := s.Sets[i].Progress; p != nil {
			s.Sets[i].Progress = &report.Progress{Done: p.Done, Total: p.Total}
		}
	}
	return s
}
