package acm

import (
	"context"
	"encoding/json"
	"fmt"
	"time"

	"google.golang.org/grpc/status"
	"k8s.io/apimachinery/pkg/types"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/proto/acm/transport"
	acmv1 "assent.dev/assent/proto/acm/v1"
)

const (
	// actionLimit leaves the ACM time for a recorded undo, and then for the Policy's present one.
	actionLimit = (2*v1alpha1.MaxCallSeconds + 5) * time.Second
	// maxFailure is the size in bytes to which a record's failure and answer are cut.
	maxFailure = 400
)

// RunAction has the record's ACM make its call or undo, stores the answer in the record, and returns why the call failed.
// It returns "" after a success.
func (p Policies) RunAction(ctx context.Context, policy types.NamespacedName, r *v1alpha1.ActionRecord) (failure string) {
	conn := p.Connections[r.ACM]
	if conn == nil {
		return fmt.Sprintf("the operator has no --acm named %q", r.ACM)
	}
	record, err := json.Marshal(r)
	if err != nil {
		return err.Error()
	}
	ctx, cancel := context.WithTimeout(transport.ForApplication(ctx, p.Cluster, policy.Namespace, r.Application), actionLimit)
	defer cancel()
	response, err := acmv1.NewActionServiceClient(conn).RunAction(ctx, &acmv1.RunActionRequest{
		Application: &acmv1.Application{Cluster: p.Cluster, Namespace: policy.Namespace, Name: r.Application, Policy: policy.Name}, Record: record,
	})
	if err != nil {
		return acmv1.CutText(fmt.Sprintf("ACM %q: %s", r.ACM, describeCallError(status.Convert(err))), maxFailure)
	}
	r.Answer = acmv1.CutText(response.GetAnswer(), maxFailure)
	return acmv1.CutText(response.GetFailure(), maxFailure)
}
