package names

import (
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// checkedTests are the packages below operator/internal whose tests follow the rule too.
var checkedTests = []string{"controller/operation", "plan/operation", "plan/guard", "diagnose/cause", "kube", "webhook", "webhook/certificate"}

// refused maps words to what to write instead. Words with a proper use in Kubernetes, such as kind and guard, are left to reviews.
var refused = map[string]string{
	"look|looks":                     "reconcile",
	"claim|claims":                   "PVC, or reservation",
	"budget|budgets":                 "PDB, or cap",
	"program|programs":               "binary",
	"processor|processors":           "CPU",
	"authority|authorities":          "CA",
	"anew|remake|remakes|remaker":    "recreate",
	"life|lives":                     "scenario",
	"misfortune|misfortunes":         "fault",
	"world|worlds":                   "fixture, or what it is",
	"rest|rests|resting|rested":      "idle, or delay",
	"stir|stirs|stirred":             "changed",
	"question|questions":             "request",
	"wish|wishes|wished":             "request",
	"enlist|enlists|enlisted":        "label",
	"rescue|rescues|rescued|rescuer": "what it does",
	"most":                           "max",
}

// tolerated are names with a refused word that have too many uses to rename in passing.
var tolerated = map[string]bool{"Question": true, "OldClaim": true, "OldClaims": true, "ClaimAge": true}

// isPublic reports whether users may rely on the name, which therefore stays.
func isPublic(path string, name *ast.Ident) bool {
	return name.IsExported() && !strings.Contains(path, "/internal/")
}

// word matches one word of a name in camel case. It skips acronyms.
var word = regexp.MustCompile(`[A-Z]?[a-z]+`)

// problems lists the refused words in the names that a file declares. Names that it only uses, such as public ones, do not count.
func problems(t *testing.T, path, source string) (found []string) {
	files := token.NewFileSet()
	file, err := parser.ParseFile(files, path, source, parser.SkipObjectResolution)
	require.NoError(t, err)
	for node := range ast.Preorder(file) {
		for _, name := range declared(node) {
			for _, w := range word.FindAllString(name.Name, -1) {
				for words, instead := range refused {
					if !isPublic(path, name) && !tolerated[name.Name] && strings.Contains("|"+words+"|", "|"+strings.ToLower(w)+"|") {
						found = append(found, files.Position(name.Pos()).String()+": "+name.Name+": instead of "+w+", write "+instead)
					}
				}
			}
		}
	}
	return found
}

func declared(node ast.Node) (names []*ast.Ident) {
	var defined []ast.Expr
	switch n := node.(type) {
	case *ast.FuncDecl:
		return []*ast.Ident{n.Name}
	case *ast.TypeSpec:
		return []*ast.Ident{n.Name}
	case *ast.ValueSpec:
		return n.Names
	case *ast.Field:
		return n.Names
	case *ast.AssignStmt:
		if n.Tok == token.DEFINE {
			defined = n.Lhs
		}
	case *ast.RangeStmt:
		defined = []ast.Expr{n.Key, n.Value}
	}
	for _, e := range defined {
		if name, ok := e.(*ast.Ident); ok {
			names = append(names, name)
		}
	}
	return names
}

func TestNames(t *testing.T) {
	paths := productFiles(t)
	for _, pkg := range checkedTests {
		tests, err := filepath.Glob(filepath.Join(root, "operator/internal", pkg, "*_test.go"))
		require.NoError(t, err)
		require.NotEmpty(t, tests, pkg)
		paths = append(paths, tests...)
	}
	var found []string
	for _, path := range paths {
		source, err := os.ReadFile(path)
		require.NoError(t, err)
		found = append(found, problems(t, path, string(source))...)
	}
	require.Empty(t, strings.Join(found, "\n"))
}

func TestProblems(t *testing.T) {
	for source, want := range map[string]int{
		"func lookAgain(wish int) {}":                        2,
		"type world struct{ oldPVCClaims int }":              2,
		"const mostPods = 1":                                 1,
		"func f() { rest := 1; for _, life := range x {} }":  2,
		"func restart() { lookup := v1.AnnotationWish + x }": 0,
	} {
		require.Len(t, problems(t, "a.go", "package a\n"+source), want, source)
	}
}
