package decision

import (
	"testing"

	"github.com/stretchr/testify/require"

	"assent.dev/assent/acm/internal/model/facts"
	acmv1 "assent.dev/assent/proto/acm/v1"
)

func TestWithMembers(t *testing.T) {
	noShards := &facts.Condition{Name: "allocation_disabled", Message: "gets no shards", Ends: facts.EndsWithCommand}
	snapshot := facts.NewStore(nil).Apply(facts.Changes{
		Pods: map[string]*facts.Pod{"db-0": {Set: "db"}, "db-1": {Set: "db", Index: 1}, "db-2": {Set: "db", Index: 2}},
		Reports: []facts.Report{{Collector: "db", OK: true, AsOf: 1, Facts: &facts.Facts{
			Replace: true,
			Members: map[string]*facts.Member{
				"db-0": {}, "db-1": {Voter: new(false)}, "db-2": {Condition: noShards}, "gone": {Healthy: new(false)}, "elsewhere": {Healthy: new(true)},
			},
			Shards: map[string]*facts.Shard{
				"meta":   {Replicas: []string{"db-0", "db-1", "db-2", "db-3", "db-4"}, InSync: []string{"db-0", "db-1", "db-2"}},
				"orders": {Replicas: []string{"db-0", facts.UnassignedPrefix + "1"}, InSync: []string{"db-0"}},
			},
		}}},
	})
	const removal = ". Such a member counts until you remove it: forget it"
	for name, c := range map[string]struct {
		code, shard, inFlight string
		lagging, want         []string
		added                 string
		awaitsRemoval         bool
	}{
		"peers that were scaled in":  {code: "shards.min_in_sync", shard: "meta", want: []string{"db-3", "db-4"}, added: "; no pod of the application runs db-3, db-4" + removal, awaitsRemoval: true},
		"a copy that nobody takes":   {code: "shards.last_copy", shard: "orders", want: []string{"db-2"}, added: "; db-2 gets no shards"},
		"a member that lags is next": {code: "shards.last_copy", shard: "orders", lagging: []string{"db-1"}, want: []string{"db-1"}},
		"only voters miss a quorum":  {code: "quorum.majority", lagging: []string{"db-1", "gone"}, want: []string{"gone"}, added: "; no pod of the application runs gone" + removal, awaitsRemoval: true},
		"a pod lags too":             {code: "caught_up.lagging", lagging: []string{"db-1", "gone"}, want: []string{"db-1", "gone"}, added: "; no pod of the application runs gone" + removal},
		"a member outside runs":      {code: "caught_up.lagging", lagging: []string{"elsewhere"}, want: []string{"elsewhere"}},
		"all voters are up":          {code: "quorum.majority"},
		"a step in flight":           {code: "caught_up.lagging", lagging: []string{"db-1"}, inFlight: "db-1"},
	} {
		t.Run(name, func(t *testing.T) {
			q := &Question{Operation: Operation{Pod: "db-0"}, Options: &Options{Checks: map[string]any{"operations": map[string]any{"member_removal": "forget it"}}}}
			q.Target.Others = &Others{Lagging: Names{Examples: c.lagging}}
			q.Target.Shards = &TargetShards{BelowMin: ShardEffect{Examples: []ShardExample{{Shard: c.shard}}}}
			if c.inFlight != "" {
				q.InFlight = map[string]*InFlight{c.inFlight: {}}
			}
			waits := Reason{Code: c.code, Message: "m", ByPolicy: true, Meaning: Meaning{Ends: EndsWithRepair, Cost: CostsOutage}}
			planned := waits
			planned.Meaning.Ends = EndsAsPlanned
			got := Judgement{Reasons: []Reason{waits, planned}}.WithMembers(q, snapshot).Reasons
			require.Equal(t, c.want, acmv1.MembersIn(got[0].Details))
			require.Equal(t, "m"+c.added, got[0].Message)
			require.Equal(t, c.awaitsRemoval, got[0].Details[acmv1.DetailAwaitsRemoval] == true)
			require.Equal(t, planned, got[1])
		})
	}
}
