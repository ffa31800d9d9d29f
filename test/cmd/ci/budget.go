package main

import (
	"maps"
	"slices"
	"time"
)

// allowance is for the parts outside the fixed selection. A change to the protocol touches all of them, which take three hours.
const allowance = 15 * time.Minute

// costs are estimates for one part on two cores. With a clock in their place, the plan would depend on the machine's speed.
var costs = map[string]time.Duration{
	"test-servers": 150 * time.Second, "test-race": 20 * time.Second, "test-tagged": 3 * time.Minute, "test-scenario": 5 * time.Minute,
}

// afford puts off what exceeds the allowance. That is not recorded, so later runs take it. A changed collector is never put off.
func (c *check) afford(plan []step) {
	changed, left := c.changedFiles(), allowance
	needed := func(s *step) bool { return s.needs != nil && slices.ContainsFunc(changed, s.needs) }
	for _, first := range []bool{true, false} {
		for i := range plan {
			switch s := &plan[i]; {
			case !s.runs || s.fixed || needed(s) != first:
			case first || costs[s.target] <= left:
				left -= costs[s.target]
			default:
				s.runs, s.why = false, "OWED: its inputs have changed, and a later run has the time"
			}
		}
	}
}

// changedFiles differ from the last run that passed, or without one from the base commit.
func (c *check) changedFiles() []string {
	if c.record.Files == nil {
		return c.sinceBase
	}
	either := maps.Clone(c.files)
	maps.Copy(either, c.record.Files)
	return slices.DeleteFunc(slices.Sorted(maps.Keys(either)), func(file string) bool { return c.files[file] == c.record.Files[file] })
}
