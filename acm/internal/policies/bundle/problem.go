package bundle

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/open-policy-agent/opa/v1/ast"
)

// Problem is one thing that is wrong with a bundle, at a place a person can open.
type Problem struct {
	// File is relative to the bundle directory ("redis/policy.rego"); empty when the whole bundle is meant.
	File string
	// Line counts from 1; 0 when the whole file is meant.
	Line    int
	Message string
	// FailsCheck marks a warning that fails acm test and acm check. A running ACM still takes the bundle.
	FailsCheck bool `json:",omitempty"`
	// InStatus marks a warning that a Policy's status shows too. Nobody may ever apply a stored Policy again.
	InStatus bool `json:",omitempty"`
}

// String returns "file:line: message".
func (p Problem) String() string {
	switch {
	case p.File == "":
		return p.Message
	case p.Line == 0:
		return p.File + ": " + p.Message
	default:
		return fmt.Sprintf("%s:%d: %s", p.File, p.Line, p.Message)
	}
}

// Problems is every fault that one step of the gate found, in order of file and line. It is never empty.
type Problems []Problem

// Error joins the problems with "; ", the first five at most.
func (ps Problems) Error() string {
	const maxListed = 5
	if len(ps) > maxListed {
		return fmt.Sprintf("%v; and %d more", ps[:maxListed], len(ps)-maxListed)
	}
	return strings.Join(unquotedTexts(ps), "; ")
}

// ProblemsOf returns the problems in err: those of a Problems, or err itself as one.
func ProblemsOf(err error) Problems {
	if err == nil {
		return nil
	}
	if ps, is := errors.AsType[Problems](err); is {
		return ps
	}
	return Problems{{Message: err.Error()}}
}

func problemsIn(file, format string, args ...any) Problems {
	return Problems{{File: file, Message: fmt.Sprintf(format, args...)}}
}

func problemAt(loc *ast.Location, format string, args ...any) Problem {
	p := Problem{Message: fmt.Sprintf(format, args...)}
	if loc != nil {
		p.File = loc.File
		p.Line = loc.Row
	}
	return p
}

// addOnce appends a problem unless the list has it already.
func (ps *Problems) addOnce(loc *ast.Location, format string, args ...any) {
	if p := problemAt(loc, format, args...); !slices.Contains(*ps, p) {
		*ps = append(*ps, p)
	}
}

// fromOPA converts OPA's errors into problems. It keeps their place and text, and drops their error classes, which are of no use to a
// policy's author.
func fromOPA(err error) Problems {
	if many, is := errors.AsType[ast.Errors](err); is {
		ps := make(Problems, 0, len(many))
		for _, e := range many {
			ps = append(ps, problemAt(e.Location, "%s", describeOPAError(e)))
		}
		return ps.sortByPlace()
	}
	if one, is := errors.AsType[*ast.Error](err); is {
		return Problems{problemAt(one.Location, "%s", describeOPAError(one))}
	}
	return Problems{{Message: err.Error()}}
}

// describeOPAError returns OPA's message with its details, or with a hint for a common mistake.
func describeOPAError(e *ast.Error) string {
	if name, undefined := strings.CutPrefix(e.Message, "undefined function "); undefined {
		return e.Message + undefinedHint(name)
	}
	if name, unsafe := strings.CutSuffix(strings.TrimPrefix(e.Message, "var "), " is unsafe"); unsafe {
		return e.Message + unsafeHint(name)
	}
	if e.Details == nil {
		return e.Message
	}
	if d, ok := e.Details.(*ast.RefErrInvalidDetail); ok && len(d.OneOf) > 0 {
		return fmt.Sprintf("%s has no field %s", d.Ref[:d.Pos], Suggest(unquotedTexts(d.Ref)[d.Pos], unquotedTexts(d.OneOf)))
	}
	lines := e.Details.Lines()
	if _, isOfSignature := e.Details.(*ast.ArgErrDetail); !isOfSignature && strings.HasSuffix(e.Message, ": invalid argument(s)") {
		// The other lines are the errors in the function's body. Their indented details list each key of the argument.
		inBody := slices.DeleteFunc(lines, func(line string) bool { return strings.HasPrefix(line, "\t") })
		return fmt.Sprintf("%s: the function never holds for this call (%s); correct the key or the type, or read an optional key with object.get",
			e.Message, strings.Join(inBody, "; "))
	}
	for i := range lines {
		lines[i] = strings.TrimSpace(lines[i])
	}
	return e.Message + " (" + strings.Join(lines, " ") + ")"
}

// unsafeHint returns an explanation of what OPA calls an unsafe variable.
func unsafeHint(name string) string {
	const notImported = ": it is not imported; write below the package: import "
	switch name {
	case libraryRoot:
		return notImported + "data.acm"
	case "testing":
		return notImported + "data.acm.testing"
	}
	return fmt.Sprintf(": nothing gives it a value; write `%s := ...`, or correct the name", name)
}

// sortByPlace sorts the problems in place by file and line, and returns them.
func (ps Problems) sortByPlace() Problems {
	slices.SortStableFunc(ps, func(a, b Problem) int { return cmp.Or(cmp.Compare(a.File, b.File), a.Line-b.Line) })
	return ps
}

// undefinedHint returns why a function is undefined: it is a forbidden built-in, it does not exist, or it is shadowed. An argument
// shadows an imported package of the same name, and OPA then reports the package's function as undefined.
func undefinedHint(name string) string {
	if ast.BuiltinMap[name] != nil {
		return "; a policy cannot use the network, the clock or random numbers: the time is input.now"
	}
	if strings.HasPrefix(name, "data.") {
		return "; no file of the bundle or the library defines it"
	}
	if hidden, _, dotted := strings.Cut(name, "."); dotted {
		return fmt.Sprintf("; if %s is an imported package, an argument or variable %[1]s hides it here: rename that argument or variable", hidden)
	}
	return "; no rule of this package and no built-in has that name"
}

// unquotedTexts formats each value, without quotes around strings.
func unquotedTexts[T any](values []T) []string {
	all := make([]string, len(values))
	for i, v := range values {
		all[i] = fmt.Sprint(v)
		if unquoted, err := strconv.Unquote(all[i]); err == nil {
			all[i] = unquoted
		}
	}
	return all
}
