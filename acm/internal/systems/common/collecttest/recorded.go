package collecttest

import (
	"encoding/json"
	"flag"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"assent.dev/assent/acm/internal/model/facts"
)

var record = flag.Bool("record", false, "write the answers of real servers, and the facts that the tests of bundles evaluate, instead of comparing them")

// Recorded compares a collector's facts, by case, with the facts that its bundle's tests evaluate. So a bundle is never
// tested on facts that no collector delivers. They are in bundles/<bundle>/apps/<policy>_test/recorded/data.json;
// -record writes them. A case without facts has only pods.
func Recorded(t *testing.T, bundle string, pods map[string]map[string]*facts.Pod, found map[string]*facts.Facts, now float64) {
	t.Helper()
	compareFacts(t, casesFile(bundle, "recorded"), casesOf(t, bundle, pods, found, now))
}

// compareFacts fails the test unless the file has the same JSON as text. With -record it writes the file first.
func compareFacts(t testing.TB, file string, text []byte) {
	t.Helper()
	if *record {
		writeFile(t, file, text)
	}
	have, err := os.ReadFile(file)
	require.NoError(t, err)
	require.JSONEq(t, string(text), string(have), "what the collector finds has changed; run this test with -record and look at the difference")
}

// casesOf returns the JSON that a bundle's tests read: the time and a snapshot of the facts, by case.
func casesOf(t *testing.T, bundle string, pods map[string]map[string]*facts.Pod, found map[string]*facts.Facts, now float64) []byte {
	cases := map[string]any{}
	for name, f := range found {
		reports := []facts.Report{{Collector: facts.Kubernetes, OK: true, AsOf: now}}
		if f != nil {
			reports = append(reports, facts.Report{Collector: bundle, OK: true, AsOf: now, Facts: f})
		}
		s := facts.NewStore(nil).Apply(facts.Changes{Pods: pods[name], At: now, Reports: reports})
		cases[name] = map[string]any{"now": now, "facts": s}
	}
	text, err := json.MarshalIndent(cases, "", "  ")
	require.NoError(t, err)
	return text
}

func casesFile(bundle, folder string) string {
	return filepath.Join("../../../../bundles", bundle, "apps", strings.ReplaceAll(bundle, "-", "_")+"_test", folder, "data.json")
}

func writeFile(t testing.TB, file string, text []byte) {
	require.NoError(t, os.MkdirAll(filepath.Dir(file), 0o755))
	require.NoError(t, os.WriteFile(file, append(text, '\n'), 0o644))
}

// PodsOf returns a pod for each answer. Only its name is known.
func PodsOf[A any](answers map[string]A) *facts.Table[facts.Pod] {
	pods := map[string]*facts.Pod{}
	for pod := range answers {
		pods[pod] = &facts.Pod{}
	}
	return facts.NewStore(nil).Apply(facts.Changes{Pods: pods}).Pods()
}

// Observed is like Recorded, for a bundle whose folder recorded has the facts of a fake. It compares the facts of real servers'
// answers with bundles/<bundle>/apps/<policy>_test/real/data.json. A pod is ready while its member is healthy.
func Observed(t *testing.T, bundle string, found map[string]*facts.Facts) {
	t.Helper()
	pods := map[string]map[string]*facts.Pod{}
	for name, f := range found {
		pods[name] = podsFor(t, f, "", func(m *facts.Member) bool { return Is(m.Healthy) })
		if f.Election != nil {
			f.Election.Since = ReplayedAt - 3600
		}
	}
	compareFacts(t, casesFile(bundle, "real"), casesOf(t, bundle, pods, found, ReplayedAt))
}
