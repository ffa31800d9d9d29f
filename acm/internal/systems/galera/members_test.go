package galera

import (
	"fmt"
	"net"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"assent.dev/assent/acm/internal/model/decision"
	"assent.dev/assent/acm/internal/model/facts"
	"assent.dev/assent/acm/internal/systems/common/ask"
	"assent.dev/assent/acm/internal/systems/common/collecttest"
	"assent.dev/assent/acm/internal/systems/common/match"
	"assent.dev/assent/acm/internal/systems/galera/client"
)

const (
	history = "6b1c6f2e-db2a-11f0-9a2e-0f5d1f4c1a11"
	now     = 1_796_000_000.0
)

// says is a status as MariaDB 10.11 gives it, with changes.
func says(changes ...string) ask.Answer[member] {
	status := map[string]string{
		"wsrep_cluster_status": "Primary", "wsrep_cluster_size": "3", "wsrep_ready": "ON", "wsrep_connected": "ON", "wsrep_local_state": "4",
		"wsrep_local_state_comment": "Synced", "wsrep_last_committed": "187", "wsrep_cluster_conf_id": "3", "wsrep_cluster_state_uuid": history,
		"wsrep_evs_state": "OPERATIONAL", "wsrep_local_recv_queue": "0", "Threads_connected": "4", "wsrep_reject_queries": "NONE",
	}
	for i := 0; i < len(changes); i += 2 {
		status[changes[i]] = changes[i+1]
	}
	return ask.Answer[member]{Value: &member{status: status}}
}

func waits(uuid string, seqno int64) ask.Answer[member] {
	return ask.Answer[member]{Value: &member{agentReport: &client.Report{Position: &client.Position{UUID: uuid, Seqno: seqno}}}}
}

// factsOf gives the facts of a collector that has had these answers for an hour.
func factsOf(answers map[string]ask.Answer[member], arbitrators map[string]bool) *facts.Facts {
	var p collectorHistory
	p.buildFacts(answers, arbitrators, now-3600)
	return p.buildFacts(answers, arbitrators, now)
}

func of(a ask.Answer[member]) *facts.Member {
	return factsOf(map[string]ask.Answer[member]{"db-0": a}, nil).Members["db-0"]
}

func TestAMemberIsWhatItSaysAndNotWhetherItAnswers(t *testing.T) {
	yes, no := new(true), new(false)
	cases := map[string]struct {
		answer            ask.Answer[member]
		healthy, caughtUp *bool
		why               string
	}{
		"synced": {answer: says(), healthy: yes, caughtUp: yes},
		"a donor serves and is behind": {
			answer: says("wsrep_local_state_comment", "Donor/Desynced", "wsrep_local_state", "2", "wsrep_local_recv_queue", "12"), healthy: yes, caughtUp: no,
		},
		"the majority is lost, and SQL still answers": {
			answer: says("wsrep_cluster_status", "non-Primary", "wsrep_ready", "OFF", "wsrep_local_state_comment", "Initialized", "wsrep_cluster_size", "1",
				"wsrep_cluster_conf_id", "18446744073709551615"),
			healthy: no, caughtUp: no,
		},
		"a join that failed in mid-life": {
			answer: says("wsrep_cluster_status", "Disconnected", "wsrep_ready", "OFF", "wsrep_connected", "OFF", "wsrep_cluster_size", "0"), healthy: no, caughtUp: no,
		},
		"all green, and formed without knowing any position": {
			answer: says("wsrep_cluster_state_uuid", client.NoHistory, "wsrep_last_committed", "0"), healthy: no, caughtUp: no,
		},
		"all green, and it refuses every client": {answer: says("wsrep_reject_queries", "ALL"), healthy: yes, caughtUp: no},
		"SQL is closed while it joins":           {answer: ask.Answer[member]{Value: &member{joining: true}}, caughtUp: no, why: "it joins"},
		"a server without Galera":                {answer: ask.Answer[member]{Value: &member{status: map[string]string{"Threads_connected": "1"}}}, why: "wsrep_on"},
		"its agent waits in its place":           {answer: waits(history, 5), healthy: no, caughtUp: no},
		"nothing runs":                           {answer: ask.Answer[member]{Refused: "nothing listens"}, healthy: no, caughtUp: no},
		"a frozen one is only unknown":           {answer: ask.Answer[member]{Failure: "no answer within 1s"}, why: "no answer within"},
	}
	for name, c := range cases {
		t.Run(name, func(t *testing.T) {
			m := of(c.answer)
			require.Equal(t, c.healthy, m.Healthy)
			require.Equal(t, c.caughtUp, m.CaughtUp)
			require.True(t, *m.Voter)
			require.Contains(t, m.Unknown["healthy"], c.why)
			require.Equal(t, c.why == "", m.Unknown["healthy"] == "")
		})
	}
	require.Equal(t, 12.0, *of(says("wsrep_local_recv_queue", "12")).Lag)
	require.Equal(t, 4.0, *of(says()).Connections)
	require.NotContains(t, rawStatus(says().Value.status), "refuses")
	require.Equal(t, true, rawStatus(says("wsrep_reject_queries", "ALL_KILL").Value.status)["refuses"])
}

