package prometheus

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"assent.dev/assent/acm/internal/model/decision"
	"assent.dev/assent/acm/internal/model/facts"
	"assent.dev/assent/acm/internal/systems/common/ask"
	"assent.dev/assent/acm/internal/systems/common/collecttest"
	"assent.dev/assent/acm/internal/systems/common/web"
)

// exporterOf is a pod whose exporter has a port of its own.
func exporterOf(t *testing.T, answer http.HandlerFunc) *facts.Pod {
	t.Helper()
	server := httptest.NewServer(answer)
	t.Cleanup(server.Close)
	at, err := url.Parse(server.URL)
	require.NoError(t, err)
	return &facts.Pod{Phase: "Running", IP: at.Hostname(), Annotations: map[string]string{portAnnotation: at.Port()}}
}

func says(page string) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) { _, _ = fmt.Fprint(w, page) }
}

func scraped(t *testing.T, secrets string, settings map[string]any, pods map[string]*facts.Pod) *facts.Facts {
	t.Helper()
	settings["port"] = 1
	c := Kind(secrets)(decision.ApplicationRef{Namespace: "default", Name: "db"}, settings)
	defer c.Close()
	return collecttest.Prompt(t, func(time.Time) (*facts.Facts, error) {
		return c.Collect(t.Context(), facts.NewStore(nil).Apply(facts.Changes{Pods: pods}), time.Unix(1764547200, 0))
	})
}

func TestEachExporterTellsOfItsOwnPodAndDelaysNoOther(t *testing.T) {
	secrets := t.TempDir()
	own := filepath.Join(secrets, "default", "db")
	require.NoError(t, os.MkdirAll(own, 0o700))
	require.NoError(t, os.WriteFile(filepath.Join(own, "token"), []byte("secret"), 0o600))
	page := func(up int) http.HandlerFunc {
		return func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Path != "/db" || r.Header.Get("Authorization") != "Bearer secret" {
				w.WriteHeader(http.StatusUnauthorized)
				return
			}
			_, _ = fmt.Fprintf(w, "# HELP up Whether it is.\n# TYPE up gauge\nup{app=\"db\",zone=\"a\"} %d\nup{app=\"other\"} 1\nload 0.5\n", up)
		}
	}
	f := scraped(t, secrets, map[string]any{
		"path": "/db", "members": map[string]any{"healthy": `up{app="{application}"}`, "lag": "load"}, "raw": map[string]any{"load": "load"},
	}, map[string]*facts.Pod{
		"db-0": exporterOf(t, page(1)), "db-1": exporterOf(t, page(0)),
		"hangs": exporterOf(t, func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() }),
		"gone":  {Phase: "Failed"}, "refuses": {Phase: "Running", IP: "127.0.0.1"},
	})
	const silent, refuses = "no answer within 1s", "nothing listens at the pod's address"
	require.Equal(t, map[string]*facts.Member{
		"db-0":    {Healthy: new(true), Lag: new(0.5), Unknown: map[string]string{}},
		"db-1":    {Healthy: new(false), Lag: new(0.5), Unknown: map[string]string{}},
		"hangs":   {Unknown: map[string]string{"healthy": silent, "lag": silent}},
		"gone":    {Healthy: new(false), Unknown: map[string]string{"lag": ask.NotRun}},
		"refuses": {Unknown: map[string]string{"healthy": refuses, "lag": refuses}},
	}, f.Members)
	require.Equal(t, map[string]any{
		"db-0": map[string]any{"load": 0.5}, "db-1": map[string]any{"load": 0.5},
		"unknown": map[string]any{"hangs": map[string]any{"load": silent}, "gone": map[string]any{"load": ask.NotRun}, "refuses": map[string]any{"load": refuses}},
	}, f.Raw)
}

