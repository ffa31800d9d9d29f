package zookeeper

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"assent.dev/assent/acm/internal/model/facts"
	ct "assent.dev/assent/acm/internal/systems/common/collecttest"
)

// The answers in testdata are those of real members: see real_test.go.
var recordings = ct.Recordings{}

// recorded are the lines of the replies, by pod and word. A pod that refuses connections has none.
type recorded map[string]map[string][]string

// replay lets the members reply as in the case.
func (p *played) replay(name string) *facts.Facts {
	var all recorded
	recordings.Read(p.t, name, &all)
	var down []int
	for i, m := range p.members {
		replies := map[string]string{}
		for word, lines := range all[fmt.Sprint("zk-", i)] {
			replies[word] = strings.Join(lines, "\n") + "\n"
		}
		if m.say(replies); len(replies) == 0 {
			down = append(down, i)
		}
	}
	return p.collect(p.pods(down...))
}

func TestRecordedAnswers(t *testing.T) {
	p := play(t) // the collector remembers the voters from case to case

	f := p.replay("steady")
	require.Equal(t, map[facts.Role]int{facts.RoleLeader: 1, facts.RoleFollower: 2}, ct.Roles(f))
	require.Equal(t, facts.RoleLeader, f.Members[ct.Leader(f)].Role)
	require.Equal(t, []int{3, 3, 3}, []int{ct.Healthy(f), ct.CaughtUp(f), ct.Voters(f)})

	f = p.replay("follower_killed")
	require.NotEmpty(t, ct.Leader(f))
	require.Equal(t, []int{2, 2, 3}, []int{ct.Healthy(f), ct.CaughtUp(f), ct.Voters(f)})

	f = p.replay("no_majority")
	require.Equal(t, &facts.Election{Since: f.Election.Since}, f.Election)
	require.Contains(t, f.Members["zk-0"].Unknown["healthy"], "does not serve requests")
	require.Equal(t, 3, ct.Voters(f))
}