// While it receives its data, the server refuses clients as if nothing ran there.
func TestAServerThatRefusesClientsAndHearsItsGroupJoins(t *testing.T) {
	const address = "127.0.71.20"
	group, err := net.Listen("tcp", fmt.Sprintf("%s:%d", address, client.GroupPort))
	require.NoError(t, err)
	c := Kind("")(decision.ApplicationRef{}, nil)
	collect := func() *facts.Member {
		pods := facts.NewStore(nil).Apply(facts.Changes{Pods: map[string]*facts.Pod{"db-0": {Set: "db", Phase: "Running", IP: address, Since: 1}}})
		f, err := c.Collect(t.Context(), pods, time.Now())
		require.NoError(t, err)
		return f.Members["db-0"]
	}
	m := collect()
	require.Nil(t, m.Healthy)
	require.Contains(t, m.Unknown["healthy"], "it joins; if it is garbd, its pod needs the annotation")
	require.NoError(t, group.Close())
	require.Equal(t, new(false), collect().Healthy, "nothing runs")
}

func TestPositionsAreTheRecoveredOnes(t *testing.T) {
	trouble := ask.Answer[member]{Value: &member{agentReport: &client.Report{LastError: "InnoDB: Unable to lock ./ibdata1"}}}
	found := rawFacts(map[string]ask.Answer[member]{"db-0": waits(history, 148), "db-1": waits(client.NoHistory, -1), "db-2": trouble})
	require.Equal(t, map[string]any{
		"db-0": map[string]any{"empty": false, "uuid": history, "seqno": 148.0, "text": history + ":148"},
		"db-1": map[string]any{"empty": true},
	}, found["positions"])
	require.Equal(t, map[string]any{"db-2": "InnoDB: Unable to lock ./ibdata1"}, found["troubles"])
	require.Equal(t, []any{}, found["primary"], "it is known that there is none")
	require.NotContains(t, rawFacts(map[string]ask.Answer[member]{"db-0": {Failure: "x"}}), "primary", "unknown is absent")
}

func TestTwoClustersAreSeen(t *testing.T) {
	split := func(sizes ...string) any {
		answers := map[string]ask.Answer[member]{}
		for i, size := range sizes {
			answers["db-"+string(rune('0'+i))] = says("wsrep_cluster_size", size)
		}
		return rawFacts(answers)["split"]
	}
	require.Equal(t, false, split("3", "3", "3"))
	require.Equal(t, true, split("1", "2", "2"))
	require.Equal(t, true, split("1", "1"))
	require.Equal(t, false, split("2", "3", "3"), "one was asked just before the third joined")
	require.Equal(t, false, split("3", "3"), "one is down, and they have not noticed")
}

