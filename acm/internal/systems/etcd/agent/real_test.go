//go:build systems

package agent

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	clientv3 "go.etcd.io/etcd/client/v3"
	"k8s.io/utils/clock"

	"assent.dev/assent/acm/internal/systems/common/agent"
	"assent.dev/assent/test/harness/child"
	"assent.dev/assent/test/harness/controlplane"
	"assent.dev/assent/test/harness/wait"
)

// cluster is a real etcd on addresses 127.0.67.<n>, with an agent beside each member.
type cluster struct {
	*testing.T
	binary, dir string
	running     map[int]*exec.Cmd
	exited      map[int]*child.Running
	output      map[int]*record
}

// record is a log that may be read while it is written.
type record struct {
	mu   sync.Mutex
	text bytes.Buffer
}

func (r *record) Write(p []byte) (int, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.text.Write(p)
}

func (r *record) String() string {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.text.String()
}

func at(i int, port int) string { return fmt.Sprintf("http://127.0.67.%d:%d", i+1, port) }

func podName(i int) string { return fmt.Sprintf("etcd-%d", i) }

func initialCluster(indices ...int) string {
	var list []string
	for _, i := range indices {
		list = append(list, podName(i)+"="+at(i, 2380))
	}
	return strings.Join(list, ",")
}

func newCluster(t *testing.T) *cluster {
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Minute)
	defer cancel()
	dir, err := controlplane.Ensure(ctx, os.Stderr, "etcd")
	require.NoError(t, err)
	return &cluster{
		T: t, binary: filepath.Join(dir, "etcd"), dir: t.TempDir(), running: map[int]*exec.Cmd{}, exited: map[int]*child.Running{}, output: map[int]*record{},
	}
}

func (c *cluster) data(i int) string { return filepath.Join(c.dir, podName(i), "data") }

func (c *cluster) info(i int) string { return filepath.Join(c.dir, podName(i)+".annotations") }

// start runs a member as the sample does: the list may be empty, and so may the state.
func (c *cluster) start(i int, list, state string) {
	c.Helper()
	require.NoError(c, os.MkdirAll(filepath.Dir(c.data(i)), 0o700))
	cmd := exec.Command(c.binary, "--name", podName(i), "--data-dir", c.data(i),
		"--listen-client-urls", at(i, 2379), "--advertise-client-urls", at(i, 2379), "--listen-peer-urls", at(i, 2380),
		"--initial-advertise-peer-urls", at(i, 2380), "--initial-cluster="+list, "--initial-cluster-token", "agent",
		"--heartbeat-interval", "50", "--election-timeout", "500", "--unsafe-no-fsync", "--log-level", "warn")
	cmd.Env = append(os.Environ(), "ETCD_INITIAL_CLUSTER_STATE="+state)
	c.output[i] = &record{}
	cmd.Stdout, cmd.Stderr = c.output[i], c.output[i]
	running, err := child.Start(cmd)
	require.NoError(c, err)
	c.running[i], c.exited[i] = cmd, running
	c.Cleanup(func() { c.kill(i) })
}

func (c *cluster) kill(i int) {
	if cmd := c.running[i]; cmd != nil {
		if err := cmd.Process.Kill(); err != nil {
			c.Logf("%s has ended by itself: %v", podName(i), err)
		}
		<-c.exited[i].Exited
		delete(c.running, i)
	}
}

// agent runs beside member i until the test ends and returns its log.
func (c *cluster) agent(i int) *record {
	log := &record{}
	o := Options{
		Loop:      agent.Loop{PodInfo: c.info(i), Interval: 50 * time.Millisecond, Clock: clock.RealClock{}, Log: slog.New(slog.NewTextHandler(log, nil))},
		Endpoints: []string{at(i, 2379)}, UndoAfter: time.Second,
	}
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan struct{})
	go func() {
		defer close(done)
		Run(ctx, o)
	}()
	c.Cleanup(func() {
		cancel()
		<-done
		if c.Failed() {
			c.Logf("agent of %s:\n%s", podName(i), log)
		}
	})
	return log
}

