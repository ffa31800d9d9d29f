package objects

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	"k8s.io/client-go/rest"

	"assent.dev/assent/acm/internal/model/decision"
	"assent.dev/assent/acm/internal/process/memory"
	"assent.dev/assent/acm/internal/systems/common/collectorapi"
)

const jobs = `{"jobs": {"api_version": "batch/v1", "resource": "jobs"}}`

// server is an API server without a socket, so that its time can be simulated.
type server struct {
	mu             sync.Mutex
	status         int
	body           string
	hangs, noWatch bool
	lists, watches []string
	events         *io.PipeWriter
}

func (s *server) RoundTrip(r *http.Request) (*http.Response, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	response := &http.Response{StatusCode: cmp.Or(s.status, http.StatusOK), Header: http.Header{"Location": {"/other"}}, Body: io.NopCloser(strings.NewReader(s.body))}
	switch {
	case s.hangs:
		<-r.Context().Done()
		return nil, r.Context().Err()
	case !r.URL.Query().Has("watch"):
		s.lists = append(s.lists, r.URL.RequestURI())
	case s.noWatch:
		response.StatusCode = http.StatusForbidden
	default:
		body, events := io.Pipe()
		context.AfterFunc(r.Context(), func() { events.CloseWithError(r.Context().Err()) })
		response.Body, s.events, s.watches = body, events, append(s.watches, r.URL.RequestURI())
	}
	return response, nil
}

func (s *server) kind() collectorapi.Kind {
	return Kind(func() (*rest.Config, error) { return &rest.Config{Host: "http://api.invalid", Transport: s}, nil })
}

func listOf(objects int) string {
	items := make([]string, objects)
	for i := range items {
		items[i] = fmt.Sprintf(`{"metadata": {"name": "job-%d"}}`, i)
	}
	return `{"metadata": {"resourceVersion": "7"}, "items": [` + strings.Join(items, ",") + `]}`
}

func decoded(t *testing.T, text string) (settings map[string]any) {
	t.Helper()
	require.NoError(t, json.Unmarshal([]byte(text), &settings))
	return settings
}

// open gives a function that collects once, and returns the facts as JSON or the error.
func open(t *testing.T, kind collectorapi.Kind, namespace, settings string) func() string {
	c := kind(decision.ApplicationRef{Namespace: namespace, Name: "db"}, decoded(t, settings))
	t.Cleanup(c.Close)
	return func() string {
		synctest.Wait()
		defer synctest.Wait()
		ctx := memory.Allow(t.Context())
		found, err := c.Collect(ctx, nil, time.Now())
		if err != nil {
			require.Nil(t, found)
			return err.Error()
		}
		require.Positive(t, memory.AllowanceOf(ctx).Spent())
		text, err := json.Marshal(found.Raw)
		require.NoError(t, err)
		return string(text)
	}
}

