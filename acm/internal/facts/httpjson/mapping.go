package httpjson

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/itchyny/gojq"

	"assent.dev/assent/acm/internal/model/facts"
	"assent.dev/assent/acm/internal/systems/common/bound"
	"assent.dev/assent/acm/internal/systems/common/collectorapi"
)

const notInAnswer = "missing or null in the answer"

// applyTo returns the value that the mapping gives for an answer, or nil if it gives none. A team's mapping runs in a sandbox.
func (m Mapping) applyTo(ctx context.Context, answer any, v variables) (any, error) {
	if m.code == nil {
		return nil, nil
	}
	if namespace, team := ctx.Value(teamKey{}).(string); team {
		return m.applyInSandbox(ctx, namespace, answer, v, false)
	}
	return onlyResult(ctx, m.code, answer, v)
}

// compileByField splits a jq program that ends in an object into one program for each key, so that one key can fail without the others.
// It returns nil if the program cannot be split.
func compileByField(source string) (map[string]*gojq.Code, error) {
	query, err := parseJQ(source)
	if err != nil {
		return nil, err
	}
	fields := map[string]*gojq.Code{}
	last := query // changing last below changes query, whose final stage it is
	for last.Op == gojq.OpPipe {
		last = last.Right
	}
	if last.Term == nil || last.Term.Type != gojq.TermTypeObject || len(last.Term.SuffixList) > 0 {
		return nil, nil
	}
	whole := last.Term
	for _, pair := range whole.Object.KeyVals {
		if pair.Key == "" {
			return nil, nil // A computed or quoted key cannot be split off.
		}
		last.Term = &gojq.Term{Type: gojq.TermTypeObject, Object: &gojq.Object{KeyVals: []*gojq.ObjectKeyVal{pair}}}
		code, err := compileJQ(query)
		if err != nil {
			return nil, err
		}
		fields[strings.TrimPrefix(pair.Key, "$")] = code
	}
	return fields, nil
}

// applyByField is like applyTo for a mapping that gives an object.
// If only some keys fail, it returns the object with an error as the value of each of those.
func (m Mapping) applyByField(ctx context.Context, answer any, v variables) (any, error) {
	if namespace, team := ctx.Value(teamKey{}).(string); team && m.code != nil {
		return m.applyInSandbox(ctx, namespace, answer, v, true)
	}
	value, err := m.applyTo(ctx, answer, v)
	if err == nil {
		return value, nil
	}
	fields, splitErr := m.fields()
	if splitErr != nil {
		return nil, err
	}
	found := map[string]any{}
	anyKnown := false
	for name, code := range fields {
		one, fieldErr := onlyResult(ctx, code, answer, v)
		object, _ := one.(map[string]any)
		anyKnown = anyKnown || len(object) > 0
		maps.Copy(found, object)
		if fieldErr != nil {
			found[name] = fieldErr
		}
	}
	if !anyKnown {
		return nil, err
	}
	return found, nil
}

var errSeveralValues = errors.New("the mapping gives several different values; combine them, as in [.replicas[].lag] | max")

// onlyResult runs compiled jq code on an answer, and returns its value, or nil. To choose one of several values would be a guess.
func onlyResult(ctx context.Context, code *gojq.Code, answer any, v variables) (any, error) {
	results := code.RunWithContext(ctx, answer, v.Pod, v.Item, v.Pods, v.Leaderless)
	var first any
	for n := 0; ; n++ {
		value, some := results.Next()
		err, failed := value.(error)
		switch {
		case !some:
			return first, nil
		case failed:
			return nil, fmt.Errorf("mapping the answer: %w", err)
		case n == 0:
			first = value
		case gojq.Compare(value, first) != 0:
			return nil, errSeveralValues
		}
	}
}

// decodeInto decodes a mapping's result into a fact. It fails if the result does not fit the fact's fields.
func decodeInto(value, fact any) error {
	text, err := gojq.Marshal(value)
	if err != nil {
		return err
	}
	return collectorapi.Decode(text, fact)
}

var roles = []facts.Role{facts.RoleLeader, facts.RoleFollower, facts.RoleLearner, facts.RoleObserver, facts.RoleArbiter}

// optionalFields are those that a member may lack, so a null is not unknown.
var optionalFields = []string{"disk_error", "history", "directory_id", "unshared"}

// memberOf reads a member field by field. An invalid value makes its field unknown. A misspelled field may have been
// meant to report bad health, so it also makes healthy unknown, unless the mapping sets healthy.
func memberOf(value any, conditions Conditions) (*facts.Member, error) {
	fields, ok := value.(map[string]any)
	if !ok {
		return nil, fmt.Errorf("the mapping gives %T for a member, want an object such as {healthy: true}", value)
	}
	m := &facts.Member{}
	unknown := map[string]string{}
	for field, given := range fields {
		if field == "condition" {
			continue
		}
		if field == "unknown" {
			if why := whyShardsUnknown(given); why != "" {
				unknown["shards"] = why
			}
			continue
		}
		if !slices.Contains(memberFields, field) {
			unknown[field] = noSuchField(memberFields)
			if _, setsHealthy := fields["healthy"]; !setsHealthy {
				unknown["healthy"] = fmt.Sprintf("the mapping gives %q instead: %s", field, unknown[field])
			}
			continue
		}
		if id, isOne := given.(string); isOne && field == "history" {
			given = []any{id}
		}
		before := *m
		err, failed := given.(error)
		if !failed {
			err = decodeInto(map[string]any{field: given}, m)
		}
		if err == nil && m.Role != "" && !slices.Contains(roles, m.Role) {
			err = fmt.Errorf("%q, want one of %v", m.Role, roles)
		}
		switch {
		case given == nil && slices.Contains(optionalFields, field):
		case given == nil:
			unknown[field] = notInAnswer
		case err != nil:
			*m = before
			unknown[field] = err.Error()
		}
	}
	m.Unknown = unknown
	conditions.setCondition(m, fields)
	return m, nil
}

// whyShardsUnknown returns the reason in a mapping's field unknown, or "" if there is none.
// An invalid value is a reason too, since it may have been meant as one.
func whyShardsUnknown(given any) string {
	var reasons struct {
		Shards string `json:"shards"`
	}
	err, failed := given.(error)
	if !failed {
		err = decodeInto(given, &reasons)
	}
	if err != nil {
		return bound.Reason(fmt.Errorf("unknown: want {shards: REASON}, and null for any other field that is not known: %w", err))
	}
	if reasons.Shards == "" {
		return ""
	}
	return bound.Reason(errors.New(reasons.Shards))
}
