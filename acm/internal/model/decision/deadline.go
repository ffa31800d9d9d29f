package decision

import (
	"maps"
	"slices"

	acmv1 "assent.dev/assent/proto/acm/v1"
)

// GiveWay turns the deferrals of the kind "preference" into warnings when the deadline of the pod's node is near.
// The library does the same for its own checks in Rego, since they would otherwise keep acm.clear false.
func (q *Question) GiveWay(o Outcome) Outcome {
	deadline := q.Operation.Deadline
	if deadline == nil || *deadline > q.Now+acmv1.NearDeadline.Seconds() {
		return o
	}
	all := o.Defer
	o.Defer = nil
	o.Warn = slices.Clone(o.Warn)
	for _, value := range all {
		reason, _ := value.(map[string]any)
		r, fault := parseReason(value)
		if fault != "" || reason["kind"] != "preference" {
			o.Defer = append(o.Defer, value)
		} else {
			note := maps.Clone(reason)
			note["message"] = r.Message + " (does not count: the node is about to go)"
			delete(note, "need")
			o.Warn = append(o.Warn, note)
		}
	}
	return o
}
