package agent

import (
	"context"
	"crypto/sha1" //nolint:gosec // Sentinels have IDs of that length; it hides nothing
	"encoding/hex"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"k8s.io/utils/clock"

	"assent.dev/assent/acm/internal/process/await"
	"assent.dev/assent/acm/internal/systems/common/agent"
	"assent.dev/assent/acm/internal/systems/redis/client"
)

const (
	// masterName is what the Sentinels call the master.
	masterName = "redis"
	serverPort = "6379"
	// takeOverWithin is how long a master that was stopped leaves it to the others to take over.
	takeOverWithin = 30 * time.Second
	askEvery       = 500 * time.Millisecond
	serverFile     = "redis.conf"
	sentinelFile   = "sentinel.conf"
	// startOver is advice for the user. After a reset the Sentinels list no replica, so an empty master may start.
	startOver = "run SENTINEL RESET " + masterName + " on each Sentinel to start over without data"
)

// InitOptions of what is done before a pod's server and Sentinel start. All fields but Secrets and Settings are needed.
type InitOptions struct {
	// PodInfo is the downward API file with the Pod's annotations.
	PodInfo string
	// Host is the name or address under which others reach the pod, also after it was replaced. First is that of the
	// pod which is the first master of all.
	Host, First string
	// Index of the pod. Those below Voters have a Sentinel that watches.
	Index, Voters int
	// Sentinels are addresses of some Sentinels.
	Sentinels []string
	Secrets   client.Secrets
	// Dir is where the server keeps its data, and where redis.conf and sentinel.conf are written.
	Dir string
	// Settings are further lines for sentinel.conf.
	Settings []string
	Clock    clock.Clock
	Log      *slog.Logger
}

// Init writes sentinel.conf and redis.conf, which says whom the server follows. A former master must not simply start
// as master: another server may lead by now, or its data may be gone and the replicas would copy that. So Init asks the
// Sentinels.
//
//	they name another server       follow that server
//	they still name this pod       give its replicas time to take over
//	no answer, the server has run  keep its last role, but wait if it was a master with replicas and its data is gone
//	no answer, the server is new   wait, unless the approval says that the application begins
func Init(ctx context.Context, o InitOptions) error {
	s := situation{own: net.JoinHostPort(o.Host, serverPort), first: net.JoinHostPort(o.First, serverPort)}
	all, err := agent.Annotations(o.PodInfo)
	if err != nil {
		return err
	}
	s.begins = all["redis-begins"] == "true"
	s.formerMaster, s.hasRun, err = formerMaster(filepath.Join(o.Dir, serverFile))
	if err != nil {
		return err
	}
	s.hasData = hasData(o.Dir)
	s.hadReplicas, err = o.hadReplicas()
	if err != nil {
		return err
	}
	for began := o.Clock.Now(); ; {
		s.waited = o.Clock.Since(began)
		s.askSentinels(ctx, o)
		master, wait := s.chooseMaster()
		if wait == "" {
			o.Log.Info("the server starts", "master", master, "itself", master == s.own)
			return o.writeConfigs(master, s.own)
		}
		o.Log.Info("the server does not start yet", "why", wait)
		if !await.Sleep(ctx, o.Clock, askEvery) {
			return errors.New(wait)
		}
	}
}

// situation is what is known before a server starts. Addresses have a port.
type situation struct {
	own, first string
	// hasRun is true if the server has run before, and hasData if it has data on disk.
	hasRun, hasData bool
	// hadReplicas is true if another server may have a copy of its data.
	hadReplicas bool
	// formerMaster is the master that it followed last; empty if it was the master itself.
	formerMaster string
	// begins is true if no pod of the application has ever been available.
	begins bool
	waited time.Duration
	// namedMaster is the master that the Sentinels name, if any. replicas counts all its replicas, candidates those that
	// could take over.
	namedMaster          string
	replicas, candidates int
}

// chooseMaster returns the address of the master, which may be the server's own. If it cannot choose yet, it returns the reason to wait.
func (s *situation) chooseMaster() (address, wait string) {
	switch {
	case s.namedMaster != "" && s.namedMaster != s.own:
		return s.namedMaster, ""
	case s.namedMaster != "" && s.candidates > 0 && s.waited < takeOverWithin:
		return "", "the Sentinels still name it as master; a replica is to take over"
	case s.namedMaster != "" && s.candidates > 0 && !s.hasData:
		return "", "it is the master and its data is gone, so a replica is to take over: check that a majority of the Sentinels runs, or " + startOver
	case s.namedMaster != "" && s.replicas > 0 && !s.hasData:
		return "", "it is the master and its data is gone, which replicas may still have: start them, or " + startOver
	case s.namedMaster != "":
		return s.own, ""
	case s.hasRun && s.formerMaster != "":
		return s.formerMaster, ""
	case s.hasRun && !s.hasData && s.hadReplicas:
		// begins is no exception: the first pods keep that annotation after the application has got data.
		return "", "it was the master and its data is gone, which replicas may still have, and no Sentinel reports a master: " +
			"start the other pods and check --sentinels; if none of them has data, delete the set and its PVCs to start over"
	case s.hasRun:
		return s.own, ""
	case s.begins:
		return s.first, ""
	}
	return "", "no Sentinel reports a master"
}

