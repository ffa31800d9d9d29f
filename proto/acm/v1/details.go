package acmv1

// The keys of Reason.details that the operator reads.
const (
	// DetailMembers has the names of the members that a reason without a subject is about.
	DetailMembers = "members"
	// DetailAwaitsAction is true if the reason of a deferral has a need, or will have one once another reason has ended.
	DetailAwaitsAction = "awaits_action"
	// DetailAwaitsRemoval is true if no pod runs the reason's members, and they count until a person removes them.
	DetailAwaitsRemoval = "awaits_removal"
)

// MaxReasonMembers is how many members of one reason the operator stores.
const MaxReasonMembers = 5

// MembersIn returns the members that a reason's details name. It drops what is no name of at most MaxSubject bytes.
func MembersIn(details map[string]any) (names []string) {
	list, _ := details[DetailMembers].([]any)
	for _, entry := range list {
		name, _ := entry.(string)
		if name != "" && TextSize(name) <= MaxSubject && len(names) < MaxReasonMembers {
			names = append(names, name)
		}
	}
	return names
}
