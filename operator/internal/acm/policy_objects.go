package acm

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/plan/policy"
	"assent.dev/assent/proto/acm/transport"
	acmv1 "assent.dev/assent/proto/acm/v1"
)

// policyTimeout is below the time that the API server waits for the webhook of Policies.
const policyTimeout = 4500 * time.Millisecond

// callPolicyService calls the Policy's ACM, always the same replica while that is up. It returns why the call failed, or "".
func (p Policies) callPolicyService(ctx context.Context, object *v1alpha1.Policy, ask func(context.Context, acmv1.PolicyServiceClient) error) string {
	name := cmp.Or(object.Spec.ACM, "default")
	if p.Connections[name] == nil {
		return fmt.Sprintf("spec.acm: the operator has no --acm named %q", name)
	}
	ctx, cancel := context.WithTimeout(transport.ForApplication(ctx, p.Cluster, object.Namespace, object.Name), policyTimeout)
	defer cancel()
	err := ask(ctx, acmv1.NewPolicyServiceClient(p.Connections[name]))
	switch status.Code(err) {
	case codes.OK:
		return ""
	case codes.Unimplemented:
		return fmt.Sprintf("ACM %s reads no Policies; the platform team has to upgrade it", name)
	case codes.Unavailable:
		return fmt.Sprintf("ACM %s cannot be reached", name)
	case codes.DeadlineExceeded:
		return fmt.Sprintf("ACM %s has not answered within %s", name, policyTimeout)
	default:
		return acmv1.CutBundleError(fmt.Sprintf("ACM %s: %s", name, status.Convert(err).Message()))
	}
}

// Check returns the mistakes of a Policy that is being applied. If the call to the ACM fails, it returns only a warning.
func (p Policies) Check(ctx context.Context, object *v1alpha1.Policy) (problems, warnings []string) {
	failure := p.callPolicyService(ctx, object, func(ctx context.Context, acm acmv1.PolicyServiceClient) error {
		raw, err := json.Marshal(object)
		if err != nil {
			return err
		}
		r, err := acm.CheckPolicy(ctx, &acmv1.CheckPolicyRequest{Cluster: p.Cluster, Namespace: object.Namespace, Object: raw})
		problems, warnings = r.GetProblems(), r.GetWarnings()
		return err
	})
	if failure != "" {
		return nil, []string{acmv1.UncheckedWarning(object.Namespace, object.Name, failure)}
	}
	return problems, warnings
}

// Report returns the state of a Policy in its ACM, and whether the ACM sees the members of the sets.
func (p Policies) Report(ctx context.Context, object *v1alpha1.Policy, sets map[string]string) policy.Report {
	var r *acmv1.GetPolicyResponse
	var unsupported bool
	failure := p.callPolicyService(ctx, object, func(ctx context.Context, acm acmv1.PolicyServiceClient) (err error) {
		r, err = acm.GetPolicy(ctx, &acmv1.GetPolicyRequest{
			Cluster: p.Cluster, Namespace: object.Namespace, Name: object.Name, Sets: sets, StoredDigest: policy.StoredDigest(object),
		})
		unsupported = status.Code(err) == codes.Unimplemented
		return err
	})
	report := policy.Report{
		Silent: failure, Unsupported: unsupported, Current: r.GetUid() == string(object.UID) && r.GetGeneration() == object.Generation,
		Revision: acmv1.CutBundleError(r.GetRevision()), Problem: acmv1.CutBundleError(r.GetProblem()), Floor: acmv1.CutBundleError(r.GetFloor()),
		Warnings: acmv1.CutBundleError(r.GetOutdatedTests()),
		Members:  map[string][]v1alpha1.PolicyMember{}, LastGood: r.GetLastGood(), LastGoodDigest: r.GetLastGoodDigest(),
	}
	for _, m := range r.GetMembers() {
		report.Members[m.GetSet()] = append(report.Members[m.GetSet()], memberOf(m))
	}
	return report
}
