//go:build systems

package nats

import (
	"bufio"
	"context"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"assent.dev/assent/acm/internal/facts/httpjson/httpjsontest"
	"assent.dev/assent/acm/internal/model/facts"
	ct "assent.dev/assent/acm/internal/systems/common/collecttest"
	"assent.dev/assent/acm/internal/systems/common/election"
	"assent.dev/assent/test/harness/load"
	"assent.dev/assent/test/harness/servers"
)

// newServers returns two servers of one cluster. jetStream has settings for that block. wrapper is a command that runs each server.
func newServers(t *testing.T, jetStream string, wrapper ...string) *ct.Cluster {
	home, err := servers.Dir("nats")
	require.NoError(t, err)
	dir := t.TempDir()
	c := &ct.Cluster{T: t, Set: "nats", Network: "127.0.212", Collector: httpjsontest.Collector(t, "nats")}
	c.Command = func(i int) *exec.Cmd {
		config := fmt.Sprintf("server_name: %s\nlisten: %s:4222\nhttp: %[2]s:8222\ncluster {name: nats, listen: %[2]s:6222, routes: [nats://%s:6222, nats://%s:6222]}\n",
			c.Pod(i), c.Address(i), c.Address(0), c.Address(1))
		config += fmt.Sprintf("lame_duck_grace_period: \"100s\"\njetstream {store_dir: %q\n%s}\n", filepath.Join(dir, c.Pod(i)), jetStream)
		file := filepath.Join(dir, c.Pod(i)+".conf")
		require.NoError(t, os.WriteFile(file, []byte(config), 0o600))
		cmd := exec.Command("env", wrapper...)
		cmd.Args = append(cmd.Args, filepath.Join(home, "bin", "nats-server"), "--config", file)
		return cmd
	}
	return c
}

// fillUntil publishes to a stream with one replica until a server has the condition, and returns that server's pod.
func fillUntil(c *ct.Cluster, condition string) (pod string) {
	stream, err := load.Login{}.NATSWithOneReplica([]string{c.Address(0) + ":4222"})
	require.NoError(c.T, err)
	c.UntilConditions(c.Pods(0, 1), nil)
	c.Until(condition, c.Pods(0, 1), func(f *facts.Facts) bool {
		for name, found := range ct.Conditions(f) {
			if found == condition {
				pod = name
				return true
			}
		}
		ctx, cancel := context.WithTimeout(c.T.Context(), time.Second)
		defer cancel()
		if err := stream.Put(ctx, "key", strings.Repeat("x", 300_000)); err != nil {
			c.T.Log(err)
		}
		return false
	})
	return pod
}

func TestRealConditions(t *testing.T) {
	t.Run("a start, a limit and lame duck mode", func(t *testing.T) {
		c := newServers(t, "max_file_store: 1MB")
		c.Start(0)
		c.UntilConditions(c.Pods(0), map[int]string{0: "starting"})
		c.Start(1)
		c.UntilConditions(c.Pods(0, 1), nil)
		other := 1 - c.Index(fillUntil(c, "storage_limit"))

		// Without a client, the server would exit at once.
		client, err := net.Dial("tcp", c.Address(other)+":4222")
		require.NoError(t, err)
		defer client.Close()
		_, err = client.Write([]byte("CONNECT {}\r\nPING\r\n"))
		require.NoError(t, err)
		for lines := bufio.NewScanner(client); lines.Text() != "PONG"; {
			require.True(t, lines.Scan(), lines.Err())
		}
		c.Signal(other, syscall.SIGUSR2)
		c.UntilConditions(c.Pods(other), map[int]string{other: "no_new_clients"})
	})

	t.Run("the routes lead to servers that do not exist", func(t *testing.T) {
		c := newServers(t, "")
		c.Start(2, 3)
		c.UntilConditions(c.Pods(2, 3), map[int]string{2: "starting", 3: "starting"})
		// A server answers before it has set up its meta group. The time without a leader counts only from then on.
		c.Until("an election", c.Pods(2, 3), func(f *facts.Facts) bool { return f.Election != nil && f.Election.InProgress })
		c.Skipped = election.JoinTime
		c.UntilConditions(c.Pods(2, 3), map[int]string{2: "no_leaders", 3: "no_leaders"})
	})

	t.Run("a failed write ends with a restart", func(t *testing.T) {
		c := newServers(t, "", "prlimit", "--fsize=1000000")
		c.Start(0, 1)
		c.UntilConditions(c.Pods(0, 1), nil)
		stopped := c.Index(fillUntil(c, "disk_write_error"))
		c.Stop(stopped)
		c.Start(stopped)
		c.UntilConditions(c.Pods(0, 1), nil)
	})
}
