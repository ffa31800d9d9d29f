// Package client has what the Galera collector and agent share: ports, and the report of a waiting member.
package client

import (
	"context"
	"fmt"
	"regexp"
	"strconv"

	"assent.dev/assent/acm/internal/systems/common/web"
)

// NoHistory is the UUID of a member without data.
const NoHistory = "00000000-0000-0000-0000-000000000000"

// Position is how far a member's data is: which history it belongs to, and the last write set of it that it has.
type Position struct {
	UUID  string `json:"uuid"`
	Seqno int64  `json:"seqno"`
}

// Empty reports whether there is no data. A history without a sequence number also counts as none.
func (p Position) Empty() bool { return p.UUID == "" || p.UUID == NoHistory || p.Seqno < 0 }

// String formats the position as Galera does.
func (p Position) String() string { return fmt.Sprintf("%s:%d", p.UUID, p.Seqno) }

// recovered matches the log line with the position. MariaDB writes "WSREP:", and MySQL "[WSREP]".
var recovered = regexp.MustCompile(`(?:WSREP:|\[WSREP\]) Recovered position:\s*([0-9a-fA-F-]{36}):(-?\d+)`)

// Recovered finds the position in what the server prints with --wsrep-recover.
func Recovered(log string) (Position, error) {
	found := recovered.FindAllStringSubmatch(log, -1)
	if found == nil {
		return Position{}, fmt.Errorf("no recovered position in the output of --wsrep-recover: %s", log[max(0, len(log)-500):])
	}
	last := found[len(found)-1]
	seqno, err := strconv.ParseInt(last[2], 10, 64)
	if err != nil {
		return Position{}, fmt.Errorf("reading the recovered position: %w", err)
	}
	return Position{UUID: last[1], Seqno: seqno}, nil
}

// Report is an agent's answer. Position is nil when it could not be recovered; LastError says why.
type Report struct {
	// Pod is the member's.
	Pod       string    `json:"pod"`
	Position  *Position `json:"position,omitempty"`
	LastError string    `json:"trouble,omitempty"`
}

// Ask gets the report of the agent at the address.
func Ask(ctx context.Context, address string) (*Report, error) {
	r := &Report{}
	if err := web.GetSmall(ctx, "http://"+address+"/", nil, r); err != nil {
		return nil, fmt.Errorf("asking the agent: %w", err)
	}
	return r, nil
}
