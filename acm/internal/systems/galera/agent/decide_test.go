package agent

import (
	"fmt"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"
	"k8s.io/utils/clock"

	"assent.dev/assent/acm/internal/systems/galera/client"
)

const history = "6b1c6f2e-db2a-11f0-9a2e-0f5d1f4c1a11"

var usual = client.Ports{SQL: client.SQLPort, Group: client.GroupPort, Agent: client.Port}

func at(seqno int64) *client.Position { return &client.Position{UUID: history, Seqno: seqno} }

func none() *client.Position { return &client.Position{UUID: client.NoHistory, Seqno: -1} }

func TestHowAMemberStarts(t *testing.T) {
	off := func(p *client.Position) peer { return peer{off: true, pod: "db-2", position: p} }
	cases := map[string]struct {
		own       *client.Position
		bootstrap string
		peers     map[string]peer
		want      verb
		why       string
	}{
		"whoever finds a member that runs joins it, whatever it was ordered": {
			own: at(9), bootstrap: history + ":9", peers: map[string]peer{"b": {runs: true}, "c": off(at(3))}, want: join, why: "runs at b",
		},
		"a member of unknown position joins, too":                     {peers: map[string]peer{"b": {runs: true}}, want: join},
		"and begins nothing":                                          {bootstrap: history + ":9", peers: map[string]peer{"b": off(at(3))}, want: wait, why: "could not be recovered"},
		"the most advanced asks":                                      {own: at(148), peers: map[string]peer{"b": off(at(138)), "c": off(at(132))}, want: askToBegin, why: "148"},
		"the others wait for it":                                      {own: at(138), peers: map[string]peer{"a": off(at(148)), "c": off(at(132))}, want: wait, why: "a at " + history + ":148"},
		"of equal ones the first by name asks":                        {own: at(138), peers: map[string]peer{"a": {off: true, pod: "db-2", position: at(138)}}, want: askToBegin},
		"and the second waits":                                        {own: at(138), peers: map[string]peer{"a": {off: true, pod: "db-0", position: at(138)}}, want: wait, why: "a at"},
		"it begins as ordered":                                        {own: at(148), bootstrap: history + ":148", peers: map[string]peer{"b": off(at(138)), "c": off(nil)}, want: begin},
		"an order for another position is void":                       {own: at(148), bootstrap: history + ":147", peers: map[string]peer{"b": off(at(138))}, want: askToBegin},
		"an order to begin without data is void where there are some": {own: at(148), bootstrap: First, want: askToBegin},
		"a member that cannot be reached may run": {
			own: at(148), bootstrap: history + ":148", peers: map[string]peer{"b": {}, "c": off(at(1))}, want: wait, why: "whether a member runs at b",
		},
		"the first member begins as ordered":          {own: none(), bootstrap: First, peers: map[string]peer{"b": off(none())}, want: begin},
		"a member without data waits for any who has": {own: none(), bootstrap: First, peers: map[string]peer{"b": off(at(0))}, want: wait, why: "others go before"},
	}
	for name, c := range cases {
		t.Run(name, func(t *testing.T) {
			do, why := decideStart(client.Report{Pod: "db-1", Position: c.own}, c.bootstrap, c.peers)
			require.Equal(t, c.want, do, why)
			require.Contains(t, why, c.why)
		})
	}
}

func TestTheFirstTablesAreMadeWithWhatTheImageHas(t *testing.T) {
	programs, ran := t.TempDir(), filepath.Join(t.TempDir(), "ran")
	t.Setenv("PATH", programs)
	o := Options{Server: []string{"mysqld", "--x"}, DataDir: t.TempDir(), Address: "10.0.0.1", FirstSQL: "first.sql", ports: usual}
	for _, c := range []struct{ program, want string }{
		{"mysqld", "mysqld --x --initialize-insecure"},
		{"mariadb-install-db", "mariadb-install-db --x --auth-root-authentication-method=normal --skip-test-db --wsrep-on=OFF"},
	} {
		script := "#!/bin/sh\necho " + c.program + ` "$@" > ` + ran + "\n"
		require.NoError(t, os.WriteFile(filepath.Join(programs, c.program), []byte(script), 0o755))
		args, err := o.prepareBootstrap(t.Context(), client.Position{})
		require.NoError(t, err)
		require.Equal(t, []string{"mysqld", "--x", "--wsrep-cluster-address=gcomm://10.0.0.1", "--wsrep-new-cluster", "--init-file=first.sql"}, args)
		text, err := os.ReadFile(ran)
		require.NoError(t, err)
		require.Equal(t, c.want+"\n", string(text))
	}
}

