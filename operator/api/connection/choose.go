package connection

import (
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"
)

// Catalog has the hints of bundles, by the names of their policies.
type Catalog map[string]*Hints

// IsPlain reports whether a policy is for a primary with replicas: it applies where the other policies of its image do not.
func (all Catalog) IsPlain(policy string) bool {
	if len(all[policy].Signs) > 0 {
		return false
	}
	for other, hints := range all {
		if other != policy && hints.sharesImage(all[policy]) {
			return true
		}
	}
	return false
}

// Recognize returns the policy for a pod. It returns "" if none or several fit: a wrong one is worse than none.
func (all Catalog) Recognize(spec *corev1.PodSpec) string {
	fits := slices.DeleteFunc(slices.Sorted(maps.Keys(all)), func(policy string) bool {
		hints := all[policy]
		return !hints.Runs(spec) || hints.MissesSigns(spec)
	})
	if signed := slices.DeleteFunc(slices.Clone(fits), all.IsPlain); len(signed) > 0 {
		fits = signed
	} else if len(fits) > 0 && all.showsSignOfImage(all[fits[0]], spec) {
		return "" // it has the sign of a bundle that it does not fit, as Galera's arbitrator does
	}
	if len(fits) != 1 {
		return ""
	}
	return fits[0]
}

// showsSignOfImage reports whether the pod has the sign of any bundle for the same image as the given one.
func (all Catalog) showsSignOfImage(of *Hints, spec *corev1.PodSpec) bool {
	for _, hints := range all {
		if hints.sharesImage(of) && hints.Shows(spec) {
			return true
		}
	}
	return false
}

func (h *Hints) sharesImage(other *Hints) bool { return containsAny(h.Images, other.Images) }

// MissesSigns reports whether the bundle has signs, and the pod shows none of them.
func (h *Hints) MissesSigns(spec *corev1.PodSpec) bool { return len(h.Signs) > 0 && !h.Shows(spec) }
