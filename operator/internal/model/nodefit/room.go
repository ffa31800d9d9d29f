package nodefit

import (
	"iter"
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	resourcehelper "k8s.io/component-helpers/resource"
)

// Resources are amounts in thousandths of a CPU, and in whole units of all else.
type Resources map[corev1.ResourceName]int64

// ResourcesOf converts the list.
func ResourcesOf(list corev1.ResourceList) Resources {
	amounts := Resources{}
	for name, quantity := range list {
		amounts[name] = quantity.Value()
		if name == corev1.ResourceCPU {
			amounts[name] = quantity.MilliValue()
		}
	}
	return amounts
}

// RequestsOf returns what the scheduler reserves for a pod, including one of the node's pod slots.
func RequestsOf(pod *corev1.Pod) Resources {
	requests := ResourcesOf(resourcehelper.PodRequests(pod, resourcehelper.PodResourcesOptions{}))
	requests[corev1.ResourcePods] = 1
	return requests
}

// Unlisted returns the extended resources that a pod has got on its node, although that node does not list them. The scheduler has left
// those to an extender or to a DRA driver, so the nodes do not show where they are.
func Unlisted(pod *corev1.Pod, node *corev1.Node) (names []corev1.ResourceName) {
	for name, amount := range RequestsOf(pod) {
		if _, isListed := node.Status.Allocatable[name]; !isListed && amount > 0 && strings.Contains(string(name), "/") {
			names = append(names, name)
		}
	}
	return names
}

// Without returns a copy that lacks those resources.
func (r Resources) Without(names []corev1.ResourceName) Resources {
	others := maps.Clone(r)
	for _, name := range names {
		delete(others, name)
	}
	return others
}

// Add adds the amounts to r.
func (r Resources) Add(more Resources) {
	for name, amount := range more {
		r[name] += amount
	}
}

// Subtract subtracts the amounts from r.
func (r Resources) Subtract(less Resources) {
	for name, amount := range less {
		r[name] -= amount
	}
}

// Covers reports whether r has at least the needed amounts.
func (r Resources) Covers(needed Resources) bool {
	_, short := Room{Size: r, Free: r}.After(needed)
	return short == ""
}

// Room is a node's allocatable resources, and what its pods leave of them. Planned is what further pods take of that.
type Room struct{ Size, Free, Planned Resources }

// After returns the least share of a resource that the requests would leave free, or a resource that is short.
// It follows kube-scheduler's filter NodeResourcesFit. A node that has not reported its size has room for all.
func (r Room) After(requests Resources) (share float64, short corev1.ResourceName) {
	share = 1
	if len(r.Size) == 0 {
		return share, ""
	}
	for name, amount := range requests {
		if amount == 0 {
			continue
		}
		left := r.Free[name] - r.Planned[name] - amount
		if left >= 0 {
			share = min(share, float64(left)/float64(r.Size[name]))
		} else if short == "" || name < short {
			short = name
		}
	}
	return share, short
}

// Filter returns the first candidates that the rule allows and that have room, at most limit of them, and why it has passed over the others.
// lacks returns a resource that is short on the node, or "".
func Filter(candidates iter.Seq[*corev1.Node], allows Rule, lacks func(*corev1.Node) corev1.ResourceName, limit int) (fitting []*corev1.Node, why Refusals) {
	for n := range candidates {
		if !allows(n) {
			why.byRule = true
			continue
		}
		if short := lacks(n); short != "" {
			why.lacking = append(why.lacking, string(short))
			continue
		}
		fitting = append(fitting, n)
		if len(fitting) == limit {
			break
		}
	}
	return fitting, why
}

// Refusals is why the nodes that a pod's own spec allows do not take it.
type Refusals struct {
	byRule  bool
	lacking []string
}

// String returns the reason that came closest to a fit.
func (r Refusals) String() string {
	switch {
	case len(r.lacking) > 0:
		return "insufficient " + strings.Join(slices.Compact(slices.Sorted(slices.Values(r.lacking))), ", ")
	case r.byRule:
		return "pod affinity or anti-affinity, a host port or a topology spread rules out the open nodes"
	}
	return "its node selector, tolerations and volumes fit no open node"
}
