package client

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"regexp"
	"strconv"
	"sync/atomic"

	"go.mongodb.org/mongo-driver/v2/x/bsonx/bsoncore"
	"go.mongodb.org/mongo-driver/v2/x/mongo/driver/wiremessage"

	"assent.dev/assent/acm/internal/model/credentials"
	"assent.dev/assent/acm/internal/process/memory"
	"assent.dev/assent/acm/internal/systems/common/bound"
)

const (
	// maxReply is twenty times the status of 50 members, which is the most that a replica set can have.
	maxReply = 1 << 20
	// maxDepth is the server's own default (maxBSONDepth).
	maxDepth = 200
	// maxIterations bounds what a server may ask for at a login; its default is 15,000. Nothing cancels the driver's hashing.
	maxIterations = 1_000_000

	// A byte is in memory here, in the driver, and decoded. An element may become a struct.
	costOfByte, costOfElement = 3, 192
)

var (
	errTooDeep   = fmt.Errorf("answers with documents that are nested more than %d deep", maxDepth)
	errMalformed = errors.New("answers with something else than one plain BSON document")
)

// dialer makes connections that withhold from the driver what it would not survive. The driver believes the server on how large a
// reply may be, unpacks replies though no compression was agreed, and decodes any depth. So the dialer also does the TLS.
type dialer struct {
	secrets   credentials.Folder
	namespace string
	// allowance is that of the latest collection: connections outlive it.
	allowance atomic.Pointer[memory.Allowance]
	// refuse is told why a reply was withheld. The driver hides that error while it waits for a better reply.
	refuse func(error)
}

// DialContext connects.
func (d *dialer) DialContext(ctx context.Context, network, address string) (net.Conn, error) {
	conn, err := d.secrets.Dial(ctx, network, address, d.namespace)
	if err != nil {
		return nil, err
	}
	frames := &bound.Frames{Length: d.length, Check: d.check}
	return bound.Conn(conn, func(data []byte) error {
		err := frames.Scan(data)
		if err != nil {
			d.refuse(err)
		}
		return err
	}), nil
}

// length reads the first field of a message, which counts itself (MongoDB's manual, "MongoDB Wire Protocol").
func (d *dialer) length(h bound.Header) (int, error) {
	size := binary.LittleEndian.Uint32(h[:])
	if size > maxReply {
		return 0, bound.Size(maxReply)
	}
	return max(0, int(size)-len(h)), d.allowance.Load().Spend(int(size) * costOfByte)
}

// iterations is the last attribute of SCRAM's server-first-message (RFC 5802, section 7).
var iterations = regexp.MustCompile(`,i=\+?(\d+)`)

func (d *dialer) check(_ bound.Header, message []byte) error {
	elements, err := count(documentOf(message), 1)
	if err != nil {
		return err
	}
	for _, found := range iterations.FindAllSubmatch(message, -1) {
		if n, err := strconv.Atoi(string(found[1])); err != nil || n > maxIterations {
			return fmt.Errorf("asks for more than %d iterations of SCRAM", maxIterations)
		}
	}
	return d.allowance.Load().Spend(elements * costOfElement)
}

// documentOf is what follows the fixed fields of an OP_REPLY, or of an OP_MSG with a section of kind 0. It is nil for any other message.
func documentOf(message []byte) []byte {
	const opcode, kind, inMsg, inReply = 8, 16, 17, 32
	if len(message) < inMsg {
		return nil
	}
	switch code := wiremessage.OpCode(binary.LittleEndian.Uint32(message[opcode:])); {
	case code == wiremessage.OpMsg && message[kind] == 0:
		return message[inMsg:]
	case code == wiremessage.OpReply && len(message) >= inReply:
		return message[inReply:]
	}
	return nil
}

// assumed are the types of fields, in a reply or one level below, that the driver reads without looking. Another type makes it
// panic, in a goroutine of its own while it connects.
var assumed = map[string]bsoncore.Type{
	"$clusterTime": bsoncore.TypeEmbeddedDocument, "recoveryToken": bsoncore.TypeEmbeddedDocument,
	"clusterTime": bsoncore.TypeTimestamp, "operationTime": bsoncore.TypeTimestamp, "atClusterTime": bsoncore.TypeTimestamp,
}

// count is how many elements a document has at all depths. They must fill it exactly, so that the driver can find no others.
func count(document []byte, depth int) (int, error) {
	const empty = 5
	if depth > maxDepth {
		return 0, errTooDeep
	}
	if size, _, _ := bsoncore.ReadLength(document); size < empty || int(size) != len(document) || document[size-1] != 0 {
		return 0, errMalformed
	}
	n := 0
	for rest := document[4 : len(document)-1]; len(rest) > 0; n++ {
		element, after, ok := bsoncore.ReadElement(rest)
		if !ok || len(after) >= len(rest) {
			return 0, errMalformed
		}
		value, err := element.ValueErr()
		if err != nil || !plain(value) {
			return 0, errMalformed
		}
		if want, read := assumed[element.Key()]; read && depth <= 2 && value.Type != want {
			return 0, fmt.Errorf("answers with a %s that is of type %s", element.Key(), value.Type)
		}
		if value.Type == bsoncore.TypeEmbeddedDocument || value.Type == bsoncore.TypeArray {
			below, err := count(value.Data, depth+1)
			if err != nil {
				return 0, err
			}
			n += below
		}
		rest = after
	}
	return n, nil
}

// plain is false for a length that is too short, and for the two deprecated types with a second length, which could hide documents
// (bsonspec.org: code_w_s, and binary subtype 2).
func plain(v bsoncore.Value) bool {
	const length, oldBinary = 4, 2
	switch v.Type {
	case bsoncore.TypeCodeWithScope:
		return false
	case bsoncore.TypeBinary:
		return len(v.Data) > length && v.Data[length] != oldBinary
	case bsoncore.TypeString, bsoncore.TypeSymbol, bsoncore.TypeJavaScript, bsoncore.TypeDBPointer:
		size, _, _ := bsoncore.ReadLength(v.Data)
		return size > 0
	}
	return true
}
