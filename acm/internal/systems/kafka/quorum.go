package kafka

import (
	"encoding/base64"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"assent.dev/assent/acm/internal/systems/common/bound"
)

// fetchTimeout is after how many milliseconds of silence a controller is given up: Kafka's default of
// controller.quorum.fetch.timeout.ms.
const fetchTimeout = 2000

// quorum is what the leading controller knows of all that follow the metadata log.
type quorum struct {
	leader int32
	epoch  int32
	nodes  map[int32]follower
	// replaced has the directory of each voter whose node has returned with another one, as Kafka's tools write it.
	replaced map[int32]string
	// hosts that voters advertise; newer versions tell them.
	hosts map[int32][]string
}

// follower is one node that reads the metadata log; the leader has a row of its own.
type follower struct {
	voter bool
	// lag in records.
	lag int64
	// asked is when it last asked for more, in milliseconds of the leader's clock.
	asked int64
	// heard says that this was lately, caughtUp that it had everything lately.
	heard, caughtUp bool
}

func quorumOf(r *kmsg.DescribeQuorumResponse) (*quorum, error) {
	if len(r.Topics) != 1 || len(r.Topics[0].Partitions) != 1 {
		return nil, errors.New("the answer about the quorum of controllers is empty")
	}
	p := r.Topics[0].Partitions[0]
	if err := kerr.ErrorForCode(p.ErrorCode); err != nil {
		return nil, fmt.Errorf("asking for the quorum of controllers: %w", err)
	}
	if err := bound.Members(len(p.CurrentVoters), len(p.Observers), len(r.Nodes)); err != nil {
		return nil, err
	}
	q := &quorum{leader: p.LeaderID, epoch: p.LeaderEpoch, nodes: map[int32]follower{}, replaced: map[int32]string{}, hosts: map[int32][]string{}}
	// The leader's own times are its clock, by which it takes those of the others.
	var now, end int64
	for _, v := range p.CurrentVoters {
		if v.ReplicaID == q.leader {
			now, end = v.LastFetchTimestamp, v.LogEndOffset
		}
	}
	if now <= 0 {
		return nil, errors.New("nobody tells who leads, or when the leader heard from the others; Kafka before 3.3 does not")
	}
	q.note(p, now, end)
	for _, node := range r.Nodes {
		for _, l := range node.Listeners {
			q.hosts[node.NodeID] = append(q.hosts[node.NodeID], l.Host)
		}
	}
	return q, nil
}

// note finds the process that has each node's number now. A dynamic quorum knows a replica by its number and the ID of
// its directory (KIP-853). So a node on a new disk is listed twice: as what it was, and as an observer. The leader
// forgets an observer after five minutes, and a voter only when somebody removes it.
func (q *quorum) note(p kmsg.DescribeQuorumResponseTopicPartition, now, end int64) {
	of := func(s kmsg.DescribeQuorumResponseTopicPartitionReplicaState, voter bool) follower {
		return follower{
			voter: voter, lag: max(0, end-s.LogEndOffset), asked: s.LastFetchTimestamp,
			heard: now-s.LastFetchTimestamp <= fetchTimeout, caughtUp: now-s.LastCaughtUpTimestamp <= fetchTimeout,
		}
	}
	for _, s := range p.Observers {
		if other, twice := q.nodes[s.ReplicaID]; !twice || s.LastFetchTimestamp > other.asked {
			q.nodes[s.ReplicaID] = of(s, false)
		}
	}
	for _, s := range p.CurrentVoters {
		voter := of(s, true)
		if observer, twice := q.nodes[s.ReplicaID]; twice && !voter.heard && observer.asked > voter.asked {
			q.replaced[s.ReplicaID] = base64.RawURLEncoding.EncodeToString(s.ReplicaDirectoryID[:])
		} else {
			q.nodes[s.ReplicaID] = voter
		}
	}
}

// formerName is the name in facts of a voter whose node has another directory now.
func formerName(node int32, directory string) string {
	return fmt.Sprintf("node-%d@%s", node, directory)
}
