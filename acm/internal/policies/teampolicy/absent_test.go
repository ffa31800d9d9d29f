package teampolicy

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"
	"sigs.k8s.io/yaml"

	"assent.dev/assent/acm/internal/model/decision"
	"assent.dev/assent/acm/internal/model/facts"
	"assent.dev/assent/acm/internal/policies/bundle"
	"assent.dev/assent/acm/internal/policies/compile"
	"assent.dev/assent/acm/internal/policies/sandboxed"
	builtin "assent.dev/assent/bundles"
)

func TestAbsences(t *testing.T) {
	const (
		collectors = `{
			"http": {"max_age_seconds": 10, "settings": {"pod": {"path": "/", "raw": "."}}},
			"prometheus": {"max_age_seconds": 10, "port": 9090, "settings": {"lists": {"queues": "queue_size"}}},
			"objects": {"max_age_seconds": 10, "settings": {
				"jobs": {"api_version": "batch/v1", "resource": "jobs"},
				"restores": {"api_version": "batch/v1", "resource": "jobs", "selector": "app=restor"},
				"flags": {"api_version": "v1", "resource": "configmaps"},
				"backups": {"api_version": "example.com/v1", "resource": "backups"}}}}`
		collected = `
http: {db-0: {paused: false}, db-1: {paused: false, draining: true}}
prometheus: {db-0: {queues: [{labels: {queue: a}, value: 1}]}}
objects:
  jobs: {backup-29812345: {metadata: {labels: {kind: full}}, status: {succeeded: 1}}}
  restores: {}
  flags: {db: {data: {frozen: "no"}}}
  backups: {one: {status: {phase: Done}}}`
	)
	cases := []struct{ condition, want string }{
		{`raw.objects.jobs.backup.status.active > 0`, `objects.jobs has no "backup" (known: backup-29812345)`},
		{`some job in raw.objects.restores; job.status.active > 0`, `objects.restores has no entry`},
		{`some job in raw.objects.jobs; job.metadata.labels.type == "full"`, `jobs.*.metadata.labels has no "type"`},
		{`is_frozen(raw.objects.flags.db)`, `flags.db.data has no "frozn" (known: frozen)`},
		{`some b in raw.objects.backups; b.status.state == "Running"`, `backups.*.status has no "state"`},
		{`raw.http[input.operation.pod].is_paused`, `http.* has no "is_paused"`},
		{`some s in raw.prometheus[input.operation.pod].queues; s.labels.name == "a"`, `queues.*.labels has no "name"`},
		{`some b in raw.objects.backups; b.status.phase in {"New", "done"}`, `phase is "Done", and is compared with "done"`},
		{`raw.http[input.operation.pod].paused == "true"`, `paused is true or false, and is compared with text`},
		{`input.target.zone == "west-1"`, `input.target.zone is never "west-1" (known: west-1a)`},
		{`input.operation.set in {"db", "cache"}`, `input.operation.set is never "cache"`},
		{`some job in raw.objects.jobs; job.status.failed == 0`, `jobs.*.status has no "failed"`},
		// These exist, at least for one entry, or are fields that a Job has only at times.
		{`raw.http[input.operation.pod].draining`, ""},
		{`some job in raw.objects.jobs; job.status.active > 0; job.metadata.labels.kind == "full"`, ""},
		{`some b in raw.objects.backups; b.status.phase == "Running"`, ""},
	}
	rules := "raw := data.facts.raw\nis_frozen(flags) if flags.data.frozn == \"yes\"\n"
	var want []string
	for _, c := range cases {
		rules += fmt.Sprintf("defer contains {\"code\": \"team.wait\", \"message\": \"m\"} if { %s }\n", c.condition)
		if c.want != "" {
			want = append(want, c.want)
		}
	}
	shipped, err := bundle.Shipped(builtin.Files(), "default")
	require.NoError(t, err)
	base, err := compile.Uncompiled(shipped)
	require.NoError(t, err)
	content, err := base.Extended(bundle.Extension{Name: "orders", Collectors: []byte(collectors), Rego: rules})
	require.NoError(t, err)
	loaded, _, err := sandboxed.Load(t.Context(), "shop", content, 0)
	require.NoError(t, err)
	var raw map[string]any
	require.NoError(t, yaml.Unmarshal([]byte(collected), &raw))

	var now existing
	require.Empty(t, now.absences(loaded.Lookups, loaded.Bundle.Manifest), "without facts nothing is known to be absent")
	changes := facts.Changes{Pods: map[string]*facts.Pod{"db-0": {Set: "db", Zone: "west-1a"}}}
	for collector, one := range raw {
		changes.Reports = append(changes.Reports, facts.Report{Collector: collector, OK: true, Facts: &facts.Facts{Raw: one}})
	}
	now.add(decision.ApplicationRef{Namespace: "shop", Name: "db"}, facts.NewStore(nil).Apply(changes))
	found := now.absences(loaded.Lookups, loaded.Bundle.Manifest)
	for _, text := range want {
		require.Contains(t, fmt.Sprint(found), text)
	}
	require.Len(t, found, len(want))
}
