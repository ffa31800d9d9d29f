package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/spf13/cobra"

	"assent.dev/assent/acm/internal/model/decision"
	"assent.dev/assent/acm/internal/model/decisionlog"
	"assent.dev/assent/acm/internal/policies/engine"
	"assent.dev/assent/acm/internal/policies/explain"
)

type replayOptions struct {
	bundle           string
	failOnDifference bool
	budget           time.Duration
}

func replayCommand() *cobra.Command {
	var o replayOptions
	cmd := &cobra.Command{
		Use:   "replay --bundle DIR LOG...",
		Short: "Ask another revision of a bundle what it would have decided",
		Long: `Evaluate the inputs of a decision log with another bundle, and print where its verdict, the codes of its reasons or the
parameters of an approval differ from what was decided. LOG is what acm serve --decision-log writes, plain or
compressed with gzip; - is standard input.

Only the policy is asked again. What the ACM decided without it (age of facts, caps) stays as it was, and each
record stands for itself: a step approved now is not in flight in the next one. The result is not known where rules
read facts that a record does not hold, where the bundle wants other collectors or groups than were in force, and where
another version of the ACM left out a part of the input.

Lines that are no decisions are passed over. The exit code is 1 when a decision could not be read, for one because its line
was cut, and when one was recorded under another policy contract; all others are replayed first.`,
		Example: "  acm replay --bundle ledger decisions.jsonl\n  kubectl logs deploy/assent-acm | acm replay --bundle ledger --fail-on-difference -",
		Args:    cobra.MinimumNArgs(1),
		RunE: func(cmd *cobra.Command, logs []string) error {
			return runReplay(cmd.Context(), cmd.InOrStdin(), cmd.OutOrStdout(), o, logs)
		},
	}
	f := cmd.Flags()
	f.StringVar(&o.bundle, "bundle", "", "folder or tarball of the bundle that is asked, for example bundles/etcd")
	f.BoolVar(&o.failOnDifference, "fail-on-difference", false, "exit with code 1 when a decision differs, for example in CI")
	f.DurationVar(&o.budget, "evaluation-budget", time.Second, "time that one evaluation may take, for example 100ms")
	needFlags(cmd, "bundle")
	return cmd
}

func runReplay(ctx context.Context, in io.Reader, out io.Writer, o replayOptions, logs []string) error {
	policy, name, err := loadPolicy(ctx, o.bundle, o.budget)
	if err != nil {
		return err
	}
	table := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	t := tally{schemas: newSchemas(), policy: name, unknown: map[string]int{}, others: map[string]int{}, foreign: map[string]int{}}
	for _, log := range logs {
		broken, err := readLog(in, log, func(r *decisionlog.Record) error { return t.replay(ctx, table, policy, r) })
		if err != nil {
			return err
		}
		if broken != nil {
			t.refused = append(t.refused, broken)
		}
	}
	for _, contract := range slices.Sorted(maps.Keys(t.foreign)) {
		t.refused = append(t.refused, fmt.Errorf("%d decisions are not replayed: %w", t.foreign[contract], otherContract(contract)))
	}
	if t.asked+t.unasked+len(t.refused) == 0 {
		return fmt.Errorf("no decision is of policy %s, only of: %s", name, strings.Join(slices.Sorted(maps.Keys(t.others)), ", "))
	}
	if err := table.Flush(); err != nil {
		return err
	}
	t.print(out)
	if len(t.refused) > 0 {
		return errors.Join(t.refused...)
	}
	if o.failOnDifference && t.different > 0 {
		return errFailed
	}
	return nil
}

