package cause

import (
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
)

// AdmitACM returns the command that creates a NetworkPolicy which admits the ACM to ports of the selected pods of a set.
func (s Shell) AdmitACM(namespace, set string, pods metav1.LabelSelector, ports []int) string {
	var rule networkingv1.NetworkPolicyIngressRule
	for _, port := range ports {
		rule.Ports = append(rule.Ports, networkingv1.NetworkPolicyPort{Port: new(intstr.FromInt(port))})
	}
	rule.From = []networkingv1.NetworkPolicyPeer{{
		NamespaceSelector: &metav1.LabelSelector{MatchLabels: map[string]string{corev1.LabelMetadataName: s.SystemNamespace}},
		PodSelector:       &metav1.LabelSelector{MatchLabels: map[string]string{nameLabel: acmName}},
	}}
	spec := networkingv1.NetworkPolicySpec{PodSelector: pods, Ingress: []networkingv1.NetworkPolicyIngressRule{rule}}
	// The set and the port are in the name, so that a later command for another one does not collide.
	return s.createObject(namespace, "networking.k8s.io/v1", "NetworkPolicy", fmt.Sprintf("%s-%s-%d", set, acmName, ports[0]), spec)
}

// AdmitsACM reports whether a rule admits the ACM to a port of the pod. It perhaps does if that depends on the ACM's address, or on
// other labels of its namespace than the name.
func AdmitsACM(rule networkingv1.NetworkPolicyIngressRule, pod *corev1.Pod, port int, acmNamespace string) (surely, perhaps bool) {
	if !hasPort(rule, pod, port) {
		return false, false
	}
	return hasACM(rule, pod, acmNamespace), slices.ContainsFunc(rule.From, dependsOnUnknown)
}

func dependsOnUnknown(peer networkingv1.NetworkPolicyPeer) bool {
	if peer.NamespaceSelector == nil {
		return peer.IPBlock != nil
	}
	for key := range peer.NamespaceSelector.MatchLabels {
		if key != corev1.LabelMetadataName {
			return true
		}
	}
	return slices.ContainsFunc(peer.NamespaceSelector.MatchExpressions, func(r metav1.LabelSelectorRequirement) bool {
		return r.Key != corev1.LabelMetadataName
	})
}
