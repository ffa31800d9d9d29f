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

// Policies asks ACMs whether they could decide by a policy.
type Policies struct {
	// Cluster is the name by which this cluster is known to the ACMs.
	Cluster     string
	Connections Connections
}

// Fault is what an ACM says is wrong with a policy as such: that it knows none of that name, or that it cannot be used. Empty
// when it has it, and when nobody can tell. The pod is any that the application has.
func (p Policies) Fault(ctx context.Context, acm string, application types.NamespacedName, policy, pod string) string {
	if r, _ := p.preview(ctx, acm, application, policy, pod); strings.HasPrefix(r.GetCode(), "bundle.") {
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
	r, answered := p.preview(ctx, set.ACMName(), application, set.Spec.Policy, v1alpha1.PodName(set.Name, 0, 0))
	if r.GetCode() == acmrequest.CodeNoBundle {
		return acmrequest.PolicyLookup{Missing: acmv1.CutText(r.GetMessage(), acmv1.MaxReasonMessage)}
	}
	return acmrequest.PolicyLookup{Found: answered}
}

// preview returns the first reason against disrupting the pod, unless a rule gave it, and whether an ACM answered.
func (p Policies) preview(ctx context.Context, acm string, application types.NamespacedName, policy, pod string) (*acmv1.Reason, bool) {
	conn := p.Connections[acm]
	if conn == nil {
		return nil, false
	}
	request := &acmv1.PreviewRequest{
		Application: &acmv1.Application{Cluster: p.Cluster, Namespace: application.Namespace, Name: application.Name, Policy: policy},
		Type:        acmv1.OperationType_OPERATION_TYPE_DISRUPTION, Pods: []string{pod},
	}
	ctx = transport.ForApplication(transport.AsPolicyLookup(ctx), p.Cluster, application.Namespace, application.Name)
	for range replicas + 1 {
		response, err := acmv1.NewClusterManagerServiceClient(conn).Preview(ctx, request)
		// Our ACM makes no decision that it could put the reason in.
		if code, message, _ := strings.Cut(status.Convert(err).Message(), ": "); strings.HasPrefix(code, "bundle.") {
			return &acmv1.Reason{Code: code, Message: message}, true
		}
		if err != nil || len(response.GetDecisions()) == 0 || len(response.GetDecisions()[0].GetReasons()) == 0 {
			return nil, err == nil || status.Code(err) == codes.Unimplemented // an ACM without previews will never say more
		}
		if r := response.GetDecisions()[0].GetReasons()[0]; acmrequest.ByPolicy(acmrequest.ReasonOf(r)) {
			return nil, true
		} else if r.GetCode() != acmrequest.CodeNotDeciding { // else another replica decides
			return r, true
		}
	}
	return nil, false
}
