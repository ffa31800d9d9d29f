package admission

import (
	"reflect"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/intstr"

	"assent.dev/assent/operator/internal/plan/listatefulset"
)

// clientService holds that the Service can be made and leads somewhere.
func (r *review) clientService() {
	s := r.Set.Spec.ClientService
	if s == nil || r.main == nil || reflect.DeepEqual(s, r.Old.Spec.ClientService) {
		return
	}
	open := map[string]bool{}
	count := 0
	for i := range r.main.Spec.Containers {
		for _, p := range r.main.Spec.Containers[i].Ports {
			count++
			open[p.Name] = true
		}
	}
	if len(s.Ports) == 0 && count == 0 {
		r.refuse("spec.clientService.ports: no container of spec.template names a port, so write those that clients use")
	}
	for i := range s.Ports {
		if t := s.Ports[i].TargetPort; t != nil && t.Type == intstr.String && !open[t.StrVal] {
			r.refuse("spec.clientService.ports[%d].targetPort: no container of spec.template has a port named %q; write a port's name or its number",
				s.Ports[i].Port, t.StrVal)
		}
	}
}

// names warns of names in a template that hold here, and that a StatefulSet would overwrite (initIdentity in Kubernetes).
func (r *review) names(path string, pod *corev1.PodSpec) {
	if pod.Hostname != "" && listatefulset.Replicas(r.Set) > 1 {
		r.warn("%s.spec.hostname: all pods get the hostname %s; remove the field to give each its own", path, pod.Hostname)
	}
	if service := r.Set.Spec.ServiceName; service != "" && pod.Subdomain != "" && pod.Subdomain != service {
		r.warn("%s.spec.subdomain: the pods get their names under %s; remove the field to get them under %s", path, pod.Subdomain, service)
	}
}