func TestAnOddPageLeavesTheFieldUnknownWithItsReason(t *testing.T) {
	pods, want := map[string]*facts.Pod{}, map[string]string{}
	for page, reason := range map[string]string{
		"":                                  `the exporter gives no lag_count{role="a"}`,
		"<html><a href=/metrics>here</a>\n": `the exporter gives no lag_count{role="a"}`,
		"lag_count 1\nlag_count{role=\"b\"} 1\nlag_count_all{role=\"a\"} 1\n":  `the exporter gives no lag_count{role="a"}`,
		"lag_count{role=\"a\",db=\"1\"} 1\nlag_count{db=\"2\",role=\"a\"} 1\n": `the exporter gives 2 series lag_count{role="a"}; name more of their labels`,
		"lag_count{role=\"a\"} NaN\n":                                          "the value is NaN",
		"lag_count{role=\"a\"} +Inf\n":                                         "the value is +Inf",
		"lag_count{role=\"a\"} 1 1764547100000\n":                              "the value is too old: its timestamp is 2025-11-30T23:58:20Z",
		"# more\n\nlag_count{role=\"a\" 1\n":                                   "reading /metrics: text format parsing error in line 3: ",
		"lag_count{role=\"a\"} 1":                                              "unexpected end of input stream",
		// Types that the parser does not know, and lines of others that it could not read, are no obstacle.
		"# TYPE lag histogram\nlag_count{role=\"a\"} 7\n":                    "",
		"# TYPE x stateset\nx{ 1\n\tlag_count{role=\"a\"} 7 1764547190000\n": "",
	} {
		pod := fmt.Sprintf("db-%d", len(pods))
		pods[pod], want[pod] = exporterOf(t, says(page)), reason
	}
	pods["fails"], want["fails"] = exporterOf(t, func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusInternalServerError) }), "answers 500"
	for pod, m := range scraped(t, "", map[string]any{"members": map[string]any{"lag": `lag_count{role="a"}`}}, pods).Members {
		if want[pod] == "" {
			require.Equal(t, &facts.Member{Lag: new(7.0), Unknown: map[string]string{}}, m)
			continue
		}
		require.Nil(t, m.Lag)
		require.Contains(t, m.Unknown["lag"], want[pod])
	}
}

func TestAnExporterIsAskedForSeriesAndNotForExpressions(t *testing.T) {
	for _, selector := range []string{
		"", "#", "7", "up 7", "up\n", "up{", "{}", `{a="b"}`, `up{a=b}`, `up{a!="b"}`, `up{a=~"b"}`, `up{a="b"}[1m]`, `up{a="b"} > 0`, "rate(requests_total[1m])", "sum by (pod) (up)", "up offset 1m", "a.b", `up"a"`, `{"up"}`,
	} {
		err := Check(map[string]any{"port": 1, "raw": map[string]any{"x": selector}})
		require.ErrorContains(t, err, fmt.Sprintf("raw.x: %q: an exporter is asked for one series as it is", selector))
	}
	for _, selector := range []string{"up", "a:b_total", "up{}", `up{a="b", c="\"}"}`, `up{app="{application}"}`} {
		require.NoError(t, Check(map[string]any{"port": 1, "members": map[string]any{"lag": selector}}), selector)
	}
}

func TestLists(t *testing.T) {
	lists := map[string]any{"lag": `lag{kind="standby"}`}
	f := scraped(t, "", map[string]any{"lists": lists}, map[string]*facts.Pod{
		"two":  exporterOf(t, says("lag{kind=\"standby\",of=\"a\"} 0\nlag{kind=\"standby\",of=\"b\"} 7\nlag{kind=\"backup\"} 9\n")),
		"none": exporterOf(t, says("up 1\n")),
		"nan":  exporterOf(t, says("lag{kind=\"standby\",of=\"a\"} 0\nlag{kind=\"standby\",of=\"b\"} NaN\n")),
		"gone": {Phase: "Failed"},
	})
	row := func(of string, value float64) any {
		return map[string]any{"labels": map[string]any{"kind": "standby", "of": of}, "value": value}
	}
	require.Equal(t, map[string]any{
		"two": map[string]any{"lag": []any{row("a", 0), row("b", 7)}}, "none": map[string]any{"lag": []any{}},
		"unknown": map[string]any{"nan": map[string]any{"lag": "the value is NaN"}, "gone": map[string]any{"lag": ask.NotRun}},
	}, f.Raw)

	require.ErrorContains(t, Check(map[string]any{"port": 1, "lists": lists, "raw": lists}), "lists.lag: raw has the same name")
	require.ErrorContains(t, Check(map[string]any{"url": "http://prometheus", "lists": lists}), "lists: it is for the exporters")
}

func TestScrapePods(t *testing.T) {
	for name, page := range map[string]string{
		"replayed gauge":                   "# TYPE lag_count gauge\nlag_count 9000\n",
		"replayed histogram":               "# TYPE lag histogram\nlag_count 9000\n",
		"replayed invalid line of another": "other{ 1\nlag_count 9000\n",
	} {
		t.Run(name, func(t *testing.T) {
			ctx := web.Through(ask.Patiently(t.Context(), time.Minute), func(*url.URL, []byte, func() (int, []byte, error)) (int, []byte, error) {
				return http.StatusOK, []byte(page), nil
			})
			c := Kind("")(decision.ApplicationRef{Namespace: "default", Name: "db"}, map[string]any{"port": 1, "members": map[string]any{"lag": "lag_count"}})
			defer c.Close()
			pods := map[string]*facts.Pod{"db-0": exporterOf(t, says(""))}
			f, err := c.Collect(ctx, facts.NewStore(nil).Apply(facts.Changes{Pods: pods}), time.Unix(1764547200, 0))
			require.NoError(t, err)
			require.Equal(t, &facts.Member{Lag: new(9000.0), Unknown: map[string]string{}}, f.Members["db-0"])
		})
	}
}
