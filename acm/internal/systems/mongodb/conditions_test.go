package mongodb

import (
	"testing"

	"github.com/stretchr/testify/require"

	"assent.dev/assent/acm/internal/systems/common/ask"
	ct "assent.dev/assent/acm/internal/systems/common/collecttest"
	"assent.dev/assent/acm/internal/systems/common/election"
	"assent.dev/assent/acm/internal/systems/mongodb/client"
)

// editRow changes the row of a pod's member in the status of each of the viewers.
func editRow(a answers, pod string, change func(*client.Member), viewers ...string) {
	host := a[pod].Value.Own().Host
	for _, viewer := range viewers {
		status := a[viewer].Value.Status
		for i := range status.Members {
			if status.Members[i].Host == host {
				change(&status.Members[i])
			}
		}
		status.State = status.Own().State
	}
}

func setState(a answers, pod, state string) {
	editRow(a, pod, func(m *client.Member) { m.State = state }, "db-0", "db-1", "db-2")
}

func startMaintenance(a answers) {
	setState(a, "db-1", client.Recovering)
	editRow(a, "db-1", func(m *client.Member) { m.Maintenance = 1 }, "db-1")
}

func TestConditions(t *testing.T) {
	type names = map[string]string
	down := ask.Answer[member]{Refused: ask.NotListening}
	for name, c := range map[string]struct {
		recording string
		change    func(answers)
		want      names
		// late is true if the conditions must last before they are reported.
		late bool
	}{
		"idle":         {recording: "steady", want: names{}},
		"initial sync": {recording: "initial_sync", want: names{"db-3": "initial_sync"}},
		"a lock":       {recording: "backups", want: names{"db-1": "locked"}},
		"removed":      {recording: "removed", want: names{"db-3": "not_a_member"}},
		"rollback":     {recording: "steady", change: func(a answers) { setState(a, "db-1", client.Rollback) }, want: names{"db-1": "rollback"}},
		"recovering":   {recording: "steady", change: func(a answers) { setState(a, "db-1", client.Recovering) }, want: names{"db-1": "recovering"}},
		"maintenance":  {recording: "steady", change: startMaintenance, want: names{"db-1": "maintenance"}},
		"too stale": {recording: "steady", want: names{"db-1": "needs_rebuild"}, change: func(a answers) {
			startMaintenance(a)
			a["db-1"].Value.TooStale = true
		}},
		"too stale, and the others are down": {recording: "steady", want: names{}, change: func(a answers) {
			startMaintenance(a)
			a["db-1"].Value.TooStale = true
			a["db-0"], a["db-2"] = down, down
		}},
		"the primary does not reach it": {recording: "steady", want: names{"db-1": "cannot_join"}, late: true, change: func(a answers) {
			editRow(a, "db-1", func(m *client.Member) { m.Health = 0 }, "db-0")
		}},
		"no primary": {
			recording: "steady", change: func(a answers) { setState(a, "db-0", client.Secondary) },
			want: names{"db-0": "no_primary", "db-1": "no_primary", "db-2": "no_primary"}, late: true,
		},
		"only the ACM misses the primary": {recording: "steady", change: func(a answers) { a["db-0"] = ask.TimedOut[member]() }, want: names{}},
	} {
		t.Run(name, func(t *testing.T) {
			var a answers
			replay.Read(t, c.recording, &a)
			if c.change != nil {
				c.change(a)
			}
			all, pods := &replicaSets{hosts: map[string]string{}}, ct.PodsOf(a)
			first := ct.Conditions(all.buildFacts(pods, a, 0))
			if c.late {
				require.Empty(t, first)
			} else {
				require.Equal(t, c.want, first)
			}
			require.Equal(t, c.want, ct.Conditions(all.buildFacts(pods, a, election.JoinTime.Seconds())))
		})
	}
}

func TestLockHasNoCommand(t *testing.T) {
	lock := replay.Facts(t, "backups", nil).Members["db-1"].Condition
	require.Equal(t, "locked", lock.Name)
	require.Empty(t, lock.Command)
}
