package cli

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestStates(t *testing.T) {
	const withoutQuorum = policyHead + `  extends: default
  collectors: {http: {max_age_seconds: 10, settings: {pod: {path: /s, member: '{voter: .votes}', raw: '{queue}'}}}}
`
	const rawRule = `  rego: |
    short if data.facts.raw.http[input.operation.pod].queue < 10
    defer contains {"code": "team.queue", "message": "the queue is long"} if { input.target.goes_down == true; not short }
`
	const recordings = `  recordings:
    busy: {pods: {ledger-0: {}, ledger-1: {}}, answers: [{path: /s, body: {votes: true, queue: 99}}]}
    calm: {pods: {ledger-0: {}, ledger-1: {}}, answers: [{path: /s, body: {votes: true, queue: 0}}]}
`
	const losesMajority = "although the application may lose its majority"
	for name, c := range map[string]struct {
		policy string
		want   []string
	}{
		"a rule on a raw fact hides no warning": {withoutQuorum + rawRule, []string{losesMajority, "Ready pod without team.queue", "tried without team.queue, so only your tests check it"}},
		"a set-aside rule names its fact":       {withoutQuorum + strings.Replace(rawRule, "not short", "short", 1), []string{"In the states, the rule cannot be decided while data.facts.raw.http.db-2.queue is unknown"}},
		"raw facts come from a recording":       {withoutQuorum + rawRule + recordings, []string{losesMajority, "recording calm", "states approve"}},
		"lag is mapped and not checked":         {strings.Replace(withoutQuorum, "voter", "caught_up", 1), []string{"another member has not caught up"}},
		"nothing is approved":                   {withoutQuorum + "  checks: {operations: {types: [scale-out]}}\n", []string{"so they prove nothing"}},
		"a rule fails in the states": {policyHead + `  extends: default
  rego: 'defer contains {"code": "team.x", "message": "x"} if { input.target.ephemeral; to_number(input.operation.pod) }'
`, []string{"policy.error"}},
	} {
		t.Run(name, func(t *testing.T) {
			out := requireOutput(t, 0, "warning: ", "test", write(t, "p.yaml", c.policy))
			require.NotContains(t, out, "no wrong verdict")
			for _, text := range c.want {
				require.Contains(t, out, text)
			}
		})
	}
}