// askSentinels updates the master that the Sentinels name, and its replicas. Without an answer it clears them.
func (s *situation) askSentinels(ctx context.Context, o InitOptions) {
	s.namedMaster = ""
	s.replicas = 0
	s.candidates = 0
	if _, seen, err := newestSentinelView(ctx, o.Secrets, masterName, o.Sentinels); err == nil {
		s.namedMaster = seen.Address
		s.replicas = seen.Listed
		s.candidates = len(seen.Candidates)
	}
}

// formerMaster reads from redis.conf which master the server followed last. Sentinels make the server rewrite that file at each change.
func formerMaster(file string) (address string, ran bool, err error) {
	text, err := os.ReadFile(file)
	if errors.Is(err, fs.ErrNotExist) {
		return "", false, nil
	}
	if err != nil {
		return "", false, fmt.Errorf("reading whom the server followed: %w", err)
	}
	for line := range strings.Lines(string(text)) {
		if words := strings.Fields(line); len(words) == 3 && words[0] == "replicaof" {
			address = net.JoinHostPort(strings.Trim(words[1], `"`), words[2])
		}
	}
	return address, true, nil
}

// hadReplicas reports whether the server was ever one of several. Only the first pod can have been alone. Its Sentinel writes a line
// "sentinel known-replica" to sentinel.conf for each replica that it has seen (rewriteConfigSentinelOption).
func (o *InitOptions) hadReplicas() (bool, error) {
	if o.Index > 0 {
		return true, nil
	}
	learned, err := o.readSentinelFile()
	return strings.Contains(learned, "sentinel known-replica "), err
}

// readSentinelFile returns the text of sentinel.conf, or "" before the first start.
func (o *InitOptions) readSentinelFile() (string, error) {
	text, err := os.ReadFile(filepath.Join(o.Dir, sentinelFile))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return "", fmt.Errorf("reading what the Sentinel has learned: %w", err)
	}
	return string(text), nil
}

// hasData reports whether Redis has written an append-only file or a snapshot.
func hasData(dir string) bool {
	for _, name := range []string{"appendonlydir", "appendonly.aof", "dump.rdb"} {
		if _, err := os.Stat(filepath.Join(dir, name)); err == nil {
			return true
		}
	}
	return false
}

// writeConfigs writes redis.conf and sentinel.conf. The latter keeps what the Sentinel has learned.
func (o *InitOptions) writeConfigs(master, own string) error {
	host, port, err := net.SplitHostPort(master)
	if err != nil {
		return fmt.Errorf("reading the master's address: %w", err)
	}
	server := []string{"replica-announce-ip " + o.Host}
	if master != own {
		server = append(server, "replicaof "+host+" "+port)
	}
	learned, err := o.readSentinelFile()
	if err != nil {
		return err
	}
	return errors.Join(
		writeLines(filepath.Join(o.Dir, serverFile), server),
		writeLines(filepath.Join(o.Dir, sentinelFile), o.sentinelConfig(strings.Split(strings.TrimSpace(learned), "\n"), host, port)),
	)
}

// sentinelConfig returns the lines of sentinel.conf: those that are set here, and the learned ones that nothing here sets.
// A Sentinel that does not vote gets no lines about the master.
func (o *InitOptions) sentinelConfig(learned []string, host, port string) []string {
	id := sha1.Sum(fmt.Appendf(nil, "%s %d", o.First, o.Index)) //nolint:gosec // as above
	// The ID belongs to the index, so that a Sentinel on a new disk takes the place of the old one.
	lines := []string{
		"dir " + o.Dir, "sentinel resolve-hostnames yes", "sentinel announce-hostnames yes", "sentinel announce-ip " + o.Host,
		"sentinel myid " + hex.EncodeToString(id[:]),
	}
	if o.Index < o.Voters {
		if !slices.ContainsFunc(learned, func(l string) bool { return strings.HasPrefix(l, "sentinel monitor ") }) {
			lines = append(lines, fmt.Sprintf("sentinel monitor %s %s %s %d", masterName, host, port, o.Voters/2+1))
		}
		// A master's settings must follow its monitor line, and the last line wins.
		learned = slices.DeleteFunc(learned, func(l string) bool { return slices.Contains(lines, l) || slices.Contains(o.Settings, l) })
		return slices.Concat(lines, learned, o.Settings)
	}
	isMasterSetting := func(l string) bool {
		words := strings.Fields(l)
		return len(words) > 2 && words[0] == "sentinel" && words[2] == masterName
	}
	return append(lines, slices.DeleteFunc(slices.Clone(o.Settings), isMasterSetting)...)
}

func writeLines(file string, lines []string) error {
	return agent.ReplaceFile(file, strings.Join(lines, "\n")+"\n")
}
