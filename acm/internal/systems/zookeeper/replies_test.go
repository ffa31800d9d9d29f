package zookeeper

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"assent.dev/assent/acm/internal/model/decision"
	"assent.dev/assent/acm/internal/model/facts"
	"assent.dev/assent/acm/internal/systems/common/collecttest"
)

// Replies of ZooKeeper 3.8.0, as it gave them.
const (
	idleReply      = "This ZooKeeper instance is not currently serving requests\n"
	notAllowed     = "%s is not executed because it is not in the whitelist.\n"
	idleAdminReply = `{"command": "%s", "error": "This ZooKeeper instance is not currently serving requests"}`
	// nothing stands for a reply without a word: the connection is closed.
	nothing   = "-"
	srvrReply = `Zookeeper version: 3.8.0-${mvngit.commit.id}, built on 2024-12-29 17:54 UTC
Latency min/avg/max: 0/0.0/0
Received: 1
Sent: 0
Connections: 3
Outstanding: 0
Zxid: 0x%x
Mode: %s
Node count: 5
`
	leaderFigures = "zk_server_state\tleader\nzk_peer_state\tleading - broadcast\nzk_synced_followers\t%d\nzk_synced_non_voting_followers\t%d\n" +
		"zk_learners\t2\nzk_quorum_size\t3\n"
	followerFigures = "zk_server_state\tfollower\nzk_peer_state\tfollowing - broadcast\nzk_quorum_size\t3\n"
	viewReply       = `{"current_config": {%s}, "command": "voting_view", "error": null}`
	viewEntry       = `"%d": {"server_addresses": ["%s:2888"], "election_addresses": ["%s:3888"], "client_address": "", "learner_type": "participant"}`
)

// member is a server that says what it is told to.
type member struct {
	mu sync.Mutex
	// replies by word, and by command of the AdminServer. One without any hangs.
	replies map[string]string
	port    int
	admin   int
}

func (m *member) reply(to string) string {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.replies[to]
}

func (m *member) say(replies map[string]string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.replies = replies
}

func (m *member) play(t *testing.T, address string) {
	t.Helper()
	words, err := net.Listen("tcp", address+":0")
	require.NoError(t, err)
	t.Cleanup(func() { _ = words.Close() })
	go func() {
		for {
			conn, err := words.Accept()
			if err != nil {
				return
			}
			go func() {
				defer func() { _ = conn.Close() }()
				word := make([]byte, 4)
				if _, err := io.ReadFull(conn, word); err != nil {
					return
				}
				if reply := m.reply(string(word)); reply != "" {
					fmt.Fprint(conn, strings.TrimPrefix(reply, nothing))
					return
				}
				<-t.Context().Done()
			}()
		}
	}()
	admin := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		reply := m.reply(strings.TrimPrefix(r.URL.Path, "/commands/"))
		if reply == "" {
			w.WriteHeader(http.StatusInternalServerError)
		}
		fmt.Fprint(w, reply)
	}))
	t.Cleanup(admin.Close)
	m.port, m.admin = words.Addr().(*net.TCPAddr).Port, admin.Listener.Addr().(*net.TCPAddr).Port
}

// ensemble of three that answer on one address at ports of their own.
type played struct {
	t         *testing.T
	members   [3]*member
	collector *Collector
	now       int64
}

func play(t *testing.T) *played {
	t.Helper()
	p := &played{t: t, collector: Kind("")(decision.ApplicationRef{}, nil).(*Collector), now: 1_796_000_000}
	for i := range p.members {
		p.members[i] = &member{}
		p.members[i].play(t, "127.0.0.1")
	}
	p.serve(0x500000010, 0x500000010, 0x500000010)
	return p
}

// host is a member's name in the configuration.
func host(i int) string { return fmt.Sprintf("zk-%d.zk.default.svc", i) }

// conf is what the member says of the configuration that has these voters.
func conf(i int, voters ...int) string {
	text := fmt.Sprintf("clientPort=2181\nserverId=%d\npeerType=0\nmembership: \n", i+1)
	for _, v := range voters {
		text += fmt.Sprintf("server.%d=%s:2888:3888:participant\n", v+1, host(v))
	}
	return text + "version=0"
}

