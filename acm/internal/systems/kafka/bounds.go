package kafka

import (
	"context"
	"encoding/binary"
	"net"

	"github.com/twmb/franz-go/pkg/kmsg"

	"assent.dev/assent/acm/internal/process/memory"
	"assent.dev/assent/acm/internal/systems/common/bound"
)

const (
	// maxReply is how many bytes one reply may have, except that with all partitions.
	maxReply = 4 << 20
	// costOfByte is the memory that a byte of a reply may take. It is high since the library creates a map for any three bytes that are an
	// unknown tagged field. The library does check each declared count against the bytes that are left, and no reply is recursive.
	costOfByte = 48
)

// chargeReplies returns a connection that charges the collection's memory allowance for each reply, before the library allocates it.
// A reply begins with its length (Kafka's protocol guide, "Common Request and Response Structure").
func (c *client) chargeReplies(conn net.Conn) net.Conn {
	frames := &bound.Frames{Length: func(h bound.Header) (int, error) {
		size := int(binary.BigEndian.Uint32(h[:]))
		cost := size * costOfByte
		switch {
		case size > maxTableReply:
			return maxTableReply, nil // the library refuses it, and says if it looks like HTTP or TLS
		case c.expectsTable.Swap(false):
			cost = size // tableResponse charges the rest
		case size > maxReply:
			return 0, bound.Size(maxReply)
		}
		c.lastCharge.Store(int64(cost))
		return size, c.allowance.Load().Spend(cost)
	}}
	return bound.Conn(conn, frames.Scan)
}

// refundLastReply gives back the memory of the client's latest reply, of which the caller keeps nothing.
func (c *client) refundLastReply(ctx context.Context) {
	memory.AllowanceOf(ctx).Refund(int(c.lastCharge.Swap(0)))
}

// checkTopic fails if the topic's name is too long, since facts repeat it for each partition. It also fails if a partition has too many
// replicas, since those lists are compared with each other.
func checkTopic(t kmsg.MetadataResponseTopic) error {
	for _, p := range t.Partitions {
		if err := bound.Members(len(p.Replicas), len(p.ISR)); err != nil {
			return err
		}
	}
	return bound.Names(*t.Topic)
}
