package cli

import (
	"compress/gzip"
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
	bundle            string
	failOnDifference  bool
	evaluationTimeout time.Duration
}

func replayCommand() *cobra.Command {
	var o replayOptions
	cmd := &cobra.Command{
		Use:   "replay --bundle DIR LOG...",
		Short: "Evaluate a decision log with another revision of a bundle, and show the differences",
		Long: `Evaluate the inputs of a decision log with another bundle. Print each decision whose verdict, reason codes or approval parameters
differ. LOG is a file that acm serve --decision-log wrote, compressed if its name ends in .gz; - is standard input.

Only the policy is evaluated again. What the ACM decided without the policy, such as by caps or the age of facts, stays as it was.
Each record is evaluated alone: a step that is approved now is not in flight in the next record.

A result is "not known" if the rules read facts that the record lacks, if the bundle has other collectors or groups than were in
force, or if another version of the ACM left out a part of the input.

Lines that are not decisions are skipped. The exit code is 1 if a decision cannot be read, for example because its line is truncated,
or if it was recorded under another policy contract. All other decisions are replayed first.`,
		Example: "  acm replay --bundle ledger decisions.jsonl\n  kubectl logs deploy/assent-acm | acm replay --bundle ledger --fail-on-difference -",
		Args:    wantArguments("at least one decision log", cobra.MinimumNArgs(1)),
		RunE: func(cmd *cobra.Command, logs []string) error {
			return runReplay(cmd.Context(), cmd.InOrStdin(), cmd.OutOrStdout(), o, logs)
		},
	}
	f := cmd.Flags()
	f.StringVar(&o.bundle, "bundle", "", "folder or tarball of the bundle to evaluate, for example bundles/etcd")
	f.BoolVar(&o.failOnDifference, "fail-on-difference", false, "exit with code 1 when a decision differs, for example in CI")
	f.DurationVar(&o.evaluationTimeout, "evaluation-budget", engine.DefaultCPULimit, "CPU time that one evaluation may use, for example 200ms; the default is that of acm serve")
	requireFlags(cmd, "bundle")
	return cmd
}

func runReplay(ctx context.Context, in io.Reader, out io.Writer, o replayOptions, logs []string) error {
	policy, name, err := loadPolicy(ctx, o.bundle, o.evaluationTimeout)
	if err != nil {
		return err
	}
	table := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	t := replayTally{schemas: newSchemas(), policy: name, unknown: map[string]int{}, otherPolicies: map[string]int{}, otherContracts: map[string]int{}}
	for _, log := range logs {
		broken, err := readLog(in, log, func(r *decisionlog.Record) error { return t.replayRecord(ctx, table, policy, r) })
		if err != nil {
			return err
		}
		if broken != nil {
			t.failures = append(t.failures, broken)
		}
	}
	for _, contract := range slices.Sorted(maps.Keys(t.otherContracts)) {
		t.failures = append(t.failures, fmt.Errorf("%d decisions are not replayed: %w", t.otherContracts[contract], otherContractError(contract)))
	}
	if t.evaluated == 0 && t.withoutPolicy == 0 && len(t.failures) == 0 {
		return fmt.Errorf("no decision is of policy %s, only of: %s", name, strings.Join(slices.Sorted(maps.Keys(t.otherPolicies)), ", "))
	}
	if err := table.Flush(); err != nil {
		return err
	}
	t.printSummary(out)
	if len(t.failures) > 0 {
		return errors.Join(t.failures...)
	}
	if o.failOnDifference && t.different > 0 {
		return errFailed
	}
	return nil
}

