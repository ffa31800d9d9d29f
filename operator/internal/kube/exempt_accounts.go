package kube

import (
	"context"
	"fmt"

	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// holdsEverybody is the webhooks' match condition "held" until config/components/never-hold fills its list.
const holdsEverybody = "!(request.userInfo.username in [])"

// ExemptsAccounts reports whether the evictions of some accounts pass the webhooks of that configuration.
func ExemptsAccounts(ctx context.Context, live client.Reader, name string) (bool, error) {
	configuration := &admissionregistrationv1.MutatingWebhookConfiguration{}
	err := live.Get(ctx, client.ObjectKey{Name: name}, configuration)
	if apierrors.IsNotFound(err) || apierrors.IsForbidden(err) {
		return false, nil // OLM gives it another name, and has no such setting
	}
	if err != nil {
		return false, fmt.Errorf("reading the webhook configuration %s: %w", name, err)
	}
	for _, webhook := range configuration.Webhooks {
		for _, condition := range webhook.MatchConditions {
			if condition.Name == "held" && condition.Expression != holdsEverybody {
				return true, nil
			}
		}
	}
	return false, nil
}
