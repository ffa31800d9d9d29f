package galera

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"assent.dev/assent/acm/internal/model/decision"
	"assent.dev/assent/acm/internal/model/facts"
	"assent.dev/assent/acm/internal/systems/common/ask"
	"assent.dev/assent/acm/internal/systems/common/collectorapi"
	ct "assent.dev/assent/acm/internal/systems/common/collecttest"
	"assent.dev/assent/acm/internal/systems/galera/client"
)

const network = "127.0.71"

// recorded is a member that can be written down.
type recorded struct {
	Status map[string]string
	Joins  bool
	Waits  *client.Report
}

// The answers in testdata are those of real servers: see real_test.go.
var replay = ct.Replay[recorded]{
	Recordings: ct.Recordings{
		Exact:   []string{"wsrep_local_state", "wsrep_cluster_size"},
		Ignored: []string{"wsrep_evs_delayed", "wsrep_flow_control_active", "wsrep_flow_control_requested"},
	},
	Network: network,
	Kind: func(a decision.ApplicationRef, settings map[string]any) collectorapi.Collector {
		c := Kind("")(a, settings).(*Collector)
		return &ask.Each[recorded]{
			Query: func(ctx context.Context, p *facts.Pod) (*recorded, error) {
				m, err := c.queryMember(ctx, p)
				if err != nil {
					return nil, err
				}
				return &recorded{m.status, m.joining, m.agentReport}, nil
			},
			Facts: func(_ *facts.Snapshot, all map[string]ask.Answer[recorded], _ time.Time) *facts.Facts {
				answers := map[string]ask.Answer[member]{}
				for pod, a := range all {
					answers[pod] = ask.Answer[member]{Refused: a.Refused, Failure: a.Failure}
					if r := a.Value; r != nil {
						answers[pod] = ask.Answer[member]{Value: &member{r.Status, r.Joins, r.Waits}}
					}
				}
				return factsOf(answers, nil)
			},
		}
	},
}

func TestRecordedAnswers(t *testing.T) {
	t.Run("all are in one primary component", func(t *testing.T) {
		f := replay.Facts(t, "steady", nil)
		require.Equal(t, []int{3, 3, 3}, []int{ct.Healthy(f), ct.CaughtUp(f), ct.Voters(f)})
		require.Len(t, ct.Raw(f, "primary"), 3)
		require.Positive(t, ct.Position(f))
		require.Equal(t, false, ct.Raw(f, "split"))
		require.Subset(t, ct.Raw(f, "members").(map[string]any)["db-0"], map[string]any{"weight": 1.0, "cluster_weight": 3.0})
	})
	t.Run("a donor serves and is behind", func(t *testing.T) {
		m := replay.Facts(t, "donor", nil).Members["db-1"]
		require.True(t, ct.Is(m.Healthy) && ct.IsNot(m.CaughtUp), "%+v", m)
	})
	t.Run("a killed member is a voter that is down", func(t *testing.T) {
		f := replay.Facts(t, "one_killed", nil)
		require.Equal(t, []int{2, 3}, []int{ct.Healthy(f), ct.Voters(f)})
	})
	t.Run("without a majority nobody serves, though SQL answers", func(t *testing.T) {
		f := replay.Facts(t, "no_majority", func(a map[string]ask.Answer[recorded]) { require.NotEmpty(t, a["db-0"].Value.Status) })
		require.True(t, ct.IsNot(f.Members["db-0"].Healthy))
		require.Equal(t, []any{}, ct.Raw(f, "primary"))
	})
}
