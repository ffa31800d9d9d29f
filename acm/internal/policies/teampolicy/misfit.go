package teampolicy

import (
	"context"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"assent.dev/assent/acm/internal/model/facts"
	"assent.dev/assent/operator/api/connection"
)

// betterPolicy returns the bundle of the cluster that fits a pod which lacks the signs of its own bundle, such as a Redis without
// Sentinels. Otherwise it returns "".
func (r *Registry) betterPolicy(own *connection.Hints, spec *corev1.PodSpec) string {
	if own == nil || !own.MissesSigns(spec) || r.o.Bundles == nil {
		return ""
	}
	catalog := connection.Catalog{}
	for _, status := range r.o.Bundles.Statuses() {
		if hints := r.hintsOf(status.Policy); hints != nil {
			catalog[status.Policy] = hints
		}
	}
	return catalog.Recognize(spec)
}

// betterPolicyForAll returns the bundle that fits an application, if none of its sets has the signs of its own bundle. Otherwise it returns "".
func (c access) betterPolicyForAll(ctx context.Context, namespace string, pods *facts.Table[facts.Pod]) string {
	if c.hints == nil || len(c.hints.Signs) == 0 {
		return ""
	}
	specs := c.registry.namespaceOf(namespace).readPodSpecs(ctx, c.hints, pods)
	if len(specs) == 0 || slices.ContainsFunc(specs, func(s podSpec) bool { return s.betterPolicy != specs[0].betterPolicy }) {
		return ""
	}
	return specs[0].betterPolicy
}

// misfitAdvice returns the advice to use the better policy, or "" without one.
func (c access) misfitAdvice(better string) string {
	if better == "" {
		return ""
	}
	write := "write that into the label assent.dev/policy"
	if c.limited {
		write = "write that into the Policy's spec.extends"
	}
	return fmt.Sprintf("the pods show no sign of what this policy is for (%s), and policy %s fits them; %s", strings.Join(c.hints.Signs, ", "), better, write)
}
