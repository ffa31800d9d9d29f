//go:build integration

package certificate

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/go-logr/logr"
	"github.com/go-logr/logr/funcr"
	"github.com/stretchr/testify/require"
	admissionv1 "k8s.io/api/admissionregistration/v1"
	corev1 "k8s.io/api/core/v1"
	clocktesting "k8s.io/utils/clock/testing"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"assent.dev/assent/test/harness/controlplane"
	"assent.dev/assent/test/harness/install"
	"assent.dev/assent/test/harness/wait"
	"assent.dev/assent/test/harness/wrap/live"
)

func TestMain(m *testing.M) { controlplane.Main(m) }

const home = "assent-system"

// webhooks is how many config/webhook has.
const webhooks = 11

// installed is an API server with an empty Secret and configurations without a CA, as they are first applied.
func installed(t *testing.T) (*controlplane.ControlPlane, client.Client) {
	t.Helper()
	cp, c := live.Cluster(t)
	dir, err := live.Config("overlays/out-of-cluster")
	require.NoError(t, err)
	require.NoError(t, install.Apply(t.Context(), cp.Config(), dir))
	empty(t, c)
	return cp, c
}

func empty(t *testing.T, c client.Client) {
	t.Helper()
	s := secret(t, c)
	s.Data = nil
	require.NoError(t, c.Update(t.Context(), s))
	for _, o := range configurations(t, c) {
		for _, config := range hooksOf(o) {
			config.CABundle = nil
		}
		require.NoError(t, c.Update(t.Context(), o))
	}
}

func configurations(t *testing.T, c client.Client) []client.Object {
	t.Helper()
	all := []client.Object{&admissionv1.MutatingWebhookConfiguration{}, &admissionv1.ValidatingWebhookConfiguration{}}
	for _, o := range all {
		require.NoError(t, c.Get(t.Context(), client.ObjectKey{Name: Configuration}, o))
	}
	return all
}

func secret(t *testing.T, c client.Client) *corev1.Secret {
	t.Helper()
	s := &corev1.Secret{}
	require.NoError(t, c.Get(t.Context(), client.ObjectKey{Namespace: home, Name: Configuration}, s))
	return s
}

// trusted are the CAs that the API server has for each webhook.
func trusted(t *testing.T, c client.Client) []string {
	t.Helper()
	var all []string
	for _, o := range configurations(t, c) {
		for _, config := range hooksOf(o) {
			all = append(all, string(config.CABundle))
		}
	}
	return all
}

func keeper(c client.Client, at *clocktesting.FakeClock) *Keeper {
	return &Keeper{
		Live: c, Writer: c, Clock: at, Random: rand.Reader, Log: logr.Discard(), Namespace: home, Name: Configuration, Names: []string{"127.0.0.1"},
	}
}

func shown(t *testing.T, k *Keeper) []byte {
	t.Helper()
	pair, err := k.Certificate(nil)
	require.NoError(t, err)
	return pair.Certificate[0]
}

func TestTwoReplicasThatStartAtOnceShowOneCertificateThatTheAPIServerTrusts(t *testing.T) {
	_, c := installed(t)
	at := clocktesting.NewFakeClock(start)
	one, two := keeper(c, at), keeper(c, at)
	require.ErrorContains(t, one.Ready(nil), "there is no certificate yet")
	var both sync.WaitGroup
	errs := make([]error, 2)
	for i, k := range []*Keeper{one, two} {
		both.Go(func() { errs[i] = k.Keep(t.Context()) })
	}
	both.Wait()
	require.NoError(t, errors.Join(errs...))
	require.NoError(t, one.Ready(nil))
	require.Equal(t, shown(t, one), shown(t, two))
	ca := string(secret(t, c).Data[KeyTrusted])
	require.Equal(t, slices.Repeat([]string{ca}, webhooks), trusted(t, c))

	version := secret(t, c).ResourceVersion
	require.NoError(t, one.Keep(t.Context()))
	require.Equal(t, version, secret(t, c).ResourceVersion, "nothing is written without need")
}

func TestWhatSomebodyTakesAwayIsBackWithinAMinute(t *testing.T) {
	_, c := installed(t)
	at := clocktesting.NewFakeClock(start)
	k := keeper(c, at)
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan error, 1)
	go func() { ended <- k.Start(ctx) }()
	full := func() bool {
		ca := string(secret(t, c).Data[KeyTrusted])
		return ca != "" && slices.Equal(trusted(t, c), slices.Repeat([]string{ca}, webhooks))
	}
	wait.For(t, "the CA in every webhook", full)
	wait.For(t, "the keeper's pause", at.HasWaiters)

	empty(t, c)
	at.Step(checkInterval)
	wait.For(t, "the CA to be back", func() bool {
		ca := string(secret(t, c).Data[KeyTrusted])
		return ca != "" && !slices.ContainsFunc(trusted(t, c), func(bundle string) bool { return !strings.HasPrefix(bundle, ca) })
	})
	wait.For(t, "the old CA to go", func() bool { at.Step(checkInterval); return full() })

	old, cas := shown(t, k), trusted(t, c)
	at.Step(61 * day)
	wait.For(t, "the renewal of what runs out", func() bool { return !bytes.Equal(old, shown(t, k)) })
	require.Equal(t, cas, trusted(t, c))
	cancel()
	require.NoError(t, <-ended)
}

func TestKeeperRetriesSoonWhenItStartsBeforeTheConfigurations(t *testing.T) {
	_, c := installed(t)
	late := configurations(t, c)[1]
	require.NoError(t, c.Delete(t.Context(), late))
	at := clocktesting.NewFakeClock(start)
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan error, 1)
	go func() { ended <- keeper(c, at).Start(ctx) }()
	wait.For(t, "a retry beside the ticker", func() bool { return at.Waiters() == 2 })

	late.SetResourceVersion("")
	require.NoError(t, c.Create(t.Context(), late))
	at.Step(time.Second)
	wait.For(t, "the CA in every webhook", func() bool { return !slices.Contains(trusted(t, c), "") })
	cancel()
	require.NoError(t, <-ended)
}

func TestWithoutARightToTheConfigurationsItServesAndComplainsOnce(t *testing.T) {
	cp, c := installed(t)
	config, err := cp.ServiceAccountConfig(t.Context(), home, "assent-acm")
	require.NoError(t, err)
	foreign, err := client.New(config, client.Options{Scheme: c.Scheme()})
	require.NoError(t, err)
	k := keeper(c, clocktesting.NewFakeClock(start))
	k.Live = split{c, foreign}
	var lines []string
	k.Log = funcr.New(func(_, args string) { lines = append(lines, args) }, funcr.Options{})
	for range 2 {
		k.logNewError(k.Keep(t.Context()))
	}
	require.NoError(t, k.Ready(nil))
	require.Equal(t, make([]string, webhooks), trusted(t, c))
	require.Len(t, lines, 2, "a new certificate, and one complaint")
	require.Contains(t, lines[1], "is forbidden")
}

// split reads Secrets as one account and all else as another.
type split struct{ secrets, others client.Reader }

func (s split) Get(ctx context.Context, key client.ObjectKey, o client.Object, opts ...client.GetOption) error {
	if _, ok := o.(*corev1.Secret); ok {
		return s.secrets.Get(ctx, key, o, opts...)
	}
	return s.others.Get(ctx, key, o, opts...)
}

func (s split) List(ctx context.Context, list client.ObjectList, opts ...client.ListOption) error {
	return s.others.List(ctx, list, opts...)
}
