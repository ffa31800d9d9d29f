// Package replicas makes facts of plain replication: one primary, replicas that read its log, and nothing that fails
// over. Each system only says what one of its servers has answered.
package replicas

// State is how a replica gets on, by its own word.
type State int

// States of a replica.
const (
	// Cut: it receives nothing, or cannot apply what it has received.
	Cut State = iota
	// Copying: it receives or loads a full copy.
	Copying
	// Paused: it applies nothing because somebody said so.
	Paused
	// Streaming: it receives and applies.
	Streaming
)

// Position is a place in a log, in bytes. File is empty in a log that counts through.
type Position struct {
	File   string `json:"file"`
	Offset int64  `json:"offset"`
}

// Server is what one server says of itself.
type Server struct {
	// ID and Name are those of its Link at its source. Only an ID is unique. Both may be empty.
	ID, Name string
	// Cluster names the data that the server was copied from, or has begun. It is empty if the system does not tell.
	Cluster string
	// Log names the log that it serves. It is empty for a replica that passes its source's log on unchanged.
	Log string
	// Ends are those of the newest files of Log, oldest first.
	Ends []Position
	// KeptFrom is the Offset of the oldest log that the server still has, or 0 if that is unknown.
	KeptFrom int64
	// Links are the replicas that are connected to it.
	Links []Link
	// Source is nil for a primary.
	Source *Source

	// Needed is how many replicas a write waits for. With FallsBack, writes go on without them after a short time.
	Needed    int
	FallsBack bool
	// Persists and DiskError are as in facts.Member.
	Persists  *bool
	DiskError string
	// Reached stands for the password, the certificates and the port of a server that uses the same ones to reach its source. It is
	// comparable, and nil in a system that keeps them with its data.
	Reached any

	RequestsPerSecond, Connections *float64
}

// Source is what a replica follows, and how far it is.
type Source struct {
	Host, Log         string
	State             State
	Received, Applied Position
	// Slot keeps the source's log for this replica, also after the replica has gone. Only PostgreSQL has one.
	Slot string
	// Problem is why the replica is Cut, in the server's words. It may be empty.
	Problem string
	// LogRefused: the source answers, and does not have the log that the replica requests. Only MySQL tells that.
	LogRefused bool
	// AsksFrom is the Offset in the log AsksOf that the replica can get only from its source, or 0 if that is unknown.
	AsksFrom int64
	AsksOf   string
	// LagInLink is true if the positions say nothing, and only the source's Link tells the lag.
	LagInLink bool
	// Delayed: it lags on purpose.
	Delayed bool
	// Acknowledges is for systems in which only the replica knows that.
	Acknowledges bool
}

// Link is a replica as its source sees it.
type Link struct {
	// Key tells it from the source's other links, and stays while it is connected.
	Key            string
	ID, Name, Host string
	// Copying: it receives a full copy.
	Copying bool
	// Received is nil if the source does not know it.
	Received *Position
	// Lag is nil unless the source tells it in place of Received.
	Lag *Lag
	// Acknowledges: the source would count it for Needed.
	Acknowledges bool
}

// Lag is how far a replica is behind, in the system's own unit.
type Lag struct {
	Amount   float64
	CaughtUp bool
}

// maxLag is by how many bytes a replica may be behind and count as caught up. Servers are not asked at one instant.
const maxLag = 1 << 20

// behind is how many bytes of a log come after a position. False if its file is not among the ends.
func behind(ends []Position, at Position) (float64, bool) {
	found, bytes := false, -float64(at.Offset)
	for _, end := range ends {
		if found = found || end.File == at.File; found {
			bytes += float64(end.Offset)
		}
	}
	return max(0, bytes), found
}
