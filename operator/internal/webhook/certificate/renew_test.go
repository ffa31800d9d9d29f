package certificate

import (
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"maps"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

var start = time.Date(2026, 1, 5, 12, 0, 0, 0, time.UTC)

const name = "assent-operator-webhook.assent-system.svc"

const day = 24 * time.Hour

// renewed is the content after one step that has to be taken.
func renewed(t *testing.T, have map[string][]byte, now time.Time, names ...string) map[string][]byte {
	t.Helper()
	next, err := Renew(have, append([]string{name}, names...), now, rand.Reader)
	require.NoError(t, err)
	require.NotNil(t, next)
	return next
}

// trusts checks the serving certificate as the API server does, with the CAs that it was given.
func trusts(t *testing.T, cas []byte, content map[string][]byte, now time.Time, names ...string) {
	t.Helper()
	pair, err := Serving(content)
	require.NoError(t, err)
	roots := x509.NewCertPool()
	require.True(t, roots.AppendCertsFromPEM(cas))
	for _, n := range append([]string{name}, names...) {
		_, err = pair.Leaf.Verify(x509.VerifyOptions{DNSName: n, Roots: roots, CurrentTime: now})
		require.NoError(t, err)
	}
}

func TestAnEmptySecretIsFilledAndThenLeftAlone(t *testing.T) {
	content := renewed(t, nil, start, "127.0.0.1")
	trusts(t, content[KeyTrusted], content, start, "127.0.0.1")
	trusts(t, content[KeyTrusted], content, start.Add(-time.Minute))
	for _, later := range []time.Duration{0, 59 * day} {
		next, err := Renew(content, []string{name, "127.0.0.1"}, start.Add(later), rand.Reader)
		require.NoError(t, err)
		require.Nil(t, next)
	}
}

func TestTheServingCertificateIsRenewedUnderTheSameCA(t *testing.T) {
	old := renewed(t, nil, start)
	next := renewed(t, old, start.Add(61*day))
	require.Equal(t, old[KeyTrusted], next[KeyTrusted], "nobody has to be told")
	require.NotEqual(t, old[keyServing], next[keyServing])
	trusts(t, old[KeyTrusted], next, start.Add(150*day))

	other := renewed(t, old, start, "10.0.0.1")
	trusts(t, old[KeyTrusted], other, start, "10.0.0.1")
}

// Whoever still trusts only the old CA, or only serves the old certificate, is never cut off.
func TestANewCAIsAnnouncedBeforeItSigns(t *testing.T) {
	first := renewed(t, nil, start)
	end := start.Add(caValidity - caRenewBefore)
	old := renewed(t, first, end.Add(-day))
	require.Equal(t, first[KeyTrusted], old[KeyTrusted])

	next := renewed(t, old, end.Add(time.Hour))
	require.Len(t, parseUnexpired(next[KeyTrusted], end), 2)
	require.Equal(t, old[keyServing], next[keyServing])
	trusts(t, next[KeyTrusted], old, end)
	same, err := Renew(next, []string{name}, end.Add(2*time.Hour), rand.Reader)
	require.NoError(t, err)
	require.Nil(t, same)

	later := end.Add(61 * day)
	signed := renewed(t, next, later)
	trusts(t, next[KeyTrusted], signed, later)
	require.Equal(t, next[KeyTrusted], signed[KeyTrusted])
	require.Len(t, parseUnexpired(signed[KeyTrusted], end.Add(2*caRenewBefore)), 1, "the old one ends by itself")
}

func TestWhatCannotBeReadIsRecreated(t *testing.T) {
	whole := renewed(t, nil, start)
	for _, key := range []string{KeyTrusted, keyCAKey, keyServing, keyServingKey} {
		for _, text := range []string{"", "no PEM", string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: []byte("none")}))} {
			broken := maps.Clone(whole)
			broken[key] = []byte(text)
			next := renewed(t, broken, start)
			trusts(t, next[KeyTrusted], next, start)
		}
	}
	other := renewed(t, nil, start)
	mixed := maps.Clone(whole)
	mixed[keyServing], mixed[keyServingKey] = other[keyServing], other[keyServingKey]
	trusts(t, whole[KeyTrusted], renewed(t, mixed, start), start)
}

func TestWithoutANameThereIsNoCertificate(t *testing.T) {
	_, err := Renew(nil, nil, start, rand.Reader)
	require.ErrorContains(t, err, "no name is given")
}
