package main

import (
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/spf13/pflag"
	"github.com/stretchr/testify/require"

	"assent.dev/assent/operator/internal/metrics"
)

// constants are the texts of a file's constants whose names begin with the prefix.
func constants(t *testing.T, path, prefix string) []string {
	t.Helper()
	file, err := parser.ParseFile(token.NewFileSet(), path, nil, 0)
	require.NoError(t, err)
	var texts []string
	ast.Inspect(file, func(n ast.Node) bool {
		spec, ok := n.(*ast.ValueSpec)
		if !ok || len(spec.Values) != len(spec.Names) {
			return true
		}
		for i, name := range spec.Names {
			literal, ok := spec.Values[i].(*ast.BasicLit)
			if ok && literal.Kind == token.STRING && strings.HasPrefix(name.Name, prefix) {
				text, err := strconv.Unquote(literal.Value)
				require.NoError(t, err)
				texts = append(texts, text)
			}
		}
		return true
	})
	require.NotEmpty(t, texts, path)
	return texts
}

// named keeps the whole manual out of the failure.
func named(t *testing.T, pages, text string) {
	t.Helper()
	if !strings.Contains(pages, text) {
		t.Errorf("docs/reference.md does not name %s", text)
	}
}

// What people look up when something waits has to be in the manual, each name as it appears in the cluster.
func TestTheManualNamesEveryStateReasonCodeEventMetricAndFlag(t *testing.T) {
	pages := manual(t)
	for _, list := range [][]string{
		constants(t, "api/v1alpha1/operation_types.go", ""),
		constants(t, "api/v1alpha1/conditions.go", "Condition"),
		constants(t, "internal/event/event.go", "Reason"),
		constants(t, "internal/plan/listatefulset/conditions.go", "reason"),
		constants(t, "internal/plan/listatefulset/summary.go", "state"),
		constants(t, "internal/plan/statefulpod/conditions.go", "reason"),
		constants(t, "internal/plan/question/codes.go", "Code"),
	} {
		for _, name := range list {
			named(t, pages, "`"+name+"`")
		}
	}
	cmd, _ := command()
	cmd.Flags().VisitAll(func(f *pflag.Flag) { named(t, pages, "`--"+f.Name) })
}

// manual is the text of the pages in which people look names up.
func manual(t *testing.T) string {
	t.Helper()
	reference, err := os.ReadFile("docs/reference.md")
	require.NoError(t, err)
	operations, err := os.ReadFile("../docs/listatefulset.md")
	require.NoError(t, err)
	return string(reference) + string(operations)
}

func TestTheManualNamesEveryMetric(t *testing.T) {
	pages := manual(t)
	reg := prometheus.NewPedanticRegistry()
	m, err := metrics.New(reg)
	require.NoError(t, err)
	m.Decision("defer", "x")
	m.Instances("ns/db", map[metrics.InstanceKey]int{{Type: "scale-out", State: "Waiting"}: 1})
	m.Grant("scale-out", "add")
	m.Act("create", "done")
	m.Write("Pod", "create")
	m.Request("default", "answered", 0.1)
	m.Unavailable("ns", "db", 1)
	m.Override("ns", "db", true)
	families, err := reg.Gather()
	require.NoError(t, err)
	require.Len(t, families, 11)
	for _, f := range families {
		name, ours := strings.CutPrefix(f.GetName(), "assent_operator_")
		require.True(t, ours, f.GetName())
		named(t, pages, "| `"+name+"` |")
	}
}

func TestLinksOfTheManualAndTheDecisionRecordsLeadSomewhere(t *testing.T) {
	pages, err := filepath.Glob("*/*.md")
	require.NoError(t, err)
	require.NotEmpty(t, pages)
	for _, path := range append(pages, "../docs/listatefulset.md") {
		text, err := os.ReadFile(path)
		require.NoError(t, err)
		for _, part := range strings.Split(string(text), "](")[1:] {
			target, _, _ := strings.Cut(part, ")")
			target, _, _ = strings.Cut(target, "#")
			_, err := os.Stat(filepath.Join(filepath.Dir(path), target))
			require.NoError(t, err, "%s: %s", path, target)
		}
	}
}