// As MariaDB 10.11 lists two members and garbd: the last one has no address for clients.
const withArbitrator = "10.0.0.1:3306,10.0.0.2:3306,"

func TestAnArbitratorVotesAndHasNoData(t *testing.T) {
	two := says("wsrep_cluster_size", "3", "wsrep_incoming_addresses", withArbitrator)
	members := func(arbitrator ask.Answer[member], others ask.Answer[member]) *facts.Facts {
		return factsOf(map[string]ask.Answer[member]{"db-0": others, "db-1": others, "arb-0": arbitrator}, map[string]bool{"arb-0": true})
	}
	runs := ask.Answer[member]{Value: &member{}}
	f := members(runs, two)
	require.Len(t, f.Members, 3)
	require.True(t, *f.Members["arb-0"].Voter && *f.Members["arb-0"].Healthy && *f.Members["arb-0"].CaughtUp)
	require.Equal(t, false, f.Raw.(map[string]any)["split"])
	f = members(runs, says("wsrep_cluster_size", "2", "wsrep_incoming_addresses", "10.0.0.1:3306,10.0.0.2:3306"))
	require.Nil(t, f.Members["arb-0"].Healthy, "it runs, and is cut off")
	f = members(ask.Answer[member]{Refused: "nothing listens"}, waits(history, 5))
	require.Equal(t, new(false), f.Members["arb-0"].Healthy)
	require.Equal(t, []any{}, f.Raw.(map[string]any)["untold"], "nobody waits for its position")

	f = factsOf(map[string]ask.Answer[member]{"db-0": two, "db-1": two}, nil)
	require.Equal(t, new(true), f.Members["arbitrator-1"].Healthy, "it runs elsewhere")
	f = factsOf(map[string]ask.Answer[member]{
		"db-0": says("wsrep_cluster_size", "1", "wsrep_incoming_addresses", "10.0.0.1:3306"),
		"db-1": says("wsrep_cluster_size", "2", "wsrep_incoming_addresses", ",10.0.0.2:3306"),
	}, nil)
	require.Equal(t, true, f.Raw.(map[string]any)["split"], "it is on one side")
}

// pods as Kubernetes shows them; the ones named are not ready.
func pods(now float64, unready ...int) map[string]*facts.Pod {
	pods := map[string]*facts.Pod{}
	for i := range 3 {
		pods[fmt.Sprintf("db-%d", i)] = &facts.Pod{
			Set: "db", Index: i, Revision: "r1", Node: fmt.Sprintf("node-%d", i), Zone: string(rune('a' + i)), Groups: map[string]string{},
			Phase: "Running", Ready: true, Available: true, Since: now - 3600,
		}
	}
	for _, i := range unready {
		pod := pods[fmt.Sprintf("db-%d", i)]
		pod.Ready, pod.Available, pod.Since = false, false, now-30
	}
	return pods
}

func TestTheFactsThatTheBundleEvaluates(t *testing.T) {
	found, shown := map[string]*facts.Facts{}, map[string]map[string]*facts.Pod{}
	note := func(name string, pods map[string]*facts.Pod, answers ...ask.Answer[member]) {
		found[name], shown[name] = factsOf(map[string]ask.Answer[member]{"db-0": answers[0], "db-1": answers[1], "db-2": answers[2]}, nil), pods
	}
	note("steady", pods(now), says(), says(), says())
	note("donor", pods(now), says(), says(), says("wsrep_local_state_comment", "Donor/Desynced", "wsrep_local_recv_queue", "12"))
	note("two_clusters", pods(now), says("wsrep_cluster_size", "1"), says("wsrep_cluster_size", "2"), says("wsrep_cluster_size", "2"))
	note("all_killed", pods(now, 0, 1, 2), waits(history, 132), waits(history, 148), waits(history, 138))
	note("one_untold", pods(now, 0, 1, 2), waits(history, 132), waits(history, 148), ask.Answer[member]{Refused: "nothing listens at the pod's address"})
	weighs := func(weight string) ask.Answer[member] { return says(ownWeight, weight, "wsrep_cluster_weight", "1") }
	note("one_has_all_weight", pods(now), weighs("1"), weighs("0"), weighs("0"))
	var p collectorHistory
	p.buildFacts(byIndex(says(), says(), ask.Answer[member]{Value: &member{joining: true}}), nil, now-3600)
	found["just_synced"], shown["just_synced"] = p.buildFacts(byIndex(says(), says(), says()), nil, now-0.5), pods(now)
	two := pods(now)
	delete(two, "db-2")
	counts := says("wsrep_cluster_size", "3", "wsrep_incoming_addresses", withArbitrator)
	found["arbitrator"], shown["arbitrator"] = factsOf(map[string]ask.Answer[member]{"db-0": counts, "db-1": counts}, nil), two
	collecttest.Recorded(t, "galera", shown, found, now)
}

