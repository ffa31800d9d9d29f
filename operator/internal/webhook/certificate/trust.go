package certificate

import (
	"bytes"
	"context"
	"fmt"

	admissionv1 "k8s.io/api/admissionregistration/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// +kubebuilder:rbac:groups=admissionregistration.k8s.io,resources=mutatingwebhookconfigurations;validatingwebhookconfigurations,resourceNames=assent-operator-webhook,verbs=get;update

// readConfigurations gives the webhook configurations that can be read. An error of absent says that another is missing or is not
// the operator's to write: no waiting makes that one trust a CA. failed is any other error.
func (k *Keeper) readConfigurations(ctx context.Context) (found []client.Object, absent []error, failed error) {
	if k.NoWebhooks {
		return nil, nil, nil
	}
	for _, o := range []client.Object{&admissionv1.MutatingWebhookConfiguration{}, &admissionv1.ValidatingWebhookConfiguration{}} {
		switch err := k.Live.Get(ctx, types.NamespacedName{Name: k.Name}, o); {
		case err == nil:
			found = append(found, o)
		case apierrors.IsForbidden(err):
			absent = append(absent, fmt.Errorf("this account has no right to %T %s, as it should be for one namespace: "+
				"unless it is there, a cluster administrator copies %s of Secret %s/%s into it", o, k.Name, KeyTrusted, k.Namespace, k.Name))
		case apierrors.IsNotFound(err):
			absent = append(absent, fmt.Errorf("reading %T %s: %w", o, k.Name, err))
		default:
			failed = fmt.Errorf("reading %T %s: %w", o, k.Name, err)
		}
	}
	return found, absent, failed
}

// trust writes the CAs into a webhook configuration. Its webhooks share one Service, so a new one gets what the others have.
func (k *Keeper) trust(ctx context.Context, o client.Object) error {
	now := k.Clock.Now()
	var have []byte
	for _, c := range clientConfigs(o) {
		have = join(now, have, c.CABundle)
	}
	want, changed := k.rotation.trusted(have, now), false
	for _, c := range clientConfigs(o) {
		if !bytes.Equal(c.CABundle, want) {
			c.CABundle, changed = want, true
		}
	}
	if !changed {
		return nil
	}
	if err := k.Writer.Update(ctx, o); err != nil {
		return fmt.Errorf("writing the CA into %T %s: %w", o, k.Name, err)
	}
	return nil
}

func clientConfigs(o client.Object) []*admissionv1.WebhookClientConfig {
	var all []*admissionv1.WebhookClientConfig
	switch o := o.(type) {
	case *admissionv1.MutatingWebhookConfiguration:
		for i := range o.Webhooks {
			all = append(all, &o.Webhooks[i].ClientConfig)
		}
	case *admissionv1.ValidatingWebhookConfiguration:
		for i := range o.Webhooks {
			all = append(all, &o.Webhooks[i].ClientConfig)
		}
	}
	return all
}
