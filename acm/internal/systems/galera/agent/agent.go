package agent

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	"k8s.io/utils/clock"

	"assent.dev/assent/acm/internal/systems/common/agent"
	"assent.dev/assent/acm/internal/systems/common/ask"
	"assent.dev/assent/acm/internal/systems/galera/client"
)

const (
	// peerTimeout is how long another member may take to answer. After that it is unknown whether it runs.
	peerTimeout = time.Second
	// askToBeginAfter is how long a member waits before it asks to begin the cluster, and between two tries. It is longer than
	// recreating a pod takes, so that a member that is further ahead is back in time.
	askToBeginAfter = 10 * time.Second
	// headerTimeout keeps a silent client from holding a connection.
	headerTimeout = 5 * time.Second
	// stateFile is where Galera writes what it knows of the data.
	stateFile = "grastate.dat"
	// copyMarkerFile exists while the member receives a copy, and stays if the container is killed meanwhile. wsrep_sst_rsync and
	// wsrep_sst_mariabackup remove it whenever they exit, also after a failure.
	copyMarkerFile = "sst_in_progress"
)

// Options of an agent.
type Options struct {
	// Server is the command that runs the member.
	Server []string
	// Pod is the name of the agent's own pod.
	Pod string
	// DataDir of the server.
	DataDir string
	// Address of this member. Peers are host names or addresses of all members; a name may stand for several.
	Address string
	Peers   []string
	// PodInfo is the downward API file with the Pod's annotations.
	PodInfo string
	// FirstSQL is a file that the server runs when it begins a cluster without data; it may be empty.
	FirstSQL string
	// Evict requests that this Pod be recreated. A refusal for now is no error.
	Evict func(context.Context) error
	Clock clock.WithTicker
	Log   *slog.Logger
	// ports of all members, as the Pod's annotations name them.
	ports client.Ports
}

// Await waits until the member can safely join or begin a cluster, and returns the command that starts it. It fails when ctx ends or
// the agent cannot work.
func Await(ctx context.Context, o Options) ([]string, error) {
	if err := os.MkdirAll(o.DataDir, 0o750); err != nil {
		return nil, fmt.Errorf("creating the data directory: %w", err)
	}
	annotations, err := agent.Annotations(o.PodInfo)
	if err != nil {
		return nil, err
	}
	o.ports, err = client.PortsOf(annotations, "", client.SQLPort)
	if err != nil {
		return nil, err
	}
	if err := o.setAsideUnfinished(); err != nil {
		return nil, err
	}
	log := agent.NewLog(o.Log)
	report := o.recoverPosition(ctx)
	report.Pod = o.Pod
	log.InfoIfChanged("position", "recovered the position of the data", "position", report.Position, "trouble", report.LastError)
	stop, err := o.serveReport(report)
	if err != nil {
		return nil, err
	}
	defer stop()
	tick := o.Clock.NewTicker(time.Second)
	defer tick.Stop()
	waitingSince := o.Clock.Now() // since when no other member could begin the cluster, or when this one last asked to
	var joiners joinQueue
	for {
		annotations, err = agent.Annotations(o.PodInfo)
		if err != nil {
			return nil, err
		}
		peers := o.probePeers(ctx)
		do, why := decideStart(report, annotations["galera-bootstrap"], peers)
		if joinFirst := joiners.waitsFor(o.Pod, peers, o.Clock.Now()); len(joinFirst) > 0 {
			do = wait
			why = "a member runs, and others join it before this one: " + strings.Join(joinFirst, ", ")
		}
		log.InfoIfChanged("next", "decided", "next", string(do), "why", why)
		switch {
		case do == join && report.Position != nil && !report.Position.Empty():
			return o.joinCommand(report.Position, peers), o.removeCopyMarker()
		case do == join:
			return o.joinCommand(report.Position, peers), nil
		case do == begin:
			return o.prepareBootstrap(ctx, *report.Position)
		case do != askToBegin:
			waitingSince = o.Clock.Now()
		case o.Clock.Since(waitingSince) >= askToBeginAfter:
			waitingSince = o.Clock.Now()
			if err := o.Evict(ctx); err != nil {
				log.InfoIfChanged("asking", "cannot ask to begin the cluster", "error", err.Error())
			}
		}
		select {
		case <-ctx.Done():
			return nil, ctx.Err()
		case <-tick.C():
		}
	}
}

