//go:build systems

package sizes

import (
	"fmt"
	"testing"
)

// natsGroup returns the state of a Raft group of three servers, as one of them reports it.
func natsGroup(reporter, leader int) object {
	var peers []object
	for i := range 3 {
		if i != reporter {
			peers = append(peers, object{"name": podName(i), "current": true, "active": 500_000_000, "peer": fmt.Sprintf("peer%04d", i)})
		}
	}
	return object{"name": "nats", "raft_group": "S-R3F-aB3dE5gH", "leader": podName(leader), "leader_since": "2026-12-01T00:00:00.123456789Z", "replicas": peers}
}

func natsStream(reporter, number int) object {
	const at = "2026-12-01T00:00:00.123456789Z"
	state := object{"messages": 1000, "bytes": 100_000, "first_seq": 1, "first_ts": at, "last_seq": 1000, "last_ts": at, "num_subjects": 1, "consumer_count": 0}
	return object{"name": fmt.Sprintf("orders-by-customer-%05d", number), "created": at, "cluster": natsGroup(reporter, number%3), "state": state}
}

// startNATS runs three servers, each with a replica of every stream. The first leads the meta group.
func startNATS(t *testing.T, streams int) *mock {
	t.Helper()
	m := newMock(3, "127.0.205")
	for i := range 3 {
		var details []object
		for number := range streams {
			details = append(details, natsStream(i, number))
		}
		jsz := object{"streams": streams, "meta_cluster": natsGroup(i, 0), "account_details": []object{{"name": "shop", "stream_detail": details}}}
		replies := map[string][]byte{"/jsz": jsonOf(t, jsz), "/healthz": []byte(`{"status":"ok"}`)}
		m.serveHTTP(t, i, m.serveReplies(replies, "/jsz", 0), "assent.dev/http-port")
	}
	return m
}