// serve lets all serve at these zxids, the last one leading.
func (p *played) serve(zxids ...uint64) {
	for i, zxid := range zxids {
		mode, figures := follower, followerFigures
		if i == 2 {
			mode, figures = leader, fmt.Sprintf(leaderFigures, 2, 0)
		}
		p.members[i].say(map[string]string{"srvr": fmt.Sprintf(srvrReply, zxid, mode), "mntr": figures, "conf": conf(i, 0, 1, 2)})
	}
}

// idle lets members answer that they do not serve. Some words and commands say that all is well also then, as just before a member has joined.
func (p *played) idle(members ...int) {
	for _, i := range members {
		p.members[i].say(map[string]string{
			"srvr": idleReply, "mntr": idleReply, "conf": idleReply, "voting_view": fmt.Sprintf(idleAdminReply, "voting_view"),
			"ruok": "imok", "leader": `{"is_leader":false,"leader_id":2,"leader_ip":"127.0.30.2","command":"leader","error":null}`,
			"zabstate": `{"voting":true,"last_zxid":"0x0","zabstate":"broadcast","command":"zabstate","error":null}`,
		})
	}
}

// pods as Kubernetes shows them; the ones named are not there at the moment.
func (p *played) pods(missing ...int) map[string]*facts.Pod {
	pods := map[string]*facts.Pod{}
	for i, m := range p.members {
		pods[fmt.Sprintf("zk-%d", i)] = &facts.Pod{
			Set: "zk", Index: i, Revision: "r1", Node: fmt.Sprintf("node-%d", i), Zone: string(rune('a' + i)), Groups: map[string]string{},
			Phase: "Running", Ready: true, Available: true, Since: float64(p.now - 3600), IP: "127.0.0.1",
			Annotations: map[string]string{portAnnotation: strconv.Itoa(m.port), adminAnnotation: strconv.Itoa(m.admin)},
		}
	}
	for _, i := range missing {
		pod := pods[fmt.Sprintf("zk-%d", i)]
		pod.Phase, pod.Ready, pod.Available, pod.Since = "Pending", false, false, float64(p.now-90)
	}
	return pods
}

func (p *played) collect(pods map[string]*facts.Pod) *facts.Facts {
	p.t.Helper()
	f, err := p.collector.Collect(p.t.Context(), facts.NewStore(nil).Apply(facts.Changes{Pods: pods}), time.Unix(p.now, 0))
	require.NoError(p.t, err)
	return f
}

func TestTheFactsThatTheBundleEvaluates(t *testing.T) {
	found, shown := map[string]*facts.Facts{}, map[string]map[string]*facts.Pod{}
	p := play(t)
	note := func(name string, pods map[string]*facts.Pod) { found[name], shown[name] = p.collect(pods), pods }
	p.now -= 600
	p.collect(p.pods())
	p.now += 600
	note("steady", p.pods())
	p.members[0].say(nil)
	note("one_slow", p.pods())
	p.serve(0x500000010, 0x500009000, 0x500009000)
	note("one_behind", p.pods())
	p.idle(0)
	note("one_joins", p.pods())
	p.idle(0, 1, 2)
	note("election", p.pods())
	settled := func(name string, change func(*played)) {
		p = play(t)
		change(p)
		p.now -= 600
		p.collect(p.pods())
		p.now += 600
		note(name, p.pods())
	}
	settled("weighted", (*played).weigh)
	settled("two_ensembles", (*played).setApart)
	settled("two_unseen", (*played).hideTwo)
	p = play(t)
	p.now -= 90
	p.collect(p.pods())
	p.idle(0)
	p.collect(p.pods(1, 2))
	p.now += 90
	note("majority_lost", p.pods(1, 2))
	collecttest.Recorded(t, "zookeeper", shown, found, float64(p.now)+0.5)
}

func TestAMemberThatDoesNotServeIsNeitherWellNorDown(t *testing.T) {
	p := play(t)
	p.collect(p.pods())
	p.idle(0)
	m := p.collect(p.pods()).Members["zk-0"]
	require.Nil(t, m.Healthy)
	require.Equal(t, new(false), m.CaughtUp, "it joins the others")
	require.True(t, *m.Voter)
	require.Contains(t, m.Unknown["role"], "still joining")
	p.members[0].say(map[string]string{"srvr": fmt.Sprintf(srvrReply, 0x500000010, "read-only"), "mntr": followerFigures, "conf": conf(0, 0, 1, 2)})
	require.Nil(t, p.collect(p.pods()).Members["zk-0"].Healthy, "it is cut off, and serves what it had")
	p.idle(0, 1, 2)
	f := p.collect(p.pods())
	require.True(t, f.Election.InProgress, "a majority answers and nobody leads")
	require.Nil(t, f.Members["zk-0"].CaughtUp, "there is nobody to compare with")
	require.Equal(t, map[string]any{"serving": false}, f.Raw.(map[string]any)["members"].(map[string]any)["zk-1"])
}

