package etcd

import (
	"net"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"assent.dev/assent/acm/internal/collect/collecttest"
	"assent.dev/assent/acm/internal/decision"
	"assent.dev/assent/acm/internal/facts"
	"assent.dev/assent/test/wait"
)

func TestATargetThatNeverAnswersDelaysNobodyBeyondItsTimeout(t *testing.T) {
	asked := make(chan net.Conn, 100)
	listener, err := net.Listen("tcp", "127.0.66.9:2379")
	require.NoError(t, err)
	t.Cleanup(func() { _ = listener.Close() })
	go func() {
		for {
			conn, err := listener.Accept()
			if err != nil {
				return
			}
			asked <- conn
		}
	}()
	c := Kind("")(decision.ApplicationRef{}, nil)
	defer c.Close()
	s := facts.NewStore(nil).Apply(facts.Changes{Pods: map[string]*facts.Pod{
		"etcd-0": {Set: "etcd", Index: 0, Phase: "Running", IP: "127.0.66.9", Since: 1},
		"etcd-1": {Set: "etcd", Index: 1, Phase: "Pending", Since: 1},
		"etcd-2": {Set: "etcd", Index: 2, Phase: "Running", IP: "127.0.66.10", Since: 1},
	}})
	f := collecttest.Prompt(t, func(now time.Time) (*facts.Facts, error) { return c.Collect(t.Context(), s, now) })
	require.Nil(t, f.Members["etcd-0"].Healthy)
	require.False(t, *f.Members["etcd-1"].Healthy, "Kubernetes says that it does not run")
	require.False(t, *f.Members["etcd-2"].Healthy, "the address refuses")
	require.NotEmpty(t, f.Members["etcd-2"].Unknown["voter"])
	require.Nil(t, f.Election)
	require.NoError(t, wait.Receive(t, "the collector's connection", asked).Close())
}
