package cli

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/utils/ptr"

	"assent.dev/assent/acm/internal/policies/bundle"
	"assent.dev/assent/acm/internal/policies/engine"
	"assent.dev/assent/acm/internal/policies/exhaustive"
	"assent.dev/assent/acm/internal/policies/gate"
	"assent.dev/assent/operator/api/v1alpha1"
)

// statesTimeout ends the exhaustive check of rules that are far slower than the shipped ones.
const statesTimeout = 2 * time.Minute

// checkStates runs the exhaustive check, and prints what it finds.
func (v *validator) checkStates(ctx context.Context, out io.Writer, name string, loaded *gate.Loaded, at exhaustive.Setting) {
	policy, isRego := loaded.Policy.(*engine.Policy)
	if !isRego {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, statesTimeout)
	defer cancel()
	depth := exhaustive.Smallest
	if v.allStates {
		depth = exhaustive.All
	}
	printStates(out, name, exhaustive.Check(ctx, policy, loaded.Bundle, depth, at))
}

// findIdle returns the warnings about a team's rules, overrides and windows that never have an effect. acm check finds none.
func (v *validator) findIdle(ctx context.Context, loaded *gate.Loaded, at exhaustive.Setting) bundle.Problems {
	if !v.isTest {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, statesTimeout)
	defer cancel()
	at.Today = v.clock.Now()
	return exhaustive.FindIdle(ctx, loaded, at)
}

// settingOf returns what a Policy says of where it will decide.
func settingOf(p *v1alpha1.Policy) exhaustive.Setting {
	setCap := ptr.Deref(p.Spec.MaxUnavailable, intstr.FromInt32(1))
	return exhaustive.Setting{
		Namespace: p.Namespace, Application: p.Spec.Application, Holds: p.Spec.Holds, Size: int(p.Spec.Size),
		SeveralAtOnce: setCap != intstr.FromInt32(1) && ptr.Deref(p.Spec.ApplicationMaxUnavailable, 2) > 1,
	}
}

// printStates prints what the exhaustive check has found. Findings are warnings, since a team may intend such rules.
func printStates(out io.Writer, name string, r exhaustive.Report) {
	for _, f := range r.Findings {
		fmt.Fprintf(out, "warning: %s: %s. That happens in %d of %d states. This test fails until the rules change:\n\n%s\n",
			name, f.Text, f.Count, r.States, f.Test)
	}
	if r.Recording != "" {
		fmt.Fprintf(out, "%s: the states have the raw facts of recording %s\n", name, r.Recording)
	}
	for _, code := range r.SetAside {
		why := cmp.Or(r.Undecided[code], "it fires although no pod has a fault; the states have a fixed time, and lack facts such as a member's lag or your objects")
		fmt.Fprintf(out, "%s: the states were tried without %s, so only your tests check it. In the states, %s\n", name, code, why)
	}
	tried := fmt.Sprintf("%d of %d states", r.States, r.AllStates)
	switch {
	case r.Interrupted:
		fmt.Fprintf(out, "warning: %s: only %s were tried within %s\n", name, tried, statesTimeout)
	case r.Failure != "":
		fmt.Fprintf(out, "warning: %s: not all steps could be judged: %s\n", name, r.Failure)
	case r.ApprovingLater == 0:
		fmt.Fprintf(out, "warning: %s: tried %s, and no state approves the restart of a Ready pod, so they prove nothing\n", name, tried)
	case len(r.Findings) > 0:
		fmt.Fprintf(out, "%s: tried %s; %s\n", name, tried, describeApprovals(r))
	default:
		fmt.Fprintf(out, "%s: no wrong verdict in %d risky steps from %s; %s\n", name, r.Evaluated, tried, describeApprovals(r))
	}
}

// describeApprovals says in how many of the tried states a Ready pod may be restarted.
func describeApprovals(r exhaustive.Report) string {
	if r.Approving == 0 {
		return fmt.Sprintf("%d states approve the restart of a Ready pod without %s", r.ApprovingLater, strings.Join(r.SetAside, " and "))
	}
	return fmt.Sprintf("%d states approve the restart of a Ready pod", r.Approving)
}
