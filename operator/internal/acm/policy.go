package acm

import (
	"context"
	"fmt"
	"strings"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"k8s.io/apimachinery/pkg/types"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/model/acmrequest"
	"assent.dev/assent/proto/acm/transport"
	acmv1 "assent.dev/assent/proto/acm/v1"
)

// findLimit is below the time that the API server waits for a webhook.
const findLimit = 3 * time.Second

// Policies makes the blocking calls to the ACMs: lookups and checks of policies, previews, and actions.
type Policies struct {
	// Cluster is the name by which this cluster is known to the ACMs.
	Cluster     string
	Connections Connections
}

// Fault returns why the ACM cannot use a policy: it has none of that name, or the policy is invalid. The result is empty if the policy is
// usable, or if no ACM answers. pod is any pod of the application.
func (p Policies) Fault(ctx context.Context, acm string, application types.NamespacedName, policy, pod string) string {
	r, _ := p.previewForLookup(ctx, acm, application, policy, pod)
	if strings.HasPrefix(r.GetCode(), "bundle.") {
		return acmv1.CutText(r.GetCode()+": "+r.GetMessage(), acmv1.MaxReasonMessage)
	}
	return ""
}

// Find asks the set's ACM whether it has the set's policy.
func (p Policies) Find(ctx context.Context, set *v1alpha1.LiStatefulSet) acmrequest.PolicyLookup {
	if p.Connections[set.ACMName()] == nil {
		return acmrequest.PolicyLookup{Missing: fmt.Sprintf("the operator has no --acm named %q", set.ACMName())}
	}
	ctx, cancel := context.WithTimeout(ctx, findLimit)
	defer cancel()
	application := types.NamespacedName{Namespace: set.Namespace, Name: set.ApplicationName()}
	r, answered := p.previewForLookup(ctx, set.ACMName(), application, set.Spec.Policy, v1alpha1.PodName(set.Name, 0, 0))
	if r.GetCode() == acmrequest.CodeNoBundle {
		return acmrequest.PolicyLookup{Missing: acmv1.CutText(r.GetMessage(), acmv1.MaxReasonMessage)}
	}
	return acmrequest.PolicyLookup{Found: answered}
}

// previewForLookup previews a disruption of the pod. It returns the first reason against it, and whether an ACM answered.
// The reason is nil if there is none, or if a rule of the policy gave it.
func (p Policies) previewForLookup(ctx context.Context, acm string, application types.NamespacedName, policy, pod string) (*acmv1.Reason, bool) {
	conn := p.Connections[acm]
	if conn == nil {
		return nil, false
	}
	request := &acmv1.PreviewRequest{
		Application: &acmv1.Application{Cluster: p.Cluster, Namespace: application.Namespace, Name: application.Name, Policy: policy},
		Type:        acmv1.OperationType_OPERATION_TYPE_DISRUPTION, Pods: []string{pod},
	}
	ctx = transport.ForApplication(transport.AsPolicyLookup(ctx), p.Cluster, application.Namespace, application.Name)
	for range maxReplicaRetries + 1 {
		response, err := acmv1.NewClusterManagerServiceClient(conn).Preview(ctx, request)
		// Without a usable bundle our ACM makes no decision, so the reason is in the error.
		code, message, _ := strings.Cut(status.Convert(err).Message(), ": ")
		if strings.HasPrefix(code, "bundle.") {
			return &acmv1.Reason{Code: code, Message: message}, true
		}
		if err != nil || len(response.GetDecisions()) == 0 || len(response.GetDecisions()[0].GetReasons()) == 0 {
			return nil, err == nil || status.Code(err) == codes.Unimplemented // an ACM without previews will never say more
		}
		r := response.GetDecisions()[0].GetReasons()[0]
		if acmrequest.ByPolicy(acmrequest.ReasonOf(r)) {
			return nil, true
		}
		if r.GetCode() != acmrequest.CodeNotDeciding { // otherwise another replica decides
			return r, true
		}
	}
	return nil, false
}
