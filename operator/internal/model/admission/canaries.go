package admission

import (
	"fmt"
	"reflect"
	"slices"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/plan/listatefulset"
)

// canaries are looked at when they change: a set may always be scaled below what its canaries ask for, and they shrink with it.
func (r *review) canaries() {
	all := r.Set.Spec.Canaries
	if len(all) == 0 || reflect.DeepEqual(all, r.Old.Spec.Canaries) {
		return
	}
	taken, total, n := map[int32]string{}, 0, listatefulset.Replicas(r.Set)
	for i := range all {
		c := &all[i]
		path := fmt.Sprintf("spec.canaries[%s]", c.Name)
		for _, index := range c.Indices {
			switch other, twice := taken[index]; {
			case twice:
				r.refuse("%s.indices: %d is canary %s's already; leave it to one of them", path, index, other)
			case slices.Contains(r.Set.Spec.ReservedIndices, index):
				r.refuse("%s.indices: %d is in spec.reservedIndices and never runs; name another", path, index)
			case index < r.Set.FirstIndex():
				r.refuse("%s.indices: %d is below spec.ordinals.start and never runs; name another", path, index)
			}
			taken[index] = c.Name
		}
		total += pods(c, n)
	}
	if total >= int(n) {
		r.refuse("spec.canaries: %d canary pods of %d are asked for; leave at least one pod to spec.template, or change that instead", total, n)
	}
}

// pods is how many of n the canary asks for. A percentage rounds up, and leaves one pod by itself.
func pods(c *v1alpha1.Canary, n int32) int {
	switch {
	case c.Count != nil:
		return int(*c.Count)
	case c.Percent != nil:
		return min((int(*c.Percent)*int(n)+99)/100, int(n)-1)
	}
	return len(c.Indices)
}
