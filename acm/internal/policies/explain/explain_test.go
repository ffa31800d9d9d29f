package explain_test

import (
	"encoding/json"
	"fmt"
	"maps"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"assent.dev/assent/acm/internal/policies/bundle/bundletest"
	"assent.dev/assent/acm/internal/serving/server/servertest"
	acmv1 "assent.dev/assent/proto/acm/v1"
)

func explained(t *testing.T, acm *servertest.ACM, pod string) *acmv1.ExplainResponse {
	t.Helper()
	got, err := acm.Server.Explain(t.Context(), &acmv1.ExplainRequest{Application: servertest.Application("ledger"), Pod: pod})
	require.NoError(t, err)
	require.Len(t, got.GetReasons(), len(got.GetDecision().GetReasons()))
	return got
}

func reads(r *acmv1.ExplainedReason) map[string]*acmv1.FactRead {
	all := map[string]*acmv1.FactRead{}
	for _, read := range r.GetRead() {
		all[read.GetPath()] = read
	}
	return all
}

func TestAReasonComesWithItsRuleAndItsFacts(t *testing.T) {
	acm := servertest.Start(t, servertest.Options{})
	acm.Publish("ledger", servertest.Cluster{Pods: 3, Unhealthy: []int{2}})
	acm.Update("ledger", 3, 1)

	reason := explained(t, acm, "ledger-1").GetReasons()[0]
	require.Equal(t, "quorum.majority", reason.GetCode())
	require.Regexp(t, `^policies/checks/quorum\.rego:\d+$`, reason.GetPlace())
	require.Equal(t, "The majority stays up", reason.GetTitle())
	require.Contains(t, reason.GetDescription(), "The step takes a healthy voter away")
	quorum := reads(reason)["input.target.quorum"]
	require.Contains(t, quorum.GetValue(), `"up_after":1`)
	require.Equal(t, "etcd", quorum.GetCollector())
	require.Empty(t, reads(reason)["input.operation.takes_down"].GetCollector())

	acm.Publish("ledger", servertest.Cluster{Pods: 3})
	acm.Update("ledger", 3, 1, 2)
	require.Equal(t, acmv1.Verdict_VERDICT_APPROVE, explained(t, acm, "ledger-1").GetDecision().GetVerdict())
	reasons := explained(t, acm, "ledger-2").GetReasons()
	for _, r := range reasons {
		require.Equal(t, r.GetCode() == "cap.full", r.GetPlace() == "", r.GetCode())
	}
}

func TestMaskedFactsStayMaskedAndARuleThatIsNotFoundIsNotBlamedOnTheACM(t *testing.T) {
	acm := servertest.Start(t, servertest.Options{Mask: []string{"/raw/etcd/token"}, Files: bundletest.Files{"own.rego": `package apps.store

defer contains {"code": "own.token", "message": "a token is set"} if data.facts.raw.etcd.token

defer contains {"code": "own.other", "message": "another token"} if not data.facts.raw.etcd.token == "x"

defer contains {"code": "own.backup", "message": "a backup runs"} if {
	data.facts.raw.etcd.backup == "running"
	data.facts.pods["ledger-0"].ready
}
`}})
	acm.Publish("ledger", servertest.Cluster{Pods: 3, Raw: map[string]any{"token": "hunter2", "backup": "running"}})
	acm.Update("ledger", 3, 1)
	byCode := func() map[string]*acmv1.ExplainedReason {
		all := map[string]*acmv1.ExplainedReason{}
		for _, r := range explained(t, acm, "ledger-1").GetReasons() {
			all[r.GetCode()] = r
		}
		return all
	}
	got := byCode()
	text, err := json.Marshal(got)
	require.NoError(t, err)
	require.NotContains(t, string(text), "hunter2")
	require.Regexp(t, `^store-\w+$`, got["own.token"].GetPlace())
	require.Contains(t, got["own.token"].GetDescription(), "/raw/etcd/token (masked)")
	require.Equal(t, `"(masked or not recorded)"`, reads(got["own.other"])["data.facts.raw.etcd.token"].GetValue())
	require.Equal(t, "store/own.rego:7", got["own.backup"].GetPlace())
	require.Equal(t, "etcd", reads(got["own.backup"])["data.facts.raw.etcd.backup"].GetCollector())
	ready := reads(got["own.backup"])[`data.facts.pods["ledger-0"].ready`]
	require.Equal(t, "kubernetes", ready.GetCollector())
	require.GreaterOrEqual(t, ready.GetAge().AsDuration(), servertest.FactsAge-time.Millisecond)

	acm.Edit(bundletest.Files{"own.rego": "package apps.store\n"})
	require.Contains(t, byCode()["own.backup"].GetDescription(), "the bundle has changed since")
}

