package httpjson

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"sync"

	"assent.dev/assent/acm/internal/collect/ask"
	"assent.dev/assent/acm/internal/collect/bound"
	"assent.dev/assent/acm/internal/facts"
	"assent.dev/assent/acm/internal/panics"
)

const (
	// mostMore is how many further questions settings may have. Each may be asked for every pod, every second.
	mostMore = 8
	// atOnce is how many requests of one question a central address gets at a time.
	atOnce = 16
)

// moreName has no dash, so it is no pod's name.
var moreName = regexp.MustCompile(`^[a-z][a-z0-9_]*$`)

// More are further questions. The answer to each becomes facts.raw.http.<name>.
type More map[string]Question

// Question goes to a Path of every pod, or to a URL. A URL with {pod} is asked about every pod, also about one that is down.
type Question struct {
	Path    string   `json:"path"`
	URL     string   `json:"url"`
	Headers Headers  `json:"headers"`
	Status  Meanings `json:"status"`
	// Credentials: the URL gets the application's. It may well be another team's server.
	Credentials bool    `json:"credentials"`
	Raw         Mapping `json:"raw"`
}

func (q Question) byPod() bool { return q.Path != "" || strings.Contains(q.URL, "{pod}") }

func (m More) check() error {
	if len(m) > mostMore {
		return fmt.Errorf("more: %d requests, want at most %d", len(m), mostMore)
	}
	for _, name := range slices.Sorted(maps.Keys(m)) {
		if !moreName.MatchString(name) || name == "unknown" || name == "cluster" {
			return fmt.Errorf("more.%s: want a name of a-z, 0-9 and _ other than unknown and cluster", name)
		}
		if err := m[name].check("more." + name); err != nil {
			return err
		}
	}
	return nil
}

func (q Question) check(at string) error {
	switch {
	case (q.Path == "") == (q.URL == ""):
		return fmt.Errorf(`%s: want either "path" or "url"`, at)
	case q.Raw.code == nil:
		return fmt.Errorf(`%s: want "raw"`, at)
	case q.Path != "" && !strings.HasPrefix(q.Path, "/"):
		return fmt.Errorf(`%s.path: %q, want a path such as "/status"`, at, q.Path)
	case q.URL != "" && !isURL(strings.ReplaceAll(q.URL, "{pod}", "pod")):
		return fmt.Errorf(`%s.url: %q, want one such as "http://{application}.{namespace}.svc:8080/nodes/{pod}"`, at, q.URL)
	}
	return cmp.Or(q.Status.check(at), q.Headers.check(at))
}

// further is what the answers to More give. Safe for concurrent use.
type further struct {
	mu           sync.Mutex
	raw, unknown map[string]any
}

// put keeps a value, or the reason for its absence. The pod is empty for a question about none.
func (f *further) put(name, pod string, value any, err error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	into := f.raw
	if err != nil {
		into, value = f.unknown, bound.Reason(err)
	}
	rows, some := into[name].(map[string]any)
	switch {
	case value == nil:
	case pod == "":
		into[name] = value
	case some:
		rows[pod] = value
	default:
		into[name] = map[string]any{pod: value}
	}
}

// askEachPod puts a question to the pods themselves.
func (c *Collector) askEachPod(ctx context.Context, name string, q Question, s *facts.Snapshot, f *further) {
	answers := c.getOfPods(ctx, s, q.Path, q.Headers, q.Status)
	ctx, cancel := context.WithTimeout(ctx, ask.Timeout)
	defer cancel()
	for pod, a := range answers {
		if a.Value == nil {
			f.put(name, pod, nil, errors.New(a.Refused+a.Failure))
			continue
		}
		value, err := q.Raw.run(ctx, *a.Value, pod)
		f.put(name, pod, value, err)
	}
}

// askURL puts a question to a central address, once or about each pod.
func (c *Collector) askURL(ctx context.Context, name string, q Question, s *facts.Snapshot, f *further) {
	ctx, cancel := context.WithTimeout(ctx, ask.Timeout)
	defer cancel()
	client, pods := c.anonymous, []string{""}
	if q.Credentials {
		client = c.web
	}
	if q.byPod() {
		pods = slices.Sorted(maps.Keys(maps.Collect(s.Pods().All())))
	}
	var asked panics.Group
	places := make(chan struct{}, atOnce)
	for _, pod := range pods {
		places <- struct{}{}
		asked.Go(func() {
			defer func() { <-places }()
			address := strings.ReplaceAll(at(q.URL, c.application.Name, c.application.Namespace), "{pod}", url.QueryEscape(pod))
			value, err := get(ctx, client.With(q.Headers), address, q.Status)
			if err == nil {
				value, err = q.Raw.run(ctx, value, pod)
			}
			f.put(name, pod, value, err)
		})
	}
	asked.Wait()
}
