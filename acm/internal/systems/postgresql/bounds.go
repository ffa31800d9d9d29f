package postgresql

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"strconv"
	"sync"

	"assent.dev/assent/acm/internal/process/memory"
	"assent.dev/assent/acm/internal/systems/common/bound"
)

const (
	// maxReplies is how many bytes a server may send for a login, or for one collection. A replica takes 200.
	maxReplies = 1 << 20
	// maxIterations bounds what a server may ask for at a login; its default is 4,096. Nothing cancels the hashing.
	maxIterations = 1_000_000
	// costOfByte is the memory that a byte of a reply may take: three bytes of JSON become a struct.
	costOfByte = 48
	// A header is a type and four bytes of length, which count themselves (PostgreSQL's manual, "Message Formats").
	headerSize = 5
)

// messageChecker checks the messages of one connection before the library reads them.
type messageChecker struct {
	mu        sync.Mutex
	allowance *memory.Allowance
	bytes     int
	// partial is the message that has not ended yet, and missingBytes how much of its body is still to come.
	partial      []byte
	missingBytes int
}

// begin counts the next messages against a collection's allowance, and against maxReplies from zero.
func (m *messageChecker) begin(allowance *memory.Allowance) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.allowance = allowance
	m.bytes = 0
}

// scan consumes the next bytes from the server, and fails at the first message that it rejects.
func (m *messageChecker) scan(data []byte) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	for len(data) > 0 {
		if len(m.partial) < headerSize {
			n := min(headerSize-len(m.partial), len(data))
			m.partial = append(m.partial, data[:n]...)
			data = data[n:]
			if len(m.partial) < headerSize {
				return nil
			}
			if err := m.acceptLength(int64(binary.BigEndian.Uint32(m.partial[1:]))); err != nil {
				return err
			}
		}
		n := min(m.missingBytes, len(data))
		m.partial = append(m.partial, data[:n]...)
		m.missingBytes -= n
		data = data[n:]
		if m.missingBytes > 0 {
			return nil
		}
		if err := checkMessage(m.partial[0], m.partial[headerSize:]); err != nil {
			return err
		}
		m.partial = m.partial[:0]
	}
	return nil
}

// acceptLength checks the length that a header declares against the limits, and charges the memory allowance for the message.
func (m *messageChecker) acceptLength(length int64) error {
	if length < headerSize-1 {
		return errors.New("answers with a message that is shorter than its header")
	}
	if int64(m.bytes)+1+length > maxReplies {
		return bound.Size(maxReplies)
	}
	size := 1 + int(length) // with the type byte
	m.bytes += size
	m.missingBytes = size - headerSize
	return m.allowance.Spend(size * costOfByte)
}

// checkMessage rejects a message that costs more than its length: one with too many SCRAM iterations (RFC 5802, section 7), or with a
// count of columns, for which the library allocates before it reads them.
func checkMessage(kind byte, body []byte) error {
	switch kind {
	case 'R': // Authentication
		if _, count, found := bytes.Cut(body, []byte(",i=")); found {
			if n, err := strconv.Atoi(string(count)); err != nil || n > maxIterations {
				return fmt.Errorf("asks for more than %d iterations of SCRAM", maxIterations)
			}
		}
	case 'T', 'D': // RowDescription, DataRow
		if len(body) >= 2 && binary.BigEndian.Uint16(body) > 1 {
			return errors.New("answers with more than one column")
		}
	}
	return nil
}
