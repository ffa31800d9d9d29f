package acm.testing

# METADATA
# title: A policy's answers
# description: |
#   Gathers a policy's answers for `decide`. Give `approve` as a set, `{x | x := policy.approve}`, since it may be undefined.
# custom:
#   usage: outputs(deny, defer, approve)
outputs(deny, defer, approve) := {"deny": deny, "defer": defer, "approve": approve}

# METADATA
# title: The verdict
# description: |
#   Returns `{verdict, codes, reasons, needs, retry_after}`, by the rule that the ACM evaluates too. Call it under the same `with input as` and
#   `with data.facts as` as the policy. `ask` does all that, and also knows which rules are a Policy's own.
#
#   - Deny wins over defer, and defer over approve. No answer is the defer `policy.no_approval`. A deny lists no defers.
#   - A malformed reason or output becomes the defer `policy.malformed`. A code must match `^[a-z][a-z0-9_]*(\.[a-z0-9_]+)+$`, and a message
#     must not be empty.
#   - Reasons that an override or [an exemption](checks.md#restart) lifts are dropped.
#   - When the spec's `max_unavailable` is spent, a step that costs availability gets `cap.full`, and is not approved.
#   - Each reason has the `need` that its rule names. `needs` has those that would begin.
#   - `retry_after` is the largest of the reasons. Its default is 5 for a defer, 600 for a deny, and 0 for an approval.
# custom:
#   usage: decide(outputs)
decide(said) := failed if {
	failed := failure_of(package_of(said))
} else := shown(data.acm.verdict.with_doubts({
	"package": package_of(said),
	"approve": said.approve,
	"defer": data.acm.verdict.members(said.defer),
	"deny": data.acm.verdict.members(said.deny),
	"warn": set(),
	"library": set(),
	"added": object.get(said, "added", set()),
	"about": {"bundle": concat("", [name | name := input.application.policy]), "costs_data": {code | some code in data.apps[input.application.policy]._costs_data}},
}))

package_of(said) := object.get(said, "package", concat("", [name | name := input.application.policy]))

# The ACM's verdict if a built-in fails, and else undefined. opa test ignores such a failure, so acm writes data.acm_failures into a team's folder.
failure_of(name) := {"verdict": "defer", "codes": {"policy.error"}, "reasons": reasons, "needs": set(), "retry_after": 5} if {
	reasons := {{"code": "policy.error", "message": sprintf("built-in failed: %s", [call])} | some call in failed_calls(name)}
	count(reasons) > 0
}

failed_calls(name) := calls if {
	input.operation.leaves == true
	calls := data.acm_failures[name].calls with input.target.goes_down as true with input.target.down as false
} else := data.acm_failures[name].calls

# The library's verdict with the hard cap, and with the reasons that the ACM words itself.
shown(v) := {
	"verdict": verdict,
	"codes": {r.code | some r in reasons},
	"reasons": reasons,
	"needs": {r.need | some r in standing; data.acm.verdict.well_formed(r)},
	"retry_after": retry_after(verdict, reasons),
} if {
	standing := object.get(v, "deny", set()) | {r | v.verdict != "deny"; some r in v.defer}
	of_rules := object.get(v, "given", set()) | {r | v.verdict != "deny"; some r in malformed(v)}
	cap := {r | count(v.limit) == 0; some r in beyond_cap}
	reasons := ((of_rules | unapproved(v, of_rules)) | v.limit) | cap
	verdict := {true: "defer", false: v.verdict}[[v.verdict, count(cap) > 0] == ["approve", true]]
}

unapproved(v, reasons) := {{"code": "policy.no_approval", "message": "nothing objects and nothing approves; the usual line is `approve if acm.clear`"} |
	count(reasons) == 0
	approvals := v.approve
	not true in approvals
}

malformed(v) := {{"code": "policy.malformed", "message": sprintf("malformed %s: %v", [output, value])} |
	some output in {"deny", "defer"}
	some value in v[output]
	not data.acm.verdict.well_formed(value)
} | {{"code": "policy.malformed", "message": sprintf("malformed approve: %v", [value])} |
	some value in v.approve
	not is_boolean(value)
}

retry_after(verdict, reasons) := 0 if {
	verdict == "approve"
} else := longest if {
	longest := max({r.retry_after | some r in reasons})
} else := {"defer": 5, "deny": 600}[verdict]

# METADATA
# title: The verdict is as wanted
# description: |
#   Holds when the decision has exactly this verdict and this set of codes. Otherwise it prints the difference and the messages.
# custom:
#   usage: expect(decision, verdict, codes)
expect(d, verdict, codes) if {
	d.verdict == verdict
	d.codes == codes
} else := false if {
	print("wanted", verdict, codes)
	print("got   ", d.verdict, d.codes)
	some r in d.reasons
	print("       ", r.code, "-", r.message)
	false
} else := false
