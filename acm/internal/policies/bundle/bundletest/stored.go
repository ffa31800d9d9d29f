package bundletest

// holdsDisruptions shows that a Policy's own rules decide.
const holdsDisruptions = `
defer contains {"code": "p.other", "message": "m"} if input.operation.type == "disruption"`

// RefusedSinceStored are the fields of Policies on the bundle default that an ACM has stored as last good, and that the gate now refuses.
// Each defers a disruption with p.other, and with nothing else. Refusal is a regular expression.
var RefusedSinceStored = map[string]struct{ Rego, Tests, Refusal string }{
	"a caller leaves a key out": {
		Rego: `is_urgent(change) if change.urgent
defer contains {"code": "p.wait", "message": "m"} if is_urgent({"pod": input.operation.pod})` + holdsDisruptions,
		Refusal: `spec.rego:2: .*is_urgent: .*never holds.*urgent.*object.get`,
	},
	"a function misspells a key": {
		Rego: `risky(op) if op.typ == "scale-in"
defer contains {"code": "p.wait", "message": "m"} if risky(input.operation)` + holdsDisruptions,
		Refusal: `spec.rego:2: .*risky: .*never holds.*typ.*object.get`,
	},
	"a test leaves a key out": {
		Rego: holdsDisruptions,
		Tests: `is_urgent(change) if change.urgent
urgency := "high" if is_urgent({"pod": "db-0"})
default urgency := "low"
test_low if urgency == "low"`,
		Refusal: `spec.tests:2: .*is_urgent: .*never holds.*urgent.*object.get`,
	},
	"a test expects a default that has changed": {
		Rego:    holdsDisruptions,
		Tests:   `test_default if testing.options_for("default", {}).guard.min_pods == 99`,
		Refusal: `spec.tests:1: test .*test_default failed`,
	},
}
