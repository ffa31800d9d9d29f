package console

import (
	"context"
	"encoding/json"
	"net/http"
	"net/url"
	"slices"
	"time"

	"assent.dev/assent/acm/internal/model/decision"
	"assent.dev/assent/acm/internal/serving/server"
)

// query names a view and what it is about.
type query struct {
	View string `json:"view"`
	// Application has no policy.
	Application decision.ApplicationRef `json:"application"`
	Pod         string                  `json:"pod"`
	Decision    string                  `json:"decision"`
}

func queryOf(view string, v url.Values) query {
	return query{
		View: view, Pod: v.Get("pod"), Decision: v.Get("decision"),
		Application: decision.ApplicationRef{Cluster: v.Get("cluster"), Namespace: v.Get("namespace"), Name: v.Get("name")},
	}
}

// listView is the view of all applications. Every other view is about one.
const listView = "applications"

// views make what the page shows of one application. A view is nil when this replica does not have it.
var views = map[string]func(*Console, context.Context, server.Seen, query) any{
	"application": (*Console).application,
	"pods":        (*Console).pods,
	"timeline":    (*Console).timeline,
	"decision":    (*Console).decision,
	"question":    (*Console).question,
	"policy":      (*Console).policy,
}

func (q query) check() error {
	if q.View != listView && views[q.View] == nil {
		return refuse(http.StatusBadRequest, "there is no view %q", q.View)
	}
	return nil
}

// answer is one replica's view.
type answer struct {
	// Asked is when an operator last asked that replica about the application.
	Asked time.Time `json:"asked"`
	// Body is empty when the replica does not have the view.
	Body json.RawMessage `json:"body,omitempty"`
}

// own is this replica's view.
func (c *Console) own(ctx context.Context, q query) (a answer, err error) {
	if err := q.check(); err != nil {
		return a, err
	}
	all := c.o.Server.Seen()
	if q.View == listView {
		a.Body, err = json.Marshal(c.summaries(all))
		return a, err
	}
	i := slices.IndexFunc(all, func(s server.Seen) bool {
		s.Application.Policy = ""
		if q.Application.Cluster == "" { // a link from before an operator named the cluster
			s.Application.Cluster = ""
		}
		return s.Application == q.Application
	})
	if i < 0 {
		return a, nil
	}
	if body := views[q.View](c, ctx, all[i], q); body != nil {
		a.Asked = all[i].LastRequest
		a.Body, err = json.Marshal(body)
	}
	return a, err
}

// view asks all replicas. The one with the operator's newest request counts, as for a preview.
func (c *Console) view(ctx context.Context, q query) (json.RawMessage, error) {
	best, err := c.own(ctx, q)
	if err != nil {
		return nil, err
	}
	others, warnings := c.askReplicas(ctx, q)
	if q.View == listView {
		return c.merged(append(others, best), warnings)
	}
	for _, a := range others {
		if a.Body != nil && (best.Body == nil || a.Asked.After(best.Asked)) {
			best = a
		}
	}
	if sets := c.setsOf(q.Application); best.Body == nil && len(sets) > 0 {
		unasked := server.Seen{Application: q.Application}
		unasked.Application.Policy = policyOf(sets)
		if body := views[q.View](c, ctx, unasked, q); body != nil {
			return json.Marshal(body)
		}
	}
	switch {
	case best.Body != nil:
		return best.Body, nil
	case len(warnings) > 0:
		return nil, refuse(http.StatusNotFound, "This replica does not have it, and %s", warnings[0])
	case q.View == "question":
		return nil, refuse(http.StatusNotFound, "No such input is kept. Inputs come when a step waits for the policy.")
	case q.View == "decision":
		return nil, refuse(http.StatusNotFound, "This decision is no longer kept. The decision log has it.")
	}
	return nil, refuse(http.StatusNotFound, "No operator has asked about %s/%s.", q.Application.Namespace, q.Application.Name)
}
