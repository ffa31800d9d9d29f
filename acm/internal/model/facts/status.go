package facts

import (
	"maps"
	"slices"
)

// Status reports whether the collector works, and if not, why. A collector that gets no answer from any pod does not work.
// Policies see that only as unknown facts, and not as an error.
func (s *Source) Status() (works bool, why string) {
	if !s.OK || !s.Delivered() || s.facts.shards != nil || s.facts.election != nil {
		return s.OK, s.Error
	}
	reasons := []string{}
	for _, m := range s.facts.members.All() {
		if hasKnownField(m) {
			return true, s.Error
		}
		reasons = append(reasons, slices.Collect(maps.Values(m.Unknown))...)
	}
	raw, _ := s.facts.raw.(map[string]any)
	for name, value := range raw {
		if name != "unknown" && !isEmpty(value) {
			return true, s.Error
		}
	}
	unknown, _ := raw["unknown"].(map[string]any)
	for _, reason := range unknown {
		if text, ok := reason.(string); ok {
			reasons = append(reasons, text)
		}
	}
	if len(reasons) == 0 {
		return true, s.Error // there is no pod to query
	}
	return false, "nothing is known: " + slices.Min(reasons)
}

// hasKnownField reports whether a collector has found out the member's role, vote, health, lag or load.
func hasKnownField(m *Member) bool {
	return m.Role != "" || m.Voter != nil || m.Healthy != nil || m.CaughtUp != nil ||
		m.Lag != nil || m.RequestsPerSecond != nil || m.Connections != nil
}

func isEmpty(value any) bool {
	switch v := value.(type) {
	case nil:
		return true
	case map[string]any:
		return len(v) == 0
	case []any:
		return len(v) == 0
	}
	return false
}
