package scenario

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"assent.dev/assent/operator/api/v1alpha1"
)

// freezeMessage is the team's own sentence.
const freezeMessage = "no deployments until the audit is over; ask the storage team"

const freezeRule = `
deny contains r if {
	input.operation.type == "deployment"
	r := {"code": "etcd.audit_freeze", "message": "` + freezeMessage + `"}
}
`

const freezeTest = `package apps.etcd_test

import data.acm.testing
import data.apps.etcd as policy

base := {"application": "etcd", "pods": {"etcd-0": {}, "etcd-1": {}, "etcd-2": {}}, "members": testing.voters(["etcd-0", "etcd-1", "etcd-2"], "etcd-0")}

evaluate(w) := d if {
	d := testing.decide(testing.outputs(policy.deny, policy.defer, {x | x := policy.approve})) with input as w.input with data.facts as w.facts
}

test_deployments_are_frozen if testing.expect(
	evaluate(testing.world(object.union(base, {"operation": {"type": "deployment", "pod": "etcd-2"}}))),
	"deny", {"etcd.audit_freeze"},
)

test_never_approves_blind if {
	every w in testing.blind("etcd") { evaluate(w).verdict != "approve" }
}
`

// freeze edits the bundle on disk so that it denies deployments, waits until that is in force, and returns what undoes it.
func (d *demo) freeze(ctx context.Context) (thaw func() error, err error) {
	dir := filepath.Join(d.s.BundlesDir, "etcd")
	policy, tests := filepath.Join(dir, "policy.rego"), filepath.Join(dir, "policy_test.rego")
	oldPolicy, err := os.ReadFile(policy)
	if err != nil {
		return nil, fmt.Errorf("reading the bundle: %w", err)
	}
	frozenPolicy := string(oldPolicy) + freezeRule
	if err := errors.Join(os.WriteFile(policy, []byte(frozenPolicy), 0o600), os.WriteFile(tests, []byte(freezeTest), 0o600)); err != nil {
		return nil, err
	}
	text, err := d.s.ACM(ctx, "test", dir)
	if err != nil {
		return nil, fmt.Errorf("running acm test: %w\n%s", err, text)
	}
	_, revision, _ := strings.Cut(strings.TrimSpace(text), "revision ")
	if err := d.s.PolicyInForce(ctx, revision); err != nil {
		return nil, err
	}
	return func() error { return errors.Join(os.Remove(tests), os.WriteFile(policy, oldPolicy, 0o600)) }, nil
}

// frozen says whether the freeze denies the instance.
func frozen(in v1alpha1.InstanceStatus) bool {
	return in.State == v1alpha1.Denied && hasReason(in, func(code string) bool { return code == "etcd.audit_freeze" })
}