// recoverPosition runs the server with --wsrep-recover, and reports the position of the data. A directory without tables counts as
// no data, and so does an incomplete copy.
//
// Galera writes the zero UUID to grastate.dat during a copy, during every DDL statement, and when it finds the data inconsistent
// (SavedState::mark_unsafe and mark_corrupt). The server may recover a position in each case. Without copyMarkerFile the member
// may have the most rows, or may lack tables, so its position is unknown.
func (o Options) recoverPosition(ctx context.Context) client.Report {
	savedUUID, hasStateFile := o.readSavedUUID()
	lacksHistory := hasStateFile && (savedUUID == "" || savedUUID == client.NoHistory)
	_, markerErr := os.Stat(filepath.Join(o.DataDir, copyMarkerFile))
	incompleteCopy := lacksHistory && markerErr == nil
	_, err := os.Stat(filepath.Join(o.DataDir, "ibdata1"))
	if errors.Is(err, os.ErrNotExist) || incompleteCopy {
		return client.Report{Position: &client.Position{UUID: client.NoHistory, Seqno: -1}}
	}
	// Without an address the server refuses to work, though it does not use it here. It would take clients for a
	// moment, and other agents would take it for a member that runs.
	out, err := o.runWithServerArgs(ctx, o.Server[0], "--wsrep-cluster-address="+o.ports.ClusterAddress(o.Address), "--wsrep-recover", "--disable-log-error", "--skip-networking")
	position, parseErr := client.Recovered(out)
	if err := errors.Join(err, parseErr); err != nil {
		return client.Report{LastError: err.Error()}
	}
	// Galera creates grastate.dat empty, and first writes it when the member is in a cluster.
	neverInCluster := savedUUID == "" && position.Empty()
	if lacksHistory && !neverInCluster {
		return client.Report{LastError: fmt.Sprintf(
			"%[1]s names no history: a DDL statement or a copy was interrupted, or the data is inconsistent. The server recovers the position %[2]s. "+
				"If no member runs and this member's data is complete, delete %[1]s and restart the container",
			filepath.Join(o.DataDir, stateFile), position,
		)}
	}
	return client.Report{Position: &position}
}

var historyUUID = regexp.MustCompile(`(?m)^uuid:\s*([0-9a-fA-F-]{36})`)

// readSavedUUID returns the UUID in grastate.dat, or "" if the file has none. A restored backup has no such file.
func (o Options) readSavedUUID() (uuid string, hasStateFile bool) {
	state, err := os.ReadFile(filepath.Join(o.DataDir, stateFile))
	if err != nil {
		return "", false
	}
	named := historyUUID.FindSubmatch(state)
	if named == nil {
		return "", true
	}
	return string(named[1]), true
}

// removeCopyMarker removes copyMarkerFile before the server starts on its own data. Otherwise the file stays until the next copy, and
// a crash during DDL would count as an incomplete copy.
func (o Options) removeCopyMarker() error {
	err := os.Remove(filepath.Join(o.DataDir, copyMarkerFile))
	if errors.Is(err, os.ErrNotExist) {
		return nil
	}
	if err == nil {
		err = o.syncDataDir()
	}
	if err != nil {
		return fmt.Errorf("removing the marker of an earlier copy: %w", err)
	}
	return nil
}

// runWithServerArgs runs a binary with the server's own arguments and more, and returns its output.
func (o Options) runWithServerArgs(ctx context.Context, binary string, more ...string) (string, error) {
	out, err := exec.CommandContext(ctx, binary, slices.Concat(o.Server[1:], more)...).CombinedOutput()
	if err != nil {
		return string(out), fmt.Errorf("running %s %s: %w: %s", binary, strings.Join(more, " "), err, out[max(0, len(out)-500):])
	}
	return string(out), nil
}

