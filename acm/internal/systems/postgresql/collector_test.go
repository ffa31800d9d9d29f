package postgresql

import (
	"crypto/tls"
	"net"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/stretchr/testify/require"

	"assent.dev/assent/acm/internal/model/credentials"
	"assent.dev/assent/acm/internal/systems/common/ask"
	bt "assent.dev/assent/acm/internal/systems/common/bound/boundtest"
	ct "assent.dev/assent/acm/internal/systems/common/collecttest"
	"assent.dev/assent/acm/internal/systems/common/replicas/replicastest"
	"assent.dev/assent/test/harness/certs"
)

// unrecordedFields depend on checkpoints or on initdb. TestRealStandbyWhoseWALIsGoneNeedsARebuild and TestRealConditions cover them.
var unrecordedFields = []string{"checkpoint_timeline", "may_list_wal", "oldest_wal", "limits"}

// The answers in testdata are those of real servers: see real_test.go.
func replay(secrets string) ct.Replay[state] {
	return ct.Replay[state]{Kind: Kind(secrets), Network: "127.0.142", Recordings: ct.Recordings{NonZero: []string{"timeline"}, Ignored: unrecordedFields}}
}

type answers = map[string]ask.Answer[state]

func TestTheFactsThatTheBundleEvaluates(t *testing.T) {
	replay("").ForBundle(t, "postgresql", replicastest.Ready)
}

func TestRecordedReplication(t *testing.T) { replicastest.Replayed(t, replay("")) }

func TestAStandbyOfAPromotedCloneHasTheSameSystemIdentifier(t *testing.T) {
	f := replay("").Facts(t, "steady", func(a answers) { a["db-2"].Value.Timeline, a["db-2"].Value.Source = 2, "clone-0.clone" })
	require.Equal(t, []any{"clone-0", "db-0"}, ct.Raw(f, "primaries"))
}

func TestAStandbyNeedsARebuildOnlyIfItsWALIsKnownToBeGone(t *testing.T) {
	for name, c := range map[string]struct {
		change func(answers)
		gone   bool
	}{
		"removed":                {func(answers) {}, true},
		"still there":            {func(a answers) { a["db-0"].Value.OldestWAL = 16 << 20 }, false},
		"may not be listed":      {func(a answers) { a["db-0"].Value.OldestWAL = 0 }, false},
		"perhaps in an archive":  {func(a answers) { a["db-2"].Value.Restores = true }, false},
		"replays its own files":  {func(a answers) { a["db-2"].Value.Received = 0 }, false},
		"of another timeline":    {func(a answers) { a["db-0"].Value.Timeline = 2 }, false},
		"of another cluster":     {func(a answers) { a["db-2"].Value.System = "1" }, false},
		"perhaps on its source":  {func(a answers) { a["db-1"] = ask.TimedOut[state]() }, false},
		"streams from a standby": {func(a answers) { a["db-2"].Value.Receiver = "streaming" }, false},
	} {
		f := replay("").Facts(t, "steady", func(a answers) {
			a["db-0"].Value.OldestWAL = 32 << 20
			a["db-2"].Value.Receiver, a["db-2"].Value.Received = "", 16<<20
			a["db-2"].Value.CheckpointTimeline = 1
			c.change(a)
		})
		require.Equal(t, c.gone, f.Members["db-2"].NeedsRebuild != "", name)
	}
}

func TestTheStandbyOfAPrimaryThatBeganEmptyIsNotBroken(t *testing.T) {
	f := replay("").Facts(t, "steady", func(a answers) {
		delete(a, "db-2")
		a["db-0"].Value.System, a["db-0"].Value.Senders = "1", nil
		a["db-1"].Value.Receiver = ""
	})
	require.Equal(t, []any{"db-0", "former-primary-of-db-1"}, ct.Raw(f, "primaries"))
	require.Empty(t, ct.Leader(f), "without a leader, no pod is scaled in and no PVC is deleted")
	require.True(t, *f.Members["db-1"].Healthy)
}

func TestSlots(t *testing.T) {
	require.Nil(t, ct.Raw(replay("").Facts(t, "steady", func(answers) {}), "slots"))
	f := replay("").Facts(t, "steady", func(a answers) { a["db-2"].Value.Slot = "db_2" })
	require.Equal(t, map[string]any{"db-2": "db_2"}, ct.Raw(f, "slots"))
	require.ErrorContains(t, (&state{System: "1", Slot: "x'); DROP TABLE t; --"}).validate(), "slot name")
}

func TestOnlyNamedStandbysThatStreamAcknowledge(t *testing.T) {
	for name, change := range map[string]func(*sender){
		"not named":   func(s *sender) { s.SyncState = "async" },
		"catching up": func(s *sender) { s.State = "catchup" },
	} {
		f := replay("").Facts(t, "synchronous", func(a answers) {
			for i := range a["db-0"].Value.Senders {
				if s := &a["db-0"].Value.Senders[i]; s.Name == "db-2" {
					change(s)
				}
			}
		})
		require.Equal(t, []any{"db-1"}, ct.Raw(f, "acknowledging"), name)
	}
}

