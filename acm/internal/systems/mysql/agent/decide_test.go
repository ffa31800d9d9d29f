package agent

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"assent.dev/assent/acm/internal/systems/mysql/client"
)

// server has the transactions, and sees itself and further members in the states.
func server(id int64, transactions string, states ...string) *client.State {
	s := &client.State{UUID: "member-0", ServerID: id, Transactions: transactions}
	for i, state := range states {
		s.Members = append(s.Members, client.Member{UUID: fmt.Sprint("member-", i), State: state})
	}
	return s
}

func TestOnlyTheApprovedAndMostAdvancedServerBeginsAGroup(t *testing.T) {
	own, empty := server(2, "a:1-9"), server(2, "")
	approved := own.Position().Name()
	for name, c := range map[string]struct {
		own       *client.State
		bootstrap string
		peer      peer
		want      verb
	}{
		"a group runs, whatever was approved":    {own, approved, peer{state: server(3, "a:1", client.Online)}, join},
		"a peer is ONLINE without a majority":    {own, approved, peer{state: server(3, "a:1", client.Online, "UNREACHABLE", "UNREACHABLE")}, wait},
		"a peer has more":                        {own, approved, peer{state: server(3, "a:1-10")}, wait},
		"a peer has more in its relay log":       {own, "", peer{state: server(3, "a:1-5,a:4-10")}, wait},
		"a peer has as much, and a lower number": {own, "", peer{state: server(1, "a:1-9")}, wait},
		"a peer has as much, and a higher one":   {own, "", peer{state: server(3, "a:1-9")}, askToBegin},
		"the approval is for another position":   {own, "8-00000000", peer{state: server(3, "a:1")}, askToBegin},
		"a peer hangs, and may be in a group":    {own, approved, peer{}, wait},
		"a peer is off":                          {own, approved, peer{off: true}, begin},
		"a peer has failed, and has less":        {own, approved, peer{state: server(1, "a:1", client.Failed)}, begin},
		"a new server waits for the first one":   {empty, "", peer{off: true}, wait},
		"the first of all begins":                {empty, client.NoData, peer{off: true}, begin},
		"an empty server does not hide data":     {empty, client.NoData, peer{state: server(3, "a:1")}, wait},
	} {
		got, why := decideStart(c.own, c.bootstrap, map[string]peer{"peer:3306": c.peer})
		require.Equal(t, c.want, got, "%s: %s", name, why)
	}
}
