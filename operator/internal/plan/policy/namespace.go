package policy

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"

	"assent.dev/assent/operator/api/v1alpha1"
)

// The operator and the ACM keep all Policies in memory, and each Policy causes work in the ACM.
const (
	maxPolicies    = 200
	maxPolicyBytes = 4 << 20
)

// Secrets returns the sorted names of the Secrets that the ACM may read in the namespace of these Policies and sets.
func Secrets(all []v1alpha1.Policy, sets []v1alpha1.LiStatefulSet) (names []string) {
	for i := range sets {
		names = append(names, sets[i].Status.Secrets...)
	}
	for i := range all {
		names = slices.AppendSeq(names, maps.Values(all[i].Spec.Secrets()))
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// TooMany returns why a Policy exceeds the limits of its namespace. It is empty if the Policy fits, or does not grow.
func TooMany(p *v1alpha1.Policy, stored []v1alpha1.Policy) string {
	own := sizeOf(p)
	count := 1
	size := own
	for i := range stored {
		other := sizeOf(&stored[i])
		switch {
		case stored[i].Name != p.Name:
			count++
			size += other
		case own <= other:
			return "" // this is the stored version of p, and the update does not make it larger
		}
	}
	if count <= maxPolicies && size <= maxPolicyBytes {
		return ""
	}
	return fmt.Sprintf("the namespace would have %d Policies of %d KiB together, and %d of %d KiB are allowed; let several sets share one Policy",
		count, size>>10, maxPolicies, maxPolicyBytes>>10)
}

// sizeOf returns the bytes of the Policy's labels, annotations and spec as JSON.
func sizeOf(p *v1alpha1.Policy) int {
	raw, _ := json.Marshal([]any{p.Labels, p.Annotations, p.Spec}) //nolint:errcheck // it was decoded from JSON
	return len(raw)
}
