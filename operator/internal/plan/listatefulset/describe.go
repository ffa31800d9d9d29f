package listatefulset

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/model/indexrange"
)

// Describe returns a PodIndex's spec as one line: "0-2 at db-55c631b23c; 3 at db-91ab6f2c00 as canary new; 4 absent".
func Describe(x *v1alpha1.PodIndex) string {
	indicesByState := map[string][]int32{}
	for _, e := range x.Spec.Indices {
		what := "at " + cmp.Or(e.Revision, "any revision")
		if e.Canary != "" {
			what += " as canary " + e.Canary
		}
		if e.Restart != "" {
			what += ", restart " + e.Restart
		}
		if e.Presence == v1alpha1.Absent {
			what = "absent"
		}
		indicesByState[what] = append(indicesByState[what], e.Index)
	}
	var parts []string
	for _, what := range slices.Sorted(maps.Keys(indicesByState)) {
		parts = append(parts, fmt.Sprintf("%s %s", indexrange.Format(indexrange.Of(indicesByState[what])), what))
	}
	return strings.Join(parts, "; ")
}
