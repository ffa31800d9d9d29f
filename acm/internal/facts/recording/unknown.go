package recording

import (
	"context"
	"slices"

	"assent.dev/assent/acm/internal/model/contract"
	"assent.dev/assent/acm/internal/systems/common/ask"
)

// WhyUnknown returns the collectors' reasons for the facts that they cannot make of the recording, each after the fact's path.
// Pods that are down have no answer to map, and are left out.
func (r Recording) WhyUnknown(ctx context.Context, m contract.Manifest) ([]string, error) {
	seen, _, err := r.replayCollectors(ctx, m)
	if err != nil {
		return nil, err
	}
	pathOf := map[string]string{} // the first path of each reason, since one failure makes several fields unknown
	var note func(path string, why any)
	note = func(path string, why any) {
		switch why := why.(type) {
		case string:
			isDown := why == ask.NotRun || why == ask.NotListening
			isFirst := pathOf[why] == "" || path < pathOf[why]
			if isFirst && !isDown {
				pathOf[why] = path
			}
		case map[string]any:
			for key, inner := range why {
				note(path+"."+key, inner)
			}
		}
	}
	for name, source := range seen.Collectors() {
		if !source.OK {
			note("collector "+name, source.Error)
		}
	}
	for pod, member := range seen.Members().All() {
		for _, why := range member.Unknown {
			note("members."+pod, why)
		}
	}
	for collector, value := range seen.Raw() {
		raw, _ := value.(map[string]any)
		note("raw."+collector, raw["unknown"])
	}
	var reasons []string
	for why, path := range pathOf {
		reasons = append(reasons, path+": "+why)
	}
	slices.Sort(reasons)
	return reasons, nil
}
