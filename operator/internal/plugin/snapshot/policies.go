package snapshot

import (
	"context"
	"fmt"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/plan/guard"
)

// Policies lists the Policies of a namespace, or of all. It returns none if the CRD is missing, or the user's role lacks it.
func Policies(ctx context.Context, r client.Reader, namespace string) (guard.Policies, error) {
	list := &v1alpha1.PolicyList{}
	err := r.List(ctx, list, client.InNamespace(namespace))
	if client.IgnoreNotFound(err) != nil && !meta.IsNoMatchError(err) && !apierrors.IsForbidden(err) {
		return nil, fmt.Errorf("listing policies: %w", err)
	}
	return list.Items, nil
}
