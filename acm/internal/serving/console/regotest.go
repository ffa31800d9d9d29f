package console

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"assent.dev/assent/acm/internal/model/decision"
	"assent.dev/assent/acm/internal/model/decisionlog"
)

// testTemplate is a whole file. It takes the thresholds from the bundle's data, so a later edit of those can fail it.
// A trial has no cap, so the test has none.
const testTemplate = `package apps.%[1]s_test

import data.acm.testing
import data.apps.%[1]s as policy

test_%[2]s_%[3]x if {
	asked := %[4]s
	facts := %[5]s
	subject := object.union(asked.operation, {"application": asked.application.name, "namespace": asked.application.namespace})
	question := object.union(asked, {"options": testing.options_for(%[1]q, subject)})
	d := testing.decide(testing.outputs(policy.deny, policy.defer, {x | x := policy.approve})) with input as question
		with data.facts as facts
		with testing.beyond_cap as set()
	testing.expect(d, %[2]q, %[6]s)
}
`

// regoTestOf returns a Rego test that expects this decision for this input. User input gets into it only as JSON, which is valid Rego.
// The load gate has checked the policy's name, and decision.Combine the codes.
func regoTestOf(policy string, q *decision.Question, facts map[string]json.RawMessage, d *decisionlog.Decision) string {
	var codes []string
	for _, r := range d.Reasons {
		codes = append(codes, strconv.Quote(r.Code))
	}
	slices.Sort(codes)
	want := "set()"
	if len(codes) > 0 {
		want = "{" + strings.Join(slices.Compact(codes), ", ") + "}"
	}
	input := inputText(q, "\t")
	factsText := indentJSON(facts, "\t")
	// Two tests of one package need two names.
	digest := sha256.Sum256([]byte(input + factsText))
	return fmt.Sprintf(testTemplate, policy, d.Verdict, digest[:3], input, factsText, want)
}
