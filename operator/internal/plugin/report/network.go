package report

import (
	"cmp"
	"context"
	"regexp"
	"slices"
	"strconv"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/diagnose/cause"
	"assent.dev/assent/operator/internal/plugin/scan"
	"assent.dev/assent/operator/internal/plugin/snapshot"
)

// unansweredPort finds a port in the ACM's message. That is the only source for the ports of a bundle that is not shipped.
var unansweredPort = regexp.MustCompile(`port (\d{1,5}) takes no connection`)

// readNetwork fills in the Network of a set whose members the ACM cannot see. A report can do without, so errors are only noted.
func (r *Reporter) readNetwork(ctx context.Context, set *snapshot.Set) {
	if set.Network != nil || !membersAreInvisible(set) {
		return
	}
	pods := &corev1.PodList{}
	policies := &networkingv1.NetworkPolicyList{}
	in := client.InNamespace(set.Namespace)
	systems, err := scan.Shipped()
	err = cmp.Or(err,
		r.List(ctx, "pods", pods, in, client.MatchingLabels{v1alpha1.LabelApplication: set.ApplicationName()}),
		r.List(ctx, "networkpolicies", policies, in),
	)
	if err != nil {
		r.NoteMissing("the members' network: %v", err)
		return
	}
	var ports []int
	for i := range pods.Items {
		ports = append(ports, systems.DialedPorts(set.Spec.Policy, set.Policies, &pods.Items[i])...)
	}
	message := meta.FindStatusCondition(set.Status.Conditions, v1alpha1.ConditionMembersVisible).Message
	if found := unansweredPort.FindStringSubmatch(message); found != nil {
		port, _ := strconv.Atoi(found[1]) //nolint:errcheck // digits
		ports = append(ports, port)
	}
	slices.Sort(ports)
	set.Network = &cause.Network{Pods: pods.Items, Ports: slices.Compact(ports), Policies: policies.Items}
}
