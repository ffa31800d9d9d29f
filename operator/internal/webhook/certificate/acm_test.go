//go:build integration

package certificate

import (
	"crypto/x509"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clocktesting "k8s.io/utils/clock/testing"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

const acmHost = "assent-acm.assent-system.svc"

func keeperForACM(t *testing.T, at *clocktesting.FakeClock) (*Keeper, func(name string) *corev1.Secret) {
	t.Helper()
	_, c := installed(t)
	read := func(name string) *corev1.Secret {
		s := &corev1.Secret{}
		require.NoError(t, c.Get(t.Context(), client.ObjectKey{Namespace: home, Name: name}, s))
		return s
	}
	k := keeper(c, at)
	k.ACM = ACM{Secret: "assent-acm", Hosts: []string{acmHost}, AskSecret: "assent-ask"}
	return k, read
}

func verify(leaf *x509.Certificate, roots *x509.CertPool, host string, use x509.ExtKeyUsage, now time.Time) error {
	_, err := leaf.Verify(x509.VerifyOptions{Roots: roots, DNSName: host, KeyUsages: []x509.ExtKeyUsage{use}, CurrentTime: now})
	return err
}

func opened(t *testing.T, s *corev1.Secret) (*x509.Certificate, *x509.CertPool) {
	t.Helper()
	pair, err := Serving(s.Data)
	require.NoError(t, err)
	roots := x509.NewCertPool()
	require.True(t, roots.AppendCertsFromPEM(s.Data[KeyTrusted]))
	return pair.Leaf, roots
}

// The kubelet hands a changed Secret on a minute or two late, so the ACM's last files must still do, too.
func TestOperatorAndACMTrustEachOtherThroughTheRenewalOfEverything(t *testing.T) {
	at := clocktesting.NewFakeClock(start)
	k, read := keeperForACM(t, at)
	require.NoError(t, k.Keep(t.Context()))
	first, before := read("assent-acm"), read("assent-acm")
	for range 11 * 365 / 25 {
		at.Step(25 * day)
		require.NoError(t, k.Keep(t.Context()))
		operator, err := k.ToACM()
		require.NoError(t, err)
		now := read("assent-acm")
		leaf, roots := opened(t, now)
		late, _ := opened(t, before)
		require.NoError(t, verify(leaf, operator.RootCAs, acmHost, x509.ExtKeyUsageServerAuth, at.Now()))
		require.NoError(t, verify(late, operator.RootCAs, acmHost, x509.ExtKeyUsageServerAuth, at.Now()))
		require.NoError(t, verify(operator.Certificates[0].Leaf, roots, "", x509.ExtKeyUsageClientAuth, at.Now()))
		require.NoError(t, verify(leaf, roots, "", x509.ExtKeyUsageClientAuth, at.Now()), "a replica asks another")
		before = now
	}
	require.NotEqual(t, first.Data[KeyTrusted], before.Data[KeyTrusted], "the CA was renewed on the way")
}

func TestNobodyElseCanSignOrAnswerAsTheACM(t *testing.T) {
	at := clocktesting.NewFakeClock(start)
	k, read := keeperForACM(t, at)
	_, err := k.ToACM()
	require.ErrorContains(t, err, "no certificate yet")
	require.NoError(t, k.Keep(t.Context()))
	for _, name := range []string{"assent-acm", "assent-ask"} {
		require.Equal(t, []string{KeyTrusted, keyServing, keyServingKey}, slices.Sorted(maps.Keys(read(name).Data)), name)
	}
	ask, roots := opened(t, read("assent-ask"))
	require.NoError(t, verify(ask, roots, "", x509.ExtKeyUsageClientAuth, at.Now()))
	require.Error(t, verify(ask, roots, "", x509.ExtKeyUsageServerAuth, at.Now()))
	webhooks, _ := opened(t, read(Configuration))
	require.Error(t, verify(webhooks, roots, "", x509.ExtKeyUsageClientAuth, at.Now()))

	versions := func() []string {
		return []string{read("assent-acm").ResourceVersion, read("assent-ask").ResourceVersion}
	}
	written := versions()
	other := &Keeper{Live: k.Live, Writer: k.Writer, Clock: at, Random: k.Random, Namespace: home, Name: k.Name, Names: k.Names, ACM: k.ACM}
	require.NoError(t, other.Keep(t.Context()))
	require.Equal(t, written, versions(), "a second replica writes nothing")
}

func TestAMissingSecretOfTheACMIsNamedAndTheWebhooksWork(t *testing.T) {
	k, _ := keeperForACM(t, clocktesting.NewFakeClock(start))
	require.NoError(t, k.Writer.Delete(t.Context(), &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: home, Name: "assent-acm"}}))
	require.ErrorContains(t, k.Keep(t.Context()), "Secret assent-system/assent-acm, which comes with the operator's manifests")
	require.NoError(t, k.Ready(nil))
}