const helpers = `package apps.store

import data.acm

raw := data.facts.raw.etcd

idle if {
	data.facts.raw.etcd.a == 1
	data.facts.raw.etcd.busy == false
}

calm if {
	data.facts.raw.etcd.a > 0
	idle
}

default quiet := false

quiet if data.facts.raw.etcd.busy == false

low(pod) if {
	data.facts.raw.etcd.a > 0
	lag := data.facts.raw.etcd.lag[pod]
	lag < 5
}

level := 0 if {
	input.operation.joins
} else := data.facts.raw.etcd.a

all_low if {
	data.facts.raw.etcd.a > 0
	every pod in ["x", "y"] { data.facts.raw.etcd.lag[pod] < 5 }
}

done if data.facts.raw.etcd.backup == "done"
`

func TestReads(t *testing.T) {
	const busy, lag = "data.facts.raw.etcd.busy = true", "data.facts.raw.etcd.lag.y = 9"
	cases := map[string]struct{ body, first string }{
		"not_helper":     {"input.target.goes_down; not idle", busy},
		"nested_helper":  {"not calm", busy},
		"default":        {"quiet == false", busy},
		"function":       {`some pod in ["x", "y"]; not low(pod)`, lag},
		"comprehension":  {`count([pod | some pod in ["x", "y"]; not low(pod)]) > 0`, lag},
		"every":          {"not all_low", lag},
		"else":           {"level == 1", "data.facts.raw.etcd.a = 1"},
		"alias":          {"raw.busy", busy},
		"library":        {"not acm.clear; count(acm.defer) > 0; not idle", busy},
		"absent":         {"not done", "data.facts.raw.etcd.backup = (401 for backup)"},
		"object_get":     {`object.get(data.facts.raw, ["etcd", "backup"], "") == ""`, "data.facts.raw.etcd.backup = (401 for backup)"},
		"absent_by_pod":  {"not data.facts.raw.etcd[input.target.pod].idle", `data.facts.raw.etcd["ledger-1"].idle = (401 for the pod)`},
		"absent_member":  {`not data.facts.members["ledger-2"].healthy`, `data.facts.members["ledger-2"].healthy = (401 for the member)`},
		"absent_section": {"not input.election.leader", "input.election.leader = (no leader field)"},
		"no_cause":       {"not data.facts.raw.etcd.other", "data.facts.raw.etcd.other = "},
	}
	acm := servertest.Start(t, servertest.Options{})
	cluster := servertest.Cluster{Pods: 3, Unknown: map[int]string{2: "401 for the member"}, Raw: map[string]any{
		"a": 1.0, "busy": true, "lag": map[string]any{"x": 1.0, "y": 9.0},
		"unknown": map[string]any{"needed": "401", "backup": "401 for backup", "ledger-1": "401 for the pod", "election": "no leader field"},
	}}
	// Each decision runs one case, so that the record holds only what that case read.
	rules := []string{helpers}
	for name, c := range cases {
		rules = append(rules, fmt.Sprintf(`defer contains {"code": "own.case", "message": "m"} if { startswith(data.facts.raw.etcd.case, "%s."); %s }`, name, c.body))
	}
	acm.Edit(bundletest.Files{
		"own.rego":  strings.Join(rules, "\n"),
		"data.json": strings.Replace(servertest.Bundle()["data.json"], `"quorum"`, `"requires": {"raw": ["etcd.lag", "etcd.needed"]}, "quorum"`, 1),
	})
	_, problem := acm.Bundles.StatusOf(servertest.Policy)
	require.Empty(t, problem)
	shown := func(t *testing.T, name, code string) (lines []string) {
		t.Helper()
		raw := maps.Clone(cluster.Raw.(map[string]any))
		raw["case"] = name + "."
		cluster.Raw = raw
		acm.Publish("ledger", cluster)
		acm.Update("ledger", 3, 1)
		for _, r := range explained(t, acm, "ledger-1").GetReasons() {
			for _, read := range r.GetRead() {
				if r.GetCode() == code && read.GetPath() != "data.facts.raw.etcd.case" {
					lines = append(lines, strings.TrimSuffix(fmt.Sprintf("%s = %s(%s)", read.GetPath(), read.GetValue(), read.GetAbsent()), "()"))
				}
			}
		}
		require.NotEmpty(t, lines)
		return lines
	}
	for name, c := range cases {
		t.Run(name, func(t *testing.T) {
			lines := shown(t, name, "own.case")
			require.Equal(t, c.first, lines[0])
			require.NotContains(t, strings.Join(lines, " "), "input.options")
		})
	}
	t.Run("requires", func(t *testing.T) {
		require.Equal(t, "data.facts.raw.etcd.needed = (401)", shown(t, "", "requires.missing")[0])
	})
	t.Run("member_behind_a_count", func(t *testing.T) {
		require.Equal(t, `data.facts.members["ledger-2"].healthy = (401 for the member)`, shown(t, "", "quorum.majority")[1])
	})
}
