package engine

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/open-policy-agent/opa/v1/ast"
	"github.com/open-policy-agent/opa/v1/rego"
	"github.com/open-policy-agent/opa/v1/topdown"

	"assent.dev/assent/acm/internal/model/decision"
)

const maxMessageBytes = 500

// faultOf converts an evaluation's error into a fault, with the place in the policy if OPA has one.
func (p *Policy) faultOf(err error) *decision.SystemError {
	var e *topdown.Error
	if !errors.As(err, &e) {
		return p.systemError(decision.CodePolicyError, "", "evaluating the policy: %v", err)
	}
	at := formatLocation(e.Location)
	switch e.Code {
	case topdown.CancelErr:
		return p.systemError(decision.CodePolicyTimeout, "", "no answer within %s", p.cpuLimit)
	case topdown.ConflictErr:
		return p.systemError(decision.CodePolicyConflict, at, "%s", e.Message)
	case topdown.BuiltinErr:
		return p.systemError(decision.CodePolicyError, at, "built-in failed: %s", e.Message)
	default:
		return p.systemError(decision.CodePolicyError, at, "%s: %s", e.Code, e.Message)
	}
}

// systemError returns a fault with the policy's revision. at is the place in the policy, or empty.
func (p *Policy) systemError(code, at, format string, args ...any) *decision.SystemError {
	// The text must be one line: it is shown in conditions, events and tables.
	text := strings.Join(strings.Fields(fmt.Sprintf(format, args...)), " ")
	if len(text) > maxMessageBytes {
		text = strings.ToValidUTF8(text[:maxMessageBytes], "") + "..."
	}
	if at != "" {
		text = at + ": " + text
	}
	return &decision.SystemError{Code: code, Message: text, Details: map[string]any{"bundle_revision": p.revision}}
}

// formatLocation returns "file:line", or "" without a file.
func formatLocation(loc *ast.Location) string {
	if loc == nil || loc.File == "" {
		return ""
	}
	return fmt.Sprintf("%s:%d", loc.File, loc.Row)
}

// explainUndefined returns the fault for an evaluation without a result: which document has no value, and whether it exists at all.
func (p *Policy) explainUndefined(ctx context.Context, opts []rego.EvalOption) *decision.SystemError {
	for _, path := range p.needed {
		if len(p.compiler.GetRules(path)) == 0 {
			return p.systemError(decision.CodePolicyUndefined, "", "%s is missing in bundle %s", path, p.revision)
		}
		prepared, err := rego.New(rego.Query(path.String()), rego.Compiler(p.compiler), rego.Store(p.store)).PrepareForEval(ctx)
		if err != nil {
			return p.faultOf(err)
		}
		if rs, err := prepared.Eval(ctx, opts...); err == nil && len(rs) == 0 {
			return p.systemError(decision.CodePolicyUndefined, "", "%s is present but undefined for this request in bundle %s", path, p.revision)
		}
	}
	return p.systemError(decision.CodePolicyUndefined, "", "the query of %s has no result in bundle %s", p.name, p.revision)
}
