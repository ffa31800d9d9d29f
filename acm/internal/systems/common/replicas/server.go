// Package replicas derives facts for plain replication: one primary, replicas that read its log, and no automatic
// failover. Each system only converts the answer of one server to a Server.
package replicas

// State is the state of replication, as the replica reports it.
type State int

// States of a replica.
const (
	// Cut: it receives nothing, or cannot apply what it has received.
	Cut State = iota
	// Copying: it receives or loads a full copy.
	Copying
	// Paused: it applies nothing because a user has paused it.
	Paused
	// Streaming: it receives and applies.
	Streaming
)

// Position is a place in a log, in bytes. File is empty in a log whose offsets continue across files.
type Position struct {
	File   string `json:"file"`
	Offset int64  `json:"offset"`
}

// Server is what one server reports about itself.
type Server struct {
	// ID and Name are those of its Link at its source. Only an ID is unique. Both may be empty.
	ID, Name string
	// Cluster identifies the data that the server was copied from, or has initialized. It is empty if the system does not report that.
	Cluster string
	// History, Position and Term are as in facts.Member.
	History        []string
	Position, Term int64
	// Log names the log that it serves. It is empty for a replica that passes its source's log on unchanged.
	Log string
	// Ends are the end positions of the newest files of Log, oldest first.
	Ends []Position
	// Transactions names what the server has committed, for Source.HasAll.
	Transactions string
	// Slack is by how many bytes the last of Ends may stay ahead of a replica that has everything.
	Slack float64
	// PageSize is set for a log that is flushed by pages. An end at a multiple of it may lie within a record, which no replica can apply yet.
	PageSize int64
	// KeptFrom is the Offset of the oldest log that the server still has, or 0 if that is unknown.
	KeptFrom int64
	// Links are the replicas that are connected to it.
	Links []Link
	// Source is nil for a primary.
	Source *Source

	// Needed is how many replicas a write waits for. With FallsBack, writes go on without them after a short time.
	Needed    int
	FallsBack bool
	// NeededIsMax is true if the server does not report Needed, which is then an upper bound.
	NeededIsMax bool
	// Persists and DiskError are as in facts.Member.
	Persists  *bool
	DiskError string
	// CopyUnsaved is true while a replica still writes its full copy to disk. It has not caught up until then.
	CopyUnsaved bool
	// ConnectionSettings stands for the password, the certificates and the port of a server that uses the same ones to reach its source.
	// It is comparable, and nil in a system that keeps them with its data.
	ConnectionSettings any

	RequestsPerSecond, Connections *float64
}

// Source is what a replica follows, and how far it is.
type Source struct {
	Host, Log         string
	State             State
	Received, Applied Position
	// HasAll is nil unless the replica does not know Applied. It reports whether the replica has all Transactions of its source.
	HasAll func(transactions string) bool
	// Slot keeps the source's log for this replica, also after the replica has gone. Only PostgreSQL has one.
	Slot string
	// Problem is why the replica is Cut, in the server's words. It may be empty.
	Problem string
	// LogRefused is true if the source answers, and does not have the log that the replica requests. Only MySQL reports that.
	LogRefused bool
	// RequestedOffset is the Offset in RequestedLog that the replica can get only from its source, or 0 if that is unknown.
	RequestedOffset int64
	RequestedLog    string
	// LagInLink is true if the positions are meaningless, and only the source's Link has the lag.
	LagInLink bool
	// Delayed is true if the replica lags on purpose.
	Delayed bool
	// Acknowledges is like Link.Acknowledges, for systems in which only the replica reports that.
	Acknowledges bool
}

// Link is a replica as its source sees it.
type Link struct {
	// Key distinguishes the link from the source's other links. It stays the same while the replica is connected.
	Key            string
	ID, Name, Host string
	// Copying is true while the replica receives a full copy.
	Copying bool
	// Backup is true if that copy is a base backup. It may be the start of a new replica, or not.
	Backup bool
	// Received is nil if the source does not know it.
	Received *Position
	// Lag is nil unless the source reports it in place of Received.
	Lag *Lag
	// Acknowledges is true if the source would count the replica for Server.Needed.
	Acknowledges bool
}

// Lag is how far a replica is behind, in the system's own unit.
type Lag struct {
	Amount   float64
	CaughtUp bool
}

// usualLag is by how many bytes a replica may be behind and count as caught up, where time cannot tell: see topology.keepsUp.
const usualLag = 1 << 20

// bytesBehind returns how many bytes of a log come after a position. It returns false if the position's file is not among the ends.
func bytesBehind(ends []Position, at Position) (float64, bool) {
	found := false
	bytes := -float64(at.Offset)
	for _, end := range ends {
		found = found || end.File == at.File
		if found {
			bytes += float64(end.Offset)
		}
	}
	return max(0, bytes), found
}