func TestWhatIsNotAllowedIsUnknownAndTheSettingIsNamed(t *testing.T) {
	p := play(t)
	p.members[0].say(map[string]string{"srvr": fmt.Sprintf(notAllowed, "srvr"), "mntr": fmt.Sprintf(notAllowed, "mntr"), "conf": fmt.Sprintf(notAllowed, "conf")})
	m := p.collect(p.pods()).Members["zk-0"]
	require.Nil(t, m.Healthy)
	require.Equal(t, "4lw-not-allowed: ZooKeeper does not answer srvr; add it to 4lw.commands.whitelist", m.Unknown["healthy"])
	require.True(t, *m.Voter, "the others tell")
}

func TestTheAdminServerStandsInForWordsThatAreNotAllowed(t *testing.T) {
	p := play(t)
	for i, m := range p.members {
		m.mu.Lock()
		m.replies["mntr"], m.replies["conf"] = fmt.Sprintf(notAllowed, "mntr"), fmt.Sprintf(notAllowed, "conf")
		m.replies["monitor"] = `{"server_state": "follower", "quorum_size": 3, "error": null}`
		if i == 2 {
			m.replies["monitor"] = `{"server_state": "leader", "quorum_size": 3, "synced_followers": 2, "synced_non_voting_followers": 0, "error": null}`
		}
		m.replies["voting_view"] = fmt.Sprintf(viewReply, fmt.Sprintf(viewEntry, 1, host(0), host(0))+","+fmt.Sprintf(viewEntry, 3, host(2), host(2)))
		m.mu.Unlock()
	}
	f := p.collect(p.pods())
	require.Equal(t, "zk-2", f.Election.Leader)
	require.True(t, *f.Members["zk-0"].Voter)
	require.False(t, *f.Members["zk-1"].Voter, "it follows without a vote")
	require.Empty(t, f.Raw.(map[string]any)["unknown"])
}

func TestAReplyThatTellsNothingIsNoAnswer(t *testing.T) {
	figures := `{"server_state": "leader", "quorum_size": 3, "synced_followers": 2, "synced_non_voting_followers": 0, "error": null}`
	for what, c := range map[string]struct{ words, monitor, view, unknown string }{
		"the connection is closed, and the AdminServer tells": {
			nothing, figures, fmt.Sprintf(viewReply, fmt.Sprintf(viewEntry, 3, host(2), host(2))), "",
		},
		"the AdminServer says 200 OK and that it does not know": {
			fmt.Sprintf(notAllowed, "mntr"), fmt.Sprintf(idleAdminReply, "monitor"), fmt.Sprintf(idleAdminReply, "voting_view"), "not currently serving",
		},
	} {
		t.Run(what, func(t *testing.T) {
			p := play(t)
			p.members[2].say(map[string]string{
				"srvr": fmt.Sprintf(srvrReply, 0x500000010, leader), "mntr": c.words, "conf": c.words, "monitor": c.monitor, "voting_view": c.view,
			})
			f := p.collect(p.pods())
			require.Equal(t, "zk-2", f.Election.Leader)
			why, refused := f.Raw.(map[string]any)["unknown"].(map[string]any)["zk-2"]
			require.Equal(t, c.unknown != "", refused)
			if refused {
				require.Contains(t, why, c.unknown)
			} else {
				require.False(t, *f.Members["zk-0"].Voter, "by the configuration that the leader's AdminServer tells")
			}
			p.members[0].say(map[string]string{"srvr": nothing, "mntr": nothing, "conf": nothing})
			m := p.collect(p.pods()).Members["zk-0"]
			require.Nil(t, m.Healthy)
			require.Contains(t, m.Unknown["healthy"], "closed without a reply")
		})
	}
}