// TestSetting has Policies whose tests pass, and of which only some do in a cluster what the tests show.
func TestSetting(t *testing.T) {
	const (
		holdIf = `    defer contains {"code": "team.wait", "message": "m"} if `
		waits  = `  tests: |
    test_waits if testing.ask(testing.healthy("default", object.union({"operation": {"type": "deployment", "pod": "db-0"}}, %s))).verdict == "defer"
`
		flags   = "  collectors: {objects: {max_age_seconds: 10, settings: {flags: {api_version: v1, resource: configmaps}}}}\n  rego: |\n"
		drains  = "  targets: {matchLabels: {a: b}}\n  holds: [Drains]\n  rego: |\n"
		perZone = "  maxUnavailable: 3\n  rego: |\n" + holdIf + `{
      input.target.goes_down == true
      some name, pod in data.facts.pods
      name != input.operation.pod
      pod.zone == input.target.zone
      %s
    }
`
		besideDown = `{"pods": {"db-0": {"zone": "a"}, "db-1": {"zone": "a", "ready": false}, "db-9": {}}}`
	)
	frozen := func(value string) string {
		given := `{"raw": {"objects": {"flags": {"db": {"data": {"frozen": ` + value + `}}}}}}`
		return flags + holdIf + "data.facts.raw.objects.flags.db.data.frozen == " + value + "\n" + fmt.Sprintf(waits, given)
	}
	lowDisk := func(recorded string) string {
		return "  collectors: {http: {max_age_seconds: 10, port: 80, settings: {pod: {path: /s, member: '{healthy: .ok}', raw: '{free}'}}}}\n" +
			"  recordings: {calm: {pods: {db-0: {}, db-1: {}, db-2: {}}, answers: [{path: /s, body: {ok: true, free: " + recorded + "}}]}}\n  rego: |\n" +
			holdIf + "data.facts.raw.http[input.operation.pod].free < 10\n" + fmt.Sprintf(waits, `{"raw": {"http": {"db-0": {"free": 3}}}}`)
	}
	// mapped has a recording for each body.
	mapped := func(mapping string, bodies ...string) string {
		spec := "  collectors: {http: {max_age_seconds: 10, port: 80, settings: {pod: {path: /s, " + mapping + "}}}}\n  recordings: {"
		for i, body := range bodies {
			spec += fmt.Sprintf("r%d: {pods: {db-0: {}, db-1: {}, db-2: {}}, answers: [{path: /s, body: {%s}}]}, ", i, body)
		}
		return spec + "}\n"
	}
	pause := func(program string, bodies ...string) string {
		return mapped("raw: '{paused: ("+program+"), unread: (.other // 0)}'", bodies...) + "  rego: |\n" +
			holdIf + "data.facts.raw.http[input.operation.pod].paused\n" + fmt.Sprintf(waits, `{"raw": {"http": {"db-0": {"paused": true}}}}`)
	}
	// reads has a rule with one condition, and a test that gives these raw facts.
	reads := func(collector, condition, raw string) string {
		return "  collectors: {" + collector + "}\n  rego: |\n" + holdIf + condition + "\n" + fmt.Sprintf(waits, `{"raw": `+raw+`}`)
	}
	perPod := func(settings, path, raw string) string {
		return reads("http: {max_age_seconds: 10, port: 80, settings: {"+settings+"}}", "data.facts.raw.http"+path+" == true", `{"http": `+raw+`}`)
	}
	job := func(path, raw string) string {
		const jobs = "objects: {max_age_seconds: 10, settings: {jobs: {api_version: batch/v1, resource: jobs, name: backup}}}"
		return reads(jobs, "data.facts.raw.objects.jobs"+path, `{"objects": {"jobs": `+raw+`}}`)
	}
	depth := func(query, condition, raw string) string {
		server := "prometheus: {max_age_seconds: 60, settings: {url: 'http://p:9090', raw: {depth: '" + query + "'}}}"
		return reads(server, "data.facts.raw.prometheus.depth"+condition, `{"prometheus": {"depth": `+raw+`}}`)
	}
	ordered := func(condition, value string) string {
		given := `{"raw": {"objects": {"flags": {"db": {"data": {"v": "` + value + `"}}}}}}`
		return flags + holdIf + "data.facts.raw.objects.flags.db.data.v " + condition + "\n" + fmt.Sprintf(waits, given)
	}
	const guessed = "the mapping pod.raw.paused gives false if "
	for name, c := range map[string]struct{ spec, warning string }{
		"a misspelled key with a default": {pause(".pasued // false", "paused: false"), `reads the key "pasued", which no recorded answer has; did you mean "paused"?`},
		"a key in another place":          {pause(".paused // false", "engine: {paused: true}", "ok: true"), guessed + ".paused is null or missing"},
		"a default that hides a null":     {pause("(.lag // 0) > 30", "lag: 0", "lag: 99"), guessed + ".lag is null or missing"},
		"a misspelled value":              {pause(`.state == "bussy"`, "state: ok", "state: busy"), guessed + ".state is null or missing"},
		"a member without a lag":          {mapped("member: '{lag: (.lag // 0)}'"), "the mapping pod.member.lag gives 0 if .lag is null or missing"},
		"a default for each entry":        {pause("[.replicas[] | (.lag // 0) > 30] | any"), guessed + ".lag or .replicas is null or missing"},
		"a default that holds":            {pause("(.lag // 1e9) > 30"), ""},
		"a default that is recorded":      {pause(".paused // false", "paused: true", "ok: true"), ""},
		"both values are recorded":        {pause(`.state == "busy"`, "state: ok", "state: busy"), ""},
		"a key without a default":         {pause(".paused"), ""},

		"a number that is recorded as a text": {lowDisk(`"80"`), "data.facts.raw.http.db-0.free is text in the recordings, and never a number"},
		"a number that is recorded":           {lowDisk("80"), ""},

		"a pod's fact without the pod":      {perPod("pod: {path: /s, raw: '{busy}'}", ".busy", `{"busy": true}`), `raw.http has the facts by pod, and "busy" is no pod`},
		"a whole answer without the pod":    {perPod("pod: {path: /s, raw: .}", ".gc.busy", `{"gc": {"busy": true}}`), `"gc" is no pod`},
		"a further request without the pod": {perPod("more: {gc: {path: /gc, raw: '{busy}'}}", ".gc.busy", `{"gc": {"busy": true}}`), `raw.http.gc has the facts by pod`},
		"a cluster's fact beside the pods":  {perPod("pod: {path: /s, raw: '{a}'}, cluster: {url: 'http://c/', raw: '{busy}'}", ".busy", `{"busy": true}`), ""},

		"a count as a boolean":       {job(".backup.status.active == true", `{"backup": {"status": {"active": true}}}`), "jobs.backup has true or false in status.active, where jobs have a whole number"},
		"an object without its name": {job(".status.active == 1", `{"status": {"active": 1}}`), `jobs has the objects by their names, as in jobs["backup"].metadata`},
		"an object that is not read": {job(".nightly.status.active == 1", `{"nightly": {"status": {"active": 1}}}`), `jobs has only the object "backup", and never "nightly"`},
		"a field that no Job has":    {job(".backup.status.running == 1", `{"backup": {"status": {"running": 1}}}`), "has the field status.running, which jobs never have"},

		"a list in a comparison": {depth("sum by (q) (d)", " > 9", "10"), "data.facts.raw.prometheus.depth is a list, but is compared with 9"},
		"a list as a number":     {depth("100 * sum by (q) (d) / sum by (q) (e)", " == 10", "10"), "data.facts.raw.prometheus.depth is a list, and never a number"},
		"the entries of a list":  {depth("sum by (q) (d)", "[_].value > 9", `[{"labels": {"q": "a"}, "value": 10}]`), ""},
		"the maximum of a list":  {depth("max(sum by (q) (d))", " > 9", "10"), ""},

		"a ConfigMap with a boolean": {frozen("true"), "spec.tests:1: test_waits proves nothing, since no collector gives its facts: data.facts.raw.objects.flags.db"},
		"a ConfigMap with a text":    {frozen(`"true"`), ""},
		"quantities as texts":        {ordered(`> "10Gi"`, "9Gi"), `"9Gi" and "10Gi" are texts, which Rego orders by their characters`},
		"images as texts":            {ordered(`>= "db:1.2"`, "db:1.3"), "are texts"},
		"equal texts":                {ordered(`== "9Gi"`, "9Gi"), ""},
		"dates as texts":             {ordered(`> "2026-01-01"`, "2027-01-01"), ""},
		"a version as a revision": {
			"  rego: |\n" + holdIf + `input.operation.revision_to == "v2.0.0"` + "\n" + fmt.Sprintf(waits, `{"operation": {"revision_to": "v2.0.0"}}`),
			`and never "v2.0.0"`,
		},
		"a metric as a boolean": {
			"  collectors: {prometheus: {max_age_seconds: 60, settings: {url: 'http://p:9090', raw: {busy: up}}}}\n  rego: |\n" +
				holdIf + "data.facts.raw.prometheus.busy == true\n" + fmt.Sprintf(waits, `{"raw": {"prometheus": {"busy": true}}}`),
			"data.facts.raw.prometheus.busy is a number",
		},
		"a misspelled type in a helper": {
			"  rego: |\n    kinds := {\"deployment\", \"scale-down\"}\n" + holdIf + "input.operation.type in kinds\n", `input.operation.type is never "scale-down"`,
		},
		"a query with a default": {
			"  collectors: {prometheus: {max_age_seconds: 60, settings: {url: 'http://p:9090', raw: {errors: 'sum(erors) or vector(0)'}}}}\n  rego: |\n" +
				holdIf + "data.facts.raw.prometheus.errors > 5\n" + fmt.Sprintf(waits, `{"raw": {"prometheus": {"errors": 6}}}`),
			"the query errors gives 0 if its metric is misspelled",
		},
		"a step that is not held": {
			drains + holdIf + `input.operation.type == "deployment"` + "\n" + fmt.Sprintf(waits, "{}"), "no deployment waits for a Policy with holds: [Drains]",
		},
		"a step that is held":       {drains + holdIf + `input.operation.cause == "maintenance"` + "\n", ""},
		"readiness beside a cap":    {fmt.Sprintf(perZone+waits, "pod.ready == false", besideDown), "team.wait holds a step while another pod is down"},
		"the pods that stay":        {fmt.Sprintf(perZone+waits, "not name in data.acm.pod.staying", besideDown), ""},
		"a minimum of several pods": {"  checks: {budget: {set: {min_available: 2}}}\n", ""},
	} {
		t.Run(name, func(t *testing.T) {
			out := requireOutput(t, 0, c.warning, "test", write(t, "p.yaml", policyHead+"  extends: default\n"+c.spec))
			require.Equal(t, c.warning != "", strings.Contains(out, "warning: "), out)
		})
	}
}

func TestTestPrintsAWrongApprovalAsATestAndStillPasses(t *testing.T) {
	out := requireOutput(t, 0, "test_no_stop_that_may_lose_data if {", "test", write(t, "p.yaml", policyHead+"  extends: default\n  checks: {guard: false}\n"))
	require.Contains(t, out, "warning: Policy ")
	requireOutput(t, 0, "no wrong verdict in", "test", write(t, "p.yaml", policyHead+"  extends: default\n"))
}
