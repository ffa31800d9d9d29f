//go:build integration

package certificate

import (
	"context"
	"crypto/x509"
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	clocktesting "k8s.io/utils/clock/testing"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// replicas are keepers on one API server, beside an ACM whose files lag two minutes behind its Secret.
type replicas struct {
	*testing.T
	c        client.Client
	at       *clocktesting.FakeClock
	keepers  []*Keeper
	acmFiles []*corev1.Secret
}

// settledReplicas are two that have run for a while.
func settledReplicas(t *testing.T) *replicas {
	t.Helper()
	_, c := installed(t)
	r := &replicas{T: t, c: c, at: clocktesting.NewFakeClock(start)}
	r.keepers = []*Keeper{r.newKeeper(), r.newKeeper()}
	for range 3 {
		r.at.Step(phaseLength)
		for _, k := range r.keepers {
			require.NoError(t, k.Keep(t.Context()))
		}
	}
	r.acmFiles = slices.Repeat([]*corev1.Secret{r.acmSecret()}, 2)
	return r
}

func (r *replicas) newKeeper() *Keeper {
	k := keeper(r.c, r.at)
	k.ACM = ACM{Secret: nameACM, Hosts: []string{acmHost}}
	return k
}

func (r *replicas) acmSecret() *corev1.Secret {
	s := &corev1.Secret{}
	require.NoError(r, r.c.Get(r.Context(), client.ObjectKey{Namespace: home, Name: nameACM}, s))
	return s
}

func (r *replicas) replaceSecret(content map[string][]byte) {
	s := secret(r.T, r.c)
	s.Data = content
	require.NoError(r, r.c.Update(r.Context(), s))
}

// callWebhook is the handshake of an API server that has these bundles.
func (r *replicas) callWebhook(k *Keeper, bundles []string) {
	r.Helper()
	pair, err := k.Certificate(nil)
	require.NoError(r, err)
	for _, bundle := range bundles {
		roots := x509.NewCertPool()
		roots.AppendCertsFromPEM([]byte(bundle))
		require.NoError(r, verify(pair.Leaf, roots, "127.0.0.1", x509.ExtKeyUsageServerAuth, r.at.Now()), "after %s", r.at.Since(start))
	}
}

// callACM is a handshake with an ACM that has these files.
func (r *replicas) callACM(k *Keeper, files *corev1.Secret) {
	r.Helper()
	operator, err := k.ToACM()
	require.NoError(r, err)
	leaf, roots := opened(r.T, files)
	require.NoError(r, verify(leaf, operator.RootCAs, acmHost, x509.ExtKeyUsageServerAuth, r.at.Now()))
	require.NoError(r, verify(operator.Certificates[0].Leaf, roots, "", x509.ExtKeyUsageClientAuth, r.at.Now()))
}

// rotate runs the keepers for a quarter of an hour, and tries every handshake after each step of each.
func (r *replicas) rotate() {
	r.Helper()
	first := tokens(r.T, r.c)[0]
	for range 15 {
		r.at.Step(checkInterval)
		lagging, shown := trusted(r.T, r.c), tokens(r.T, r.c)
		for _, acting := range r.keepers {
			require.NoError(r, acting.Keep(r.Context()))
			bundles, files := trusted(r.T, r.c), r.acmSecret()
			shown = append(shown, tokens(r.T, r.c)...)
			for _, k := range r.keepers {
				for _, token := range shown {
					require.True(r, k.Knows(token))
				}
				r.callWebhook(k, slices.Concat(lagging, bundles))
				r.callACM(k, r.acmFiles[0])
				r.callACM(k, files)
			}
		}
		r.acmFiles = append(r.acmFiles[1:], r.acmSecret())
	}
	ca := secret(r.T, r.c).Data[KeyTrusted]
	require.Equal(r, slices.Repeat([]string{string(ca)}, len(trusted(r.T, r.c))), trusted(r.T, r.c), "the old CA is revoked")
	require.Equal(r, ca, r.acmSecret().Data[KeyTrusted])
	for _, k := range r.keepers {
		require.False(r, k.Knows(first), "the old token is revoked")
	}
}

// noConfigurations fails every write of something other than a Secret.
type noConfigurations struct{ client.Writer }

func (w noConfigurations) Update(ctx context.Context, o client.Object, opts ...client.UpdateOption) error {
	if _, ok := o.(*corev1.Secret); !ok {
		return errors.New("etcd is slow")
	}
	return w.Writer.Update(ctx, o, opts...)
}

// afterSecret calls a function once, after a Secret was read.
type afterSecret struct {
	client.Reader
	call func()
}

func (a *afterSecret) Get(ctx context.Context, key client.ObjectKey, o client.Object, opts ...client.GetOption) error {
	err := a.Reader.Get(ctx, key, o, opts...)
	if _, ok := o.(*corev1.Secret); ok && a.call != nil {
		a.call()
		a.call = nil
	}
	return err
}

func TestRotation(t *testing.T) {
	t.Run("emptied Secret", func(t *testing.T) {
		r := settledReplicas(t)
		r.replaceSecret(nil)
		r.rotate()
	})
	t.Run("Secret replaced twice", func(t *testing.T) {
		r := settledReplicas(t)
		r.replaceSecret(nil)
		require.NoError(t, r.keepers[0].Keep(t.Context()))
		r.replaceSecret(renewed(t, nil, start.Add(-10*day), "127.0.0.1"))
		r.rotate()
	})
	t.Run("Secret and configurations emptied", func(t *testing.T) {
		r := settledReplicas(t)
		empty(t, r.c)
		require.NoError(t, r.keepers[0].Keep(t.Context()))
		r.rotate()
	})
	t.Run("new replica finds the Secret empty", func(t *testing.T) {
		r := settledReplicas(t)
		r.replaceSecret(nil)
		fresh := r.newKeeper()
		require.NoError(t, fresh.Keep(t.Context()))
		for _, k := range append(r.keepers, fresh) {
			r.callWebhook(k, trusted(t, r.c))
			r.callACM(k, r.acmSecret())
		}
	})
	t.Run("replica with an outdated Secret", func(t *testing.T) {
		r := settledReplicas(t)
		fresh := r.newKeeper()
		r.keepers[0].Live = &afterSecret{r.c, func() {
			r.replaceSecret(nil)
			require.NoError(t, fresh.Keep(t.Context()))
		}}
		require.NoError(t, r.keepers[0].Keep(t.Context()))
		r.callWebhook(fresh, trusted(t, r.c))
	})
	t.Run("configurations cannot be written", func(t *testing.T) {
		r := settledReplicas(t)
		r.replaceSecret(nil)
		old, fresh := r.keepers[0], r.newKeeper()
		old.Writer, fresh.Writer = noConfigurations{r.c}, noConfigurations{r.c}
		for range 3 {
			r.at.Step(time.Hour)
			require.ErrorContains(t, old.Keep(t.Context()), "etcd is slow")
			require.ErrorContains(t, fresh.Keep(t.Context()), "etcd is slow")
			r.callWebhook(old, trusted(t, r.c))
			require.Error(t, fresh.Ready(nil))
		}
		old.Writer = r.c
		r.rotate()
	})
}
