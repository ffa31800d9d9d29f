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

// views build what the page shows of one application. Each returns nil if this replica does not have the view.
var views = map[string]func(*Console, context.Context, server.Seen, query) any{
	"application": (*Console).applicationView,
	"pods":        (*Console).podsView,
	"timeline":    (*Console).timelineView,
	"decision":    (*Console).decisionView,
	"question":    (*Console).inputView,
	"policy":      (*Console).bundleView,
}

func (q query) validate() error {
	if q.View != listView && views[q.View] == nil {
		return newHTTPError(http.StatusBadRequest, "there is no view %q", q.View)
	}
	return nil
}

// replicaAnswer is one replica's view.
type replicaAnswer struct {
	// Asked is when an operator last asked that replica about the application.
	Asked time.Time `json:"asked"`
	// Body is empty when the replica does not have the view.
	Body json.RawMessage `json:"body,omitempty"`
}

// localView builds the view from this replica's data alone.
func (c *Console) localView(ctx context.Context, q query) (a replicaAnswer, err error) {
	if err := q.validate(); err != nil {
		return a, err
	}
	all := c.o.Server.Seen()
	if q.View == listView {
		a.Body, err = json.Marshal(c.summarizeAll(all))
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

// viewFromAllReplicas returns the view of the replica with the operator's newest request, as a preview does. The list of applications
// is merged from all replicas.
func (c *Console) viewFromAllReplicas(ctx context.Context, q query) (json.RawMessage, error) {
	best, err := c.localView(ctx, q)
	if err != nil {
		return nil, err
	}
	others, warnings := c.askReplicas(ctx, q)
	if q.View == listView {
		return c.mergeApplicationLists(append(others, best), warnings)
	}
	for _, a := range others {
		isNewer := best.Body == nil || a.Asked.After(best.Asked)
		if a.Body != nil && isNewer {
			best = a
		}
	}
	// If no replica knows the application, the statuses of its sets may still have a cause to show.
	sets := c.setsOf(q.Application)
	if best.Body == nil && len(sets) > 0 {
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
		return nil, newHTTPError(http.StatusNotFound, "This replica has no data for this view, and %s", warnings[0])
	case q.View == "question":
		return nil, newHTTPError(http.StatusNotFound, "No such input is kept. An input is kept when the policy evaluates a step.")
	case q.View == "decision":
		return nil, newHTTPError(http.StatusNotFound, "This decision is no longer kept. The decision log has it.")
	}
	return nil, newHTTPError(http.StatusNotFound, "No operator has asked about %s/%s.", q.Application.Namespace, q.Application.Name)
}
