package kubernetes

import (
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"assent.dev/assent/acm/internal/model/facts"
)

const byIP = "ip"

// isOwnedByWorkload reports whether the pod's controller is the workload that its label names, or its own StatefulPod.
// A pod that a Policy selects may have any owner. The operator vouches for it with a label that has the pod's UID.
func isOwnedByWorkload(p *corev1.Pod) bool {
	if uid := p.Labels[labelSelected]; uid != "" && uid == string(p.UID) {
		return true
	}
	owner := metav1.GetControllerOfNoCopy(p)
	if owner == nil {
		return false
	}
	isOwnStatefulPod := owner.Kind == "StatefulPod" && owner.Name == p.Name
	return isOwnStatefulPod || owner.Name == p.Labels[labelSet]
}

// Owns reports whether a running pod that the application's workload owns has this IP address. An ended pod keeps an address that
// another pod may have by now.
func (s *Source) Owns(namespace, application, ip string) bool {
	return slices.ContainsFunc(s.podsBy(byIP, ip), func(p *corev1.Pod) bool {
		return p.Namespace == namespace && p.Labels[labelApplication] == application && p.Status.Phase == corev1.PodRunning && isOwnedByWorkload(p)
	})
}

// Pods returns the application's current pods, as rows that the caller may change.
func (s *Source) Pods(namespace, application string) map[string]*facts.Pod {
	rows := map[string]*facts.Pod{}
	for _, p := range s.podsBy(byApplication, namespace+"/"+application) {
		if row := s.rowOf(p, "", nil); row != nil {
			rows[p.Name] = row
		}
	}
	return rows
}

// namedPorts returns the named ports of all containers, including sidecars among the init containers.
func namedPorts(p *corev1.Pod) (named []corev1.ContainerPort) {
	for _, containers := range [][]corev1.Container{p.Spec.InitContainers, p.Spec.Containers} {
		for i := range containers {
			for _, port := range containers[i].Ports {
				if port.Name != "" {
					named = append(named, port)
				}
			}
		}
	}
	return named
}

func portsByName(p *corev1.Pod) (ports map[string]int) {
	for _, port := range namedPorts(p) {
		if ports == nil {
			ports = map[string]int{}
		}
		ports[port.Name] = int(port.ContainerPort)
	}
	return ports
}
