package kafka

import (
	"errors"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kmsg"

	"assent.dev/assent/acm/internal/model/facts"
	"assent.dev/assent/acm/internal/systems/common/ask"
	ct "assent.dev/assent/acm/internal/systems/common/collecttest"
)

// intercept lets broker 0 handle requests of one kind as handle says. An error closes the connection, and none makes the request hang.
func (f *fake) intercept(key kmsg.Key, handle func(kmsg.Request) (handled bool, err error)) {
	f.cluster.ControlKey(key.Int16(), func(r kmsg.Request) (kmsg.Response, error, bool) {
		f.cluster.KeepControl()
		if f.cluster.CurrentNode() != 0 {
			return nil, nil, false
		}
		handled, err := handle(r)
		return nil, err, handled
	})
}

func TestOneSickBroker(t *testing.T) {
	onlyFirstIsSick := func(t *testing.T, found *facts.Facts) {
		t.Helper()
		require.Len(t, found.Shards, 4)
		require.Nil(t, found.Members["kafka-0"].Healthy)
		for _, other := range []string{"kafka-1", "kafka-2"} {
			require.True(t, ct.Is(found.Members[other].Healthy))
			require.Empty(t, found.Members[other].Unknown)
		}
	}
	t.Run("its volume hangs", func(t *testing.T) {
		f := newFake(t).play()
		var repaired atomic.Bool
		f.intercept(kmsg.DescribeLogDirs, func(kmsg.Request) (bool, error) { return !repaired.Load(), nil })
		for range 2 {
			found, err := f.collector.Collect(t.Context(), snapshot(pods()), time.Unix(clock/1000, 0))
			require.NoError(t, err)
			onlyFirstIsSick(t, found)
			require.Contains(t, found.Members["kafka-0"].Unknown["healthy"], "no answer within")
			require.Equal(t, map[string]string{"kafka-0": "volume_hangs"}, ct.Conditions(found))
		}
		repaired.Store(true)
		found := f.collect(pods())
		require.Equal(t, 3, ct.Healthy(found))
		require.Empty(t, ct.Conditions(found))
	})
	t.Run("it ends while it lists its log directories", func(t *testing.T) {
		f := newFake(t).play()
		f.intercept(kmsg.DescribeLogDirs, func(r kmsg.Request) (bool, error) {
			return r.(*kmsg.DescribeLogDirsRequest).Topics == nil, errors.New("killed")
		})
		onlyFirstIsSick(t, f.collect(pods()))
	})
	t.Run("it hangs while it lists the partitions", func(t *testing.T) {
		f := newFake(t).play()
		f.intercept(kmsg.DescribeConfigs, func(kmsg.Request) (bool, error) { return true, nil })
		_, err := f.collector.Collect(t.Context(), snapshot(pods()), time.Unix(clock/1000, 0))
		require.NoError(t, err)
		require.Len(t, f.collect(pods()).Shards, 4, "the next collection asks another broker")
	})
}

func TestConditions(t *testing.T) {
	t.Run("idle", func(t *testing.T) {
		found := newFake(t).play().collect(pods())
		require.Equal(t, 3, ct.CaughtUp(found))
		require.Empty(t, ct.Conditions(found))
	})
	t.Run("offline log directory", func(t *testing.T) {
		f := newFake(t).play()
		f.metadata.Topics[0].Partitions[0].OfflineReplicas = []int32{1}
		require.Equal(t, map[string]string{"kafka-1": "disk_offline"}, ct.Conditions(f.collect(pods())))
	})
	t.Run("new disk", func(t *testing.T) {
		f := newFake(t).play()
		f.newDisk(1)
		found := f.collect(pods())
		require.Equal(t, map[string]string{"kafka-1": "new_disk"}, ct.Conditions(found))
		require.Contains(t, found.Members["kafka-1"].Condition.Repair, "controller 1 with the directory ID AQAAAAAAAAAAAAAAAAAAAA")
	})
	t.Run("fenced", func(t *testing.T) {
		f := newFake(t).play()
		f.silent(1)
		require.Equal(t, map[string]string{"kafka-1": "fenced"}, ct.Conditions(f.collect(pods())))
		require.Empty(t, ct.Conditions(f.collect(pods(1))), "it is down")
		stopping := pods()
		stopping["kafka-1"].Terminating = true
		require.Empty(t, ct.Conditions(f.collect(stopping)))
	})
	t.Run("recovering", func(t *testing.T) {
		k := newCluster(snapshot(pods()).Pods(), map[string]ask.Answer[report]{"kafka-0": {Refused: ask.NotListening}})
		k.placeNodes(map[int32]string{})
		readers := map[string]logReader{}
		for second, want := range []map[string]string{{}, {"kafka-0": "recovering"}} {
			k.quorum = &quorum{leader: 1, nodes: map[int32]follower{0: {lastFetch: int64(second), fetchedRecently: true}}}
			k.trackLogReaders(readers, time.Unix(int64(second), 0))
			require.Equal(t, want, ct.Conditions(k.buildFacts(nil, "")))
		}
	})
	t.Run("catching up needs progress", func(t *testing.T) {
		f, began := newFake(t).play(), time.Unix(clock/1000, 0)
		f.outOfSync(1, "orders", 0, 2)
		require.Empty(t, ct.Conditions(f.collect(pods())))
		f.mu.Lock()
		for _, topic := range f.metadata.Topics {
			for i := range topic.Partitions {
				if p := &topic.Partitions[i]; p.Partition == 2 {
					p.ISR = p.Replicas
				}
			}
		}
		f.mu.Unlock()
		require.Equal(t, map[string]string{"kafka-1": "catching_up"}, ct.Conditions(f.collect(pods())))
		require.Empty(t, ct.Conditions(f.collectAt(pods(), began.Add(progressLasts+time.Second))))
	})
}
