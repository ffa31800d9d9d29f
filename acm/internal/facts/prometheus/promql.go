package prometheus

import (
	"fmt"
	"maps"
	"slices"

	"github.com/prometheus/prometheus/promql/parser"

	"assent.dev/assent/acm/internal/facts/collect"
	"assent.dev/assent/acm/internal/model/decision"
)

// Doubts returns warnings, each with its path in the settings, about queries that Prometheus would refuse and placeholders that will not
// be replaced. They are not errors, since other servers with the same API accept more than PromQL, as VictoriaMetrics does.
func Doubts(settings map[string]any) (doubts []string) {
	s, err := Parse(settings, decision.ApplicationRef{Namespace: "default", Name: "app"})
	if err != nil {
		return nil
	}
	promQL := parser.NewParser(parser.Options{EnableExperimentalFunctions: true, EnableBinopFillModifiers: true})
	for _, part := range []struct {
		name    string
		queries map[string]string
	}{{"members", s.Members}, {"raw", s.Raw}, {"lists", s.Lists}} {
		for _, name := range slices.Sorted(maps.Keys(part.queries)) {
			at := part.name + "." + name
			query := part.queries[name]
			doubts = append(doubts, collect.Placeholders(at, query)...)
			if s.port != 0 {
				continue // Parse has read it as a selector.
			}
			expression, err := promQL.ParseExpr(query)
			switch {
			case err != nil:
				doubts = append(doubts, fmt.Sprintf("%s: Prometheus would refuse %q: %v", at, query, err))
			case expression.Type() != parser.ValueTypeVector && expression.Type() != parser.ValueTypeScalar:
				doubts = append(doubts, fmt.Sprintf("%s: %q gives %s; write a query that gives an instant vector or a scalar", at, query, parser.DocumentedType(expression.Type())))
			}
		}
	}
	return doubts
}
