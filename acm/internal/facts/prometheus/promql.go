package prometheus

import (
	"fmt"
	"maps"
	"slices"

	"github.com/prometheus/prometheus/promql/parser"

	"assent.dev/assent/acm/internal/facts/collect"
	"assent.dev/assent/acm/internal/model/decision"
)

// Doubts says what Prometheus would refuse of the queries, each with its path below the settings, and which
// placeholders stay as they are. They refuse no bundle: other servers with the same API know more than PromQL, as
// VictoriaMetrics does.
func Doubts(settings map[string]any) (doubts []string) {
	s, err := Parse(settings, decision.ApplicationRef{Namespace: "default", Name: "app"})
	if err != nil {
		return nil
	}
	promQL := parser.NewParser(parser.Options{EnableExperimentalFunctions: true, ExperimentalDurationExpr: true, EnableExtendedRangeSelectors: true, EnableBinopFillModifiers: true})
	for _, part := range []struct {
		name    string
		queries map[string]string
	}{{"members", s.Members}, {"raw", s.Raw}, {"lists", s.Lists}} {
		for _, name := range slices.Sorted(maps.Keys(part.queries)) {
			at, query := part.name+"."+name, part.queries[name]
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
