package lint_test

import (
	"fmt"
	"testing"

	"assent.dev/assent/acm/internal/policies/gate/gatetest"
)

func TestOmittedFields(t *testing.T) {
	const (
		spec = `collectors:
  objects: {max_age_seconds: 10, settings: {jobs: {api_version: batch/v1, resource: jobs}, flags: {api_version: v1, resource: configmaps}}}`
		helpers = `flags := data.facts.raw.objects.flags.db.data
is_new(job) if job.status.ready < 1
seconds(text) := time.parse_rfc3339_ns(text) / 1000000000
`
		job = "some name, job in data.facts.raw.objects.jobs; "
		age = "input.now - seconds(job.status.completionTime)"
	)
	cases := map[string]conditionCase{
		"a key that differs":       {`flags.approved != "true"`, "flags.db.data.approved may be absent"},
		"a label that differs":     {job + `job.metadata.labels.tier != input.application.name`, "labels.tier may be absent"},
		"a count of zero":          {job + "job.status.succeeded == 0", "status.succeeded may be absent"},
		"at least zero":            {job + "job.status.succeeded >= 0", "status.succeeded may be absent"},
		"below zero":               {job + "job.status.succeeded < 0", ""},
		"a flag that is off":       {job + "false == job.spec.manualSelector", "spec.manualSelector may be absent"},
		"too few":                  {job + "job.spec.completions > job.status.succeeded", "status.succeeded may be absent"},
		"too few in a function":    {job + "is_new(job)", ""},
		"a converted number":       {"to_number(flags.copies) <= 2", "data.copies may be absent"},
		"too long ago":             {job + age + " > 3600", "status.completionTime may be absent"},
		"a moment ago":             {job + age + " < 3600", ""},
		"a key that equals":        {`flags.frozen == "true"`, ""},
		"a key that is not empty":  {`flags.frozen != ""`, ""},
		"a negated equality":       {`not flags.approved == "true"`, ""},
		"too many":                 {job + "job.status.active > 0", ""},
		"a default":                {job + `object.get(job, ["status", "succeeded"], 0) == 0`, ""},
		"a test that it exists":    {`flags.owner; flags.owner != "ada"`, ""},
		"a name":                   {job + `job.metadata.name != "other"`, ""},
		"a condition":              {job + `some c in job.status.conditions; c.status != "True"`, ""},
		"a number that is desired": {job + `object.get(job, ["status", "succeeded"], 0) != job.spec.completions`, ""},
	}
	rules := helpers
	for i := range len(cases) {
		rules += fmt.Sprintf("defer contains {\"code\": \"team.wait\", \"message\": \"m\"} if case_%d\n", i)
	}
	gatetest.RequireWarning(t, requireWarningsByLine(t, "default", spec, rules, cases), "status.ready may be absent")
}
