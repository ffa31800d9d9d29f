package prometheus

import (
	"fmt"
	"maps"
	"slices"

	"github.com/prometheus/prometheus/promql/parser"

	"assent.dev/assent/acm/internal/facts/collect"
	"assent.dev/assent/acm/internal/model/decision"
)

// Doubts returns warnings, each with its path in the settings, about queries that would give no fact and placeholders that will not
// be replaced. They are not errors, since other servers with the same API accept more than PromQL, as VictoriaMetrics does.
func Doubts(settings map[string]any) (doubts []string) {
	s, err := Parse(settings, decision.ApplicationRef{Namespace: "default", Name: "app"})
	if err != nil {
		return nil
	}
	promQL := newParser()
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
			case part.name != "lists" && filterOf(expression) != "":
				doubts = append(doubts, fmt.Sprintf("%s: %q gives the compared value or nothing, and then the fact is unknown; write `%s bool` for 1 or 0",
					at, query, filterOf(expression)))
			}
		}
	}
	return doubts
}

// filterOf returns the operator of an expression that is a comparison, or "". Without bool, PromQL drops the series for which it is false.
func filterOf(expression parser.Expr) string {
	switch e := expression.(type) {
	case *parser.ParenExpr:
		return filterOf(e.Expr)
	case *parser.BinaryExpr:
		if e.Op.IsComparisonOperator() && !e.ReturnBool {
			return e.Op.String()
		}
	}
	return ""
}

func newParser() parser.Parser {
	return parser.NewParser(parser.Options{EnableExperimentalFunctions: true, EnableBinopFillModifiers: true})
}

// Grouped returns the names of a server's raw queries that keep labels with `by`. Their facts are lists, as rawFact decides.
func Grouped(settings map[string]any) (names []string) {
	s, err := Parse(settings, decision.ApplicationRef{Namespace: "default", Name: "app"})
	if err != nil || s.port != 0 {
		return nil
	}
	for name, query := range s.Raw {
		expression, err := newParser().ParseExpr(query)
		if err == nil && keepsLabels(expression) {
			names = append(names, name)
		}
	}
	return names
}

// keepsLabels reports whether an expression names labels that its result has. It returns false if that depends on the series.
func keepsLabels(expression parser.Expr) bool {
	switch e := expression.(type) {
	case *parser.ParenExpr:
		return keepsLabels(e.Expr)
	case *parser.AggregateExpr:
		return !e.Without && len(e.Grouping) > 0
	case *parser.BinaryExpr:
		// In PromQL, on and ignoring can drop labels, and the set operators can give the series of either side.
		choosesLabels := e.VectorMatching != nil && (e.VectorMatching.On || len(e.VectorMatching.MatchingLabels) > 0)
		return !choosesLabels && !e.Op.IsSetOperator() && (keepsLabels(e.LHS) || keepsLabels(e.RHS))
	}
	return false
}