// Two members that only try to join find each other, and would wait for ever.
func TestAMemberThatTakesNoClientsNeitherRunsNorIsOff(t *testing.T) {
	const address = "127.0.71.21"
	listen := func(port int) net.Listener {
		l, err := net.Listen("tcp", net.JoinHostPort(address, strconv.Itoa(port)))
		require.NoError(t, err)
		return l
	}
	require.Equal(t, peer{off: true}, probePeer(t.Context(), address, usual))
	group := listen(usual.Group)
	defer func() { _ = group.Close() }()
	require.Equal(t, peer{joins: true}, probePeer(t.Context(), address, usual))
	clients := listen(usual.SQL)
	defer func() { _ = clients.Close() }()
	require.Equal(t, peer{runs: true}, probePeer(t.Context(), address, usual))
}

// Where it looks nobody listens, and a second cluster would begin beside the first one.
func TestAMemberOnOtherPortsIsSeenToRun(t *testing.T) {
	clients, err := net.Listen("tcp", "127.0.71.22:0")
	require.NoError(t, err)
	defer func() { _ = clients.Close() }()
	o := Options{
		DataDir: t.TempDir(), Address: "127.0.71.23", Pod: "db-1", Server: []string{"mariadbd"}, Peers: []string{"127.0.71.22"},
		Clock: clock.RealClock{}, Log: slog.New(slog.DiscardHandler), PodInfo: filepath.Join(t.TempDir(), "annotations"),
	}
	write := func(text string) { require.NoError(t, os.WriteFile(o.PodInfo, []byte(text), 0o600)) }
	write(fmt.Sprintf("assent.dev/galera-bootstrap=\"new\"\nassent.dev/galera-port=\"%d\"\nassent.dev/galera-group-port=\"4577\"\n", clients.Addr().(*net.TCPAddr).Port))
	command, err := Await(t.Context(), o)
	require.NoError(t, err)
	require.Equal(t, []string{"mariadbd", "--wsrep-cluster-address=gcomm://127.0.71.22:4577"}, command)
	write(`assent.dev/galera-port="mysql"`)
	_, err = Await(t.Context(), o)
	require.ErrorContains(t, err, `assent.dev/galera-port is "mysql"; write a port`)
}

func TestCommandsSayWhereToStartFrom(t *testing.T) {
	dir := t.TempDir()
	state := filepath.Join(dir, "grastate.dat")
	require.NoError(t, os.WriteFile(state, []byte("uuid: "+history+"\nseqno: 138\nsafe_to_bootstrap: 0\n"), 0o640))
	o := Options{Server: []string{"mariadbd", "--x"}, DataDir: dir, Address: "10.0.0.1", ports: usual}
	peers := map[string]peer{"10.0.0.2": {runs: true}, "10.0.0.3": {off: true}}
	require.Equal(t, []string{"mariadbd", "--x", "--wsrep-cluster-address=gcomm://10.0.0.2", "--wsrep-start-position=" + history + ":7"}, o.joinCommand(at(7), peers))
	require.Equal(t, []string{"mariadbd", "--x", "--wsrep-cluster-address=gcomm://10.0.0.2"}, o.joinCommand(none(), peers), "it takes a full copy")
	require.Equal(t, []string{"mariadbd", "--x", "--wsrep-cluster-address=gcomm://10.0.0.2"}, o.joinCommand(nil, peers))
	args, err := o.prepareBootstrap(t.Context(), *at(148))
	require.NoError(t, err)
	require.Equal(t, []string{
		"mariadbd", "--x", "--wsrep-cluster-address=gcomm://10.0.0.1", "--wsrep-new-cluster", "--wsrep-start-position=" + history + ":148",
	}, args)
	text, err := os.ReadFile(state)
	require.NoError(t, err)
	require.Contains(t, string(text), "safe_to_bootstrap: 1")
	require.Contains(t, string(text), "uuid:    "+history)
	require.NoError(t, os.Remove(state))
	_, err = o.prepareBootstrap(t.Context(), *at(148))
	require.NoError(t, err, "a backup was restored")
}

// An empty grastate.dat makes the position unknown, so the recovery would wait for a person. A second name of the file shows
// whether it was written in place.
func TestAllowBootstrapNeverLeavesTheStateHalfWritten(t *testing.T) {
	const was = "uuid: " + history + "\nseqno: 138\nsafe_to_bootstrap: 0\n"
	state := filepath.Join(t.TempDir(), stateFile)
	require.NoError(t, os.WriteFile(state, []byte(was), 0o640))
	require.NoError(t, os.Link(state, state+".link"))
	require.NoError(t, allowBootstrap(state, *at(148)))
	text, err := os.ReadFile(state + ".link")
	require.NoError(t, err)
	require.Equal(t, was, string(text))
}

