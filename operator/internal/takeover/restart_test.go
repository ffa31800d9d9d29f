package takeover

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"assent.dev/assent/operator/api/v1alpha1"
)

// withCanary has db-2 on a canary, whose template has another Service.
func withCanary() *view {
	v := withSet()
	edit(v.set, "{spec: {canaries: [{name: next}]}, status: {updateRevision: r1}}")
	edit(&v.indexes.Items[0].Spec.Indices[1], "{canary: next, revision: r2}")
	edit(&v.pods.Items[1], "{metadata: {labels: {assent.dev/revision: r2}}, spec: {subdomain: other, containers: [{name: main, image: 'db:2'}]}}")
	edit(v.set, "spec: {template: {spec: {containers: [{name: main, image: 'db:1'}]}}}")
	return v
}

func addGate(v *view) {
	add(&v.pods.Items[0].Spec.ReadinessGates, "conditionType: assent.dev/in-service")
}

func TestBeginRestart(t *testing.T) {
	t.Run("a canary leaves", func(t *testing.T) {
		v := withCanary()
		_, notes := converted(t, giveBack{}, v)
		require.Regexp(t, `db-2 restarts .* \(db:2 becomes db:1\), since a StatefulSet has no canary. To keep the version of next`, notes)
		require.Len(t, beginRestart(v).writes, 1)
		v.set.Spec.Canaries = nil
		require.Contains(t, beginRestart(v).waitsFor, "db-2 out of its canary")
	})
	t.Run("a promoted canary needs no restart, also in a paused set", func(t *testing.T) {
		v := withCanary()
		v.set.Spec.Paused = v1alpha1.PausedAll
		v.indexes.Items[0].Spec.Indices[1].Revision = "r1"
		v.pods = withSet().pods
		converted(t, giveBack{}, v)
		require.True(t, beginRestart(v).isZero())
	})
	t.Run("a canary that has not reached its pod restarts none", func(t *testing.T) {
		v := withCanary()
		v.pods = withSet().pods
		r := &report{}
		_, err := giveBack{}.toJournal(v, r)
		require.NoError(t, err)
		require.NotContains(t, strings.Join(r.notes, "\n"), "Pod db-2")
	})
	t.Run("a gate goes", func(t *testing.T) {
		v := withSet()
		addGate(v)
		_, notes := converted(t, giveBack{}, v)
		require.Contains(t, notes, "db-1 restarts with its data and without the readiness gate")
		require.Contains(t, beginRestart(v).waitsFor, "the policy to approve the restart of db-1")
	})
}

func TestCheckConsents(t *testing.T) {
	outdate := func(v *view) { v.pods.Items[0].Labels[v1alpha1.LabelRevision] = "r0" }
	addOperation := func(v *view) { add(&v.operations.Items, "spec: {instances: [{}]}") }
	addGap := func(v *view) { v.indexes.Items[0].Spec.Indices[1].Index = 4 }
	const fill = `"replicas":4,"ordinals":{"start":1},"reservedIndices":null`
	for name, c := range map[string]struct {
		set    string
		change func(*view)
		// want is the patch of the spec. Without one, give-back goes on or waits.
		want string
	}{
		"a pause alone":             {set: "spec: {paused: All}"},
		"a rollout":                 {change: outdate},
		"a paused rollout":          {"spec: {paused: Rollout}", outdate, `"paused":null`},
		"a paused gate":             {"spec: {paused: Rollout}", addGate, `"paused":null`},
		"a drain beside a pause":    {set: "spec: {paused: Rollout}", change: addOperation},
		"a paused drain":            {"spec: {paused: All}", addOperation, `"paused":null`},
		"a gap":                     {"spec: {paused: Rollout}", addGap, fill},
		"a paused gap":              {"spec: {paused: All}", addGap, fill + `,"paused":null`},
		"a gap before an edit":      {set: "metadata: {generation: 2}", change: addGap},
		"a Revision that is absent": {set: "spec: {revision: r0}", want: `"revision":null`},
		"two protections":           {set: "spec: {deletionProtection: true, retention: {reuse: false}}", want: `"deletionProtection":null,"retention":{"reuse":null}`},
	} {
		t.Run(name, func(t *testing.T) {
			v := withSet()
			edit(v.set, c.set)
			if c.change != nil {
				c.change(v)
			}
			r := &report{}
			_, err := giveBack{}.toJournal(v, r)
			require.NoError(t, err)
			if c.want == "" {
				require.Empty(t, r.lastingRefusals())
				return
			}
			require.NotEmpty(t, r.lastingRefusals())
			require.Contains(t, r.consent, `'{"spec":{`+c.want+`}}'`)
		})
	}
}
