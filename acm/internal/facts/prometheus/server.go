package prometheus

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/url"
	"strings"
	"time"

	"github.com/prometheus/common/model"

	"assent.dev/assent/acm/internal/model/decision"
	"assent.dev/assent/acm/internal/model/facts"
	"assent.dev/assent/acm/internal/process/recovery"
	"assent.dev/assent/acm/internal/systems/common/ask"
	"assent.dev/assent/acm/internal/systems/common/bound"
	"assent.dev/assent/acm/internal/systems/common/web"
)

// queryTimeout bounds each query; they run at the same time.
const queryTimeout = 3 * time.Second

// queryServer runs all queries, and returns the facts. It fails if Prometheus answers none.
func (c *Collector) queryServer(ctx context.Context, s *facts.Snapshot, now time.Time) (*facts.Facts, error) {
	ctx, cancel := ask.Within(ctx, queryTimeout)
	defer cancel()
	members, raw := map[string]*result{}, map[string]*result{}
	var asked recovery.Group
	startQueries := func(queries map[string]string, results map[string]*result) {
		for name, query := range queries {
			r := &result{}
			results[name] = r
			asked.Go(func() {
				r.samples, r.err = c.runQuery(ctx, query, now)
				if r.err != nil {
					r.err = errors.New(bound.Reason(r.err))
				}
			})
		}
	}
	startQueries(c.settings.Members, members)
	startQueries(c.settings.Raw, raw)
	asked.Wait()
	if err := errorIfAllFailed(members, raw); err != nil {
		return nil, err
	}
	rawFacts, err := rawOf(raw)
	if err != nil {
		return nil, err
	}
	f := &facts.Facts{Replace: true, Raw: rawFacts}
	if len(members) > 0 {
		f.Members = map[string]*facts.Member{}
		for name, pod := range s.Pods().All() {
			f.Members[name] = memberOf(c.settings.Members, func(field string) (float64, error) {
				if decision.Unix(now)-pod.Since < lookback.Seconds() {
					return 0, fmt.Errorf("the pod's availability changed less than %s ago, and the value may be older than that", lookback)
				}
				return members[field].valueForPod(name)
			})
		}
	}
	return f, nil
}

// errorIfAllFailed returns one of the errors if every query has failed, and otherwise nil.
func errorIfAllFailed(all ...map[string]*result) error {
	var last error
	for _, results := range all {
		for _, r := range results {
			if r.err == nil {
				return nil
			}
			last = r.err
		}
	}
	return fmt.Errorf("asking Prometheus: %w", last)
}

// runQuery runs one instant query, and returns its samples. An incomplete result is an error.
func (c *Collector) runQuery(ctx context.Context, query string, now time.Time) ([]sample, error) {
	maxAge := []string{model.Duration(lookback).String()}
	parameters := url.Values{
		"query": {query}, "time": {now.UTC().Format(time.RFC3339Nano)},
		// The first is Prometheus' name for it, the second VictoriaMetrics' (-search.maxLookback). Each ignores the
		// other.
		"lookback_delta": maxAge, "max_lookback": maxAge,
	}
	var answer struct {
		// Warnings mean that the data is incomplete, for example because a store did not answer.
		Warnings []string `json:"warnings"`
		// Partial says the same in VictoriaMetrics' cluster version.
		Partial bool `json:"isPartial"`
		Data    struct {
			Type   string          `json:"resultType"`
			Result json.RawMessage `json:"result"`
		} `json:"data"`
	}
	address := strings.TrimSuffix(c.settings.URL, "/") + "/api/v1/query"
	if err := c.web.Get(ctx, address+"?"+parameters.Encode(), &answer); err != nil {
		return nil, web.Failed(address, err)
	}
	if len(answer.Warnings) > 0 || answer.Partial {
		return nil, fmt.Errorf("the answer is not complete: %s", cmp.Or(strings.Join(answer.Warnings, "; "), "isPartial"))
	}
	switch answer.Data.Type {
	case "vector":
		var samples []sample
		err := json.Unmarshal(answer.Data.Result, &samples)
		return samples, err
	case "scalar":
		var one sample
		err := json.Unmarshal(answer.Data.Result, &one.Value)
		return []sample{one}, err
	}
	return nil, fmt.Errorf("the result is a %q; write a query that gives an instant vector or a scalar", answer.Data.Type)
}
