package exhaustive

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"assent.dev/assent/acm/internal/model/decision"
	"assent.dev/assent/acm/internal/policies/bundle"
)

// misreadCase is the body of a defer, and a part of the message with which it holds a restart. It holds none if that is empty.
type misreadCase struct{ body, message string }

func requireMisreadCases(t *testing.T, collectors, helpers, raw string, cases map[string]misreadCase) checker {
	t.Helper()
	rules := helpers + "\n"
	for name, one := range cases {
		rules += fmt.Sprintf("defer contains {\"code\": \"team.rule\", \"message\": m} if { input.application.namespace == %q; %s }\n", name, one.body)
	}
	c := checkerOf(t, "default", bundle.Extension{Collectors: []byte(collectors), Rego: rules})
	for name, one := range cases {
		t.Run(name, func(t *testing.T) {
			j := c.judgeOn(t, c.factsWith(t, raw), step{update, 2}, name)
			if one.message == "" {
				require.Equal(t, decision.Approve, j.Verdict, "%v", j.Reasons)
				return
			}
			require.Equal(t, decision.Defer, j.Verdict)
			require.Equal(t, "team.rule", j.Reasons[0].Code)
			require.Contains(t, j.Reasons[0].Message, one.message)
		})
	}
	return c
}

// TestUndefinedMessage has a Job that runs, and that has no owner.
func TestUndefinedMessage(t *testing.T) {
	const (
		collectors = `{"objects": {"max_age_seconds": 10, "settings": {"jobs": {"api_version": "batch/v1", "resource": "jobs"}}}}`
		raw        = `objects: {jobs: {manual: {metadata: {name: manual}, spec: {suspend: false}, status: {active: 1}}}}`
		jobs       = "data.facts.raw.objects.jobs"
		runs       = "some name, job in " + jobs + "; job.status.active > 0; "
		owner      = `m := sprintf("%s of %s", [name, job.metadata.ownerReferences[0].name])`
		helpers    = `describe(labels) := labels.hold
			defer contains {"code": "team.head", "message": job.metadata.labels.team} if { input.application.namespace == "head"; ` + runs + `name }`
		noOwner = "ownerReferences.*.name, which its message quotes, has no value"
	)
	c := requireMisreadCases(t, collectors, helpers, raw, map[string]misreadCase{
		"an owner":               {runs + owner, noOwner},
		"two fields":             {runs + `m := concat(" ", [name, lower(job.metadata.labels.a), job.metadata.labels.b])`, "labels.a, which"},
		"a Job by its name":      {jobs + `.manual.status.active == 1; m := sprintf("%s", [` + jobs + `.manual.status.startTime])`, "startTime, which"},
		"a field of the target":  {`m := sprintf("%v", [input.target.member.condition.name]); ` + jobs + ".manual", "condition.name, which"},
		"a field that is false":  {runs + `m := sprintf("%s: %v", [name, job.spec.suspend])`, "manual: false"},
		"a compared field":       {runs + `m := sprintf("%s: %d", [name, job.status.active])`, "manual: 1"},
		"a negated field":        {runs + `not job.status.failed == 1; m := sprintf("%d", [job.status.failed])`, "status.failed, which"},
		"a false condition":      {runs + `name == "other"; ` + owner, ""},
		"a later false one":      {runs + owner + `; job.spec.suspend`, ""},
		"a line of its own":      {runs + `by := job.metadata.labels.hold; m := sprintf("%s by %s", [name, by])`, ""},
		"a list that is visited": {runs + `m := sprintf("%s: %s", [name, job.status.conditions[_].type])`, ""},
		"a function that fails":  {runs + `m := sprintf("%s: %s", [name, describe(job.metadata.labels)])`, ""},
		"a list that is built":   {runs + `failed := [j | some j in ` + jobs + `; j.status.failed]; m := sprintf("%s: %v", [name, failed[0]])`, ""},
		"the only test":          {`m := sprintf("%s runs", [` + jobs + `.backup.metadata.name])`, ""},
		"the only test, renamed": {`all := ` + jobs + `; m := sprintf("%s runs", [all.backup.metadata.name])`, ""},
		"a field of other steps": {runs + `m := sprintf("%s until %v", [name, input.operation.deadline])`, ""},
	})
	f := c.factsWith(t, raw)
	require.Contains(t, fmt.Sprint(c.judgeOn(t, f, step{update, 2}, "head").Reasons), "labels.team, which")
	f.pods["db-2"].Ready = false
	f.pods["db-2"].Available = false
	require.Equal(t, decision.Approve, c.judgeOn(t, f, step{update, 2}, "an owner").Verdict, "a pod that is down is repaired")
}

// TestOrderOfTwoTypes has queries whose results have labels, and so are lists.
func TestOrderOfTwoTypes(t *testing.T) {
	const (
		collectors = `{
			"prometheus": {"max_age_seconds": 60, "settings": {"url": "http://p:9090", "raw": {"free": "a", "inodes": "b", "load": "c"}}},
			"objects": {"max_age_seconds": 10, "settings": {"flags": {"api_version": "v1", "resource": "configmaps"}}}}`
		raw = `
prometheus: {free: [{labels: {pvc: a}, value: 0.5}], inodes: [{labels: {pvc: a}, value: 0.5}], load: 1}
objects: {flags: {db: {data: {limit: "3", until: "2020-01-01"}}}}`
		helpers = `metrics := data.facts.raw.prometheus
			flags := data.facts.raw.objects.flags.db.data
			has_room if metrics.free > 0.1
			is_low(value) if value < 0.1`
		m      = `m := "m"; `
		isList = "data.facts.raw.prometheus.free has the type array, and is compared with the type number"
	)
	requireMisreadCases(t, collectors, helpers, raw, map[string]misreadCase{
		"a list":              {m + "data.facts.raw.prometheus.free < 0.1", isList},
		"on the right":        {m + "0.1 >= metrics.free", isList},
		"negated":             {m + "not metrics.free > 0.1", isList},
		"a helper that holds": {m + "not has_room", isList},
		"a function":          {m + "is_low(metrics.free)", isList},
		"a result":            {m + "low := metrics.free <= 0.1; low == true", isList},
		"two lists":           {m + "metrics.free < 0.1; metrics.inodes < 0.1", isList},
		"a text":              {m + "metrics.load > flags.limit", "the type string"},
		"a number":            {m + "metrics.load < 0.1", ""},
		"the entries":         {m + "some series in metrics.free; series.value < 0.1", ""},
		"two texts":           {m + `flags.until > "2021"`, ""},
		"a test of the type":  {m + "is_number(metrics.free); metrics.free < 0.1", ""},
		"a false condition":   {m + "metrics.free < 0.1; metrics.load > 5", ""},
		"the rule's default":  {m + `object.get(flags, "from", false) > "2021"`, ""},
	})
}
