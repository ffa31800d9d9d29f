package testcheck

import (
	"regexp"
	"slices"

	"github.com/open-policy-agent/opa/v1/ast"
	"github.com/open-policy-agent/opa/v1/topdown"

	"assent.dev/assent/acm/internal/policies/bundle"
	"assent.dev/assent/acm/internal/policies/regoast"
)

var (
	orderings = []*ast.Builtin{ast.LessThan, ast.LessThanEq, ast.GreaterThan, ast.GreaterThanEq}
	// amount matches a number, a quantity, a duration or a version, also as an image's tag.
	amount = regexp.MustCompile(`(^|:)v?\d`)
	// dateOrTime has a fixed width, so the order of its characters is right.
	dateOrTime = regexp.MustCompile(`^(\d{4}-\d\d|\d\d:\d\d)`)
)

// checkTextOrder warns if a team's rule orders two amounts that are texts. The types are known only in an evaluation, and a rule that no
// evaluation gets through has a warning of its own.
func (f *Firings) checkTextOrder(e *topdown.Event, comparison *ast.Expr) {
	if comparison.Location == nil || !f.files[comparison.Location.File] || !slices.Contains(orderings, ast.BuiltinMap[regoast.OperatorName(comparison)]) {
		return
	}
	var texts []ast.String
	for _, operand := range comparison.Operands()[:2] {
		text, isText := e.Plug(operand).Value.(ast.String)
		if !isText || !amount.MatchString(string(text)) || dateOrTime.MatchString(string(text)) {
			return
		}
		texts = append(texts, text)
	}
	if !slices.ContainsFunc(f.misread, func(p bundle.Problem) bool {
		return p.File == comparison.Location.File && p.Line == comparison.Location.Row
	}) {
		f.misread.AddOnce(comparison.Location, "%.80s and %.80s are texts, which Rego orders by their characters, so that 9 is more than 10; "+
			"compare the results of to_number, units.parse or semver.compare", texts[0], texts[1])
	}
}
