package agent

import (
	"cmp"
	"fmt"
	"slices"
)

// maxBehind is how many entries of the raft log a member may lack to take over leadership.
const maxBehind = 100

// member is one member as the cluster lists it and as it answers.
type member struct {
	id                   uint64
	name                 string
	peerURLs, clientURLs []string
	learner              bool
	// answers its status; leads and applied are what it says then.
	answers, leads bool
	applied        uint64
}

func (m *member) started() bool { return len(m.clientURLs) > 0 }

// label names the member for people.
func (m *member) label() string { return cmp.Or(m.name, "member "+hex(m.id)) }

// verb is what can be done to a cluster.
type verb string

const (
	nothing  verb = ""
	add      verb = "adding a learner"
	promote  verb = "making a learner a voter"
	remove   verb = "removing a member"
	transfer verb = "moving leadership"
)

// step is what a need comes down to now.
type step struct {
	do verb
	// member that is concerned: that is promoted, removed, or to lead.
	member uint64
	// url is the new member's address for its peers.
	url string
	// leader answers at these addresses.
	leader []string
	// why there is something, or nothing, to do; it changes when that does.
	why string
}

func noAction(format string, args ...any) step { return step{why: fmt.Sprintf(format, args...)} }

// decide looks what of a need is still to be done.
func decide(n need, members []member) step {
	switch n.Action {
	case addMember:
		return decideAdd(n, members)
	case removeMember:
		return decideRemove(n, members)
	case transferLeader:
		return decideTransfer(n, members)
	}
	return noAction("this agent knows no %s", n.Action)
}

func decideAdd(n need, members []member) step {
	url := n.Parameters.PeerURL
	if url == "" {
		return noAction("the need has no parameter peer_url")
	}
	for i := range members {
		m := &members[i]
		switch {
		case !slices.Contains(m.peerURLs, url):
		case !m.learner:
			return noAction("%s is a voter", n.Subject)
		case !m.started():
			return noAction("%s is announced and has not started yet", n.Subject)
		default:
			return step{do: promote, member: m.id, why: m.label() + " has started"}
		}
	}
	if i := slices.IndexFunc(members, func(m member) bool { return m.learner }); i >= 0 {
		return noAction("%s is still a learner, and etcd takes one at a time", members[i].label())
	}
	return step{do: add, url: url, why: "its pod is created once it is announced"}
}

func decideRemove(n need, members []member) step {
	m := find(n, members)
	if m == nil {
		return noAction("%s is no member", n.Subject)
	}
	if m.learner {
		return step{do: remove, member: m.id, why: "its pod goes for good"}
	}
	voters, up := 0, 0
	for i := range members {
		if members[i].learner {
			continue
		}
		voters++
		if members[i].answers && members[i].id != m.id {
			up++
		}
	}
	// Removing a voter that is up must leave the present majority. The smaller cluster's majority is enough in two
	// cases: the voter is down, or it is one of two.
	needed := voters/2 + 1
	if !m.answers || voters == 2 {
		needed = (voters-1)/2 + 1
	}
	if up < needed {
		return noAction("refused: without %s %d of %d voters would be up, %d are needed", n.Subject, up, voters, needed)
	}
	return step{do: remove, member: m.id, why: fmt.Sprintf("its pod goes for good; %d of %d voters stay up, %d are needed", up, voters, needed)}
}

// find is the member that is meant: by its id, else by a name that only one has.
func find(n need, members []member) *member {
	var found *member
	for i := range members {
		m := &members[i]
		if n.Parameters.ID != "" {
			if hex(m.id) == n.Parameters.ID {
				return m
			}
			continue
		}
		if m.name == n.Subject {
			if found != nil {
				return nil
			}
			found = m
		}
	}
	return found
}

func decideTransfer(n need, members []member) step {
	i := slices.IndexFunc(members, func(m member) bool { return m.leads })
	if i < 0 {
		return noAction("nobody leads")
	}
	leader := &members[i]
	if leader.name != n.Subject {
		return noAction("%s leads", leader.label())
	}
	var next *member
	for i := range members {
		m := &members[i]
		if m.learner || !m.answers || m.id == leader.id || m.applied+maxBehind < leader.applied {
			continue
		}
		if next == nil || m.name < next.name {
			next = m
		}
	}
	if next == nil {
		return noAction("no other voter is caught up")
	}
	return step{do: transfer, member: next.id, leader: leader.clientURLs, why: n.Subject + " is to be stopped; next is " + next.label()}
}

// neverStarted is the member that was announced at the address and has never run; 0 when there is none.
func neverStarted(url string, members []member) uint64 {
	for i := range members {
		if m := &members[i]; m.learner && !m.started() && slices.Contains(m.peerURLs, url) {
			return m.id
		}
	}
	return 0
}