// readLog visits the decisions of a file, or of in for "-". A log without decisions is an error. broken reports lines
// that could not be read.
func readLog(in io.Reader, file string, each func(*decisionlog.Record) error) (broken, err error) {
	if file != "-" {
		f, err := os.Open(file)
		if err != nil {
			return nil, fmt.Errorf("reading the decision log: %w", err)
		}
		defer f.Close()
		in = f
	}
	found := false
	passed, err := decisionlog.Read(in, func(r *decisionlog.Record) error {
		found = true
		return each(r)
	})
	if passed.Broken > 0 {
		broken = fmt.Errorf("%s:%d: this and %d other lines are not whole, so their decisions are not known: %w; copy the log again", file, passed.First, passed.Broken-1, passed.Why)
	}
	if err == nil && !found && broken == nil {
		return nil, fmt.Errorf("%s: none of its %d lines is a decision; want what acm serve --decision-log writes", file, passed.Others)
	}
	return broken, err
}

// tally counts what became of the decisions of a log.
type tally struct {
	schemas                         schemas
	policy                          string
	asked, same, different, unasked int
	// unknown counts by cause, others by policy, and foreign by another contract under which they were recorded.
	unknown, others, foreign map[string]int
	// refused are the errors for decisions that could not be replayed.
	refused []error
}

func (t *tally) replay(ctx context.Context, table io.Writer, p *engine.Policy, r *decisionlog.Record) error {
	switch {
	case r.Application.Policy != t.policy:
		t.others[r.Application.Policy]++
		return nil
	case r.Question == nil:
		t.unasked++
		return nil
	case foreign(r):
		t.foreign[r.Contract]++
		return nil
	}
	t.asked++
	now, err := t.again(ctx, p, r)
	var unknown explain.NotKnown
	switch {
	case errors.As(err, &unknown):
		t.unknown[string(unknown)]++
	case err != nil:
		return fmt.Errorf("decision %s: %w", r.ID, err)
	case r.Decision.Summary() == now.Summary():
		t.same++
	default:
		if t.different++; t.different == 1 {
			fmt.Fprintln(table, "TIME\tOPERATION\tTYPE/STAGE\tPOD\tTHEN\t\tNOW")
		}
		d := &r.Decision
		fmt.Fprintf(table, "%s\t%s\t%s/%s\t%s\t%s\t->\t%s\n", r.Time.Format(time.RFC3339), d.Operation, d.Type, d.Stage, d.Pod, d.Summary(), now.Summary())
	}
	return nil
}

func (t *tally) print(out io.Writer) {
	unknown := 0
	for _, n := range t.unknown {
		unknown += n
	}
	fmt.Fprintf(out, "%d decisions: %d the same, %d different, %d not known\n", t.asked, t.same, t.different, unknown)
	for _, why := range slices.Sorted(maps.Keys(t.unknown)) {
		fmt.Fprintf(out, "not known (%d): %s\n", t.unknown[why], why)
	}
	if t.unasked > 0 {
		fmt.Fprintf(out, "%d more were decided without asking the policy\n", t.unasked)
	}
	for _, other := range slices.Sorted(maps.Keys(t.others)) {
		fmt.Fprintf(out, "%d more are of policy %s\n", t.others[other], other)
	}
}

// again gives what the policy says to a recorded question; the error is explain.NotKnown when the record does not tell enough.
func (t *tally) again(ctx context.Context, p *engine.Policy, r *decisionlog.Record) (decisionlog.Decision, error) {
	if err := t.schemas.checkComplete(r); err != nil {
		return decisionlog.Decision{}, err
	}
	same := p.Revision() == r.Revision()
	if !same {
		if err := sameManifest(p, r); err != nil {
			return decisionlog.Decision{}, err
		}
	}
	if same && hasCode(r.Decision.Reasons, decision.CodePolicyTimeout) {
		return decisionlog.Decision{}, explain.NotKnown("the same revision ran out of time then")
	}
	replay, err := explain.Again(ctx, p, r)
	if err != nil {
		return decisionlog.Decision{}, err
	}
	d := replay.Decision
	if err := replay.Known(); err != nil {
		return d, err
	}
	if hasCode(d.Reasons, decision.CodePolicyTimeout) {
		return d, explain.NotKnown("no answer in time; give more with --evaluation-budget")
	}
	return d, nil
}
