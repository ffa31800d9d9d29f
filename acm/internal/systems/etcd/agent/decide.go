package agent

import (
	"cmp"
	"fmt"
	"slices"
)

// maxBehind is how many entries of the raft log a member may lack to take over leadership.
const maxBehind = 100

// member is an entry of the member list, with the member's status.
type member struct {
	id                   uint64
	name                 string
	peerURLs, clientURLs []string
	learner              bool
	// answers is true if the member has returned its status. leads and applied come from that status.
	answers, leads bool
	applied        uint64
}

func (m *member) hasStarted() bool { return len(m.clientURLs) > 0 }

func (m *member) isLiveVoter() bool { return !m.learner && m.answers }

// displayName returns the member's name for messages, or its ID if it has no name yet.
func (m *member) displayName() string { return cmp.Or(m.name, "member "+hexID(m.id)) }

// verb is a change to the cluster's membership or leadership.
type verb string

const (
	nothing  verb = ""
	add      verb = "adding a learner"
	promote  verb = "making a learner a voter"
	remove   verb = "removing a member"
	transfer verb = "moving leadership"
	update   verb = "updating a peer URL"
)

// step is the next thing to do for a need.
type step struct {
	do verb
	// member is the ID of the member to promote, to remove, to update, or to make the leader.
	member uint64
	// peerURL is that of the member to add or to update.
	peerURL string
	// sendTo has the client URLs of the members that may get the call. If it is empty, any member may.
	sendTo []string
	// why is the reason for the step, or for doing nothing. The text changes only when the reason does.
	why string
}

func noAction(format string, args ...any) step { return step{why: fmt.Sprintf(format, args...)} }

// decideStep returns the step that is still to be done for the need.
func decideStep(n need, members []member) step {
	switch n.Action {
	case addMember:
		return decideAdd(n, members)
	case removeMember:
		return decideRemove(n, members)
	case transferLeader:
		return decideTransfer(n, members)
	}
	return noAction("this agent does not support the action %s", n.Action)
}

// decideAdd adds the subject as a learner, and promotes it once it has started.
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
		case !m.hasStarted():
			return noAction("%s is announced and has not started yet", n.Subject)
		default:
			return step{do: promote, member: m.id, why: m.displayName() + " has started"}
		}
	}
	if i := slices.IndexFunc(members, func(m member) bool { return m.learner }); i >= 0 {
		return noAction("%s is still a learner, and etcd takes one at a time", members[i].displayName())
	}
	return step{do: add, peerURL: url, why: "its pod is created once it is announced"}
}

// decideRemove removes the subject, unless too few voters would stay up.
func decideRemove(n need, members []member) step {
	m := findSubject(n, members)
	if m == nil {
		return noAction("%s is no member", n.Subject)
	}
	removal := step{do: remove, member: m.id, sendTo: otherLiveVoterURLs(m.id, members), why: "its pod is being removed permanently"}
	if m.learner {
		return removal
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
	removal.why += fmt.Sprintf("; %d of %d voters stay up, %d are needed", up, voters, needed)
	return removal
}

// otherLiveVoterURLs returns a client URL of each voter that answers, except for the member with the ID.
// A member that gets the call for its own removal may stop before it replies, and etcd then reports "server stopped" for a removal that succeeded.
func otherLiveVoterURLs(id uint64, members []member) []string {
	var urls []string
	for i := range members {
		m := &members[i]
		if m.isLiveVoter() && m.id != id && m.hasStarted() {
			urls = append(urls, m.clientURLs[0])
		}
	}
	return urls
}

// findSubject returns the need's member: by the parameter id, or without it by a name that only one member has. It returns nil if none fits.
func findSubject(n need, members []member) *member {
	var found *member
	for i := range members {
		m := &members[i]
		if n.Parameters.ID != "" {
			if hexID(m.id) == n.Parameters.ID {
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

// decideTransfer moves leadership from the subject to a voter that answers and is caught up: the first by name, preferred ones first.
func decideTransfer(n need, members []member) step {
	i := slices.IndexFunc(members, func(m member) bool { return m.leads })
	if i < 0 {
		return noAction("the cluster has no leader")
	}
	leader := &members[i]
	if leader.name != n.Subject {
		return noAction("%s leads", leader.displayName())
	}
	var able, preferred []*member
	for i := range members {
		m := &members[i]
		isOtherLiveVoter := m.isLiveVoter() && m.id != leader.id
		isBehind := m.applied+maxBehind < leader.applied
		if !isOtherLiveVoter || isBehind {
			continue
		}
		able = append(able, m)
		if n.Parameters.Successors.Includes(m.name) {
			preferred = append(preferred, m)
		}
	}
	if len(able) == 0 {
		return noAction("no other voter is caught up")
	}
	if len(preferred) > 0 {
		able = preferred
	}
	next := slices.MinFunc(able, func(a, b *member) int { return cmp.Compare(a.name, b.name) })
	// Only the leader itself can hand over.
	return step{do: transfer, member: next.id, sendTo: leader.clientURLs, why: n.Subject + " is to be stopped; next is " + next.displayName()}
}

// unstartedLearnerAt returns the ID of the learner with the peer URL if it has never run, and otherwise 0.
func unstartedLearnerAt(url string, members []member) uint64 {
	for i := range members {
		m := &members[i]
		if m.learner && !m.hasStarted() && slices.Contains(m.peerURLs, url) {
			return m.id
		}
	}
	return 0
}
