package decision

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"assent.dev/assent/acm/internal/model/facts"
	acmv1 "assent.dev/assent/proto/acm/v1"
)

// WithFacts gives each need the parameters that its action takes from raw facts. A need whose fact is missing is dropped, and its
// reason is then about an unknown fact: no call is made, and none is undone.
func (j Judgement) WithFacts(pathsOf func(action string) map[string]string, pod string, s *facts.Snapshot) Judgement {
	j.Reasons, j.Warnings = slices.Clone(j.Reasons), slices.Clone(j.Warnings)
	for _, reasons := range [][]Reason{j.Reasons, j.Warnings} {
		for i := range reasons {
			r := &reasons[i]
			if r.Need == nil || len(pathsOf(r.Need.Action)) == 0 {
				continue
			}
			need, err := withFacts(*r.Need, pathsOf(r.Need.Action), pod, s)
			if r.Need = need; err != nil {
				r.UnknownFact, r.Message = true, fmt.Sprintf("%s; its action waits: %v", r.Message, err)
			}
		}
	}
	return j.finish()
}

func withFacts(n Need, paths map[string]string, pod string, s *facts.Snapshot) (*Need, error) {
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
		if parameters[name] = value; value == nil {
			return nil, fmt.Errorf("raw.%s is missing", strings.Join(keys, "."))
		}
	}
	n.Parameters = parameters
	if err := acmv1.CheckNeed(n.Action, n.Subject, n.Parameters); err != nil {
		return nil, err
	}
	return &n, nil
}

// WithRefusedLogin adds the cause to the first reason about an unknown fact, if a member refuses the login. People read that reason in
// the Operation's status. Other causes are left to explain: their words change from one request to the next.
func (j Judgement) WithRefusedLogin(q *Question, s *facts.Snapshot) Judgement {
	at := slices.IndexFunc(j.Reasons, func(r Reason) bool { return r.UnknownFact || strings.HasSuffix(r.Code, "unknown") })
	if at < 0 || s == nil { // a replay has only what the rules have read
		return j
	}
	for _, pod := range slices.Concat(cmp.Or(q.Target.Others, &Others{}).Unknown.Examples, []string{q.Operation.Pod}) {
		if m := s.Members().Get(pod); m != nil && facts.RefusesLogin(m.Unknown["healthy"]) {
			j.Reasons = slices.Clone(j.Reasons)
			j.Reasons[at].Message += "; " + pod + " refuses the ACM's login"
			return j.bounded()
		}
	}
	return j
}
