package certificate

import (
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net/http"
	"sync/atomic"
	"time"

	"github.com/go-logr/logr"
	admissionv1 "k8s.io/api/admissionregistration/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/utils/clock"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// Configuration is the name of the two webhook configurations, and of the Secret and the Service in the operator's own namespace, unless
// whoever installs them gives them another one.
const Configuration = "assent-operator-webhook"

// every is how often the Secret and the configurations are looked at: what somebody removed is back within it.
const every = time.Minute

// firstRetry follows a failure, and doubles up to every. kubectl applies the webhook configurations last, so the operator
// may start before they exist; until they have its CA, the API server skips the webhooks.
const firstRetry = time.Second

// +kubebuilder:rbac:groups="",resources=secrets,resourceNames=assent-operator-webhook,verbs=get;update,namespace=assent-system
// +kubebuilder:rbac:groups=admissionregistration.k8s.io,resources=mutatingwebhookconfigurations;validatingwebhookconfigurations,resourceNames=assent-operator-webhook,verbs=get;update

// Keeper renews the certificate, serves it and makes the API server trust it, in every replica. Of two that renew at once,
// one write wins and both use it.
type Keeper struct {
	// Live reads past the caches: the account may not list Secrets.
	Live   client.Reader
	Writer client.Writer
	Clock  clock.WithTicker
	Random io.Reader
	Log    logr.Logger
	// Namespace of the Secret.
	Namespace string
	// Name of the Secret and of the two webhook configurations.
	Name string
	// Names under which the API server reaches the webhooks: DNS names or IP addresses.
	Names []string
	// NoWebhooks leaves the two configurations alone.
	NoWebhooks bool
	ACM        ACM

	serving atomic.Pointer[tls.Certificate]
	// own is the operator's certificate as a client, in the form of a Secret's content.
	own atomic.Pointer[map[string][]byte]
	// told is the last thing that was logged, so that each is once.
	told string
}

// NeedLeaderElection is false: every replica serves.
func (k *Keeper) NeedLeaderElection() bool { return false }

// Start keeps everything current until ctx ends. What fails is tried again; the certificate in use stays in use.
func (k *Keeper) Start(ctx context.Context) error {
	ticker := k.Clock.NewTicker(every)
	defer ticker.Stop()
	for pause := firstRetry; ; {
		err := k.Keep(ctx)
		if ctx.Err() == nil {
			k.tell(err)
		}
		var retry <-chan time.Time
		if err == nil {
			pause = firstRetry
		} else if pause < every {
			retry, pause = k.Clock.After(pause), 2*pause
		}
		select {
		case <-ctx.Done():
			return nil
		case <-ticker.C():
		case <-retry:
		}
	}
}

func (k *Keeper) tell(err error) {
	if err == nil {
		k.told = ""
		return
	}
	if text := err.Error(); text != k.told {
		k.told = text
		k.Log.Error(err, "certificates are not kept. Without the webhooks', sets are checked after they are written, and evictions are refused by disruption budgets only. Without the ACM's, steps wait")
	}
}

// Keep brings Secrets, certificates and configurations up to date once.
func (k *Keeper) Keep(ctx context.Context) error {
	content, err := k.content(ctx, k.Name, func(have map[string][]byte) (map[string][]byte, error) {
		return Renew(have, k.Names, k.Clock.Now(), k.Random)
	})
	if err != nil {
		return err
	}
	forACM := k.keepForACM(ctx, content)
	if k.NoWebhooks {
		return forACM
	}
	pair, err := Serving(content)
	if err != nil {
		return errors.Join(forACM, err)
	}
	if old := k.serving.Swap(pair); old == nil || !bytes.Equal(old.Certificate[0], pair.Certificate[0]) {
		k.Log.Info("serving webhooks under a new certificate", "names", k.Names, "until", pair.Leaf.NotAfter)
	}
	return errors.Join(
		forACM,
		k.trust(ctx, &admissionv1.MutatingWebhookConfiguration{}, content[KeyTrusted]),
		k.trust(ctx, &admissionv1.ValidatingWebhookConfiguration{}, content[KeyTrusted]),
	)
}

// renewal gives a Secret's next content, or nil when it stays.
type renewal func(have map[string][]byte) (map[string][]byte, error)

// content of a Secret, renewed when it is time.
func (k *Keeper) content(ctx context.Context, name string, renew renewal) (map[string][]byte, error) {
	for {
		s := &corev1.Secret{}
		if err := k.Live.Get(ctx, types.NamespacedName{Namespace: k.Namespace, Name: name}, s); err != nil {
			return nil, fmt.Errorf("reading Secret %s/%s, which comes with the operator's manifests: %w", k.Namespace, name, err)
		}
		next, err := renew(s.Data)
		if err != nil {
			return nil, err
		}
		if next == nil {
			return s.Data, nil
		}
		s.Data = next
		err = k.Writer.Update(ctx, s)
		if err == nil {
			return next, nil
		}
		// Another replica was first: what it wrote is read and used.
		if !apierrors.IsConflict(err) {
			return nil, fmt.Errorf("writing Secret %s/%s: %w", k.Namespace, name, err)
		}
	}
}

// trust writes the authorities into a webhook configuration.
func (k *Keeper) trust(ctx context.Context, o client.Object, authorities []byte) error {
	err := k.Live.Get(ctx, types.NamespacedName{Name: k.Name}, o)
	if apierrors.IsForbidden(err) {
		return fmt.Errorf("this account has no right to %T %s, as it should be for one namespace: unless it is there, a cluster administrator copies %s of Secret %s/%s into it",
			o, k.Name, KeyTrusted, k.Namespace, k.Name)
	}
	if err != nil {
		return fmt.Errorf("reading %T %s: %w", o, k.Name, err)
	}
	changed := false
	for _, c := range clientConfigs(o) {
		if !bytes.Equal(c.CABundle, authorities) {
			c.CABundle, changed = authorities, true
		}
	}
	if !changed {
		return nil
	}
	// In a conflict the other replica wrote the same, or somebody else something that the next look will see.
	if err := k.Writer.Update(ctx, o); err != nil && !apierrors.IsConflict(err) {
		return fmt.Errorf("writing the authority into %T %s: %w", o, k.Name, err)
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

// Certificate is for tls.Config.GetCertificate.
func (k *Keeper) Certificate(*tls.ClientHelloInfo) (*tls.Certificate, error) {
	if pair := k.serving.Load(); pair != nil {
		return pair, nil
	}
	return nil, errors.New("there is no certificate yet")
}

// Ready is a check for /readyz: a replica without a certificate cannot answer.
func (k *Keeper) Ready(*http.Request) error {
	_, err := k.Certificate(nil)
	return err
}
