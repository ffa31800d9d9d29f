package console

import (
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"k8s.io/utils/clock"

	"assent.dev/assent/acm/internal/serving/server/servertest"
)

const ledger = "namespace=shop&name=ledger"

// served is an ACM with its console.
type served struct {
	*servertest.ACM
	t       *testing.T
	console *Console
	web     *httptest.Server
}

func serve(t *testing.T, o servertest.Options) *served {
	t.Helper()
	s := &served{ACM: servertest.Start(t, o), t: t}
	s.console = New(Options{Server: s.Server, Bundles: s.Bundles, Gate: s.Gate, Candidate: s.Candidate, Peers: o.Peers, Clock: clock.RealClock{}})
	s.web = httptest.NewServer(s.console.Handler())
	t.Cleanup(func() {
		s.web.CloseClientConnections()
		s.web.Close()
	})
	return s
}

// stuck makes ledger-1 wait, because ledger-2 is unhealthy.
func (s *served) stuck() {
	s.Publish("ledger", servertest.Cluster{Pods: 3, Unhealthy: []int{2}, Updated: []int{2}, Raw: map[string]any{"token": "hunter2", "backup": "done"}})
	s.Update("ledger", 3, 0, 1)
}

// call sends a request with headers, given as name and value in turn.
func (s *served) call(method, path, body string, headers ...string) (int, string) {
	s.t.Helper()
	r, err := http.NewRequestWithContext(s.t.Context(), method, s.web.URL+path, strings.NewReader(body))
	require.NoError(s.t, err)
	for i := 0; i < len(headers); i += 2 {
		r.Header.Set(headers[i], headers[i+1])
	}
	r.Host = r.Header.Get("Host")
	answer, err := s.web.Client().Do(r)
	require.NoError(s.t, err)
	defer answer.Body.Close()
	text, err := io.ReadAll(answer.Body)
	require.NoError(s.t, err)
	return answer.StatusCode, string(text)
}

func decoded[T any](s *served, method, path, body string) (out T) {
	s.t.Helper()
	code, text := s.call(method, path, body)
	require.Equal(s.t, http.StatusOK, code, text)
	require.NoError(s.t, json.Unmarshal([]byte(text), &out))
	return out
}
