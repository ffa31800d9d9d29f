package redis

import (
	"net"

	"assent.dev/assent/acm/internal/systems/common/ask"
	"assent.dev/assent/acm/internal/systems/common/replicas"
)

// maxDragonflyLag is by how many records of the journal a replica may be behind and count as caught up. Each of a replica's threads
// acknowledges once a second, or after 1,024 records (Dragonfly's replica.cc), so a replica that keeps up also shows some lag.
const maxDragonflyLag = 10_000

// dragonflyLink converts a line such as slave0. Dragonfly reports no offset there, and counts the lag in records.
func dragonflyLink(fields map[string]string) replicas.Link {
	online := fields["state"] == "online" || fields["state"] == "stable_sync" // the flag info_replication_valkey_compatible chooses
	link := replicas.Link{Key: net.JoinHostPort(fields["ip"], fields["port"]), Host: fields["ip"], Copying: !online, Acknowledges: online}
	lag := ask.Number(fields["lag"])
	if lag != nil && online {
		link.Lag = &replicas.Lag{Amount: *lag, CaughtUp: *lag <= maxDragonflyLag}
	}
	return link
}
