package agent

import (
	"encoding/json"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"k8s.io/utils/clock"
	clocktesting "k8s.io/utils/clock/testing"

	"assent.dev/assent/acm/internal/systems/common/agent"
)

// skippingClock advances to the end of each timer at once.
type skippingClock struct{ *clocktesting.FakeClock }

func (c skippingClock) NewTimer(d time.Duration) clock.Timer {
	timer := c.FakeClock.NewTimer(d)
	c.Step(d)
	return timer
}

// ownPeerURL is never called: a member does not ask itself.
const ownPeerURL = "http://etcd-own.invalid:2380"

// servePeers starts a voter for each entry, and returns the value of initial-cluster. A voter lists all voters, and its entry at
// ownPeerURL. With a nil entry it answers with an error.
func servePeers(t *testing.T, entries []*listedMember) string {
	cluster := "own=" + ownPeerURL
	var servers []*httptest.Server
	var voters []listedMember
	for i := range entries {
		server := httptest.NewUnstartedServer(nil)
		t.Cleanup(server.Close)
		url := "http://" + server.Listener.Addr().String()
		servers = append(servers, server)
		voters = append(voters, listedMember{ID: uint64(100 + i), PeerURLs: []string{url}, ClientURLs: []string{url}})
		cluster += fmt.Sprintf(",etcd-%d=%s", i, url)
	}
	for i, entry := range entries {
		servers[i].Config.Handler = http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			if entry == nil {
				w.WriteHeader(http.StatusServiceUnavailable)
				return
			}
			if err := json.NewEncoder(w).Encode(append([]listedMember{*entry}, voters...)); err != nil {
				t.Errorf("sending the member list: %v", err)
			}
		})
		servers[i].Start()
	}
	return cluster
}

// writeData writes a log with only the metadata record. The ID must be below 128.
func writeData(t *testing.T, dir string, id byte) {
	wal := filepath.Join(dir, "member", "wal")
	require.NoError(t, os.MkdirAll(wal, 0o700))
	record := append([]byte("\x06\x00\x00\x00\x00\x00\x00\x00\x08\x01\x1a\x02\x08"), id)
	require.NoError(t, os.WriteFile(filepath.Join(wal, "0.wal"), record, 0o600))
}

func TestInit(t *testing.T) {
	// The members x and y have used the same peer URL, in this order. earlier wrote the data that was put aside before.
	const earlier, x, y = 1, 2, 3
	announced := func(id uint64) *listedMember { return &listedMember{ID: id, PeerURLs: []string{ownPeerURL}} }
	started := func(id uint64) *listedMember {
		return &listedMember{ID: id, PeerURLs: []string{ownPeerURL}, ClientURLs: []string{"http://etcd-own.invalid:2379"}}
	}
	for name, c := range map[string]struct {
		data      byte
		peers     []*listedMember
		putsAside bool
		failure   string
	}{
		"stale first peer":                   {data: y, peers: []*listedMember{started(x), started(y)}},
		"stale first peer, x never started":  {data: y, peers: []*listedMember{announced(x), started(y)}},
		"only a stale peer":                  {data: y, peers: []*listedMember{started(x), nil}},
		"only a stale peer, x never started": {data: y, peers: []*listedMember{announced(x), nil}, failure: "no majority"},
		"stale half of the voters":           {data: y, peers: []*listedMember{announced(x), announced(x), nil, nil}, failure: "no majority"},
		"one voter lists the data's owner":   {data: y, peers: []*listedMember{announced(x), announced(x), started(y)}},
		"no peer answers":                    {data: y, peers: []*listedMember{nil, nil}},
		"removed member's data":              {data: x, peers: []*listedMember{announced(y), announced(y)}, putsAside: true},
		"removed member's data, voter down":  {data: x, peers: []*listedMember{nil, announced(y), announced(y)}, putsAside: true},
		"removed member's data, y has run":   {data: x, peers: []*listedMember{started(y), started(y)}, failure: "member remove 3"},
		"no data, new member":                {peers: []*listedMember{announced(y), announced(y)}},
		"no data, new member, stale peer":    {peers: []*listedMember{started(x), announced(y), announced(y)}},
		"no data, y has run, stale peer":     {peers: []*listedMember{announced(y), started(y), started(y)}, failure: "member remove 3"},
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			o := InitOptions{
				PodInfo: filepath.Join(dir, "annotations"), Name: "own", DataDir: filepath.Join(dir, "data"),
				Clock: skippingClock{clocktesting.NewFakeClock(time.Unix(0, 0))}, Log: slog.New(slog.DiscardHandler),
			}
			annotations := fmt.Sprintf("%[1]sinitial-cluster-state=\"existing\"\n%[1]sinitial-cluster=%[2]q\n", agent.Prefix, servePeers(t, c.peers))
			require.NoError(t, os.WriteFile(o.PodInfo, []byte(annotations), 0o600))
			writeData(t, o.DataDir+formerSuffix, earlier)
			if c.data != 0 {
				writeData(t, o.DataDir, c.data)
			}

			err := Init(t.Context(), o)

			if c.failure == "" {
				require.NoError(t, err)
			} else {
				require.ErrorContains(t, err, c.failure)
			}
			want := map[string]byte{o.DataDir: c.data, o.DataDir + formerSuffix: earlier}
			if c.putsAside {
				want = map[string]byte{o.DataDir: 0, o.DataDir + formerSuffix: c.data}
			}
			for path, id := range want {
				owner, err := memberIDOfData(path)
				require.NoError(t, err)
				require.EqualValues(t, id, owner, path)
			}
		})
	}
}
