package main

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"
)

// check is one run.
type check struct {
	out    io.Writer
	files  map[string]string
	record *record
	// sinceBase are the files that the change under test touches. They count only without a record.
	sinceBase    []string
	withoutNodes bool
	make         func(out io.Writer, args ...string) error
	filesNow     func() (map[string]string, error)
}

// step is what becomes of a part.
type step struct {
	part
	fingerprint string
	runs        bool
	why         string
	// unselected: it is left out only because there is no record.
	unselected bool
}

func (c *check) plan(parts []part) (plan []step) {
	for _, p := range parts {
		s := step{part: p, fingerprint: fingerprint(p, c.files)}
		if s.runs, s.why = c.decide(s); s.why == "" {
			s.unselected, s.why = true, "no record, and not in the fixed selection"
		}
		plan = append(plan, s)
	}
	c.afford(plan)
	return plan
}

// decide gives no reason for a part that nothing selects.
func (c *check) decide(s step) (runs bool, why string) {
	known, isKnown := c.record.Parts[s.fingerprint]
	switch {
	case s.pkg == realNodes && c.withoutNodes:
		return false, "REAL_NODES=off"
	case isKnown && known.Ran:
		return false, "passed with the same inputs on " + known.When
	case isKnown:
		return false, "same inputs as in the run that passed on " + known.When + ", whose fixed selection left it out"
	case c.record.Files != nil:
		changed := slices.DeleteFunc(c.changedFiles(), func(file string) bool { return !s.reads(file) })
		if len(changed) == 0 {
			return true, "it has not passed with these inputs"
		}
		return true, "changed: " + some(changed)
	case s.fixed:
		return true, "no record, and in the fixed selection"
	}
	if changed := slices.DeleteFunc(slices.Clone(c.sinceBase), func(file string) bool { return s.owns == nil || !s.owns(file) }); len(changed) > 0 {
		return true, "changed: " + some(changed)
	}
	return false, ""
}

func some(files []string) string {
	if len(files) > 2 {
		return fmt.Sprintf("%s and %d more", files[0], len(files)-1)
	}
	return strings.Join(files, ", ")
}

func (c *check) printf(format string, args ...any) {
	_, _ = fmt.Fprintf(c.out, format, args...) // a broken terminal must not change the outcome
}

// printPlan gives one line to the parts of a target that have the same reason.
func (c *check) printPlan(plan []step) {
	for _, runs := range []bool{false, true} {
		var lines []string
		members := map[string][]string{}
		for _, s := range plan {
			if s.runs == runs {
				line := fmt.Sprintf("%s (%s)", s.target, s.why)
				if members[line] == nil {
					lines = append(lines, line)
				}
				members[line] = append(members[line], s.pkg+s.system)
			}
		}
		for _, line := range lines {
			c.printf("%s %s: %s\n", map[bool]string{true: "runs", false: "leaves out"}[runs], line, strings.Join(members[line], " "))
		}
	}
}

// call is one call of make.
type call struct {
	target string
	steps  []step
}

func (c call) args() []string {
	var packages []string
	for _, s := range c.steps {
		if s.system != "" {
			return []string{c.target, "APP=" + s.system}
		}
		packages = append(packages, "./"+s.pkg)
	}
	if packages == nil {
		return []string{c.target}
	}
	return []string{c.target, "PACKAGES=" + strings.Join(packages, " ")}
}

func (c call) String() string {
	if len(c.steps) > 1 {
		return fmt.Sprintf("make %s (%d packages)", c.target, len(c.steps))
	}
	return "make " + strings.Join(c.args(), " ")
}

func callsOf(plan []step) []call {
	calls := []call{{target: "test"}, {target: "verify"}}
	for _, s := range plan {
		switch last := &calls[len(calls)-1]; {
		case !s.runs:
		case s.system == "" && s.target == last.target:
			last.steps = append(last.steps, s)
		default:
			calls = append(calls, call{s.target, []step{s}})
		}
	}
	return calls
}

// run goes on after a failure in an upper tier, which then does not hide what the later parts would have said. After one of make test
// or make verify, it leaves those tiers out: the mend would run them again.
func (c *check) run(plan []step) error {
	var failures, summary []string
	begun, failed, broken := time.Now(), false, false
	when := begun.Format("2006-01-02 15:04")
	for _, next := range callsOf(plan) {
		if broken && next.steps != nil {
			summary = append(summary, fmt.Sprintf("%s: not run\n", next))
			continue
		}
		var said strings.Builder
		started, result := time.Now(), "passed"
		err := c.make(io.MultiWriter(c.out, &said), next.args()...)
		if err != nil {
			result, failed, broken = "FAILED", true, broken || next.steps == nil
		}
		summary = append(summary, fmt.Sprintf("%s: %s in %.0fs\n", next, result, time.Since(started).Seconds()))
		for line := range strings.Lines(said.String()) {
			if strings.HasPrefix(line, "FAILED: ") {
				failures = append(failures, line)
			}
		}
		passed := slices.DeleteFunc(next.steps, func(s step) bool {
			return err != nil && (s.pkg == "" || !strings.Contains(said.String(), "\nok  \t"+module+"/"+s.pkg+"\t"))
		})
		if err := c.note(passed, entry{When: when, Ran: true}); err != nil {
			return err
		}
	}
	// Of a long output, CI keeps the end.
	c.printf("\n")
	c.printPlan(slices.DeleteFunc(slices.Clone(plan), func(s step) bool { return s.runs }))
	c.printf("\n%s.ci/run: %.0fs in all\n", strings.Join(append(failures, summary...), ""), time.Since(begun).Seconds())
	if failed {
		return errors.New("failed")
	}
	c.record.Files = c.files
	return c.note(slices.DeleteFunc(plan, func(s step) bool { return !s.unselected }), entry{When: when})
}

// note records steps. One whose inputs were edited during the run has not passed with either content.
func (c *check) note(steps []step, e entry) error {
	now, err := c.filesNow()
	if err != nil {
		return err
	}
	for _, s := range steps {
		if fingerprint(s.part, now) == s.fingerprint {
			c.record.Parts[s.fingerprint] = e
		}
	}
	return c.record.save()
}
