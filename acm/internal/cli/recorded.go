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

// hasOtherContract reports whether the record was written under a policy contract that this binary does not know.
func hasOtherContract(r *decisionlog.Record) bool {
	return r.Contract != "" && r.Contract != policies.ContractVersion
}

// otherContractError returns the error for a record that was written under another contract.
func otherContractError(contract string) error {
	return fmt.Errorf("recorded under policy contract %q, and this acm knows %q; use a version of acm that supports that contract", contract, policies.ContractVersion)
}

// checkComplete returns an explain.NotKnown if the recorded input lacks a required field. The field would read as false or 0, which
// may be the opposite of the truth.
func (s schemas) checkComplete(r *decisionlog.Record) error {
	var input any
	if err := json.Unmarshal(r.RawInput, &input); err != nil {
		return fmt.Errorf("reading the request of %s: %w", r.ID, err)
	}
	for _, v := range s.findViolations("input", input) {
		if required, ok := v.ErrorKind.(*kind.Required); ok {
			path := bundle.Dotted(append(v.InstanceLocation, required.Missing[0]))
			return explain.NotKnown("the recorded request has no input." + path + ": another version of the ACM wrote it")
		}
	}
	return nil
}

// checkSameManifest returns an explain.NotKnown unless the recorded input would have been the same under this policy's manifest.
func checkSameManifest(p *engine.Policy, r *decisionlog.Record) error {
	m := p.Manifest()
	collected := r.Collected
	if collected == nil {
		onlyKubernetes := slices.Equal(slices.Collect(maps.Keys(m.Collectors)), []string{"kubernetes"})
		if onlyKubernetes && len(m.Groups) == 0 {
			return nil
		}
		return explain.NotKnown("the record does not list the collectors and groups that were in force; an older ACM wrote it")
	}
	recorded := contract.Manifest{Collectors: map[string]contract.CollectorSpec{}, Groups: collected.Groups}
	for _, name := range collected.Collectors {
		recorded.Collectors[name] = contract.CollectorSpec{}
	}
	if why := m.Differs(recorded); why != "" {
		return explain.NotKnown(why)
	}
	return nil
}

func hasCode(reasons []decisionlog.Reason, code string) bool {
	return slices.ContainsFunc(reasons, func(r decisionlog.Reason) bool { return r.Code == code })
}
