package collecttest

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"assent.dev/assent/acm/internal/model/facts"
	"assent.dev/assent/acm/internal/systems/common/ask"
	"assent.dev/assent/acm/internal/systems/common/collectorapi"
)

// Web records and replays the HTTP responses that a collector gets. It stands between the collector and each pod.
type Web struct {
	Recordings
	// Ports maps each annotation that overrides a collector's port to the port of the real servers.
	Ports map[string]int
	// Lines selects the lines to record of a body that is not JSON. If it is nil, all lines are recorded.
	Lines *regexp.Regexp
}

// responses are those of one pod, by path and query. They are nil if the pod refuses connections.
type responses map[string]response

type response struct {
	Code int `json:"code"`
	// A body is either JSON, or Lines.
	JSON  json.RawMessage `json:"json,omitempty"`
	Lines []string        `json:"lines,omitempty"`
}

// Check runs a new collector on the real servers, and compares their responses with the recorded case: see Recordings.Check.
func (w Web) Check(t *testing.T, name string, kind collectorapi.Kind, pods *facts.Snapshot) {
	t.Helper()
	w.Exact = append([]string{"code"}, w.Exact...)
	w.Recordings.Check(t, name, func() any {
		var mu sync.Mutex
		all := map[string]responses{}
		for pod, p := range pods.Pods().All() {
			all[pod] = responses{}
			for _, port := range w.Ports {
				if errors.Is(ask.Listens(t.Context(), net.JoinHostPort(p.IP, strconv.Itoa(port))), syscall.ECONNREFUSED) {
					all[pod] = nil
				}
			}
		}
		c := kind(Application, nil)
		defer c.Close()
		w.collectFromFakes(t, c, pods, all, func(pod string, port int, r *http.Request) response {
			got := forwardRequest(r, net.JoinHostPort(pods.Pods().Get(pod).IP, strconv.Itoa(port)))
			got.Lines = slices.DeleteFunc(got.Lines, func(line string) bool { return w.Lines != nil && !w.Lines.MatchString(line) })
			mu.Lock()
			defer mu.Unlock()
			all[pod][r.RequestURI] = got
			return got
		})
		return all
	})
}

// Facts returns the facts that the collector derives from the recorded case.
func (w Web) Facts(t *testing.T, name string, c collectorapi.Collector, pods *facts.Snapshot) *facts.Facts {
	t.Helper()
	var all map[string]responses
	w.Read(t, name, &all)
	return w.collectFromFakes(t, c, pods, all, func(pod string, _ int, r *http.Request) response {
		got, recorded := all[pod][r.RequestURI]
		if !recorded {
			t.Errorf("%s has no answer of %s to %s: run the systems test with -record", w.casePath(name), pod, r.RequestURI)
			got.Code = http.StatusNotImplemented
		}
		return got
	})
}

// collectFromFakes runs the collector against an HTTP server for each pod and port, which answers with respond. A pod whose entry in
// all is nil refuses connections.
func (w Web) collectFromFakes(t *testing.T, c collectorapi.Collector, s *facts.Snapshot, all map[string]responses, respond func(pod string, port int, r *http.Request) response) *facts.Facts {
	t.Helper()
	pods := map[string]*facts.Pod{}
	for pod, p := range s.Pods().All() {
		pods[pod] = new(*p)
		pods[pod].Annotations = map[string]string{}
		for annotation, port := range w.Ports {
			listener, err := net.Listen("tcp", net.JoinHostPort(p.IP, "0"))
			require.NoError(t, err)
			pods[pod].Annotations[annotation] = fmt.Sprint(listener.Addr().(*net.TCPAddr).Port)
			server := &httptest.Server{Listener: listener, Config: &http.Server{Handler: http.HandlerFunc(func(out http.ResponseWriter, r *http.Request) {
				got := respond(pod, port, r)
				out.WriteHeader(got.Code)
				fmt.Fprint(out, string(got.JSON), strings.Join(got.Lines, "\n"))
			})}}
			server.Start()
			defer server.Close()
			if all[pod] == nil {
				server.Close()
			}
		}
	}
	found, err := c.Collect(t.Context(), facts.NewStore(nil).Apply(facts.Changes{Pods: pods}), time.Unix(ReplayedAt, 0))
	require.NoError(t, err)
	return found
}

// forwardRequest passes a request on to the real server.
func forwardRequest(r *http.Request, address string) response {
	r = r.Clone(r.Context())
	r.RequestURI = ""
	r.URL.Scheme = "http"
	r.URL.Host = address
	r.Header.Del("Accept-Encoding")
	answer, err := (&http.Transport{DisableKeepAlives: true}).RoundTrip(r)
	if err != nil {
		return response{Code: http.StatusBadGateway}
	}
	defer func() { _ = answer.Body.Close() }()
	body, err := io.ReadAll(answer.Body)
	switch {
	case err != nil:
		return response{Code: http.StatusBadGateway}
	case json.Valid(body):
		return response{Code: answer.StatusCode, JSON: body}
	}
	return response{Code: answer.StatusCode, Lines: strings.Split(string(body), "\n")}
}
