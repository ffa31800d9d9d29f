package labeled

import (
	"errors"
	"fmt"
	"slices"

	"assent.dev/assent/test/bench/testbed"
)

// Report is what was measured.
type Report struct {
	Deletions []Deletion
	Minutes   []Minute
}

// Err names the minutes in which Assent wrote.
func (r Report) Err() error {
	var errs []error
	for _, m := range r.Minutes {
		if m.Requests.Own(testbed.Write) > 0 {
			errs = append(errs, fmt.Errorf("%d sets at rest: want no write, got %s", m.Sets, m.Requests))
		}
	}
	return errors.Join(errs...)
}

// String is Markdown: a table for each job that ran.
func (r Report) String() string { return r.deletions() + r.minutes() }

func spread[T any](form string, all []T, of func(T) float64) string {
	var values []float64
	for _, one := range all {
		values = append(values, of(one))
	}
	return testbed.Spread(form, values)
}

func (r Report) deletions() string {
	if len(r.Deletions) == 0 {
		return ""
	}
	rows := [][]string{{"API server CPU to delete a pod", "beside plain sets, ms", "beside labeled sets, ms", "ratio"}}
	for _, kind := range []string{ofAnyKind, ofStatefulSet} {
		all := slices.DeleteFunc(slices.Clone(r.Deletions), func(d Deletion) bool { return d.Kind != kind })
		rows = append(rows, []string{
			kind, spread("%.2f", all, func(d Deletion) float64 { return d.Plain.Seconds() * 1000 }),
			spread("%.2f", all, func(d Deletion) float64 { return d.Labeled.Seconds() * 1000 }),
			spread("%.2f", all, func(d Deletion) float64 { return d.Labeled.Seconds() / d.Plain.Seconds() }),
		})
	}
	return "\n" + testbed.Table(rows)
}

func (r Report) minutes() string {
	if len(r.Minutes) == 0 {
		return ""
	}
	rows := [][]string{{"sets at rest, in a minute", "writes", "reads", "dry runs", "operator, MiB", "ACM, MiB", "operator, CPU s", "ACM, CPU s"}}
	for _, sets := range slices.Compact([]int{r.Minutes[0].Sets, r.Minutes[len(r.Minutes)-1].Sets}) {
		all, row := slices.DeleteFunc(slices.Clone(r.Minutes), func(m Minute) bool { return m.Sets != sets }), []string{fmt.Sprint(sets)}
		for _, class := range []testbed.Class{testbed.Write, testbed.Read, testbed.DryRun} {
			row = append(row, spread("%.0f", all, func(m Minute) float64 { return float64(m.Requests.Own(class)) }))
		}
		for _, p := range []testbed.Process{testbed.Operator, testbed.ACM} {
			row = append(row, spread("%.0f", all, func(m Minute) float64 { return float64(m.Memory[p] >> 20) }))
		}
		for _, p := range []testbed.Process{testbed.Operator, testbed.ACM} {
			row = append(row, spread("%.2f", all, func(m Minute) float64 { return m.CPU[p].Seconds() }))
		}
		rows = append(rows, row)
	}
	return "\n" + testbed.Table(rows)
}
