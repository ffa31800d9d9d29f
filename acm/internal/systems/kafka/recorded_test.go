package kafka

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kmsg"

	"assent.dev/assent/acm/internal/model/facts"
	ct "assent.dev/assent/acm/internal/systems/common/collecttest"
)

const (
	network   = "127.0.74"
	clusterID = "bXktc2FtcGxlLWNsdXN0ZQ"
)

// The answers in testdata are those of real nodes: see real_test.go.
var recordings = ct.Recordings{Exact: []string{"ErrorCode", "Value"}}

// recorded is what the nodes answer, by address and request.
type recorded map[string]map[string]result

// result has a response, or the text of one of the failures.
type result struct {
	Response json.RawMessage `json:",omitempty"`
	Failure  string          `json:",omitempty"`
}

// failures are the errors that the collector tells apart.
var failures = []error{syscall.ECONNREFUSED, context.DeadlineExceeded}

func nameOf(r kmsg.Request) string {
	if m, is := r.(*kmsg.MetadataRequest); is && m.Topics == nil {
		return "Metadata of all topics"
	}
	return kmsg.NameForKey(r.Key())
}

// realPods are three brokers, and db-3, a controller.
func realPods() *facts.Snapshot {
	all := map[string]*facts.Pod{}
	for name, p := range (&ct.Cluster{Set: "db", Network: network}).Pods(0, 1, 2, 3).Pods().All() {
		all[name] = p
	}
	all["db-3"].Annotations = map[string]string{portAnnotation: "9093", securityAnnotation: "PLAINTEXT"}
	return snapshot(all)
}

func (r result) to(request kmsg.Request) (kmsg.Response, error) {
	for _, failure := range failures {
		if r.Failure == failure.Error() {
			return nil, failure
		}
	}
	if r.Failure != "" {
		return nil, errors.New(r.Failure)
	}
	response := request.ResponseKind()
	if err := json.Unmarshal(r.Response, response); err != nil {
		return nil, fmt.Errorf("no recorded response to %s: %w", nameOf(request), err)
	}
	return response, nil
}

func TestRecordedAnswers(t *testing.T) {
	var answers recorded
	c := Kind("")(ct.Application, nil).(*Collector)
	defer c.Close()
	c.open = func(l listener) *client {
		return &client{send: func(_ context.Context, r kmsg.Request) (kmsg.Response, error) {
			return answers[l.address][nameOf(r)].to(r)
		}}
	}
	found := map[string]*facts.Facts{}
	for _, name := range []string{"steady", "eligible", "no_controller"} { // the collector remembers the nodes that are gone
		answers = nil
		recordings.Read(t, name, &answers)
		c.Close()
		var err error
		found[name], err = c.Collect(t.Context(), realPods(), time.Unix(ct.ReplayedAt, 0))
		require.NoError(t, err)
	}
	f := found["steady"]
	require.Equal(t, "db-3", ct.Leader(f))
	require.Equal(t, []int{4, 4, 1}, []int{ct.Healthy(f), ct.CaughtUp(f), ct.Voters(f)})
	require.Equal(t, []int{2, 1}, []int{f.Shards["pair-0"].MinInSync, f.Shards["single-0"].MinInSync})
	f = found["eligible"]
	require.Empty(t, f.Shards["pair-0"].InSync)
	require.Equal(t, map[string]any{"db-0": 1.0, "db-1": 1.0}, ct.Raw(f, "complete"))
	f = found["no_controller"]
	require.Empty(t, ct.Leader(f))
	require.True(t, ct.Is(f.Members["db-2"].Healthy))
	require.Equal(t, map[string]string{"db-0": clusterID, "db-1": clusterID, "db-2": clusterID, "db-3": clusterID}, c.clusters, "the controller tells it, too")
	ct.Observed(t, "kafka", found)
}
