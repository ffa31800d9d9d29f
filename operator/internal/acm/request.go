package acm

import (
	"google.golang.org/protobuf/proto"

	"assent.dev/assent/operator/internal/model/acmrequest"
	acmv1 "assent.dev/assent/proto/acm/v1"
)

// Encode returns the Evaluate request: the application's state, with its name and the session.
func Encode(cluster string, q acmrequest.Question) *acmv1.EvaluateRequest {
	r := &acmv1.EvaluateRequest{
		Application:   &acmv1.Application{Cluster: cluster, Namespace: q.Application.Namespace, Name: q.Application.Name, Policy: q.Policy},
		Session:       &acmv1.Session{Id: q.Session},
		RequestNumber: q.Number,
	}
	proto.Merge(r, q.State)
	return r
}
