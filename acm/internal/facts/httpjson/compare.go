package httpjson

import (
	"fmt"
	"reflect"

	"github.com/itchyny/gojq"
)

// compareFunctionName names the jq function that replaces <, <=, > and >= in mappings. Its first argument is the operator.
const compareFunctionName = "_compares"

// makeComparisonsStrict replaces the ordering operators of a query with calls of compareStrictly.
// jq orders all values, with null first and text after numbers (its manual, "sort").
// So `.lag < 5` would be true for an answer without a lag.
func makeComparisonsStrict(query *gojq.Query) {
	walkSyntax(reflect.ValueOf(query), func(node any) bool {
		if q, ok := node.(*gojq.Query); ok && isOrdering(q.Op) {
			operator := &gojq.Query{Term: &gojq.Term{Type: gojq.TermTypeString, Str: &gojq.String{Str: q.Op.String()}}}
			call := &gojq.Func{Name: compareFunctionName, Args: []*gojq.Query{operator, q.Left, q.Right}}
			*q = gojq.Query{FuncDefs: q.FuncDefs, Term: &gojq.Term{Type: gojq.TermTypeFunc, Func: call}}
		}
		return true
	})
}

func isOrdering(op gojq.Operator) bool {
	return op == gojq.OpLt || op == gojq.OpLe || op == gojq.OpGt || op == gojq.OpGe
}

// walkSyntax calls visit with each node of a jq query, from the top. If visit returns false, it skips that node's children.
func walkSyntax(node reflect.Value, visit func(node any) bool) {
	switch node.Kind() {
	case reflect.Pointer:
		if !node.IsNil() && visit(node.Interface()) {
			walkSyntax(node.Elem(), visit)
		}
	case reflect.Struct:
		for i := range node.NumField() {
			walkSyntax(node.Field(i), visit)
		}
	case reflect.Slice:
		for i := range node.Len() {
			walkSyntax(node.Index(i), visit)
		}
	}
}

// compareStrictly returns the result of a comparison, or an error unless both values are known and of one type.
// It cannot return false instead, since `not` and `if` would turn that into true.
func compareStrictly(_ any, arguments []any) any {
	operator, left, right := arguments[0], arguments[1], arguments[2]
	kind := gojq.TypeOf(left)
	if left == nil || right == nil || kind != gojq.TypeOf(right) {
		return fmt.Errorf("%s %s %s compares %s with %s; handle a missing value, as in (.lag != null and .lag < 5)",
			gojq.Preview(left), operator, gojq.Preview(right), kind, gojq.TypeOf(right))
	}
	order := gojq.Compare(left, right)
	switch operator {
	case "<":
		return order < 0
	case "<=":
		return order <= 0
	case ">":
		return order > 0
	}
	return order >= 0
}
