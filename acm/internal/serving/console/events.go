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
	// refresh is how often a stream looks for changes. Deciding never notifies the console, so no viewer can slow it.
	refresh = time.Second
	// maxStreams is how many pages may be open, and maxViews how many views one of them may follow.
	maxStreams = 16
	maxViews   = 3
	// writeTimeout frees the place of a page that does not read.
	writeTimeout = 30 * time.Second
)

// stream sends server-sent events. Each is a JSON object with the time, and with the views that have changed.
// A view that cannot be made is {"error": text}.
func (c *Console) stream(w http.ResponseWriter, r *http.Request) {
	queries, err := queriesOf(r)
	if err != nil {
		reply(w, nil, err)
		return
	}
	select {
	case c.streams <- struct{}{}:
		defer func() { <-c.streams }()
	default:
		reply(w, nil, refuse(http.StatusTooManyRequests, "%d pages are open already; close one", maxStreams))
		return
	}
	send := c.sender(w, r)
	ticker := c.o.Clock.NewTicker(refresh)
	defer ticker.Stop()
	sent := map[string]json.RawMessage{}
	for {
		event := map[string]any{"now": c.o.Clock.Now()}
		for _, q := range queries {
			switch body, err := c.view(r.Context(), q); {
			case err != nil:
				event[q.View], sent[q.View] = map[string]string{"error": err.Error()}, nil
			case !bytes.Equal(body, sent[q.View]):
				event[q.View], sent[q.View] = body, body
			}
		}
		if send(event) != nil {
			return
		}
		select {
		case <-r.Context().Done():
			return
		case <-ticker.C():
		}
	}
}

func queriesOf(r *http.Request) ([]query, error) {
	values := r.URL.Query()
	if n := len(values["view"]); n == 0 || n > maxViews {
		return nil, refuse(http.StatusBadRequest, "%d views are named; want 1 to %d, for example view=%s", n, maxViews, listView)
	}
	var queries []query
	for _, view := range values["view"] {
		q := queryOf(view, values)
		if err := q.check(); err != nil {
			return nil, err
		}
		queries = append(queries, q)
	}
	return queries, nil
}

// sender begins the stream. It compresses where it may: a map of 10,000 pods passes through the API server's port-forward.
func (c *Console) sender(w http.ResponseWriter, r *http.Request) func(event any) error {
	w.Header().Set("Content-Type", "text/event-stream")
	out, flush, control := io.Writer(w), func() error { return nil }, http.NewResponseController(w)
	if strings.Contains(r.Header.Get("Accept-Encoding"), "gzip") {
		w.Header().Set("Content-Encoding", "gzip")
		packed := gzip.NewWriter(w)
		out, flush = packed, packed.Flush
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