// publish writes what the downward API would show on the pods.
func (c *cluster) publish(needs []need, pods ...int) {
	c.Helper()
	text, err := json.Marshal(needs)
	require.NoError(c, err)
	for _, i := range pods {
		c.annotate(i, map[string]string{"needs": string(text)})
	}
}

func (c *cluster) annotate(i int, values map[string]string) {
	var b strings.Builder
	for k, v := range values {
		fmt.Fprintf(&b, "%s%s=%s\n", agent.Prefix, k, strconv.Quote(v))
	}
	require.NoError(c, os.WriteFile(c.info(i)+".new", []byte(b.String()), 0o600))
	require.NoError(c, os.Rename(c.info(i)+".new", c.info(i)))
}

func (c *cluster) client(pods ...int) *clientv3.Client {
	var urls []string
	for _, i := range pods {
		urls = append(urls, at(i, 2379))
	}
	client, err := clientv3.New(clientv3.Config{Endpoints: urls, DialTimeout: callTimeout})
	require.NoError(c, err)
	c.Cleanup(func() { _ = client.Close() })
	return client
}

// until observes the cluster through the first members until it is as wanted.
func (c *cluster) until(what string, fits func([]member) bool) []member {
	c.Helper()
	client := c.client(0, 1, 2)
	c.Log("waiting for", what)
	var seen []member
	require.NoError(c, wait.Until(c.Context(), what, func(ctx context.Context) (err error) {
		if seen, err = new(preparer).listMembers(ctx, client); err == nil && !fits(seen) {
			return fmt.Errorf("the members are %+v", seen)
		}
		return err
	}))
	return seen
}

func leaderOf(list []member) int {
	for i := range list {
		if list[i].leads {
			n, err := strconv.Atoi(strings.TrimPrefix(list[i].name, "etcd-"))
			if err != nil {
				return -1
			}
			return n
		}
	}
	return -1
}

func votersUp(list []member) int {
	n := 0
	for i := range list {
		if !list[i].learner && list[i].answers {
			n++
		}
	}
	return n
}

func join(i int) need {
	n := need{Operation: "etcd-0-out-2", Pod: podName(i), Action: addMember, Subject: podName(i)}
	n.Parameters.Name, n.Parameters.PeerURL = podName(i), at(i, 2380)
	return n
}

func three(t *testing.T) *cluster {
	c := newCluster(t)
	for i := range 3 {
		c.start(i, initialCluster(0, 1, 2), "new")
		c.publish(nil, i)
	}
	c.until("three members with a leader", func(m []member) bool { return votersUp(m) == 3 && leaderOf(m) >= 0 })
	return c
}

func TestMembersOfARealClusterComeAndGoAsNeeded(t *testing.T) {
	c := three(t)
	log := c.agent(0)
	c.agent(1)
	c.agent(2)
	t.Run("a member is announced once though three agents see the need, and becomes a voter", c.comes)
	t.Run("leadership moves away from who is to be stopped", c.leadershipMoves)
	t.Run("a member leaves, and comes back on the data of its former self", c.leavesAndReturns)
	t.Run("a member that was announced for nothing is removed again", c.canceled)
	t.Run("nobody is removed who is needed for the majority", func(t *testing.T) { c.refused(t, log) })
}

func (c *cluster) comes(t *testing.T) {
	c.publish([]need{join(3)}, 0, 1, 2)
	list := c.until("a fourth member", func(m []member) bool { return len(m) == 4 })
	require.NotZero(t, unstartedLearnerAt(at(3, 2380), list), "it is a learner")
	c.start(3, initialCluster(0, 1, 2, 3), "existing")
	c.until("four voters", func(m []member) bool { return len(m) == 4 && votersUp(m) == 4 })
	c.publish(nil, 0, 1, 2)
}

func (c *cluster) leadershipMoves(*testing.T) {
	leader := leaderOf(c.until("a leader", func(m []member) bool { return leaderOf(m) >= 0 && votersUp(m) == 4 }))
	hears := leader % 3 // the fourth member has no agent
	c.publish([]need{{Action: transferLeader, Subject: podName(leader)}}, hears)
	c.until("another leader", func(m []member) bool { return leaderOf(m) >= 0 && leaderOf(m) != leader && votersUp(m) == 4 })
	c.publish(nil, hears)
}

