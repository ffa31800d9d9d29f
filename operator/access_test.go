package main

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"
	authorizationv1 "k8s.io/api/authorization/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// authorizer allows everything but one resource.
type authorizer struct {
	client.Client
	refused string
}

func (a authorizer) Create(_ context.Context, o client.Object, _ ...client.CreateOption) error {
	review := o.(*authorizationv1.SelfSubjectAccessReview)
	review.Status.Allowed = review.Spec.ResourceAttributes.Resource != a.refused
	return nil
}

func TestRequireRights(t *testing.T) {
	require.NoError(t, requireRights(t.Context(), authorizer{}, "shop"))
	for resource, want := range map[string]string{
		"nodes":                             "needs get, list, watch on nodes;",
		"statefulsets":                      "needs get, list, watch on statefulsets.apps;",
		"policies":                          "needs get, list, watch on policies.assent.dev;",
		"inspections":                       "needs create on inspections.assent.dev;",
		"validatingadmissionpolicybindings": "needs list on validatingadmissionpolicybindings.admissionregistration.k8s.io;",
	} {
		t.Run(resource, func(t *testing.T) {
			require.ErrorContains(t, requireRights(t.Context(), authorizer{refused: resource}, "shop"), want)
		})
	}
}
