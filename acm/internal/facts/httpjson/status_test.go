package httpjson

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"testing"

	"github.com/stretchr/testify/require"

	"assent.dev/assent/acm/internal/model/facts"
)

// answering is the address of a server that says the same to everybody.
func answering(t *testing.T, status int, body string) string {
	t.Helper()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(status)
		_, _ = fmt.Fprint(w, body)
	}))
	t.Cleanup(server.Close)
	return server.URL
}

// podAt is what Kubernetes tells of a pod that listens there.
func podAt(t *testing.T, address string) *facts.Pod {
	t.Helper()
	at, err := url.Parse(address)
	require.NoError(t, err)
	return &facts.Pod{Set: "db", Phase: "Running", IP: at.Hostname(), Since: 1, Annotations: map[string]string{portAnnotation: at.Port()}}
}

func TestTheSettingsSayWhatAnotherStatusMeans(t *testing.T) {
	const none = `if test("^No under replicated") then {ledgers: 0} else error("404: " + .) end`
	status := map[string]any{"404": none, "503": "."}
	for _, c := range []struct {
		code    int
		body    string
		ledgers any
		unknown string
	}{
		{200, `{"ledgers": 3}`, 3.0, ""},
		{404, "No under replicated ledgers found", 0.0, ""},
		{404, "Not found: /api/v1", nil, "404: Not found: /api/v1"},
		{503, `{"ledgers": 9}`, 9.0, ""},
		{500, `{"ledgers": 0}`, nil, "answers 500 Internal Server Error"},
	} {
		address := answering(t, c.code, c.body)
		for _, settings := range []map[string]any{
			{"cluster": map[string]any{"url": address, "status": status, "raw": "{ledgers}"}},
			{"pod": map[string]any{"path": "/", "status": status, "member": "{lag: .ledgers}"}},
		} {
			collector := Kind("")(db, settings)
			defer collector.Close()
			f := collected(t, collector, facts.NewStore(nil).Apply(facts.Changes{Pods: map[string]*facts.Pod{"db-0": podAt(t, address)}}), 1)
			if settings["pod"] != nil {
				m := f.Members["db-0"]
				require.Equal(t, c.ledgers == nil, m.Lag == nil)
				require.Contains(t, m.Unknown["healthy"], c.unknown)
				continue
			}
			raw := f.Raw.(map[string]any)
			require.Equal(t, c.ledgers, raw["ledgers"])
			if c.unknown != "" {
				require.Contains(t, raw["unknown"].(map[string]any)["cluster"], c.unknown)
			}
		}
	}
}