func (c *cluster) leavesAndReturns(t *testing.T) {
	list := c.until("four voters", func(m []member) bool { return votersUp(m) == 4 })
	n := need{Action: removeMember, Subject: podName(3)}
	n.Parameters.ID = hexID(findSubject(n, list).id)
	c.publish([]need{n}, 0)
	c.until("three members", func(m []member) bool { return len(m) == 3 })
	<-c.exited[3].Exited
	delete(c.running, 3)

	told := map[string]string{"initial-cluster-state": "existing", "initial-cluster": initialCluster(0, 1, 2, 3)}
	c.annotate(3, told)
	o := InitOptions{PodInfo: c.info(3), Name: podName(3), DataDir: c.data(3), Clock: clock.RealClock{}, Log: slog.New(slog.DiscardHandler)}
	c.publish([]need{join(3)}, 0, 1, 2)
	c.until("a learner", func(m []member) bool { return len(m) == 4 })
	former, err := memberIDOfData(c.data(3))
	require.NoError(t, err)
	require.Equal(t, n.Parameters.ID, hexID(former))
	require.NoError(t, Init(t.Context(), o))
	require.NoDirExists(t, c.data(3))
	require.DirExists(t, c.data(3)+formerSuffix)
	c.start(3, told["initial-cluster"], "existing")
	c.until("four voters again", func(m []member) bool { return len(m) == 4 && votersUp(m) == 4 })
	require.NoError(t, Init(t.Context(), o), "its own data stays")
	require.DirExists(t, c.data(3))

	o.DataDir = filepath.Join(t.TempDir(), "empty")
	require.ErrorContains(t, Init(t.Context(), o), "has run before and its data is gone")
	c.publish(nil, 0, 1, 2)
}

func (c *cluster) canceled(*testing.T) {
	c.publish([]need{join(4)}, 0, 1, 2)
	c.until("a fifth member", func(m []member) bool { return len(m) == 5 })
	c.publish(nil, 0, 1, 2)
	c.until("four members", func(m []member) bool { return len(m) == 4 && votersUp(m) == 4 })
}

func (c *cluster) refused(t *testing.T, log *record) {
	c.kill(3)
	c.until("three of four voters", func(m []member) bool { return len(m) == 4 && votersUp(m) == 3 && leaderOf(m) >= 0 })
	c.publish([]need{{Action: removeMember, Subject: podName(1)}}, 0)
	wait.For(t, "the agent to refuse", func() bool {
		return strings.Contains(log.String(), "refused: without etcd-1 2 of 4 voters would be up, 3 are needed")
	})
	c.until("four members", func(m []member) bool { return len(m) == 4 })
}

// The sample starts a member that has run without a list. That must never begin a cluster of its own.
func TestAMemberWithoutAListStartsOnItsDataOnly(t *testing.T) {
	c := three(t)
	c.kill(2)
	c.start(2, "", "")
	c.until("three members again", func(m []member) bool { return votersUp(m) == 3 })
	c.kill(2)
	require.NoError(t, os.RemoveAll(c.data(2)))
	c.start(2, "", "")
	wait.Receive(t, "the end of a member without data and without a list", c.exited[2].Exited)
	delete(c.running, 2)
	require.Contains(t, c.output[2].String(), "couldn't find local name")
}

// The cluster has one member, so nobody dials its peer URL.
func TestRenamedMemberGetsItsPeerURL(t *testing.T) {
	c := newCluster(t)
	c.start(0, initialCluster(0), "new")
	id := c.until("a leader", func(list []member) bool { return leaderOf(list) == 0 })[0].id
	_, err := c.client(0).MemberUpdate(t.Context(), id, []string{"http://etcd-0-i1.invalid:2380"})
	require.NoError(t, err)
	c.publish(nil, 0)
	c.agent(0)
	c.until("the new peer URL", func(list []member) bool { return list[0].peerURLs[0] == "http://etcd-0.invalid:2380" })
}
