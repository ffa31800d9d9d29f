# METADATA
# title: operations
# description: |
#   Lists the types of operation that the policy covers. Any other type waits.
package acm.checks.operations

options := {
	"types": {
		"type": "operation types",
		"required": true,
		"description": "the types of operation that the policy covers",
	},
	"consents": {
		"type": "list",
		"description": "single steps that may go on against some reasons, whatever that costs; kubectl assent why prints them",
		"items": {
			"operation": {"type": "text", "required": true, "description": "the Operation's name"},
			"pod": {"type": "text", "required": true, "description": "the step's pod"},
			"stage": {"type": "text", "required": true, "description": "the step's stage"},
			"reasons": {"type": "codes", "required": true, "description": "the reason codes that do not count"},
			"until": {"type": "seconds", "required": true, "description": "when the consent ends, in Unix time"},
		},
	},
	"member_removal": {
		"type": "text",
		"description": "how a person removes a member without a pod, in a system that counts it until then",
	},
}

# METADATA
# title: Types without a policy wait
# description: The operation's type is not in the list, so nobody has thought about what it may break.
# custom:
#   codes: [operations.not_covered] # The type of the operation is not in checks.operations.types.
#   ends: decision
#   cost: outage
# related_resources:
#   - ref: docs/reference/checks.md
defer contains r if {
	not covered
	r := {
		"code": "operations.not_covered",
		"message": sprintf("this policy does not cover %s; checks.operations.types lists what it covers", [named]),
	}
}

# The type is in the list. Does not hold when the list or the type is absent.
covered if input.operation.type in input.options.operations.types

# The type for people. The type's name, or words that stand in when the question has none.
default named := "an operation without a type"

named := input.operation.type
