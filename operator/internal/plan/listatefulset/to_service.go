package listatefulset

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/utils/ptr"

	"assent.dev/assent/operator/api/v1alpha1"
)

// FieldOwner owns the fields of what this plan applies.
const FieldOwner = "assent-listatefulset"

// services is what is to become of the set's Services.
type services struct {
	apply, remove []corev1.Service
	// problem says why one of them is not as wanted.
	problem *specProblem
	// unfit says why the user's own Service gives the pods no names. Many sets need none, so nothing stalls for it.
	unfit string
}

// toServices wants the governing Service and, if the spec asks for one, that of the clients. Others that the set made before
// are removed. One of somebody else is left alone.
func toServices(in Input, r revisions) services {
	have := map[string]*corev1.Service{}
	for i := range in.Services {
		have[in.Services[i].Name] = &in.Services[i]
	}
	var s services
	wanted := map[string]bool{in.Set.Name: true}
	s.govern(in.Set, r, have)
	if c := in.Set.Spec.ClientService; c != nil {
		name := clientServiceName(in.Set)
		wanted[name] = true
		ports := clientPorts(c, r.baseline.template)
		switch {
		case len(ports) > 0:
			s.want(in.Set, clientService(in.Set, name, ports), have[name])
		case r.problem == nil && s.problem == nil:
			s.problem = &specProblem{reasonServiceInvalid, "spec.clientService.ports: no container of spec.template names a port, so write those that clients use"}
		}
	}
	for _, name := range slices.Sorted(maps.Keys(have)) {
		if !wanted[name] && metav1.IsControlledBy(have[name], in.Set) && have[name].DeletionTimestamp.IsZero() {
			s.remove = append(s.remove, *have[name])
		}
	}
	return s
}

// govern sees to the Service under which the pods get their names. One that spec.serviceName names is never made here: it
// may come later in the same manifest, or serve other sets too.
func (s *services) govern(set *v1alpha1.LiStatefulSet, r revisions, have map[string]*corev1.Service) {
	name, template := set.GoverningService(), &r.baseline.template.Decoded
	old, named := have[name], set.Spec.ServiceName != ""
	if old == nil && !named || old != nil && name == set.Name && ours(set, old) {
		s.want(set, governingService(set), old)
		return
	}
	why := givesNoNames(old, labels.Merge(template.Labels, ownMeta(set, name).Labels))
	switch {
	case why == "", r.problem != nil, cmp.Or(template.Spec.Subdomain, name) != name:
	case named:
		s.unfit = fmt.Sprintf("spec.serviceName: Service %s %s; for DNS names the pods need it with clusterIP: None and a selector of their labels", name, why)
	default:
		s.problem = &specProblem{reasonServiceTaken, fmt.Sprintf("Service %s exists and is not this set's, and it %s. "+
			"If the pods need no DNS names, write spec.serviceName: %[1]s; else create the set with a headless Service in spec.serviceName", name, why)}
	}
}

// givesNoNames says why a Service gives pods with these labels no DNS names; empty when it does. Kubernetes promises them
// under a headless Service only ("DNS for Services and Pods"). Without a selector, its owner writes the endpoints.
func givesNoNames(s *corev1.Service, pod map[string]string) string {
	switch {
	case s == nil:
		return "does not exist"
	case s.Spec.ClusterIP != corev1.ClusterIPNone:
		return "is not headless"
	case !carries(pod, s.Spec.Selector):
		return fmt.Sprintf("selects other pods (%s)", labels.Set(s.Spec.Selector))
	}
	return ""
}

// want applies a Service unless it is as wanted or another's.
func (s *services) want(set *v1alpha1.LiStatefulSet, want corev1.Service, old *corev1.Service) {
	switch {
	case old == nil:
		s.apply = append(s.apply, want)
	case !ours(set, old):
		if s.problem == nil {
			s.problem = &specProblem{reasonServiceTaken, fmt.Sprintf(
				"Service %s exists and is not this set's, so clients have none; write another name into spec.clientService.name", want.Name)}
		}
	case !metav1.IsControlledBy(old, set), !serviceIsAsWanted(old, &want):
		s.apply = append(s.apply, want)
	}
}

// ours says whether what has a name that the set needs is its own: owned by it, or made for a set of its name and nobody's, as after a restore
// from a backup.
func ours(set *v1alpha1.LiStatefulSet, o metav1.Object) bool {
	return metav1.IsControlledBy(o, set) || ownerless(o) && o.GetLabels()[v1alpha1.LabelSet] == set.Name
}

// ServiceNames are the names of the Services that the set wants.
func ServiceNames(set *v1alpha1.LiStatefulSet) []string {
	if set.Spec.ClientService == nil {
		return []string{set.GoverningService()}
	}
	return []string{set.GoverningService(), clientServiceName(set)}
}