func TestCollector(t *testing.T) {
	const empty = `{"jobs":{}}`
	run := func(name string, test func(*testing.T, *server, func() string)) {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := &server{body: listOf(0)}
				test(t, s, open(t, s.kind(), "shop", jobs))
			})
		})
	}
	run("addresses", func(t *testing.T, s *server, _ func() string) {
		open(t, s.kind(), "shop", `{"a": {"api_version": "v1", "resource": "configmaps", "name": "{application}-x"},
			"b": {"api_version": "example.com/v2", "resource": "backups", "selector": "of in ({application}),!old"}}`)()
		require.Equal(t, []string{
			"/api/v1/namespaces/shop/configmaps?fieldSelector=metadata.name%3Ddb-x&limit=201",
			"/apis/example.com/v2/namespaces/shop/backups?labelSelector=of+in+%28db%29%2C%21old&limit=201",
		}, s.lists)
		require.Contains(t, s.watches, "/api/v1/namespaces/shop/configmaps?fieldSelector=metadata.name%3Ddb-x&resourceVersion=7&watch=true")
		require.Contains(t, open(t, s.kind(), "", jobs)(), "no name of a namespace")
	})
	run("lists again after an event", func(t *testing.T, s *server, once func() string) {
		require.Equal(t, empty, once())
		require.Equal(t, empty, once())
		require.Len(t, s.lists, 1)
		s.body = listOf(1)
		_, err := s.events.Write([]byte("{"))
		require.NoError(t, err)
		require.Contains(t, once(), "job-0")
	})
	run("a silent watch", func(t *testing.T, s *server, once func() string) {
		once()
		s.status = http.StatusForbidden
		<-time.After(maxQuiet - time.Millisecond)
		require.Equal(t, empty, once())
		<-time.After(time.Millisecond)
		require.Contains(t, once(), "grant list and watch on jobs.batch")
		require.Contains(t, once(), "may not list", "the old list does not come back")
	})
	run("never empty by mistake", func(t *testing.T, s *server, once func() string) {
		for _, c := range []struct {
			status     int
			body, want string
		}{
			{404, listOf(0), "batch/v1 has no resource jobs"},
			{429, `{"message": "later"}`, "answers 429: later"},
			{302, "", "answers 302"},
			{200, "", "no list"},
			{200, `{"kind": "Namespace"}`, "no list"},
			{200, `{"items": []`, "no list"},
			{200, `{"metadata": {"continue": "x"}, "items": []}`, "more than 200 objects"},
			{200, strings.Repeat("[", 200), "nested"},
		} {
			s.status, s.body = c.status, c.body
			require.Contains(t, once(), c.want)
		}
	})
	run("objects", func(t *testing.T, s *server, once func() string) {
		s.body = listOf(maxObjects + 1)
		require.Contains(t, once(), "more than 200 objects")
		s.body = listOf(maxObjects)
		require.Contains(t, once(), "job-199")
	})
	run("bytes", func(t *testing.T, s *server, once func() string) {
		s.body += strings.Repeat(" ", maxListBytes+1-len(s.body))
		require.Contains(t, once(), "more than 2 MiB")
		s.body = s.body[:maxListBytes]
		require.Equal(t, empty, once())
	})
	run("time", func(t *testing.T, s *server, once func() string) {
		began := time.Now()
		s.hangs = true
		require.Contains(t, once(), "deadline exceeded")
		require.Equal(t, timeout, time.Since(began))
	})
	run("rate", func(t *testing.T, s *server, _ func() string) {
		s.noWatch = true
		began, kind := time.Now(), s.kind()
		for range namespaceBurst {
			open(t, kind, "shop", jobs)()
		}
		require.Equal(t, empty, open(t, kind, "bank", jobs)())
		require.Zero(t, time.Since(began))
		once := open(t, kind, "shop", jobs)
		for range namespaceQPS {
			require.Equal(t, empty, once())
		}
		require.Equal(t, time.Second, time.Since(began).Round(time.Millisecond))
	})
}

func TestCheck(t *testing.T) {
	with := func(key string, value any) map[string]any {
		list := map[string]any{"api_version": "v1", "resource": "pods"}
		list[key] = value
		return map[string]any{"a": list}
	}
	t.Run("mistakes", func(t *testing.T) {
		for want, settings := range map[string]map[string]any{
			"want 1 to 8 lists":            nil,
			"port: this collector":         {"port": 80},
			`"unknown": want a name`:       {"unknown": nil},
			"a list is written as":         with("selector", map[string]any{"matchLabels": nil}),
			"a.namespace: no such setting": with("namespace", "bank"),
			"never see Secrets":            with("resource", "secrets"),
			`a.resource: "Secrets"`:        with("resource", "Secrets"),
			`a.resource: "../bank/pods"`:   with("resource", "../bank/pods"),
			`a.api_version: "../api"`:      with("api_version", "../api"),
			"a.selector: want labels":      with("selector", "app={app}"),
			`a.name: "a,b=c"`:              with("name", "a,b=c"),
		} {
			require.ErrorContains(t, Check(settings), want)
		}
	})
	t.Run("selector", func(t *testing.T) {
		full := "a" + strings.Repeat(" ", maxSelectorBytes-1)
		require.NoError(t, Check(with("selector", full)))
		require.ErrorContains(t, Check(with("selector", full+" ")), "at most 1024 bytes")
	})
	t.Run("lists", func(t *testing.T) {
		settings := with("name", "{application}")
		for i := range maxLists {
			require.NoError(t, Check(settings))
			settings[fmt.Sprint("a", i)] = settings["a"]
		}
		require.ErrorContains(t, Check(settings), "want 1 to 8 lists")
	})
}
