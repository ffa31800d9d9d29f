package kafka

import (
	"encoding/binary"
	"net"

	"github.com/twmb/franz-go/pkg/kmsg"

	"assent.dev/assent/acm/internal/systems/common/bound"
)

const (
	// maxReply is how many bytes one reply may have. A partition with three replicas takes 42 in the largest one.
	maxReply = 4 << 20
	// costOfByte is high since the library makes a map of any three bytes that are an unknown tagged field. It does check each declared
	// count against the bytes that are left, and no reply is recursive.
	costOfByte = 48
)

// charged spends the collection's allowance on each reply before the library allocates it. A reply begins with its length (Kafka's
// protocol guide, "Common Request and Response Structure").
func (c *client) charged(conn net.Conn) net.Conn {
	frames := &bound.Frames{Length: func(h bound.Header) (int, error) {
		size := binary.BigEndian.Uint32(h[:])
		if size > maxReply {
			return maxReply, nil // the library refuses it, and says if it looks like HTTP or TLS
		}
		return int(size), c.allowance.Load().Spend(int(size) * costOfByte)
	}}
	return bound.Conn(conn, frames.Scan)
}

// checkTopic bounds the name, which facts repeat for each partition, and the lists that are compared with each other.
func checkTopic(t kmsg.MetadataResponseTopic) error {
	for _, p := range t.Partitions {
		if err := bound.Members(len(p.Replicas), len(p.ISR)); err != nil {
			return err
		}
	}
	return bound.Names(*t.Topic)
}