// byIndex are the answers of db-0, db-1 and so on.
func byIndex(answers ...ask.Answer[member]) map[string]ask.Answer[member] {
	byPod := map[string]ask.Answer[member]{}
	for i, a := range answers {
		byPod[fmt.Sprint("db-", i)] = a
	}
	return byPod
}

func TestSyncedCountsFromTheLastInterruption(t *testing.T) {
	var p collectorHistory
	since := func(at float64, a ask.Answer[member]) any {
		return collecttest.Raw(p.buildFacts(byIndex(a), nil, at), "synced_since").(map[string]any)["db-0"]
	}
	require.Nil(t, since(1, says("wsrep_local_state_comment", "Joined")))
	require.Equal(t, 2.0, since(2, says()))
	require.Equal(t, 2.0, since(3, says()))
	require.Nil(t, since(4, ask.Answer[member]{Failure: "no answer"}))
	require.Equal(t, 5.0, since(5, says()))
	require.Equal(t, 6.0, since(6, says("wsrep_gcomm_uuid", "another")), "it was restarted between two collections")
}

// sized are so many pods, which all count the size.
func sized(pods int, size string) map[string]ask.Answer[member] {
	return byIndex(slices.Repeat([]ask.Answer[member]{says("wsrep_cluster_size", size)}, pods)...)
}

func TestAMemberWithoutAPodIsMissed(t *testing.T) {
	var p collectorHistory
	down := func(at float64, answers map[string]ask.Answer[member]) int {
		f := p.buildFacts(answers, nil, now+at)
		return collecttest.Voters(f) - collecttest.Healthy(f)
	}
	require.Zero(t, down(0, sized(3, "5")))
	require.Equal(t, 2, down(1, sized(3, "3")))
	require.Zero(t, down(2, sized(3, "5")), "they are back")
	require.Equal(t, 1, down(2+match.MissedSeconds-1, sized(3, "4")))
	require.Zero(t, down(2+match.MissedSeconds, sized(3, "4")), "it was removed")
	require.Zero(t, down(3+match.MissedSeconds, sized(4, "4")), "the last one has got the label")

	p = collectorHistory{}
	require.Zero(t, down(0, sized(4, "4")))
	require.Zero(t, down(1, sized(3, "4")))
	require.Zero(t, down(7, sized(3, "3")), "it was scaled in, and counted for some seconds more")
}

func TestTwoClustersAreSeenThoughMembersWithoutAPodFillThemUp(t *testing.T) {
	split := func(answers ...ask.Answer[member]) any { return rawFacts(byIndex(answers...))["split"] }
	lists := func(addresses string) ask.Answer[member] { return says("wsrep_incoming_addresses", addresses) }
	require.Equal(t, true, split(says(), says(), says("wsrep_cluster_state_uuid", "another")))
	require.Equal(t, true, split(lists("a,b,c"), lists("a,b,c"), lists("d,e,f")), "both began from the same data")
	require.Equal(t, false, split(lists("a,b"), lists("a,b,c"), lists("a,b,c")), "one was asked just before the third joined")
}
