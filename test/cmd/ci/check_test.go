package main

import (
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// machine has a tree of a few files, a record, and a make that fails for a package or a system whose file says "broken".
type machine struct {
	*testing.T
	files     map[string]string
	sinceBase []string
	noNodes   bool
	// during happens in each call of make.
	during func()
	said   string
}

func newMachine(t *testing.T) *machine {
	t.Setenv("ASSENT_CACHE", t.TempDir())
	return &machine{T: t, files: map[string]string{"shared": "1", "one": "1", "two": "1", "kafka": "1", "page": "1"}, during: func() {}}
}

var someParts = []part{
	{target: "tagged", pkg: "one", reads: paths{"one": true, "shared": true}.has, fixed: true},
	{target: "tagged", pkg: "two", reads: paths{"two": true, "shared": true}.has, fixed: true},
	{target: "nodes", pkg: realNodes, reads: paths{"shared": true}.has, fixed: true},
	{target: "servers", system: "kafka", reads: paths{"kafka": true}.has, owns: paths{"kafka": true}.has},
}

const (
	both  = "tagged PACKAGES=./one ./two"
	nodes = "nodes PACKAGES=./test/realnode"
	kafka = "servers APP=kafka"
)

// runs requires the outcome of a run, and its calls of make after test and verify.
func (m *machine) runs(passes bool, want ...string) {
	m.Helper()
	passed, err := openRecord()
	require.NoError(m, err)
	var out strings.Builder
	var calls []string
	c := check{out: &out, files: maps.Clone(m.files), record: passed, sinceBase: m.sinceBase, withoutNodes: m.noNodes}
	c.filesNow = func() (map[string]string, error) { return m.files, nil }
	c.make = func(out io.Writer, args ...string) (err error) {
		call := strings.Join(args, " ")
		calls = append(calls, call)
		m.during()
		for _, name := range []string{"one", "two", "kafka", "verify"} {
			if m.files[name] == "broken" && strings.Contains(call, name) {
				err = errors.New("exit status 2")
			} else {
				fmt.Fprintf(out, "\nok  \t%s/%s\t1.0s\n", module, name)
			}
		}
		return err
	}
	plan := c.plan(someParts)
	c.printPlan(plan)
	err = c.run(plan)
	m.said = out.String()
	require.Equal(m, slices.Concat([]string{"test", "verify"}, want), calls)
	require.Equal(m, passes, err == nil, "%v", err)
}

func TestAWideChangeOwesWhatExceedsTheAllowance(t *testing.T) {
	t.Setenv("ASSENT_CACHE", t.TempDir())
	passed, err := openRecord()
	require.NoError(t, err)
	passed.Files = map[string]string{"proto": "1"}
	c := check{out: io.Discard, files: map[string]string{"proto": "2", "kafka": "2"}, record: passed, make: func(io.Writer, ...string) error { return nil }}
	c.filesNow = func() (map[string]string, error) { return c.files, nil }
	var parts []part
	for _, name := range []string{"a", "b", "c", "d", "kafka"} {
		parts = append(parts, part{target: "test-scenario", system: name, reads: paths{"proto": true}.has, needs: paths{name: true}.has})
	}
	for _, want := range [][]string{{"a", "b", "kafka"}, {"c", "d"}, nil} {
		var ran []string
		plan := c.plan(parts)
		for _, s := range plan {
			if s.runs {
				ran = append(ran, s.system)
			}
		}
		require.Equal(t, want, ran)
		require.NoError(t, c.run(plan))
	}
}

func TestCheck(t *testing.T) {
	for name, story := range map[string]func(*machine){
		"a new machine runs the fixed selection, and then nothing more": func(m *machine) {
			m.runs(true, both, nodes)
			require.Contains(m, m.said, "leaves out servers (no record, and not in the fixed selection): kafka\n")
			m.files["page"] = "2"
			m.runs(true)
			require.Regexp(m, `leaves out tagged \(passed with the same inputs on 20.*\): one two\n`, m.said)
			require.Contains(m, m.said, "whose fixed selection left it out): kafka\n")
		},
		"a changed system runs without a record too": func(m *machine) {
			m.sinceBase, m.files["kafka"] = []string{"kafka"}, "broken"
			m.runs(false, both, nodes, kafka)
			m.runs(false, kafka)
		},
		"a change runs the parts that read it": func(m *machine) {
			m.runs(true, both, nodes)
			m.files["kafka"], m.files["two"] = "2", "2"
			m.runs(true, "tagged PACKAGES=./two", kafka)
			require.Contains(m, m.said, "runs servers (changed: kafka): kafka\n")
			delete(m.files, "shared")
			m.runs(true, both, nodes)
		},
		"a part that failed runs again, and one that passed beside it does not": func(m *machine) {
			m.runs(true, both, nodes)
			m.files["shared"], m.files["one"] = "2", "broken"
			m.runs(false, both, nodes)
			m.runs(false, "tagged PACKAGES=./one")
			m.files["shared"], m.files["one"] = "1", "1"
			m.runs(true)
		},
		"a failure of the quick checks ends the run, and records nothing": func(m *machine) {
			m.files["verify"] = "broken"
			m.runs(false)
			require.Contains(m, m.said, "make tagged (2 packages): not run\n")
			m.files["verify"] = "1"
			m.runs(true, both, nodes)
		},
		"a first run that fails is no record": func(m *machine) {
			m.files["one"] = "broken"
			m.runs(false, both, nodes)
			m.files["one"] = "1"
			m.runs(true, "tagged PACKAGES=./one")
			require.Contains(m, m.said, "no record, and not in the fixed selection")
		},
		"an edit during the run is not taken for tested": func(m *machine) {
			m.during = func() { m.files["one"] = "2" }
			m.runs(true, both, nodes)
			m.during, m.files["one"] = func() {}, "1"
			m.runs(true, "tagged PACKAGES=./one")
		},
		"real nodes that are switched off have not passed": func(m *machine) {
			m.noNodes = true
			m.runs(true, both)
			require.Contains(m, m.said, "leaves out nodes (REAL_NODES=off)")
			m.noNodes = false
			m.runs(true, nodes)
		},
		"another Kubernetes has not passed": func(m *machine) {
			m.Setenv("ASSENT_KUBERNETES", "")
			m.runs(true, both, nodes)
			m.Setenv("ASSENT_KUBERNETES", "oldest")
			m.runs(true, both, nodes, kafka)
		},
		"a damaged record is an error that names it": func(m *machine) {
			require.NoError(m, os.WriteFile(filepath.Join(os.Getenv("ASSENT_CACHE"), "passed.json"), []byte("{"), 0o600))
			_, err := openRecord()
			require.ErrorContains(m, err, "passed.json: unexpected end of JSON input; delete it")
		},
	} {
		t.Run(name, func(t *testing.T) { story(newMachine(t)) })
	}
}
