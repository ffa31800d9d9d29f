package cause

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"assent.dev/assent/operator/api/v1alpha1"
)

// decidingPolicy returns the set's own Policy, or nil if it has none or Policies were not read.
func (in *Input) decidingPolicy() *v1alpha1.Policy {
	at := slices.IndexFunc(in.Policies, func(p v1alpha1.Policy) bool { return p.Name == in.Set.Spec.Policy })
	if at < 0 {
		return nil
	}
	return &in.Policies[at]
}

// othersUnderPolicy names the sets of other applications that an edit of the set's own Policy would affect. It returns "" only if
// there are known to be none.
func (in *Input) othersUnderPolicy() string {
	policy := in.decidingPolicy()
	if policy == nil || len(policy.Status.Sets) == 0 || len(policy.Status.Sets) >= v1alpha1.MaxPolicySets {
		return "every other set of Policy " + in.Set.Spec.Policy
	}
	var names []string
	for _, set := range policy.Status.Sets {
		isSibling := slices.ContainsFunc(in.Siblings, func(s Input) bool { return s.Set.Name == set.Name })
		if set.Name != in.Set.Name && !isSibling {
			names = append(names, set.Name)
		}
	}
	return strings.Join(names, ", ")
}

// riskForAll adds the other sets of the Policy to the risk of an edit of that Policy.
func (in *Input) riskForAll(risk string) string {
	if others := in.othersUnderPolicy(); in.hasOwnPolicy() && others != "" {
		return risk + ". The same holds for " + others
	}
	return risk
}

// patchPolicy returns the command that merges fields into the spec of the set's own Policy.
func (s situation) patchPolicy(does, spec string) Way {
	name := s.Set.Spec.Policy
	return newWay(does, s.kubectlCommand("patch", policies, name, "--type=merge", "-p", `{"spec":`+spec+`}`), s.rightTo("patch", policies, name))
}

// overrideEntry returns an entry of spec.overrides that sets checks for this application. The type of Operation may be empty, for all.
func (s situation) overrideEntry(operation v1alpha1.OperationType, checks any) string {
	match := map[string]string{"namespace": s.Set.Namespace, "application": s.Set.ApplicationName()}
	if operation != "" {
		match["type"] = string(operation)
	}
	entry, _ := json.Marshal(map[string]any{"match": match, "checks": checks}) //nolint:errcheck // texts and booleans
	return string(entry)
}

// addOverride returns the command that appends an entry to the Policy's spec.overrides, and keeps the others.
func (s situation) addOverride(does string, policy *v1alpha1.Policy, entry string) Way {
	patch := fmt.Sprintf(`[{"op":"add","path":"/spec/overrides/-","value":%s}]`, entry)
	if policy.Spec.Overrides == nil {
		patch = fmt.Sprintf(`[{"op":"add","path":"/spec/overrides","value":[%s]}]`, entry)
	}
	return newWay(does, s.kubectlCommand("patch", policies, policy.Name, "--type=json", "-p", patch), s.rightTo("patch", policies, policy.Name))
}
