package decision

import (
	"maps"
	"slices"

	acmv1 "assent.dev/assent/proto/acm/v1"
)

// GiveWay turns the deferrals of the kind "preference" into notes, once the pod's node is about to go. The library does that for
// its own checks, since they must not keep acm.clear from holding.
func (q *Question) GiveWay(o Outcome) Outcome {
	if at := q.Operation.Deadline; at == nil || *at > q.Now+acmv1.NearDeadline.Seconds() {
		return o
	}
	all := o.Defer
	o.Defer, o.Warn = nil, slices.Clone(o.Warn)
	for _, value := range all {
		reason, _ := value.(map[string]any)
		if r, fault := parseReason(value); fault != "" || reason["kind"] != "preference" {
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
