package galera

import (
	"cmp"
	"testing"

	"github.com/stretchr/testify/require"

	"assent.dev/assent/acm/internal/model/facts"
	"assent.dev/assent/acm/internal/systems/common/ask"
	"assent.dev/assent/acm/internal/systems/galera/client"
)

func conditionName(m *facts.Member) string { return cmp.Or(m.Condition, &facts.Condition{}).Name }

func TestConditions(t *testing.T) {
	const state = "wsrep_local_state_comment"
	var (
		starts  = ask.Answer[member]{Value: &member{joining: true}}
		ofTwo   = says("wsrep_cluster_size", "2")
		donor   = says(state, "Donor/Desynced")
		alone   = says("wsrep_cluster_status", "non-Primary", "wsrep_ready", "OFF", state, "Initialized", "wsrep_cluster_size", "1")
		evicted = says("wsrep_cluster_status", "Disconnected", "wsrep_ready", "OFF", "wsrep_connected", "OFF", state, "Inconsistent", "wsrep_cluster_size", "0")
	)
	for name, c := range map[string]struct {
		own, others ask.Answer[member]
		want        string
	}{
		"synced":                      {says(), says(), ""},
		"gets a full copy":            {starts, says(), "joining"},
		"finds no cluster":            {starts, ofTwo, ""},
		"all try to join":             {starts, starts, ""},
		"an arbitrator is counted":    {starts, says("wsrep_incoming_addresses", "a:3306,b:3306,"), ""},
		"gets what it missed":         {says(state, "Joining: receiving State Transfer", "wsrep_ready", "OFF"), says(), "joining"},
		"MariaDB gets what it missed": {says(state, "Joining: receiving State Transfer", "wsrep_ready", "OFF", "wsrep_cluster_status", "non-Primary"), ofTwo, "joining"},
		"its transfer has failed":     {says(state, "Joining: State Transfer failed", "wsrep_ready", "OFF", "wsrep_cluster_status", "non-Primary"), ofTwo, "disconnected"},
		"applies its queue":           {says(state, "Joined"), says(), "catching_up"},
		"donor":                       {donor, starts, "donor"},
		"somebody holds a lock":       {donor, says(), ""},
		"desynced":                    {says(state, "Donor/Desynced", "wsrep_desync", "ON"), says(), "desynced"},
		"rejects queries":             {says("wsrep_reject_queries", "ALL"), says(), "rejects_queries"},
		"cut off":                     {alone, ofTwo, "cut_off"},
		"no majority":                 {alone, alone, "non_primary"},
		"inconsistent":                {evicted, ofTwo, "disconnected"},
		"no restart without peers":    {evicted, alone, "non_primary"},
		"no history":                  {says("wsrep_cluster_state_uuid", client.NoHistory), says(), "no_history"},
		"another, shorter history":    {says("wsrep_cluster_state_uuid", "other", "wsrep_last_committed", "1"), says(), "own_cluster"},
		"another, longer history":     {says("wsrep_cluster_state_uuid", "other", "wsrep_last_committed", "999"), says(), ""},
		"wsrep_on is off":             {says("wsrep_cluster_status", "Disconnected", state, ""), says(), ""},
		"its agent waits":             {waits(history, 5), waits(history, 5), ""},
		"no connection":               {ask.Answer[member]{Failure: "Error 1040: Too many connections"}, says(), "too_many_clients"},
	} {
		t.Run(name, func(t *testing.T) {
			m := factsOf(map[string]ask.Answer[member]{"db-0": c.own, "db-1": c.others, "db-2": c.others}, nil).Members["db-0"]
			require.Equal(t, c.want, conditionName(m))
			require.Nil(t, cmp.Or(m.Condition, &facts.Condition{}).Serves, "no restart may count as a cure")
		})
	}
}