func TestABaseBackupIsAReplicaOnItsWay(t *testing.T) {
	f := replay("").Facts(t, "steady", func(a answers) {
		a["db-0"].Value.Senders = append(a["db-0"].Value.Senders, sender{PID: 1, Name: "pg_basebackup", Host: "10.0.0.9", State: "backup"})
	})
	require.False(t, *f.Members["backup by pg_basebackup at 10.0.0.9"].CaughtUp)
}

func TestHowManyStandbysAWriteNeeds(t *testing.T) {
	for names, want := range map[string]int{"": 0, " ": 0, "*": 1, "a, b": 1, `2 ("app")`: 2, "FIRST 2(a,b,c)": 2, "any 3 (*)": 3, `"2"`: 1} {
		require.Equal(t, want, standbysNeeded(names), names)
	}
}

func TestAUserWhoSeesOnlyNullsIsToldWhatToGrant(t *testing.T) {
	require.NoError(t, (&state{System: "1"}).validate(), "a single instance has nothing to hide")
	require.ErrorContains(t, (&state{System: "1", Standby: true}).validate(), "pg_monitor")
	require.ErrorContains(t, (&state{System: "1", Senders: []sender{{}}}).validate(), "pg_monitor")
}

// echo asks for a password in clear text, and refuses with all that it has heard.
func echo(conn net.Conn) error {
	heard := make([]byte, 4096)
	n, err := conn.Read(heard)
	if err != nil {
		return err
	}
	if err := bt.Says(bt.PostgreSQL('R', "\x00\x00\x00\x03"))(conn); err != nil {
		return err
	}
	more, err := conn.Read(heard[n:])
	if err != nil {
		return err
	}
	words := regexp.MustCompile(`\w{2,}`).FindAllString(string(heard[:n+more]), -1)
	return bt.Says(bt.PostgreSQL('E', "SFATAL\x00M"+strings.Join(words, " ")+"\x00\x00"))(conn)
}

func TestTheEnvironmentHasNoSay(t *testing.T) {
	for _, name := range strings.Fields(`HOST PORT DATABASE USER PASSWORD PASSFILE APPNAME CONNECT_TIMEOUT SSLMODE SSLKEY SSLCERT SSLROOTCERT SSLCERTMODE
		SSLNEGOTIATION TARGETSESSIONATTRS SERVICE SERVICEFILE TZ OPTIONS MINPROTOCOLVERSION MAXPROTOCOLVERSION CHANNELBINDING REQUIREAUTH`) {
		t.Setenv("PG"+name, "environment")
	}
	config, err := parseBlank()
	require.NoError(t, err)
	before := blankConfig
	t.Cleanup(func() { blankConfig = before })
	blankConfig = func() (*pgconn.Config, error) { return config, nil }
	_, err = openSession(t.Context(), bt.Serve(t, bt.Steps(bt.Answers("N"), echo)), credentials.Folder{}, "default")
	require.ErrorContains(t, err, "user postgres")
	require.NotRegexp(t, "environment|none", err.Error())
}

func TestOverTLS(t *testing.T) {
	dir := t.TempDir()
	certs.New(t, "db").Issue(dir, "*.db.default.svc")
	pair, err := tls.LoadX509KeyPair(filepath.Join(dir, certs.Certificate), filepath.Join(dir, certs.Key))
	require.NoError(t, err)
	secure := func(then bt.Talk) bt.Talk {
		return bt.Steps(bt.Answers("S"), func(conn net.Conn) error {
			return then(tls.Server(conn, &tls.Config{Certificates: []tls.Certificate{pair}}))
		})
	}
	for want, c := range map[string]struct {
		talk      bt.Talk
		namespace string
	}{
		"user postgres":          {secure(echo), "default"},
		"more than 1 MiB":        {secure(bt.Answers("R\x7f\xff\xff\xff")), "default"},
		"the certificate is for": {secure(echo), "other"},
		"does not accept TLS":    {bt.Answers("N"), "default"},
	} {
		_, err := openSession(t.Context(), bt.Serve(t, c.talk), credentials.Folder{Dir: dir}, c.namespace)
		require.ErrorContains(t, err, want)
	}
}

// How a stream is cut into reads changes nothing.
func FuzzMessages(f *testing.F) {
	f.Add([]byte(bt.PostgreSQL('Z', "I")+bt.PostgreSQL('R', ",i=9999999")), uint(3))
	f.Add([]byte("N\x00\x00\x00\x04D\x00\x00\x00\x00"), uint(7))
	f.Fuzz(func(t *testing.T, stream []byte, cut uint) {
		cut %= uint(len(stream) + 1)
		parts := &messageChecker{}
		err := parts.scan(stream[:cut])
		if err == nil {
			err = parts.scan(stream[cut:])
		}
		require.Equal(t, (&messageChecker{}).scan(stream), err)
	})
}

func TestEachMemberHasAPosition(t *testing.T) {
	require.Positive(t, ct.Position(replay("").Facts(t, "steady", nil)))
}
