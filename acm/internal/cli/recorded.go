package cli

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"

	"github.com/santhosh-tekuri/jsonschema/v6/kind"

	"assent.dev/assent/acm/internal/model/contract"
	"assent.dev/assent/acm/internal/model/decisionlog"
	"assent.dev/assent/acm/internal/policies/bundle"
	"assent.dev/assent/acm/internal/policies/engine"
	"assent.dev/assent/acm/internal/policies/explain"
	"assent.dev/assent/policies"
)

// foreign says whether a question was recorded under another policy contract than this program knows.
func foreign(r *decisionlog.Record) bool {
	return r.Contract != "" && r.Contract != policies.ContractVersion
}

// otherContract is the error for a question recorded under another contract.
func otherContract(contract string) error {
	return fmt.Errorf("recorded under policy contract %q, and this acm knows %q; use one that knows it", contract, policies.ContractVersion)
}

// checkComplete refuses a recorded question that lacks a required field. The field would read as false or 0, which
// may be the opposite of the truth. The error is explain.NotKnown.
func (s schemas) checkComplete(r *decisionlog.Record) error {
	var asked any
	if err := json.Unmarshal(r.Asked, &asked); err != nil {
		return fmt.Errorf("reading the request of %s: %w", r.ID, err)
	}
	for _, v := range s.violations("input", asked) {
		if required, ok := v.ErrorKind.(*kind.Required); ok {
			path := bundle.Dotted(append(v.InstanceLocation, required.Missing[0]))
			return explain.NotKnown("the recorded request has no input." + path + ": another version of the ACM wrote it")
		}
	}
	return nil
}

// sameManifest says whether the question would have been the same under this policy's manifest. The error is explain.NotKnown.
func sameManifest(p *engine.Policy, r *decisionlog.Record) error {
	m, had := p.Manifest(), r.Collected
	switch {
	case had == nil && len(m.Groups) == 0 && slices.Equal(slices.Collect(maps.Keys(m.Collectors)), []string{"kubernetes"}):
		return nil
	case had == nil:
		return explain.NotKnown("the record is of an ACM that did not write what the bundle's manifest had collected")
	}
	then := contract.Manifest{Collectors: map[string]contract.CollectorSpec{}, Groups: had.Groups}
	for _, name := range had.Collectors {
		then.Collectors[name] = contract.CollectorSpec{}
	}
	if why := m.Differs(then); why != "" {
		return explain.NotKnown(why)
	}
	return nil
}

func hasCode(reasons []decisionlog.Reason, code string) bool {
	return slices.ContainsFunc(reasons, func(r decisionlog.Reason) bool { return r.Code == code })
}
