//go:build integration

package install_test

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"assent.dev/assent/test/install"
)

func monitoringPage(t *testing.T) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(configDir, "monitoring", "README.md"))
	require.NoError(t, err)
	return string(text)
}

// monitoringManual gives the page's blocks of code in one language.
func monitoringManual(t *testing.T, language string) (blocks []string) {
	t.Helper()
	for _, match := range regexp.MustCompile("(?s)```"+language+"\n(.*?)```").FindAllStringSubmatch(monitoringPage(t), -1) {
		blocks = append(blocks, match[1])
	}
	require.NotEmpty(t, blocks)
	return blocks
}

func TestBothProgramsAreScrapedUnderTheSameJobsInTheManualsOverlayAndUnderOtherNames(t *testing.T) {
	dir := t.TempDir()
	require.NoError(t, os.CopyFS(filepath.Join(dir, "config"), os.DirFS(configDir)))
	require.NoError(t, os.CopyFS(filepath.Join(dir, "bundles"), os.DirFS(filepath.Join(repository, "bundles"))))
	overlay := filepath.Join(dir, "config", "overlays", "mine")
	write(t, overlay, "kustomization.yaml", monitoringManual(t, "yaml")[0]+"namePrefix: team-\nnamespace: platform\n")
	objects, err := install.Build(overlay)
	require.NoError(t, err)
	require.ElementsMatch(t, []scrapeTarget{{"assent-operator", "operator", true}, {"assent-acm", "acm", true}}, scrapeTargets(t, objects))
	for _, o := range objects {
		if o.GroupVersionKind().Group == "monitoring.coreos.com" {
			require.Equal(t, "platform", o.GetNamespace(), o.GetName())
			require.Contains(t, o.GetLabels(), "release", o.GetName())
		}
	}
}

// rulesTest is a case of promtool test rules, with a sample a minute. Firing says how many alerts of a name fire at a minute.
func rulesTest(alert string, series map[string]string, firing map[int]int) map[string]any {
	var input, checks []any
	for name, values := range series {
		input = append(input, map[string]string{"series": name, "values": values})
	}
	for minute, n := range firing {
		checks = append(checks, map[string]any{
			"eval_time": fmt.Sprint(minute, "m"), "expr": fmt.Sprintf(`count(ALERTS{alertname=%q, alertstate="firing"}) or vector(0)`, alert),
			"exp_samples": []any{map[string]any{"labels": "{}", "value": n}},
		})
	}
	return map[string]any{"name": alert, "interval": "1m", "input_series": input, "promql_expr_test": checks}
}

// The test with the running programs takes the waits out of the rules. Here they are as shipped, and as the manual's table says.
func TestAlertsWaitAsLongAsTheManualSays(t *testing.T) {
	const ever = "0x100" // a wait that began at minute 0
	causes := map[string]map[string]string{
		"AssentSetStalled":       {`assent_operator_set_stalled_since_timestamp_seconds{set="db"}`: ever},
		"AssentSetWaiting":       {`assent_operator_set_waiting_since_timestamp_seconds{set="db"}`: ever},
		"AssentDrainWaiting":     {`assent_operator_node_drain_waiting_since_timestamp_seconds{node="n1"}`: ever},
		"AssentClaimNotGrowing":  {`assent_operator_set_claims_pending_since_timestamp_seconds{reason="Growing"}`: ever},
		"AssentClaimUnusable":    {`assent_operator_set_claims_pending_since_timestamp_seconds{reason="Waiting"}`: ever},
		"AssentOverrideActive":   {`assent_operator_override_active{set="db"}`: "1x100"},
		"AssentNotGuarded":       {`assent_operator_workload_guarded{set="db"}`: "0x100"},
		"AssentGuardEnded":       {`assent_operator_guards_ended_total`: "0+1x100"},
		"AssentPolicyRefused":    {`assent_acm_bundle_invalid{pod="a"}`: "1x100", `assent_acm_bundle_invalid{pod="b"}`: "1x100"},
		"AssentCollectorFailing": {`assent_acm_collector_ok{collector="etcd"}`: "0x100"},
		"AssentOperatorDown":     {`assent_operator_leading{pod="a"}`: "0x100", `assent_operator_leading{pod="b"}`: "0x100"},
		"AssentACMDown":          {`up{job="assent-acm"}`: "0x100", `up{job="assent-operator"}`: "1x100"},
		"AssentACMNotAnswering":  {`assent_operator_acm_up`: "0x100", `assent_operator_acm_request_seconds_count{outcome="timeout"}`: "0+12x100"},
	}
	rules, page := shippedRules(t), monitoringPage(t)
	var tests []any
	for _, g := range rules.Groups {
		for _, r := range g.Rules {
			row := regexp.MustCompile("(?m)^\\| `" + r.Alert + "` \\| " + r.Labels["severity"] + " \\| (\\d+) \\|.*`(.+)` \\|$").FindStringSubmatch(page)
			require.NotNil(t, row, "the manual has no row for %s", r.Alert)
			require.True(t, strings.HasPrefix(r.Annotations["command"], row[2]), "%s: %s", r.Alert, row[2])
			var minutes int
			_, err := fmt.Sscan(row[1], &minutes)
			require.NoError(t, err)
			firing := map[int]int{minutes + 1: 1}
			if minutes > 0 {
				firing[minutes-1] = 0
			}
			tests = append(tests, rulesTest(r.Alert, causes[r.Alert], firing))
		}
	}
	tests = append(tests,
		// Nobody leads for a minute. Then another replica tells of the same drain, with another reason.
		rulesTest("AssentDrainWaiting", map[string]string{
			`assent_operator_node_drain_waiting_since_timestamp_seconds{node="n1", pod="a", reason="cap.full"}`:    "0x39 stale",
			`assent_operator_node_drain_waiting_since_timestamp_seconds{node="n1", pod="b", reason="leader.last"}`: "_x41 0x9 stale",
		}, map[int]int{39: 1, 40: 1, 41: 1, 55: 0}),
		// The last question failed, and nothing is left to ask.
		rulesTest("AssentACMNotAnswering", map[string]string{
			`assent_operator_acm_up`: "0x100", `assent_operator_acm_request_seconds_count{outcome="timeout"}`: "0 1x100",
		}, map[int]int{12: 0, 60: 0}),
		// One replica of each program is enough.
		rulesTest("AssentACMDown", map[string]string{`up{job="assent-acm", pod="a"}`: "0x100", `up{job="assent-acm", pod="b"}`: "1x100"}, map[int]int{60: 0}),
		rulesTest("AssentOperatorDown", map[string]string{`assent_operator_leading{pod="a"}`: "0x100", `assent_operator_leading{pod="b"}`: "1x100"}, map[int]int{60: 0}),
	)
	dir := t.TempDir()
	writeYAML(t, dir, "rules.yaml", rules)
	writeYAML(t, dir, "tests.yaml", map[string]any{"rule_files": []string{"rules.yaml"}, "evaluation_interval": "1m", "tests": tests})
	out, err := exec.CommandContext(t.Context(), "promtool", "test", "rules", filepath.Join(dir, "tests.yaml")).CombinedOutput()
	require.NoError(t, err, "%s", out)
}

func TestTheLinksOfTheMonitoringManualLeadSomewhere(t *testing.T) {
	for _, link := range regexp.MustCompile(`\]\(([^)#]+)`).FindAllStringSubmatch(monitoringPage(t), -1) {
		_, err := os.Stat(filepath.Join(configDir, "monitoring", link[1]))
		require.NoError(t, err)
	}
}
