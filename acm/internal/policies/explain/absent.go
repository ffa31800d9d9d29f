package explain

import (
	"slices"
	"strconv"

	"assent.dev/assent/acm/internal/model/contract"
	"assent.dev/assent/acm/internal/model/facts"
	"assent.dev/assent/acm/internal/policies/engine"
	acmv1 "assent.dev/assent/proto/acm/v1"
)

// derived are the parts of the input that are absent without some facts: a section of data.facts, or a field of the pod's member.
var derived = []struct {
	paths          []string
	section, field string
}{
	{[]string{"input.target.member", "input.target.others"}, "members", ""},
	{[]string{"input.target.quorum", "input.totals.quorum"}, "members", "voter"},
	{[]string{"input.election"}, "election", "role"},
	{[]string{"input.target.shards", "input.target.leaders", "input.totals.leaders", "input.totals.leaderless"}, "shards", "shards"},
}

// Reads returns the values that a rule read, deciding ones first, with the cause of each that is absent. A count of members hides which
// of them are unknown, so the first unknown member follows the count.
func (r *Replay) Reads(rule engine.Rule) []Read {
	var reads []Read
	named := false
	for _, value := range rule.Read {
		read := Read{Path: value.Path, Value: value.Value}
		if value.Value == "" {
			read.Absent = acmv1.CutText(r.whyAbsent(value), acmv1.MaxReasonMessage)
		}
		reads = append(reads, read)
		member := r.unknownMember(value.Path)
		if !named && member.Absent != "" {
			reads = append(reads, member)
			named = true
		}
	}
	return reads
}

// whyAbsent returns why a value of the facts, or of an input that is derived from them, was absent. It returns "" if the record has no
// cause.
func (r *Replay) whyAbsent(value engine.ReadValue) string {
	if isBelow(value.Path, "data.facts") {
		return r.whyFactAbsent(value.Keys[1:]...)
	}
	for _, d := range derived {
		if !isBelow(value.Path, d.paths...) {
			continue
		}
		if isBelow(value.Path, "input.target.member") && len(value.Keys) > 2 {
			d.field = value.Keys[2]
		}
		if m := r.record.Input.Target.Member; m != nil && m.Unknown[d.field] != "" {
			return m.Unknown[d.field]
		}
		return r.whyFactAbsent(d.section)
	}
	return ""
}

// unknownMember returns an absent fact of another member that went into the count at path, or the zero value.
func (r *Replay) unknownMember(path string) Read {
	var fields []string
	others := r.record.Input.Target.Others
	switch {
	case others == nil:
	case isBelow(path, "input.target.others.unknown"):
		fields = []string{"healthy", "caught_up"}
	case isBelow(path, "input.totals.unexpected", "input.target.quorum", "input.totals.quorum"):
		fields = []string{"healthy"}
	}
	for _, field := range fields {
		for _, pod := range others.Unknown.Examples {
			if why, _ := r.Fact("members", pod, "unknown", field).(string); why != "" {
				return Read{Path: "data.facts.members[" + strconv.Quote(pod) + "]." + field, Absent: acmv1.CutText(why, acmv1.MaxReasonMessage)}
			}
		}
	}
	return Read{}
}

// whyFactAbsent returns why nothing was at a path below data.facts, or "" if the record has no cause.
func (r *Replay) whyFactAbsent(path ...string) string {
	if r.collectors == nil {
		r.collectors = []string{}
		for _, f := range r.record.Facts {
			if at := contract.PathOf(f.Path); len(at) > 1 && at[0] == "raw" && !slices.Contains(r.collectors, at[1]) {
				r.collectors = append(r.collectors, at[1])
			}
		}
	}
	return facts.CauseOf(path, r.collectors, r.Fact).String()
}
