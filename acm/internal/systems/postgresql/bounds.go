package postgresql

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"strconv"

	"assent.dev/assent/acm/internal/process/memory"
	"assent.dev/assent/acm/internal/systems/common/bound"
)

const (
	// maxReplies is how many bytes a server may send on one connection. A replica takes 200.
	maxReplies = 1 << 20
	// maxIterations bounds what a server may ask for at a login; its default is 4,096. Nothing cancels the hashing.
	maxIterations = 1_000_000
	// costOfByte: three bytes of JSON become a struct.
	costOfByte = 48
	// A header is a type and four bytes of length, which count themselves (PostgreSQL's manual, "Message Formats").
	headerSize = 5
)

// messages follows what a server sends, before the library sees it.
type messages struct {
	allowance *memory.Allowance
	bytes     int
	// begun is the message that has not ended yet; lacking how much of its body is to come.
	begun   []byte
	lacking int
}

func (m *messages) scan(data []byte) error {
	for len(data) > 0 {
		if len(m.begun) < headerSize {
			n := min(headerSize-len(m.begun), len(data))
			if m.begun, data = append(m.begun, data[:n]...), data[n:]; len(m.begun) < headerSize {
				return nil
			}
			if err := m.declared(int64(binary.BigEndian.Uint32(m.begun[1:]))); err != nil {
				return err
			}
		}
		n := min(m.lacking, len(data))
		if m.begun, m.lacking, data = append(m.begun, data[:n]...), m.lacking-n, data[n:]; m.lacking > 0 {
			return nil
		}
		if err := check(m.begun[0], m.begun[headerSize:]); err != nil {
			return err
		}
		m.begun = m.begun[:0]
	}
	return nil
}

func (m *messages) declared(length int64) error {
	if length < headerSize-1 {
		return errors.New("answers with a message that is shorter than its header")
	}
	if int64(m.bytes)+1+length > maxReplies {
		return bound.Size(maxReplies)
	}
	m.bytes, m.lacking = m.bytes+1+int(length), 1+int(length)-headerSize
	return m.allowance.Spend((1 + int(length)) * costOfByte)
}

// check refuses what costs more than its length: SCRAM's iterations (RFC 5802, section 7), and a count of columns for
// which the library allocates before it reads them.
func check(kind byte, body []byte) error {
	switch kind {
	case 'R':
		if _, count, found := bytes.Cut(body, []byte(",i=")); found {
			if n, err := strconv.Atoi(string(count)); err != nil || n > maxIterations {
				return fmt.Errorf("asks for more than %d iterations of SCRAM", maxIterations)
			}
		}
	case 'T', 'D':
		if len(body) >= 2 && binary.BigEndian.Uint16(body) > 1 {
			return errors.New("answers with more than one column")
		}
	}
	return nil
}
