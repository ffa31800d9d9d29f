package prometheus

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strings"

	"assent.dev/assent/acm/internal/model/decision"
	"assent.dev/assent/acm/internal/model/facts"
	"assent.dev/assent/acm/internal/systems/common/collectorapi"
)

// Settings are the manifest's collectors.prometheus.settings. In queries and selectors, {namespace} and {application} are replaced.
type Settings struct {
	// URL is that of a Prometheus server. Without it the manifest has to name the port of the pods' exporters.
	URL string `json:"url"`
	// Path is where exporters answer, by default /metrics.
	Path string `json:"path"`
	// Members are queries, or selectors for exporters, by field of facts.members; Raw are those for
	// facts.raw.prometheus, by name.
	Members map[string]string `json:"members"`
	Raw     map[string]string `json:"raw"`
	// Lists are selectors for exporters, by name. Each gives all the series that fit, with their labels.
	Lists map[string]string `json:"lists"`
	// Conditions are those that a member may have, by name. They are for exporters.
	Conditions map[string]ConditionRule `json:"conditions"`
	// Replication may be nil. It is for exporters.
	Replication *Replication `json:"replication"`

	// port is the exporters' port, or 0 if a server is queried. series has the parsed form of each selector.
	port   int
	series map[string]*series
}

// memberFields are the fields of a member that a query can give, sorted.
var memberFields = []string{"caught_up", "connections", "healthy", "history", "lag", "requests_per_second", "voter"}

// Parse decodes and validates the manifest's settings, including the port, and fills in the application. It rejects unknown keys.
func Parse(settings map[string]any, a decision.ApplicationRef) (*Settings, error) {
	s := &Settings{port: collectorapi.Port(settings, 0), series: map[string]*series{}}
	if err := collectorapi.Read(settings, s); err != nil {
		return nil, err
	}
	if err := s.checkMode(); err != nil {
		return nil, err
	}
	if len(s.Members)+len(s.Raw)+len(s.Lists) == 0 {
		return nil, errors.New(`want queries under "members" or "raw"`)
	}
	for field := range s.Members {
		if !slices.Contains(memberFields, field) {
			return nil, fmt.Errorf("members.%s: no such field; known: %s", field, strings.Join(memberFields, ", "))
		}
	}
	for name := range s.Lists {
		if _, taken := s.Raw[name]; taken {
			return nil, fmt.Errorf("lists.%s: raw has the same name; rename one", name)
		}
	}
	if len(s.Conditions) > 0 && (s.port == 0 || len(s.Members) == 0) {
		return nil, errors.New(`conditions: they need "members", and the port of the pods' exporters`)
	}
	fill := strings.NewReplacer("{application}", a.Name, "{namespace}", a.Namespace)
	return s, cmp.Or(s.prepareQueries("members", s.Members, fill), s.prepareQueries("raw", s.Raw, fill), s.prepareQueries("lists", s.Lists, fill),
		s.prepareConditions(fill), s.prepareReplication(fill))
}

// checkMode checks that the settings name either a server or the exporters' port. For exporters, it sets the default path.
func (s *Settings) checkMode() error {
	const server, exporters = `"url": "http://prometheus.monitoring.svc:9090" in the settings to query a Prometheus server`, `"port": 9121 beside the settings to read the exporter of each pod`
	switch {
	case s.URL == "" && s.port == 0:
		return fmt.Errorf("want %s, or %s", server, exporters)
	case s.URL != "" && s.port != 0:
		return fmt.Errorf("url and port exclude each other: want %s, or %s", server, exporters)
	case s.URL != "" && s.Path != "":
		return errors.New("path: it is for the exporters of pods; remove it, or url")
	case s.URL != "" && len(s.Lists) > 0:
		return errors.New("lists: it is for the exporters of pods; a server's queries under raw give lists")
	case s.port != 0:
		s.Path = cmp.Or(s.Path, "/metrics")
		if !strings.HasPrefix(s.Path, "/") {
			return fmt.Errorf(`path: %q, want a path such as "/metrics"`, s.Path)
		}
		return nil
	}
	u, err := url.Parse(s.URL)
	isHTTP := err == nil && (u.Scheme == "http" || u.Scheme == "https")
	if !isHTTP || u.Host == "" {
		return fmt.Errorf(`url: %q, want one such as "http://prometheus.monitoring.svc:9090"`, s.URL)
	}
	return nil
}

// prepareQueries replaces the placeholders in the queries, in place. For exporters, it also parses each query as a selector.
func (s *Settings) prepareQueries(path string, queries map[string]string, fill *strings.Replacer) error {
	for _, name := range slices.Sorted(maps.Keys(queries)) {
		query := fill.Replace(queries[name])
		queries[name] = query
		if s.port == 0 {
			continue
		}
		wanted, err := seriesOf(query)
		if err != nil {
			return fmt.Errorf("%s.%s: %q: %w", path, name, query, err)
		}
		s.series[query] = wanted
	}
	return nil
}

// Check returns an error if the settings are invalid for every application.
func Check(settings map[string]any) error {
	_, err := Parse(settings, decision.ApplicationRef{Namespace: "{namespace}", Name: "{application}"})
	return err
}

// Member returns which fields the members will have with these settings.
func Member(settings map[string]any) *facts.Shape {
	s, err := Parse(settings, decision.ApplicationRef{})
	if err != nil {
		return nil
	}
	shape := shapeOfNames(s.Members)
	if len(s.Conditions) > 0 {
		shape = shape.Join(facts.ShapeOf("condition"))
	}
	if s.Replication != nil {
		shape = shape.Join(facts.ShapeOf("role", "lag", "caught_up"))
	}
	return shape
}

func shapeOfNames(queries map[string]string) *facts.Shape {
	return facts.ShapeOf(slices.Collect(maps.Keys(queries))...)
}

// Raw returns which keys data.facts.raw.prometheus will have with these settings.
func Raw(settings map[string]any) *facts.Shape {
	s, err := Parse(settings, decision.ApplicationRef{})
	if err != nil {
		return nil
	}
	values := shapeOfNames(s.Raw)
	maps.Copy(values.Keys, shapeOfNames(s.Lists).Keys)
	if s.port == 0 {
		values.Keys["unknown"] = nil
		return values
	}
	return &facts.Shape{Keys: map[string]*facts.Shape{"unknown": nil}, Rows: values, ByPod: true}
}