// What MariaDB 10.11 leaves behind, and what it says when it is started with --wsrep-recover.
func TestHowFarTheDataIsTheServerTellsUnlessGaleraHasGivenItUp(t *testing.T) {
	const recovered = `echo "[Note] WSREP: Recovered position: ` + history + `:148" >&2`
	const noPosition = `echo "[Note] WSREP: Recovered position: ` + client.NoHistory + `:-1" >&2`
	leavesCopyMarker := map[string]bool{"a full copy was cut off": true, "the first copy of all was cut off": true, "a copy was cut off before it began": true}
	state := func(uuid, seqno string, safe int) string {
		return fmt.Sprintf("# GALERA saved state\nversion: 2.1\nuuid:    %s\nseqno:   %s\nsafe_to_bootstrap: %d\n", uuid, seqno, safe)
	}
	for what, c := range map[string]struct {
		state  string
		server string
		want   *client.Position
	}{
		"it was killed":                       {state(history, "-1", 0), recovered, at(148)},
		"it was killed while a lock held it":  {state(history, "138", 0), recovered, at(148)},
		"it was the last one to stop":         {state(history, "147", 1), recovered, at(148)},
		"a full copy was cut off":             {state(client.NoHistory, "-1", 0), recovered, none()},
		"the first copy of all was cut off":   {"", recovered, none()},
		"it was killed during DDL":            {state(client.NoHistory, "-1", 0), recovered, nil},
		"neither names a history any more":    {state(client.NoHistory, "-1", 0), noPosition, nil},
		"a restored backup failed to start":   {"", recovered, nil},
		"the first tables failed to start":    {"", noPosition, none()},
		"a copy was cut off before it began":  {state(history, "-1", 0), recovered, at(148)},
		"a backup was restored":               {"-", recovered, at(148)},
		"its data is locked by another one":   {state(history, "-1", 0), `echo "[ERROR] InnoDB: Unable to lock ./ibdata1"; exit 1`, nil},
		"it says nothing and ends as if well": {state(history, "-1", 0), "true", nil},
	} {
		t.Run(what, func(t *testing.T) {
			o := Options{DataDir: t.TempDir()}
			o.Server = []string{filepath.Join(o.DataDir, "server")}
			write := func(name, text string, mode os.FileMode) {
				require.NoError(t, os.WriteFile(filepath.Join(o.DataDir, name), []byte(text), mode))
			}
			write("server", "#!/bin/sh\n"+c.server+"\n", 0o755)
			require.Equal(t, none(), o.recoverPosition(t.Context()).Position, "there are no tables")
			write("ibdata1", "", 0o600)
			if c.state != "-" {
				write(stateFile, c.state, 0o600)
			}
			if leavesCopyMarker[what] {
				write("sst_in_progress", "", 0o600)
			}
			r := o.recoverPosition(t.Context())
			require.Equal(t, c.want, r.Position)
			require.Equal(t, c.want == nil, r.LastError != "")
		})
	}
}

// A marker that outlasts a start would make a later crash during DDL look like an interrupted copy.
func TestAwaitCopyMarker(t *testing.T) {
	for name, c := range map[string]struct {
		savedUUID, bootstrap string
		peerRuns             bool
		want                 *client.Position
	}{
		"begins with data":              {savedUUID: history, bootstrap: history + ":148"},
		"begins without data":           {savedUUID: client.NoHistory, bootstrap: First},
		"joins with data":               {savedUUID: history, peerRuns: true},
		"joins with an incomplete copy": {savedUUID: client.NoHistory, peerRuns: true, want: none()},
	} {
		t.Run(name, func(t *testing.T) {
			t.Setenv("PATH", t.TempDir()) // hides mariadb-install-db
			peerSQL, err := net.Listen("tcp", "127.0.71.24:0")
			require.NoError(t, err)
			defer func() { _ = peerSQL.Close() }()
			dir := t.TempDir()
			o := Options{
				DataDir: dir, Address: "127.0.71.25", Server: []string{filepath.Join(dir, "server")}, PodInfo: filepath.Join(dir, "annotations"),
				Clock: clock.RealClock{}, Log: slog.New(slog.DiscardHandler),
			}
			if c.peerRuns {
				o.Peers = []string{"127.0.71.24"}
			}
			write := func(name, text string) {
				require.NoError(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o755))
			}
			write("server", "#!/bin/sh\necho WSREP: Recovered position: "+history+":148\n")
			write("annotations", fmt.Sprintf("assent.dev/galera-bootstrap=%q\nassent.dev/galera-port=\"%d\"\n", c.bootstrap, peerSQL.Addr().(*net.TCPAddr).Port))
			write("ibdata1", "")
			write("sst_in_progress", "")
			write(stateFile, "uuid: "+c.savedUUID+"\n")
			_, err = Await(t.Context(), o)
			require.NoError(t, err)
			write(stateFile, "uuid: "+client.NoHistory+"\n")
			require.Equal(t, c.want, o.recoverPosition(t.Context()).Position)
		})
	}
}
