//go:build integration && charts

package install_test

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// Other people's charts stay out of the repository, so this test is given them: make try-charts CHARTS=folder.
// Each file is the output of helm template, with one labeled StatefulSet. This test takes those with the policy default, and kwok
// plays their pods. Databases run in test/suites/realnode.
// It has passed with the charts nats 2.14.2, opensearch 3.6.0 and cockroachdb 21.0.1.
func TestRenderedChartsAreGuardedByTheirLabel(t *testing.T) {
	files, err := filepath.Glob(filepath.Join(os.Getenv("ASSENT_CHARTS"), "*.yaml"))
	require.NoError(t, err)
	require.NotEmpty(t, files, "CHARTS: want a folder with the output of helm template as .yaml files")
	cp, c, _ := guarded(t)
	startPrograms(t, cp)
	for _, file := range files {
		text, err := os.ReadFile(file)
		require.NoError(t, err)
		if !regexp.MustCompile(`assent.dev/policy"?: "?default`).Match(text) {
			continue
		}
		t.Run(filepath.Base(file), func(t *testing.T) {
			tryChart(newTenant(t, cp, c), regexp.MustCompile(`(?m)^  namespace: .*$`).ReplaceAllString(string(text), ""))
		})
	}
}

func tryChart(u *tenant, manifest string) {
	for i := range 8 {
		u.apply(fmt.Sprintf(`{"apiVersion": "v1", "kind": "PersistentVolume", "metadata": {"name": "TENANT-%d"},
			"spec": {"accessModes": ["ReadWriteOnce"], "capacity": {"storage": "1Ti"}, "nfs": {"server": "nowhere.invalid", "path": "/"}}}`, i))
	}
	u.apply(manifest)
	u.awaits(`set \S+ [1-9]\d* Stable`)
	name := u.kubectl("get lss -o jsonpath={.items[0].metadata.name}")
	out, err := u.try(manifest, "diff", "-f", "-")
	require.NoError(u, err, out)

	u.kubectl("rollout restart statefulset", name)
	u.prints("describe statefulset "+name, heldText)
	u.kubectl("rollout status --timeout=3m statefulset", name)
	u.awaits("deployment "+name+"-0 Succeeded", "Stable")

	u.kubectl("drain --delete-emptydir-data --timeout=3m --pod-selector=assent.dev/set="+name, u.pods()[name+"-1"].Spec.NodeName)
	u.awaits("disruption "+name+"-1 Succeeded", "Stable")
	state := u.state()
	u.Logf("%s: %d approved steps; budgets: %s", name, strings.Count(state, "Succeeded"), u.kubectl("get pdb -o jsonpath={.items[*].metadata.name}"))
}
