package objects

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/url"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/client-go/rest"

	"assent.dev/assent/acm/internal/model/decision"
	"assent.dev/assent/acm/internal/model/facts"
	"assent.dev/assent/acm/internal/systems/common/collectorapi"
	"assent.dev/assent/acm/internal/systems/common/web"
)

// Name is the collector's name in a manifest.
const Name = "objects"

const (
	maxObjects   = 200
	maxListBytes = 2 << 20
	// timeout is for all lists of one collection.
	timeout = 5 * time.Second
	// maxQuiet is how long a silent watch counts as proof that a list is unchanged. It is limited, since a broken connection is silent too.
	maxQuiet = 10 * time.Second
)

// Kind returns the constructor of this collector. config is called only when the first collector with valid settings is created.
func Kind(config func() (*rest.Config, error)) collectorapi.Kind {
	shared := sync.OnceValues(func() (*apiClient, error) { return newAPIClient(config) })
	return func(a decision.ApplicationRef, settings map[string]any) collectorapi.Collector {
		c := &collector{lists: map[string]*cachedList{}}
		c.queries, c.invalid = parseQueries(settings, a)
		if c.invalid == nil {
			c.api, c.invalid = shared()
		}
		return c
	}
}

type collector struct {
	api     *apiClient
	queries []query
	invalid error
	lists   map[string]*cachedList
	watches sync.WaitGroup
}

// cachedList is one complete list, as the API server sent it and decoded.
type cachedList struct {
	text    []byte
	objects map[string]any
	// unchanged is true while a watch from the list's resourceVersion is open, and has sent nothing.
	unchanged atomic.Bool
	stop      context.CancelFunc
}

// Collect returns all lists as raw facts. If one cannot be read, the whole collector fails, and steps wait with facts.missing.
// Otherwise `some job in list` would treat an absent list like an empty one.
func (c *collector) Collect(ctx context.Context, _ *facts.Snapshot, now time.Time) (*facts.Facts, error) {
	if c.invalid != nil {
		return nil, c.invalid
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	raw := map[string]any{}
	for _, q := range c.queries {
		if err := c.refreshList(ctx, q, now); err != nil {
			return nil, fmt.Errorf("%s: %w", q.key, err)
		}
		raw[q.key] = c.lists[q.key].objects
	}
	return &facts.Facts{Replace: true, Raw: raw}, nil
}

// Close ends the watches.
func (c *collector) Close() {
	for _, l := range c.lists {
		l.stop()
	}
	c.watches.Wait()
}

// refreshList lists the objects again and starts a new watch, unless the cached list is known to be unchanged.
func (c *collector) refreshList(ctx context.Context, q query, now time.Time) error {
	if old := c.lists[q.key]; old != nil {
		if old.unchanged.Load() {
			return web.AffordReply(ctx, old.text) // it still counts against the namespace's memory
		}
		old.stop()
		delete(c.lists, q.key)
	}
	if c.api.rates.Of(q.namespace, now, namespaceQPS, namespaceBurst).Wait(ctx) != nil {
		return fmt.Errorf("namespace %s needs more than %d lists a second; use fewer, or select objects that change less", q.namespace, namespaceQPS)
	}
	text, err := c.fetchList(ctx, q)
	if err != nil {
		return err
	}
	objects, version, err := decodeList(text)
	if err != nil {
		return err
	}
	watching, stop := context.WithTimeout(context.WithoutCancel(ctx), maxQuiet)
	l := &cachedList{text: text, objects: objects, stop: stop}
	c.lists[q.key] = l
	if version != "" { // an aggregated API may have none
		c.watches.Go(func() { c.watchForChange(watching, q, version, l) })
	}
	return nil
}

// fetchList returns a list's JSON.
// It sends no resourceVersion, so the list is the most recent one (Kubernetes API concepts, "Semantics for get and list").
func (c *collector) fetchList(ctx context.Context, q query) ([]byte, error) {
	body, err := c.api.openList(ctx, q, url.Values{"limit": {strconv.Itoa(maxObjects + 1)}})
	if err != nil {
		return nil, err
	}
	defer body.Close()
	text, err := io.ReadAll(io.LimitReader(body, maxListBytes+1))
	switch {
	case err != nil:
		return nil, err
	case len(text) > maxListBytes:
		return nil, fmt.Errorf("the list has more than %d MiB; narrow it with selector or name", maxListBytes>>20)
	}
	return text, web.AffordReply(ctx, text)
}

// watchForChange marks the list as unchanged until the watch sends its first byte or ends. It decodes no event.
// If the watch cannot be opened, each collection lists again.
func (c *collector) watchForChange(ctx context.Context, q query, version string, l *cachedList) {
	events, err := c.api.openList(ctx, q, url.Values{"watch": {"true"}, "resourceVersion": {version}})
	if err != nil {
		return
	}
	defer events.Close()
	l.unchanged.Store(true)
	defer l.unchanged.Store(false)
	_, _ = io.CopyN(io.Discard, events, 1) //nolint:errcheck // an error means the same as an event
}

// decodeList returns a list's objects by name, and its resourceVersion.
func decodeList(text []byte) (objects map[string]any, version string, err error) {
	var list struct {
		Metadata metav1.ListMeta  `json:"metadata"`
		Items    []map[string]any `json:"items"`
	}
	err = json.Unmarshal(text, &list)
	switch {
	case err != nil || list.Items == nil:
		return nil, "", errors.New("the API server's answer is no list")
	case len(list.Items) > maxObjects || list.Metadata.Continue != "":
		return nil, "", fmt.Errorf("the list has more than %d objects; narrow it with selector or name, or delete old ones", maxObjects)
	}
	objects = map[string]any{}
	for _, item := range list.Items {
		// Both only repeat the object.
		unstructured.RemoveNestedField(item, "metadata", "managedFields")
		unstructured.RemoveNestedField(item, "metadata", "annotations", corev1.LastAppliedConfigAnnotation)
		object := unstructured.Unstructured{Object: item}
		objects[object.GetName()] = item
	}
	return objects, list.Metadata.ResourceVersion, nil
}
