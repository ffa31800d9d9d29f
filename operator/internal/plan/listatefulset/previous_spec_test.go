package listatefulset

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"assent.dev/assent/operator/api/v1alpha1"
)

func TestPreviousSpec(t *testing.T) {
	// A spec is written as its revision, its replicas and its canaries.
	parse := func(text string) *v1alpha1.RecordedSpec {
		if text == "" {
			return nil
		}
		spec := &v1alpha1.RecordedSpec{}
		_, err := fmt.Sscan(text, &spec.Revision, &spec.Replicas)
		require.NoError(t, err)
		for _, patch := range strings.Fields(text)[2:] {
			spec.Canaries = append(spec.Canaries, v1alpha1.Canary{Patch: patch})
		}
		return spec
	}
	for name, c := range map[string]struct{ specs, want string }{
		"no edit":                          {"a 3, a 3", ""},
		"a template alone":                 {"a 3, b 3", "a 3"},
		"more pods with a template":        {"a 3, b 5, b 5", "a 3"},
		"fewer pods with a template":       {"a 3, b 2", "a 3"},
		"more pods before the template":    {"a 3, a 5, b 5", "a 5"},
		"more pods during the rollout":     {"a 3, b 3, b 5", "a 5"},
		"another size after the edit":      {"a 3, b 5, b 4", "a 4"},
		"a fix of the template":            {"a 3, b 5, c 5", "a 3"},
		"a second edit of both":            {"a 3, b 5, c 7", "a 3"},
		"the old template at the new size": {"a 3, b 5, a 5", "a 3"},
		"an undo":                          {"a 3, b 5, a 3, a 3", ""},
		"replicas alone":                   {"a 3, a 5", "a 3"},
		"replicas twice":                   {"a 3, a 5, a 7", "a 5"},
		"an undo of replicas":              {"a 3, a 5, a 3", ""},
		"a start":                          {"a 0, a 3", ""},
		"a start with a template":          {"a 0, b 3", "a 3"},
		"a new canary":                     {"a 3, a 3 new", "a 3"},
		"an edited canary":                 {"a 3 good, a 3 bad, a 3 worse", "a 3 good"},
		"a promotion":                      {"a 3 good, b 3", "a 3 good"},
	} {
		specs := strings.Split(c.specs, ",")
		status := &v1alpha1.LiStatefulSetStatus{CurrentRevision: "a", ObservedSpec: parse(specs[0])}
		for _, text := range specs[1:] {
			status.PreviousSpec = previousSpec(status, *parse(text))
			status.ObservedSpec = parse(text)
		}
		require.Equal(t, parse(c.want), status.PreviousSpec, name)
	}
}
