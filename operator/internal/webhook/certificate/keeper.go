package certificate

import (
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"github.com/go-logr/logr"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/utils/clock"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// Configuration is the name of the two webhook configurations, and of the Secret and the Service in the operator's own namespace, unless
// whoever installs them gives them another one.
const Configuration = "assent-operator-webhook"

// every is how often the Secret and the configurations are checked: what somebody removed is back within it.
const every = time.Minute

// firstRetry follows a failure, and doubles up to every. kubectl applies the webhook configurations last, so the operator
// may start before they exist; until they have its CA, the API server cannot call the webhooks.
const firstRetry = time.Second

// doubtPause is the least time between two checks that callers without the token cause.
const doubtPause = 5 * time.Second

// +kubebuilder:rbac:groups="",resources=secrets,resourceNames=assent-operator-webhook,verbs=get;update,namespace=assent-system

// Keeper renews the certificate, serves it, makes the API server trust it and gives the API server its token, in every replica.
// Of two that renew at once, one write wins and both use it.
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
	own      atomic.Pointer[map[string][]byte]
	rotation rotation
	// tokens are those that the API server may show. doubted has a value after a call with another.
	tokens  atomic.Pointer[[]string]
	doubted struct {
		sync.Once
		calls chan struct{}
	}
	// told is the last thing that was logged, so that each is once.
	told string
}

// NeedLeaderElection is false: every replica serves.
func (k *Keeper) NeedLeaderElection() bool { return false }

// Start keeps everything current until ctx ends. What fails is tried again; the certificate in use stays in use.
func (k *Keeper) Start(ctx context.Context) error {
	ticker := k.Clock.NewTicker(every)
	defer ticker.Stop()
	var calm <-chan time.Time // while it runs, doubts wait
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
		if calm = k.await(ctx, ticker.C(), retry, calm); ctx.Err() != nil {
			return nil
		}
	}
}

// await returns when the next check is due, with the timer for which doubts then have to wait.
func (k *Keeper) await(ctx context.Context, tick, retry, calm <-chan time.Time) <-chan time.Time {
	for {
		doubts := k.doubts()
		if calm != nil {
			doubts = nil
		}
		select {
		case <-calm:
			calm = nil
			continue
		case <-doubts:
			return k.Clock.After(doubtPause)
		case <-ctx.Done():
		case <-tick:
		case <-retry:
		}
		return calm
	}
}

func (k *Keeper) tell(err error) {
	if err == nil {
		k.told = ""
		return
	}
	if text := err.Error(); text != k.told {
		k.told = text
		k.Log.Error(err, "certificates are not kept. Without the webhooks', sets are checked after they are written, and evictions get no answer. Without the ACM's, steps wait")
	}
}

// Keep brings Secrets, certificates and configurations up to date once.
func (k *Keeper) Keep(ctx context.Context) error {
	for {
		if err := k.keep(ctx); !apierrors.IsConflict(err) {
			return err
		}
	}
}

func (k *Keeper) keep(ctx context.Context) error {
	// The configurations are read before the Secret. Otherwise a CA that another replica adds in between would look outdated.
	configurations, absent, untrusted := k.readConfigurations(ctx)
	content, err := k.content(ctx, k.Name, withToken(func(have map[string][]byte) (map[string][]byte, error) {
		return Renew(have, k.Names, k.Clock.Now(), k.Random)
	}, k.Random))
	if err != nil {
		return err
	}
	k.rotation.observe(content[KeyTrusted], k.Clock.Now())
	k.accept(string(content[KeyToken]), configurations)
	for _, o := range configurations {
		untrusted = errors.Join(untrusted, k.trust(ctx, o, string(content[KeyToken])))
	}
	forACM := k.keepForACM(ctx, content)
	if untrusted == nil && client.IgnoreNotFound(forACM) == nil {
		k.rotation.published(k.Clock.Now())
	}
	return errors.Join(untrusted, errors.Join(absent...), forACM, k.serve(content, untrusted == nil))
}

// serve switches to the Secret's certificate once the API servers have had time to learn its CA. A replica that has none, or
// one that is about to expire, only waits until the CA is written.
func (k *Keeper) serve(content map[string][]byte, written bool) error {
	old := k.serving.Load()
	usable := old != nil && k.Clock.Now().Add(phaseLength).Before(old.Leaf.NotAfter)
	if k.NoWebhooks || k.rotation.phase == announcing && (usable || !written) {
		return nil
	}
	pair, err := Serving(content)
	if err != nil {
		return err
	}
	if k.serving.Store(pair); old == nil || !bytes.Equal(old.Certificate[0], pair.Certificate[0]) {
		k.Log.Info("serving webhooks under a new certificate", "names", k.Names, "until", pair.Leaf.NotAfter)
	}
	return nil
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
