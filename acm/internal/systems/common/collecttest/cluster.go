// Package collecttest runs the real servers of an application on loopback addresses, so that its collector can be asked
// what it makes of them. It records their answers, and replays them in the quick tests.
package collecttest

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os/exec"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"assent.dev/assent/acm/internal/model/facts"
	"assent.dev/assent/acm/internal/systems/common/collectorapi"
	"assent.dev/assent/test/child"
	"assent.dev/assent/test/wait"
)

// Cluster is some servers, each the only process of a pod <Set>-<index>, with an address of its own.
type Cluster struct {
	T *testing.T
	// Set names the pods; Network is the first three numbers of their addresses, such as "127.0.67".
	Set, Network string
	Collector    collectorapi.Collector
	// Command makes the server with the index.
	Command func(index int) *exec.Cmd

	commands map[int]*exec.Cmd
	running  map[int]*child.Running
	logs     map[int]*child.Buffer
	// starting counts the servers that were started since the last wait.
	starting int
}

// Need fails the test unless the file or program is there, and says which Debian package has it.
func Need(t *testing.T, program, debian string) string {
	t.Helper()
	path, err := exec.LookPath(program)
	require.NoError(t, err, "the real server is needed; as root: apt-get install --no-install-recommends %s", debian)
	return path
}

// Pod is the name of the pod with the index.
func (c *Cluster) Pod(index int) string { return fmt.Sprintf("%s-%d", c.Set, index) }

// Address is where the server with the index listens.
func (c *Cluster) Address(index int) string { return fmt.Sprintf("%s.%d", c.Network, index+1) }

// Index is that of a pod.
func (c *Cluster) Index(pod string) int {
	var index int
	_, err := fmt.Sscanf(pod, c.Set+"-%d", &index)
	require.NoError(c.T, err, "pod %q", pod)
	return index
}

// Start runs the servers; they end with the test at the latest.
func (c *Cluster) Start(indices ...int) {
	c.T.Helper()
	if c.commands == nil {
		c.commands, c.running, c.logs = map[int]*exec.Cmd{}, map[int]*child.Running{}, map[int]*child.Buffer{}
	}
	for _, i := range indices {
		cmd := c.Command(i)
		if c.logs[i] == nil {
			c.logs[i] = &child.Buffer{}
		}
		cmd.Stdout, cmd.Stderr = c.logs[i], c.logs[i]
		running, err := child.Start(cmd)
		require.NoError(c.T, err)
		c.commands[i], c.running[i] = cmd, running
		c.starting++
		c.T.Cleanup(func() { c.Kill(i) })
	}
}

// Kill ends servers at once and waits until they are gone.
func (c *Cluster) Kill(indices ...int) {
	for _, i := range indices {
		if c.commands[i] != nil {
			c.Signal(i, syscall.SIGKILL)
			<-c.running[i].Exited
			delete(c.commands, i)
		}
	}
}

// Stop asks servers to end, one after the other, and waits until they have.
func (c *Cluster) Stop(indices ...int) {
	for _, i := range indices {
		c.Signal(i, syscall.SIGTERM)
		c.T.Logf("waiting for %s to end", c.Pod(i))
		wait.Receive(c.T, c.Pod(i)+" to end", c.Exited(i))
		delete(c.commands, i)
	}
}

// Freeze makes the server hang; SIGCONT lets it go on.
func (c *Cluster) Freeze(index int) {
	require.NoError(c.T, child.Freeze(c.commands[index].Process.Pid))
}

// Signal reaches every process of the server, such as one behind a start script. One that has ended by itself is no
// error.
func (c *Cluster) Signal(index int, signal syscall.Signal) {
	if err := syscall.Kill(-c.commands[index].Process.Pid, signal); err != nil {
		c.T.Logf("%s: %v: %v", c.Pod(index), signal, err)
	}
}

// Exited is closed when the server has ended.
func (c *Cluster) Exited(index int) <-chan struct{} { return c.running[index].Exited }

// Log is what the server with the index has written.
func (c *Cluster) Log(index int) string { return c.logs[index].String() }

func (c *Cluster) tail(index int) string {
	log := c.Log(index)
	return log[max(0, len(log)-3000):]
}

// Pods tells a collector that Kubernetes runs these pods.
func (c *Cluster) Pods(indices ...int) *facts.Snapshot {
	pods := map[string]*facts.Pod{}
	for _, i := range indices {
		pods[c.Pod(i)] = &facts.Pod{Set: c.Set, Index: i, Phase: "Running", IP: c.Address(i), Since: 1}
	}
	return facts.NewStore(nil).Apply(facts.Changes{Pods: pods})
}

// Collect asks once. Servers that hang must not delay it beyond the time-out of one.
func (c *Cluster) Collect(pods *facts.Snapshot) *facts.Facts {
	c.T.Helper()
	return Prompt(c.T, func(now time.Time) (*facts.Facts, error) { return c.Collector.Collect(context.Background(), pods, now) })
}

// Until collects until the facts are as wanted, and gives them. Servers that start together share the CPU, so each of
// them has one wait.Limit.
func (c *Cluster) Until(what string, pods *facts.Snapshot, wanted func(*facts.Facts) bool) *facts.Facts {
	c.T.Helper()
	var last *facts.Facts
	var err error
	for range max(1, c.starting) {
		c.T.Log("waiting for", what)
		err = wait.Until(c.T.Context(), what, func(context.Context) error {
			if last = c.Collect(pods); !wanted(last) {
				return errors.New("the facts are others")
			}
			return nil
		})
		if err == nil {
			c.starting = 0
			return last
		}
	}
	for i := range c.logs {
		c.T.Logf("%s: %s", c.Pod(i), c.tail(i))
	}
	require.FailNow(c.T, err.Error(), Text(last))
	return nil
}

// Text shows facts with the values behind their pointers.
func Text(f *facts.Facts) string {
	text, err := json.Marshal(f)
	if err != nil {
		return err.Error()
	}
	return string(text)
}

// Healthy is how many members are known to be well.
func Healthy(f *facts.Facts) int {
	n := 0
	for _, m := range f.Members {
		if m.Healthy != nil && *m.Healthy {
			n++
		}
	}
	return n
}