func clientServiceName(set *v1alpha1.LiStatefulSet) string {
	if c := set.Spec.ClientService; c != nil && c.Name != "" {
		return c.Name
	}
	return set.Name + "-client"
}

// governingService is headless and named as the set: one DNS name a pod, published before the pod is ready because members
// of a cluster have to find each other first.
func governingService(set *v1alpha1.LiStatefulSet) corev1.Service {
	return corev1.Service{ObjectMeta: ownMeta(set, set.Name), Spec: corev1.ServiceSpec{
		ClusterIP: corev1.ClusterIPNone, PublishNotReadyAddresses: true, Selector: map[string]string{v1alpha1.LabelSet: set.Name},
	}}
}

// clientService leads to pods that are Ready only.
func clientService(set *v1alpha1.LiStatefulSet, name string, ports []corev1.ServicePort) corev1.Service {
	return corev1.Service{ObjectMeta: ownMeta(set, name), Spec: corev1.ServiceSpec{
		Ports: ports, Selector: map[string]string{v1alpha1.LabelSet: set.Name},
	}}
}

// ownMeta is the metadata of what belongs to the set and goes with it.
func ownMeta(set *v1alpha1.LiStatefulSet, name string) metav1.ObjectMeta {
	return metav1.ObjectMeta{
		Name: name, Namespace: set.Namespace,
		Labels: map[string]string{v1alpha1.LabelApplication: set.ApplicationName(), v1alpha1.LabelSet: set.Name},
		OwnerReferences: []metav1.OwnerReference{
			*metav1.NewControllerRef(set, v1alpha1.GroupVersion.WithKind("LiStatefulSet")),
		},
	}
}

// clientPorts are those of the spec, or else all that the template's containers name, each once.
func clientPorts(c *v1alpha1.ClientService, t Template) []corev1.ServicePort {
	var ports []corev1.ServicePort
	add := func(name string, protocol corev1.Protocol, port int32, target intstr.IntOrString) {
		if name == "" || slices.ContainsFunc(ports, func(p corev1.ServicePort) bool { return p.Name == name }) {
			name = fmt.Sprintf("port-%d", port)
			if protocol != corev1.ProtocolTCP {
				name = fmt.Sprintf("port-%d-%s", port, strings.ToLower(string(protocol)))
			}
		}
		ports = append(ports, corev1.ServicePort{Name: name, Protocol: protocol, Port: port, TargetPort: target})
	}
	for _, p := range c.Ports {
		target := ptr.Deref(p.TargetPort, intstr.FromInt32(p.Port))
		add(p.Name, corev1.ProtocolTCP, p.Port, target)
	}
	if len(c.Ports) > 0 {
		return ports
	}
	for i := range t.Decoded.Spec.Containers {
		for _, p := range t.Decoded.Spec.Containers[i].Ports {
			p.Protocol = cmp.Or(p.Protocol, corev1.ProtocolTCP)
			if !slices.ContainsFunc(ports, func(o corev1.ServicePort) bool { return o.Port == p.ContainerPort && o.Protocol == p.Protocol }) {
				add(p.Name, p.Protocol, p.ContainerPort, intstr.FromInt32(p.ContainerPort))
			}
		}
	}
	return ports
}

// serviceIsAsWanted compares only our fields. A type, annotation or port that somebody else added is kept.
func serviceIsAsWanted(have, want *corev1.Service) bool {
	if !carries(have.Labels, want.Labels) || !maps.Equal(have.Spec.Selector, want.Spec.Selector) ||
		have.Spec.PublishNotReadyAddresses != want.Spec.PublishNotReadyAddresses ||
		want.Spec.ClusterIP != "" && have.Spec.ClusterIP != want.Spec.ClusterIP {
		return false
	}
	for _, w := range want.Spec.Ports {
		if !slices.ContainsFunc(have.Spec.Ports, func(h corev1.ServicePort) bool {
			return h.Name == w.Name && h.Protocol == w.Protocol && h.Port == w.Port && h.TargetPort == w.TargetPort
		}) {
			return false
		}
	}
	return appliedPorts(have) <= len(want.Spec.Ports)
}

// appliedPorts counts the ports of a Service that we applied, as its managed fields tell; 0 when they do not.
func appliedPorts(have *corev1.Service) int {
	for _, m := range have.ManagedFields {
		if m.Manager != FieldOwner || m.Operation != metav1.ManagedFieldsOperationApply || m.FieldsV1 == nil {
			continue
		}
		fields := struct {
			Spec struct {
				Ports map[string]json.RawMessage `json:"f:ports"`
			} `json:"f:spec"`
		}{}
		if err := json.Unmarshal(m.FieldsV1.GetRawBytes(), &fields); err == nil {
			delete(fields.Spec.Ports, ".")
			return len(fields.Spec.Ports)
		}
	}
	return 0
}

// carries says whether all wanted labels are there.
func carries(have, want map[string]string) bool {
	for k, v := range want {
		if have[k] != v {
			return false
		}
	}
	return true
}
