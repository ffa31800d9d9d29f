package scan

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"assent.dev/assent/operator/internal/diagnose/cause"
)

// noteNetworkPolicies adds a to-do if NetworkPolicies isolate the member's pods, and none surely admits the ACM to the port.
func (a *advisor) noteNetworkPolicies(m *member, port int) {
	pod := &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: m.Namespace}, Spec: *m.podSpec()}
	acmNamespace := cmp.Or(a.shell.SystemNamespace, "assent-system")
	for _, s := range m.podBatches() {
		isolating := a.isolatingPolicies(s.labels)
		verb := "closes"
		admitted := len(isolating) == 0
		for _, n := range isolating {
			for _, rule := range n.Spec.Ingress {
				surely, perhaps := cause.AdmitsACM(rule, pod, port, acmNamespace)
				admitted = admitted || surely
				if perhaps {
					verb = "may close"
				}
			}
		}
		if admitted {
			continue
		}
		shell := a.shell
		shell.SystemNamespace = acmNamespace
		a.addUnlessSeen(ToDo{
			Text:    fmt.Sprintf("%s %s %s port %d; open it to the ACM", cmp.Or(isolating[0].Kind, "NetworkPolicy"), isolating[0].Name, verb, port),
			Command: shell.AdmitACM(m.Namespace, m.Name, a.isolatedPodsOf(m, isolating[0]), []int{port}),
		})
		return
	}
}

// isolatingPolicies returns the NetworkPolicies that limit a pod's ingress. In a file, policyTypes may be absent.
func (n *Namespace) isolatingPolicies(podLabels map[string]string) (all []*networkingv1.NetworkPolicy) {
	for i := range n.NetworkPolicies {
		spec := &n.NetworkPolicies[i].Spec
		limitsIngress := len(spec.PolicyTypes) == 0 || slices.Contains(spec.PolicyTypes, networkingv1.PolicyTypeIngress)
		if limitsIngress && selectorMatches(&spec.PodSelector, podLabels) {
			all = append(all, &n.NetworkPolicies[i])
		}
	}
	return all
}

// isolatedPodsOf returns a selector for the member's pods that the NetworkPolicy isolates. A new NetworkPolicy must select no other pod, which
// would then admit only the ACM.
func (g *group) isolatedPodsOf(m *member, by *networkingv1.NetworkPolicy) metav1.LabelSelector {
	own := m.Spec.Selector
	if m.isPodGroup() {
		own = g.findTargets()
	}
	own = cmp.Or(own, &metav1.LabelSelector{})
	both := metav1.LabelSelector{MatchLabels: map[string]string{}, MatchExpressions: slices.Concat(own.MatchExpressions, by.Spec.PodSelector.MatchExpressions)}
	maps.Copy(both.MatchLabels, own.MatchLabels)
	maps.Copy(both.MatchLabels, by.Spec.PodSelector.MatchLabels)
	return both
}