func TestALeaderWithoutAMajorityIsNotBelieved(t *testing.T) {
	p := play(t)
	// A frozen leader that is back: the others have another one, in a newer epoch.
	p.members[0].say(map[string]string{"srvr": fmt.Sprintf(srvrReply, 0x600000000, leader), "mntr": fmt.Sprintf(leaderFigures, 1, 0), "conf": conf(0, 0, 1, 2)})
	p.members[2].say(map[string]string{"srvr": fmt.Sprintf(srvrReply, 0x500000010, leader), "mntr": fmt.Sprintf(leaderFigures, 0, 0), "conf": conf(2, 0, 1, 2)})
	f := p.collect(p.pods())
	require.Equal(t, "zk-0", f.Election.Leader)
	require.Empty(t, f.Members["zk-2"].Role)
	require.Nil(t, f.Members["zk-2"].Healthy)
	require.Contains(t, f.Members["zk-2"].Unknown["role"], "no majority is in sync")
	// The same one alone, with a follower that has no vote.
	p.members[0].say(nil)
	p.members[2].say(map[string]string{"srvr": fmt.Sprintf(srvrReply, 0x500000010, leader), "mntr": fmt.Sprintf(leaderFigures, 1, 1), "conf": conf(2, 0, 1, 2)})
	require.Empty(t, p.collect(p.pods()).Election.Leader)
	// And with the metrics provider for Prometheus, which makes floating point of all counts.
	counts := strings.NewReplacer("\t1\n", "\t1.0\n", "\t3\n", "\t3.0\n")
	p.members[2].say(map[string]string{"srvr": fmt.Sprintf(srvrReply, 0x500000010, leader), "mntr": counts.Replace(fmt.Sprintf(leaderFigures, 1, 1)), "conf": conf(2, 0, 1, 2)})
	require.Empty(t, p.collect(p.pods()).Election.Leader)
}

func TestARemovedMemberFollowsAndDoesNotVote(t *testing.T) {
	p := play(t)
	for i, m := range p.members {
		m.mu.Lock()
		m.replies["conf"] = conf(i, 1, 2)
		m.mu.Unlock()
	}
	f := p.collect(p.pods())
	require.Len(t, f.Members, 3)
	require.Equal(t, facts.RoleFollower, f.Members["zk-0"].Role)
	require.False(t, *f.Members["zk-0"].Voter)
	require.True(t, *f.Members["zk-1"].Voter)
}

func TestAVoterWithoutAPodIsDown(t *testing.T) {
	p := play(t)
	pods := p.pods()
	delete(pods, "zk-0")
	f := p.collect(pods)
	require.True(t, *f.Members["server-1"].Voter)
	require.False(t, *f.Members["server-1"].Healthy)
	p = play(t)
	pods = p.pods(0)
	pods["zk-0-i1"] = pods["zk-0"]
	delete(pods, "zk-0")
	f = p.collect(pods)
	require.Len(t, f.Members, 3, "the pod that nobody knows may be the voter that nobody runs")
	require.Nil(t, f.Members["zk-0-i1"].Voter)
	require.NotEmpty(t, f.Members["zk-0-i1"].Unknown["voter"])
}

func TestLagIsWithinTheNewestEpoch(t *testing.T) {
	require.Equal(t, 0.0, lagOf(0x500000007, 0x600000000), "nothing has been written in the new one")
	require.Equal(t, 3.0, lagOf(0x500000007, 0x600000003))
	require.Equal(t, 2.0, lagOf(0x600000001, 0x600000003))
	p := play(t)
	p.serve(0x600000000, 0x6000003e8, 0x6000003e8)
	require.True(t, *p.collect(p.pods()).Members["zk-0"].CaughtUp)
	p.serve(0x600000000, 0x6000003e9, 0x6000003e9)
	require.False(t, *p.collect(p.pods()).Members["zk-0"].CaughtUp)
}

func TestLag(t *testing.T) {
	t.Run("leader that takes no clients", func(t *testing.T) {
		p := play(t)
		p.serve(0x500000010, 0x500009000, 0x500009000)
		p.members[2].say(map[string]string{
			"srvr": idleReply, "mntr": idleReply, "conf": idleReply,
			"monitor": `{"server_state": "leader", "quorum_size": 3, "synced_followers": 2, "synced_non_voting_followers": 0, "error": null}`,
		})
		f := p.collect(p.pods())
		require.Equal(t, "zk-2", f.Election.Leader)
		require.Equal(t, new(0.0), f.Members["zk-2"].Lag)
		require.True(t, *f.Members["zk-2"].CaughtUp)
		require.True(t, *f.Members["zk-1"].CaughtUp)
		require.False(t, *f.Members["zk-0"].CaughtUp)
		require.Equal(t, map[string]any{"serving": true, "mode": leader}, collecttest.Raw(f, "members").(map[string]any)["zk-2"])
	})
}

