package acm

import (
	"context"
	"slices"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/model/copies"
	"assent.dev/assent/proto/acm/transport"
	acmv1 "assent.dev/assent/proto/acm/v1"
)

// Copies asks the set's ACM who has the data of each member. The answer is empty if that ACM does not implement the call.
func (p Policies) Copies(ctx context.Context, set *v1alpha1.LiStatefulSet) (map[string]*acmv1.Copies, error) {
	conn := p.Connections[set.ACMName()]
	if conn == nil {
		return nil, nil
	}
	ctx, cancel := context.WithTimeout(ctx, membersTimeout)
	defer cancel()
	name := set.ApplicationName()
	r, err := acmv1.NewPolicyServiceClient(conn).GetMembers(transport.ForApplication(ctx, p.Cluster, set.Namespace, name), &acmv1.GetMembersRequest{
		Application: &acmv1.Application{Cluster: p.Cluster, Namespace: set.Namespace, Name: name, Policy: set.Spec.Policy}, Copies: true,
	})
	if status.Code(err) == codes.Unimplemented {
		return nil, nil
	}
	return r.GetCopies(), err
}

// Statements returns a function that converts the answers of ask.
func Statements(
	ask func(context.Context, *v1alpha1.LiStatefulSet) (map[string]*acmv1.Copies, error),
) func(context.Context, *v1alpha1.LiStatefulSet) (map[string]copies.Statement, error) {
	return func(ctx context.Context, set *v1alpha1.LiStatefulSet) (map[string]copies.Statement, error) {
		answer, err := ask(ctx, set)
		statements := map[string]copies.Statement{}
		for pod, c := range answer {
			statements[pod] = statementOf(c)
		}
		return statements, err
	}
}

// statementOf converts the message. One that exceeds its limits proves nothing.
func statementOf(c *acmv1.Copies) copies.Statement {
	isTooLong := func(id string) bool { return len(id) > acmv1.MaxHistoryID }
	if len(c.GetGroups()) > acmv1.MaxCopyGroups || len(c.GetHistory()) > acmv1.MaxHistoryIDs || slices.ContainsFunc(c.GetHistory(), isTooLong) {
		return copies.Statement{Problem: "the ACM's answer about its copies exceeds the limits of the protocol"}
	}
	s := copies.Statement{
		Proven: c.GetProven(), Ahead: c.GetAhead(), Term: c.GetTerm(), History: c.GetHistory(), Position: c.GetPosition(),
		Problem: acmv1.CutBundleError(c.GetProblem()),
	}
	for _, group := range c.GetGroups() {
		s.Groups = append(s.Groups, group.GetPods()[:min(len(group.GetPods()), acmv1.MaxCopyGroupPods)])
	}
	return s
}
