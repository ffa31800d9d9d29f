package kafka

import (
	"context"
	"errors"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kmsg"

	"assent.dev/assent/acm/internal/process/memory"
)

// The reply with all partitions is too large to be charged for the worst that its bytes could be. So it is walked through before the
// library decodes it, and charged for what it really has.

const (
	// maxTableReply is above what fits into the shipped memory. A partition with three replicas takes 42 bytes.
	maxTableReply = 128 << 20
	// These are the versions of Metadata whose layout costOfTable knows. Kafka has had the first since 2.4.
	firstTableVersion, lastTableVersion = 9, 13

	// The memory, in bytes, for the library's structs and for the facts that are made of them.
	costOfEntry     = 256
	costOfPartition = 320
	costOfNode      = 20
	costOfTag       = 512
	// A name is in the reply, in a struct and in a request. A topic's is in the name of each shard too.
	costOfNameByte = 3
)

var errTable = errors.New("the list of partitions is malformed")

// requestTable sends the request for the metadata of all topics.
func (c *client) requestTable(ctx context.Context, r *kmsg.MetadataRequest) (kmsg.Response, error) {
	response, err := c.SeedBrokers()[0].Request(ctx, tableRequest{r, c})
	if err != nil {
		return nil, err
	}
	table, ok := response.(tableResponse)
	if !ok {
		return nil, errTable
	}
	return table.MetadataResponse, nil
}

type tableRequest struct {
	*kmsg.MetadataRequest
	client *client
}

// MaxVersion keeps a newer library from asking for a layout that costOfTable does not know.
func (r tableRequest) MaxVersion() int16 {
	return min(r.MetadataRequest.MaxVersion(), lastTableVersion)
}

// AppendTo is called after any login on the connection, so the next reply is to this request.
func (r tableRequest) AppendTo(into []byte) []byte {
	r.client.expectsTable.Store(true)
	return r.MetadataRequest.AppendTo(into)
}

// ResponseKind returns the response that charges the allowance.
func (r tableRequest) ResponseKind() kmsg.Response {
	return tableResponse{&kmsg.MetadataResponse{Version: r.Version}, r.client.allowance.Load()}
}

type tableResponse struct {
	*kmsg.MetadataResponse
	allowance *memory.Allowance
}

// ReadFrom decodes the body, if it is well formed and its content fits.
func (r tableResponse) ReadFrom(body []byte) error {
	cost, err := costOfTable(body, r.Version)
	if err == nil {
		err = r.allowance.Spend(cost)
	}
	if err != nil {
		return err
	}
	return r.MetadataResponse.ReadFrom(body)
}

// costOfTable returns the memory for the content of a MetadataResponse (Kafka's protocol guide, "Metadata API"). It allocates nothing.
func costOfTable(body []byte, version int16) (int, error) {
	if version < firstTableVersion || version > lastTableVersion {
		return 0, errors.New("the broker has no version of Metadata from 9 to 13; Kafka 3.3 or newer is needed")
	}
	w := &tableWalker{Reader: kbin.Reader{Src: body}}
	w.Int32() // throttle_time_ms
	w.eachEntry(costOfEntry, func() {
		w.Int32() // node_id
		w.name()  // host
		w.Int32() // port
		w.name()  // rack
	})
	w.name()  // cluster_id
	w.Int32() // controller_id
	w.eachEntry(costOfEntry, func() { w.topic(version) })
	if version <= 10 {
		w.Int32() // cluster_authorized_operations
	}
	if version >= 13 {
		w.Int16() // error_code
	}
	w.taggedFields()
	if !w.Ok() {
		return 0, errTable
	}
	return w.cost, nil
}

// tableWalker adds up the cost of what it skips. After the first error, its Reader returns only zeros.
type tableWalker struct {
	kbin.Reader
	cost int
}

func (w *tableWalker) topic(version int16) {
	w.Int16() // error_code
	nameBytes := w.name()
	if version >= 10 {
		w.Span(16) // topic_id
	}
	w.Bool() // is_internal
	w.eachEntry(costOfPartition+nameBytes, func() {
		w.Span(2 + 4 + 4 + 4) // error_code, partition_index, leader_id, leader_epoch
		w.nodes()             // replica_nodes
		w.nodes()             // isr_nodes
		w.nodes()             // offline_replicas
	})
	w.Int32() // topic_authorized_operations
}

// eachEntry calls fields for each struct of an array.
func (w *tableWalker) eachEntry(costOfOne int, fields func()) {
	for left := w.CompactArrayLen(); left > 0 && w.Ok(); left-- {
		w.cost += costOfOne
		fields()
		w.taggedFields()
	}
}

func (w *tableWalker) nodes() {
	count := max(int(w.CompactArrayLen()), 0)
	w.Span(4 * count)
	w.cost += count * costOfNode
}

// name skips a string that may be null, and returns its length.
func (w *tableWalker) name() int {
	length := max(int(w.Uvarint())-1, 0)
	w.Span(length)
	w.cost += length * costOfNameByte
	return length
}

func (w *tableWalker) taggedFields() {
	for left := w.Uvarint(); left > 0 && w.Ok(); left-- {
		w.Uvarint() // the tag
		w.Span(int(w.Uvarint()))
		w.cost += costOfTag
	}
}
