package console

import (
	"bytes"
	"compress/gzip"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strings"
	"time"
)

const (
	// refreshInterval is how often a stream looks for changes. Deciding never notifies the console, so no viewer can slow it.
	refreshInterval = time.Second
	// maxStreams is how many pages may be open, and maxViews how many views one of them may follow.
	maxStreams = 16
	maxViews   = 3
	// writeTimeout frees the stream of a page that does not read.
	writeTimeout = 30 * time.Second
)

// streamEvents sends server-sent events. Each is a JSON object with the time, and with the views that have changed.
// A view that fails is {"error": text}.
func (c *Console) streamEvents(w http.ResponseWriter, r *http.Request) {
	queries, err := queriesOf(r)
	if err != nil {
		writeResponse(w, nil, err)
		return
	}
	select {
	case c.streams <- struct{}{}:
		defer func() { <-c.streams }()
	default:
		writeResponse(w, nil, newHTTPError(http.StatusTooManyRequests, "%d pages are open already; close one", maxStreams))
		return
	}
	send := c.newEventSender(w, r)
	ticker := c.o.Clock.NewTicker(refreshInterval)
	defer ticker.Stop()
	sent := map[string]json.RawMessage{}
	for {
		event := map[string]any{"now": c.o.Clock.Now()}
		for _, q := range queries {
			body, err := c.viewFromAllReplicas(r.Context(), q)
			switch {
			case err != nil:
				event[q.View] = map[string]string{"error": err.Error()}
				sent[q.View] = nil
			case !bytes.Equal(body, sent[q.View]):
				event[q.View] = body
				sent[q.View] = body
			}
		}
		if err := send(event); err != nil {
			return
		}
		select {
		case <-r.Context().Done():
			return
		case <-ticker.C():
		}
	}
}

// queriesOf returns a validated query for each parameter "view" of the request.
func queriesOf(r *http.Request) ([]query, error) {
	values := r.URL.Query()
	if n := len(values["view"]); n == 0 || n > maxViews {
		return nil, newHTTPError(http.StatusBadRequest, "%d views are named; want 1 to %d, for example view=%s", n, maxViews, listView)
	}
	var queries []query
	for _, view := range values["view"] {
		q := queryOf(view, values)
		if err := q.validate(); err != nil {
			return nil, err
		}
		queries = append(queries, q)
	}
	return queries, nil
}

// newEventSender sets the stream's headers, and returns a function that sends one event. It uses gzip if the browser accepts it,
// because a map of 10,000 pods passes through the API server's port-forward.
func (c *Console) newEventSender(w http.ResponseWriter, r *http.Request) func(event any) error {
	w.Header().Set("Content-Type", "text/event-stream")
	var out io.Writer = w
	flush := func() error { return nil }
	control := http.NewResponseController(w)
	if strings.Contains(r.Header.Get("Accept-Encoding"), "gzip") {
		w.Header().Set("Content-Encoding", "gzip")
		packed := gzip.NewWriter(w)
		out = packed
		flush = packed.Flush
	}
	return func(event any) error {
		// encoding/json writes no line break, which would end the event's data.
		text, err := json.Marshal(event)
		if err != nil {
			return err
		}
		if err := control.SetWriteDeadline(c.o.Clock.Now().Add(writeTimeout)); err != nil {
			return err
		}
		if _, err := fmt.Fprintf(out, "data: %s\n\n", text); err != nil {
			return err
		}
		if err := flush(); err != nil {
			return err
		}
		return control.Flush()
	}
}
