package cli

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"math"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"assent.dev/assent/acm/internal/model/decisionlog"
	"assent.dev/assent/acm/internal/policies/engine"
	"assent.dev/assent/acm/internal/policies/explain"
)

type explainOptions struct {
	offlineOptions
	log, id string
}

func explainCommand() *cobra.Command {
	var o explainOptions
	cmd := &cobra.Command{
		Use:   "explain --bundle DIR (--facts FILE --operation FILE | --log FILE --id DECISION)",
		Short: "Show the rule behind each reason of a decision, and the values that it read",
		Long: `For each reason of one decision, show the rule that gave it, with file, line and title. Also show every value that the rule and
its helpers read. The deciding facts come first, and an absent fact is shown with its cause.
For an approval, show the checks and rules that could have objected and did not.

The decision is evaluated offline from --facts and --operation, as acm eval does, or is read from a decision log.`,
		Example: "  acm explain --bundle ledger --facts facts.json --operation operation.yaml\n  acm explain --bundle ledger --log decisions.jsonl --id 0d3f",
		Args:    cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			o.warnings = cmd.ErrOrStderr()
			return runExplain(cmd.Context(), cmd.InOrStdin(), cmd.OutOrStdout(), o)
		},
	}
	f := cmd.Flags()
	o.addFlags(f)
	f.StringVar(&o.log, "log", "", "decision log that holds the decision, compressed if its name ends in .gz, - for standard input; for example decisions.jsonl")
	f.StringVar(&o.id, "id", "", "id of the decision in the log (decision_id), or a prefix of it, for example 0d3f")
	requireFlags(cmd, "bundle")
	cmd.MarkFlagsRequiredTogether("facts", "operation")
	cmd.MarkFlagsRequiredTogether("log", "id")
	cmd.MarkFlagsOneRequired("facts", "log")
	cmd.MarkFlagsMutuallyExclusive("facts", "log")
	cmd.MarkFlagsMutuallyExclusive("now", "log")
	return cmd
}

func runExplain(ctx context.Context, in io.Reader, out io.Writer, o explainOptions) error {
	policy, name, err := loadPolicy(ctx, o.bundle, o.evaluationTimeout)
	if err != nil {
		return err
	}
	r, err := o.loadDecision(ctx, in, policy, name)
	if err != nil {
		return err
	}
	if r.Input == nil {
		return explainWithoutPolicy(out, r)
	}
	if o.log != "" {
		if hasOtherContract(r) {
			return fmt.Errorf("decision %s: %w", r.ID, otherContractError(r.Contract))
		}
		if err := newSchemas().checkComplete(r); err != nil {
			return err
		}
	}
	if r.Revision() != policy.Revision() {
		fmt.Fprintf(out, "decided by %s, explained by %s\n", r.Revision(), policy.Revision())
	}
	replay, err := explain.Trace(ctx, policy, r)
	if err != nil {
		return err
	}
	if err := replay.Known(); err != nil {
		return err
	}
	e := explanationPrinter{out: out, replay: replay}
	e.printDecision(&replay.Decision)
	return nil
}

// loadDecision finds the decision in --log. Without that flag, it evaluates --operation.
func (o *explainOptions) loadDecision(ctx context.Context, in io.Reader, policy *engine.Policy, name string) (*decisionlog.Record, error) {
	if o.log == "" {
		result, err := o.evaluateOperation(ctx, policy, name)
		if err != nil {
			return nil, err
		}
		r := decisionlog.RecordOf(*result.own, nil, math.MaxInt)
		return &r, nil
	}
	found, err := findDecision(in, o.log, o.id)
	if err == nil && found.Application.Policy != name {
		return nil, fmt.Errorf("decision %s is of policy %s, and --bundle is %s", found.ID, found.Application.Policy, name)
	}
	return found, err
}