// edit changes one reply of each member.
func (p *played) edit(word string, change func(string) string) {
	for _, m := range p.members {
		m.mu.Lock()
		m.replies[word] = change(m.replies[word])
		m.mu.Unlock()
	}
}

func TestAMemberThatTellsNoConnectionsIsKnownInAllElse(t *testing.T) {
	p := play(t)
	p.edit("srvr", strings.NewReplacer("Connections: 3", "Connections: n/a").Replace)
	m := p.collect(p.pods()).Members["zk-2"]
	require.Equal(t, &facts.Member{
		Role: facts.RoleLeader, Voter: new(true), Healthy: new(true), CaughtUp: new(true), Lag: new(0.0),
		Unknown: map[string]string{"connections": "its reply to srvr has no number of connections"},
	}, m)
}

// weigh lets zk-0 outweigh the two others.
func (p *played) weigh() {
	p.edit("conf", strings.NewReplacer("version=", "group.1=1:2:3\nweight.1=3\nweight.2=1\nversion=").Replace)
}

func TestVotersMayHaveWeights(t *testing.T) {
	p := play(t)
	require.Nil(t, collecttest.Raw(p.collect(p.pods()), "groups"))
	p.weigh()
	groups := map[string]any{"1": map[string]any{"zk-0": 3.0, "zk-1": 1.0, "zk-2": 1.0}}
	require.Equal(t, groups, collecttest.Raw(p.collect(p.pods()), "groups"))
	p.members[2].say(map[string]string{
		"srvr": fmt.Sprintf(srvrReply, 0x500000010, leader), "mntr": fmt.Sprintf(leaderFigures, 2, 0), "conf": nothing,
		"voting_view": fmt.Sprintf(viewReply, `"1": {}, "2": {}, "3": {}`),
	})
	require.Equal(t, groups, collecttest.Raw(p.collect(p.pods()), "groups"), "the AdminServer does not tell them")
}

// setApart makes zk-0 the leader of another ensemble, while zk-1 and zk-2 are all voters of theirs.
func (p *played) setApart() {
	p.edit("conf", strings.NewReplacer("server.1="+host(0)+":2888:3888:participant\n", "").Replace)
	p.members[0].say(map[string]string{"srvr": fmt.Sprintf(srvrReply, 0x100000000, leader), "mntr": fmt.Sprintf(leaderFigures, 2, 0), "conf": conf(0, 0, 7, 8)})
}

func TestTwoEnsemblesAreSeen(t *testing.T) {
	p := play(t)
	split := func() any { return collecttest.Raw(p.collect(p.pods()), "split") }
	require.Equal(t, false, split())
	p.edit("mntr", strings.NewReplacer("zk_synced_followers\t2", "zk_synced_followers\t1").Replace)
	require.Equal(t, true, split(), "one follows a leader that has no pod")
	p.setApart()
	require.Equal(t, true, split())
	p.members[0].say(map[string]string{"srvr": fmt.Sprintf(srvrReply, 0x10, standalone), "mntr": nothing, "conf": nothing})
	require.Equal(t, true, split())
}

// hideTwo makes the pods three of five voters, and does not allow conf. The two others are down.
func (p *played) hideTwo() {
	p.edit("conf", func(string) string { return fmt.Sprintf(notAllowed, "conf") })
	p.edit("mntr", strings.NewReplacer("zk_quorum_size\t3", "zk_quorum_size\t5").Replace)
	for _, m := range p.members {
		m.mu.Lock()
		m.replies["monitor"], m.replies["voting_view"] = "{}", "{}"
		m.mu.Unlock()
	}
}

func TestWithoutAConfigurationTheLeaderCountsTheVoters(t *testing.T) {
	p := play(t)
	require.Nil(t, collecttest.Raw(p.collect(p.pods()), "counted"))
	p = play(t)
	p.hideTwo()
	require.Equal(t, map[string]any{"voters": 5.0, "in_step": 3.0}, collecttest.Raw(p.collect(p.pods()), "counted"))
}
