package acm

import (
	"cmp"
	"context"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/model/acmrequest"
	acmv1 "assent.dev/assent/proto/acm/v1"
)

// Previewer sends a preview about a set. The request lacks the application.
type Previewer func(context.Context, *v1alpha1.LiStatefulSet, *acmv1.PreviewRequest) (*acmv1.PreviewResponse, error)

// Preview is the Previewer of the operator.
func (p Policies) Preview(ctx context.Context, set *v1alpha1.LiStatefulSet, request *acmv1.PreviewRequest) (*acmv1.PreviewResponse, error) {
	ctx, cancel := context.WithTimeout(ctx, backgroundLimit)
	defer cancel()
	request.Application = &acmv1.Application{Cluster: p.Cluster, Namespace: set.Namespace, Name: set.ApplicationName(), Policy: set.Spec.Policy}
	return p.sendPreview(ctx, set, request)
}

// Replacement returns the reason that may keep the pod's replacement from ever starting, once the pod has stopped. It returns an error if
// the ACM has not answered. The code is empty if there is no such reason, or if the ACM lacks this preview: the call is optional, so that
// ACM's approval of the stop is its whole answer.
func (send Previewer) Replacement(ctx context.Context, set *v1alpha1.LiStatefulSet, pod string) (v1alpha1.Reason, error) {
	response, err := send(ctx, set, &acmv1.PreviewRequest{
		Type: acmv1.OperationTypeOf(string(v1alpha1.SwapPods)), Stage: acmv1.Stage_STAGE_ADD, Cause: v1alpha1.CauseMaintenance, Pods: []string{pod},
	})
	cannotPreview := status.Code(err) == codes.Unimplemented || status.Code(err) == codes.InvalidArgument
	if err != nil && !cannotPreview {
		return v1alpha1.Reason{}, err
	}
	// Another ACM may leave out a pod that does not exist, or answer about the old pod.
	if len(response.GetDecisions()) == 0 || response.GetDecisions()[0].GetPod() == pod {
		return v1alpha1.Reason{}, nil
	}
	return drainPreviewOf(response, nil).AgainstReplacement(), nil
}

// Objection returns the policy's reason against the drain of an only pod that first gets a second one. The code is empty if there is none.
// An ACM that cannot answer objects.
func (send Previewer) Objection(ctx context.Context, set *v1alpha1.LiStatefulSet, pod string) v1alpha1.Reason {
	preview := drainPreviewOf(send(ctx, set, &acmv1.PreviewRequest{Type: acmv1.OperationTypeOf(string(v1alpha1.Disrupt)), Pods: []string{pod}}))
	if preview.Unsupported || preview.Failure != "" {
		return v1alpha1.Reason{Code: acmrequest.CodeNotAsked, Message: cmp.Or(preview.Failure, "the set's ACM does not implement Preview")}
	}
	if len(preview.Reasons) > 0 {
		return preview.Reasons[0]
	}
	return v1alpha1.Reason{}
}