// findDecision returns the decision of the log that has the id, or else the only one whose id starts with it.
func findDecision(in io.Reader, log, id string) (*decisionlog.Record, error) {
	var found *decisionlog.Record
	var others []string
	errExactMatch := errors.New("found")
	broken, err := readLog(in, log, func(r *decisionlog.Record) error {
		switch {
		case r.ID == id:
			found, others = r, nil
			return errExactMatch
		case id == "" || !strings.HasPrefix(r.ID, id): // no match
		case found == nil:
			found = r
		case found.ID != r.ID && !slices.Contains(others, r.ID):
			others = append(others, r.ID)
		}
		return nil
	})
	const maxOthers = 5
	switch {
	case err != nil && !errors.Is(err, errExactMatch):
		return nil, err
	case len(others) > 0:
		examples := append([]string{found.ID}, others[:min(maxOthers, len(others))]...)
		return nil, fmt.Errorf("%s has %d decisions whose id begins with %q, such as %s; give a longer prefix",
			log, len(others)+1, id, strings.Join(examples, ", "))
	case found == nil && broken != nil:
		return nil, fmt.Errorf("%s has no decision with the id %q among those that can be read; %w", log, id, broken)
	case found == nil:
		return nil, fmt.Errorf("%s has no decision with the id %q", log, id)
	}
	return found, nil
}

func printHeadline(out io.Writer, d *decisionlog.Decision) {
	fmt.Fprintf(out, "%s %s %s/%s\n", d.Verdict, d.Pod, d.Type, d.Stage)
}

// explainWithoutPolicy prints a decision that the ACM made without evaluating the policy.
func explainWithoutPolicy(out io.Writer, r *decisionlog.Record) error {
	printHeadline(out, &r.Decision)
	for _, reason := range r.Decision.Reasons {
		fmt.Fprintf(out, "\n%s: %s\n  by the ACM itself; the policy was not asked\n", reason.Code, reason.Message)
	}
	return nil
}

// explanationPrinter prints the rules behind a decision, from a traced evaluation of its input.
type explanationPrinter struct {
	out    io.Writer
	replay *explain.Replay
}

// printDecision prints each reason and warning with its rule. If there is no reason, it also prints the rules that approved.
func (e explanationPrinter) printDecision(d *decisionlog.Decision) {
	printHeadline(e.out, d)
	for _, r := range d.Reasons {
		e.printReason("", r)
	}
	for _, r := range d.Warnings {
		kind := "(warning) "
		if r.Disabled {
			kind = "(disabled) "
		}
		e.printReason(kind, r)
	}
	if len(d.Reasons) > 0 {
		return
	}
	for _, r := range e.replay.Approving() {
		fmt.Fprintf(e.out, "\napproved by %s\n", describeRule(r))
	}
	e.printPassedChecks()
}

// describeRule returns the rule's file and line, and its title if it has one.
func describeRule(r engine.Rule) string {
	if r.Title == "" {
		return r.Place
	}
	return r.Place + " " + r.Title
}

// printReason prints a reason, the rule that gave it, and the values that the rule read.
func (e explanationPrinter) printReason(kind string, r decisionlog.Reason) {
	fmt.Fprintf(e.out, "\n%s%s: %s\n", kind, r.Code, r.Message)
	rule, ok := e.replay.Origin(r.Code, r.Message)
	if !ok {
		fmt.Fprintln(e.out, "  by the ACM itself")
		return
	}
	fmt.Fprintf(e.out, "  by %s\n", describeRule(rule))
	for _, read := range e.replay.Reads(rule) {
		fmt.Fprintf(e.out, "  %s\n", describeRead(read))
	}
}

// describeRead formats a value that a rule read as one line. It truncates a large value.
func describeRead(l explain.Read) string {
	const maxValueBytes = 160
	switch {
	case l.Absent != "":
		return l.Path + " is absent: " + l.Absent
	case l.Value == "":
		return l.Path + " is absent"
	case len(l.Value) > maxValueBytes:
		return l.Path + " = " + strings.ToValidUTF8(l.Value[:maxValueBytes], "") + "..."
	}
	return l.Path + " = " + l.Value
}

// printPassedChecks prints the checks and rules that could have objected to an approved step.
func (e explanationPrinter) printPassedChecks() {
	fmt.Fprintln(e.out, "\nchecks and rules that did not object:")
	checks := e.replay.Checks()
	for _, name := range slices.Sorted(maps.Keys(checks)) {
		options, err := json.Marshal(checks[name])
		if err != nil {
			options = nil
		}
		fmt.Fprintf(e.out, "  check %s %s\n", name, options)
	}
	for _, r := range e.replay.Objections() {
		fmt.Fprintf(e.out, "  rule %s\n", describeRule(r))
	}
}
