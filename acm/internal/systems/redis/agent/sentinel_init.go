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
//	no answer, the server has run  keep its last role
//	no answer, the server is new   wait, unless the approval says that the application begins
func Init(ctx context.Context, o InitOptions) error {
	s := situation{own: net.JoinHostPort(o.Host, serverPort), first: net.JoinHostPort(o.First, serverPort)}
	all, err := agent.Annotations(o.PodInfo)
	if err != nil {
		return err
	}
	s.begins = all["redis-begins"] == "true"
	if s.former, s.ran, err = formerMaster(filepath.Join(o.Dir, serverFile)); err != nil {
		return err
	}
	s.data = hasData(o.Dir)
	for began := o.Clock.Now(); ; {
		s.waited = o.Clock.Since(began)
		s.ask(ctx, o)
		master, wait := s.master()
		if wait == "" {
			o.Log.Info("the server starts", "master", master, "itself", master == s.own)
			return o.write(master, s.own)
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
	// ran: the server has run before, as a replica of former, or as master when that is empty. data: it has some.
	ran, data bool
	former    string
	// begins: no pod of the application has ever been available.
	begins bool
	waited time.Duration
	// named is the master that the Sentinels name, if any. replicas counts all its replicas, candidates those that
	// could take over.
	named                string
	replicas, candidates int
}

// master is whom the server follows: another one, or itself. While that cannot be told there is a reason to wait.
func (s *situation) master() (address, wait string) {
	switch {
	case s.named != "" && s.named != s.own:
		return s.named, ""
	case s.named != "" && s.candidates > 0 && (s.waited < takeOverWithin || !s.data):
		return "", "the Sentinels still name it as master; a replica is to take over"
	case s.named != "" && s.replicas > 0 && !s.data:
		return "", "it is the master and its data is gone, which replicas may still have: start them, or delete redis.conf everywhere to start over"
	case s.named != "":
		return s.own, ""
	case s.ran && s.former != "":
		return s.former, ""
	case s.ran:
		return s.own, ""
	case s.begins:
		return s.first, ""
	}
	return "", "no Sentinel tells who is master"
}

// ask asks the Sentinels.
func (s *situation) ask(ctx context.Context, o InitOptions) {
	s.named, s.replicas, s.candidates = "", 0, 0
	if _, seen, err := watch(ctx, o.Secrets, masterName, o.Sentinels); err == nil {
		s.named, s.replicas, s.candidates = seen.Address, seen.Listed, len(seen.Candidates)
	}
}

// formerMaster reads whom the server followed last. Sentinels have that written down whenever it changes.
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

// hasData says whether Redis has written an append-only file or a snapshot.
func hasData(dir string) bool {
	for _, name := range []string{"appendonlydir", "appendonly.aof", "dump.rdb"} {
		if _, err := os.Stat(filepath.Join(dir, name)); err == nil {
			return true
		}
	}
	return false
}

// write writes both files. The Sentinel's keeps what that has learned.
func (o *InitOptions) write(master, own string) error {
	host, port, err := net.SplitHostPort(master)
	if err != nil {
		return fmt.Errorf("reading the master's address: %w", err)
	}
	server := []string{"replica-announce-ip " + o.Host}
	if master != own {
		server = append(server, "replicaof "+host+" "+port)
	}
	file := filepath.Join(o.Dir, sentinelFile)
	learned, err := os.ReadFile(file)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("reading what the Sentinel has learned: %w", err)
	}
	return errors.Join(
		writeLines(filepath.Join(o.Dir, serverFile), server),
		writeLines(file, o.sentinel(strings.Split(strings.TrimSpace(string(learned)), "\n"), host, port)),
	)
}

// sentinel are the lines of sentinel.conf: what is set here, and of the former ones those that nothing here sets.
func (o *InitOptions) sentinel(learned []string, host, port string) []string {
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
	return append(lines, slices.DeleteFunc(slices.Clone(o.Settings), func(l string) bool {
		words := strings.Fields(l)
		return len(words) > 2 && words[0] == "sentinel" && words[2] == masterName
	})...)
}

func writeLines(file string, lines []string) error {
	return agent.ReplaceFile(file, strings.Join(lines, "\n")+"\n")
}