// serveReport serves the report over HTTP on the agent's port, until stop is called.
func (o Options) serveReport(r client.Report) (stop func(), err error) {
	text, err := json.Marshal(r)
	if err != nil {
		return nil, fmt.Errorf("writing the report: %w", err)
	}
	listener, err := net.Listen("tcp", net.JoinHostPort(o.Address, strconv.Itoa(o.ports.Agent)))
	if err != nil {
		return nil, fmt.Errorf("listening on the agent's port: %w", err)
	}
	server := &http.Server{ReadHeaderTimeout: headerTimeout, Handler: http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprintf(w, "%s", text)
	})}
	go func() {
		if err := server.Serve(listener); !errors.Is(err, http.ErrServerClosed) {
			o.Log.Error("stopped serving the position of the data on the agent's port", "error", err.Error())
		}
	}()
	return func() { _ = server.Close() }, nil
}

// probePeers returns the state of all other members, by address.
func (o Options) probePeers(ctx context.Context) map[string]peer {
	ctx, cancel := context.WithTimeout(ctx, peerTimeout)
	defer cancel()
	peers := map[string]peer{}
	var mu sync.Mutex
	var seen sync.WaitGroup
	for _, host := range o.Peers {
		seen.Go(func() {
			addresses, err := net.DefaultResolver.LookupHost(ctx, host)
			dnsErr, isDNSErr := errors.AsType[*net.DNSError](err)
			notFound := isDNSErr && dnsErr.IsNotFound
			if err != nil && !notFound {
				addresses = []string{host} // which cannot be reached, so it stays unknown
			}
			for _, address := range addresses {
				if address != o.Address {
					p := probePeer(ctx, address, o.ports)
					mu.Lock()
					peers[address] = p
					mu.Unlock()
				}
			}
		})
	}
	seen.Wait()
	return peers
}

// probePeer returns the state of the member at the address, from its open ports and its agent's report. A joining member takes no
// clients yet, and does not count as running: two joining members would wait for each other for ever.
func probePeer(ctx context.Context, address string, ports client.Ports) peer {
	at := func(port int) string { return net.JoinHostPort(address, strconv.Itoa(port)) }
	sqlErr := ask.Listens(ctx, at(ports.SQL))
	groupErr := ask.Listens(ctx, at(ports.Group))
	p := peer{
		runs:  sqlErr == nil,
		off:   errors.Is(sqlErr, syscall.ECONNREFUSED) && errors.Is(groupErr, syscall.ECONNREFUSED),
		joins: sqlErr != nil && groupErr == nil,
	}
	if r, err := client.Ask(ctx, at(ports.Agent)); err == nil {
		p.pod = r.Pod
		p.position = r.Position
	}
	return p
}

// joinCommand returns the command for a member that joins the running ones. Without a position the member takes a full copy.
func (o Options) joinCommand(own *client.Position, peers map[string]peer) []string {
	var running []string
	for address, p := range peers {
		if p.runs {
			running = append(running, address)
		}
	}
	args := append(slices.Clip(o.Server), "--wsrep-cluster-address="+o.ports.ClusterAddress(running...))
	if own != nil && !own.Empty() {
		args = append(args, "--wsrep-start-position="+own.String())
	}
	return args
}

// prepareBootstrap prepares the data, and returns the command for a member that begins the cluster.
func (o Options) prepareBootstrap(ctx context.Context, own client.Position) ([]string, error) {
	if err := o.removeCopyMarker(); err != nil {
		return nil, err
	}
	args := append(slices.Clip(o.Server), "--wsrep-cluster-address="+o.ports.ClusterAddress(o.Address), "--wsrep-new-cluster")
	if !own.Empty() {
		return append(args, "--wsrep-start-position="+own.String()), allowBootstrap(filepath.Join(o.DataDir, stateFile), own)
	}
	if o.FirstSQL != "" {
		args = append(args, "--init-file="+o.FirstSQL)
	}
	return args, o.createTables(ctx)
}

// allowBootstrap sets safe_to_bootstrap in grastate.dat. Without that, the server refuses to begin a cluster unless this member was the
// last to leave. A restored backup has no such file, and is not refused.
func allowBootstrap(file string, own client.Position) error {
	text := fmt.Sprintf("# GALERA saved state\nversion: 2.1\nuuid:    %s\nseqno:   -1\nsafe_to_bootstrap: 1\n", own.UUID)
	_, err := os.Stat(file)
	if errors.Is(err, os.ErrNotExist) {
		return nil
	}
	if err == nil {
		err = agent.ReplaceFile(file, text) // an empty file would make the position unknown
	}
	if err != nil {
		return fmt.Errorf("allowing the member to begin the cluster: %w", err)
	}
	return nil
}
