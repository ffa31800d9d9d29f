package decision

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"assent.dev/assent/acm/internal/model/facts"
	acmv1 "assent.dev/assent/proto/acm/v1"
)

// WithFacts adds to each need the parameters that its action takes from raw facts.
// If such a fact is missing, it drops the need and marks the reason as one about an unknown fact.
// Then no call is made, and none is undone.
func (j Judgement) WithFacts(pathsOf func(action string) map[string]string, pod string, s *facts.Snapshot) Judgement {
	j.Reasons, j.Warnings = slices.Clone(j.Reasons), slices.Clone(j.Warnings)
	for _, reasons := range [][]Reason{j.Reasons, j.Warnings} {
		for i := range reasons {
			r := &reasons[i]
			if r.Need == nil || len(pathsOf(r.Need.Action)) == 0 {
				continue
			}
			need, err := needWithFacts(*r.Need, pathsOf(r.Need.Action), pod, s)
			r.Need = need
			if err != nil {
				r.UnknownFact = true
				r.Message = fmt.Sprintf("%s; its action waits: %v", r.Message, err)
			}
		}
	}
	return j.withNeedsAndRetry()
}

// needWithFacts returns a copy of the need with the raw fact at each path as a parameter.
// It fails if a fact is missing, or the need becomes invalid.
func needWithFacts(n Need, paths map[string]string, pod string, s *facts.Snapshot) (*Need, error) {
	parameters := map[string]any{}
	maps.Copy(parameters, n.Parameters)
	for _, name := range slices.Sorted(maps.Keys(paths)) {
		var value any = s.Raw()
		keys := strings.Split(paths[name], ".")
		for i := range keys {
			keys[i] = strings.NewReplacer("{subject}", n.Subject, "{pod}", pod).Replace(keys[i])
			rows, _ := value.(map[string]any)
			value = rows[keys[i]]
		}
		parameters[name] = value
		if value == nil {
			return nil, fmt.Errorf("raw.%s is missing", strings.Join(keys, "."))
		}
	}
	n.Parameters = parameters
	if err := acmv1.CheckNeed(n.Action, n.Subject, n.Parameters); err != nil {
		return nil, err
	}
	return &n, nil
}

// WithRefusedLogin adds the cause to the first reason about an unknown fact, if a member refuses the login.
// People read that reason in the Operation's status.
// Other causes appear only in Explain, since their text changes from one request to the next.
func (j Judgement) WithRefusedLogin(q *Question, s *facts.Snapshot) Judgement {
	at := slices.IndexFunc(j.Reasons, func(r Reason) bool {
		return r.UnknownFact || strings.HasSuffix(r.Code, "unknown")
	})
	if at < 0 || s == nil { // a replay has only what the rules have read
		return j
	}
	var unknown []string
	if q.Target.Others != nil {
		unknown = q.Target.Others.Unknown.Examples
	}
	for _, pod := range slices.Concat(unknown, []string{q.Operation.Pod}) {
		if m := s.Members().Get(pod); m != nil && facts.RefusesLogin(m.Unknown["healthy"]) {
			j.Reasons = slices.Clone(j.Reasons)
			j.Reasons[at].Message += "; " + pod + " refuses the ACM's login"
			return j.withinSizeLimit()
		}
	}
	return j
}