// readLog calls each for every decision in the file, or in in if the file is "-". A log without decisions is an error. broken
// describes the lines that could not be read.
func readLog(in io.Reader, file string, each func(*decisionlog.Record) error) (broken, err error) {
	if file != "-" {
		f, err := os.Open(file)
		if err != nil {
			return nil, fmt.Errorf("reading the decision log: %w", err)
		}
		defer f.Close()
		in = f
	}
	if strings.HasSuffix(file, ".gz") {
		in, err = gzip.NewReader(in)
		if err != nil {
			return nil, fmt.Errorf("reading the decision log %s: %w", file, err)
		}
	}
	found := false
	skipped, err := decisionlog.Read(in, func(r *decisionlog.Record) error {
		found = true
		return each(r)
	})
	if skipped.Broken > 0 {
		broken = fmt.Errorf("%s:%d: this and %d other lines are incomplete, so their decisions are not known: %w; copy the log again", file, skipped.First, skipped.Broken-1, skipped.Why)
	}
	if err == nil && !found && broken == nil {
		return nil, fmt.Errorf("%s: none of its %d lines is a decision; want what acm serve --decision-log writes, as plain text or in a file named *.gz", file, skipped.Others)
	}
	return broken, err
}

// replayTally counts the results of replaying a log.
type replayTally struct {
	schemas                                   schemas
	policy                                    string
	evaluated, same, different, withoutPolicy int
	// unknown counts by cause. otherPolicies and otherContracts count the records that are skipped, by policy and by contract.
	unknown, otherPolicies, otherContracts map[string]int
	// failures are the errors for decisions that could not be replayed.
	failures []error
}

// replayRecord evaluates one record again and counts the result. If the decision differs, it prints a row of the table.
func (t *replayTally) replayRecord(ctx context.Context, table io.Writer, p *engine.Policy, r *decisionlog.Record) error {
	switch {
	case r.Application.Policy != t.policy:
		t.otherPolicies[r.Application.Policy]++
		return nil
	case r.Input == nil:
		t.withoutPolicy++
		return nil
	case hasOtherContract(r):
		t.otherContracts[r.Contract]++
		return nil
	}
	t.evaluated++
	replayed, err := t.evaluateAgain(ctx, p, r)
	var unknown explain.NotKnown
	switch {
	case errors.As(err, &unknown):
		t.unknown[string(unknown)]++
	case err != nil:
		return fmt.Errorf("decision %s: %w", r.ID, err)
	case r.Decision.Summary() == replayed.Summary():
		t.same++
	default:
		t.different++
		if t.different == 1 {
			fmt.Fprintln(table, "TIME\tOPERATION\tTYPE/STAGE\tPOD\tTHEN\t\tNOW")
		}
		d := &r.Decision
		fmt.Fprintf(table, "%s\t%s\t%s/%s\t%s\t%s\t->\t%s\n", r.Time.Format(time.RFC3339), d.Operation, d.Type, d.Stage, d.Pod, d.Summary(), replayed.Summary())
	}
	return nil
}

func (t *replayTally) printSummary(out io.Writer) {
	unknown := 0
	for _, n := range t.unknown {
		unknown += n
	}
	fmt.Fprintf(out, "%d decisions: %d the same, %d different, %d not known\n", t.evaluated, t.same, t.different, unknown)
	for _, why := range slices.Sorted(maps.Keys(t.unknown)) {
		fmt.Fprintf(out, "not known (%d): %s\n", t.unknown[why], why)
	}
	if t.withoutPolicy > 0 {
		fmt.Fprintf(out, "%d more were decided without asking the policy\n", t.withoutPolicy)
	}
	for _, other := range slices.Sorted(maps.Keys(t.otherPolicies)) {
		fmt.Fprintf(out, "%d more are of policy %s\n", t.otherPolicies[other], other)
	}
}

// evaluateAgain returns the policy's decision for a recorded input. The error is an explain.NotKnown if the result cannot be known.
func (t *replayTally) evaluateAgain(ctx context.Context, p *engine.Policy, r *decisionlog.Record) (decisionlog.Decision, error) {
	if err := t.schemas.checkComplete(r); err != nil {
		return decisionlog.Decision{}, err
	}
	sameRevision := p.Revision() == r.Revision()
	if !sameRevision {
		if err := checkSameManifest(p, r); err != nil {
			return decisionlog.Decision{}, err
		}
	}
	if sameRevision && hasCode(r.Decision.Reasons, decision.CodePolicyTimeout) {
		return decisionlog.Decision{}, explain.NotKnown("the same revision timed out in the recorded decision")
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
		return d, explain.NotKnown("the evaluation timed out; raise --evaluation-budget")
	}
	return d, nil
}
