package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"net"
	"net/http"
	"os"
	"slices"
	"time"
	_ "time/tzdata" // policies name time zones, and the image has no zone files

	"github.com/go-logr/logr"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/spf13/cobra"
	"golang.org/x/sync/errgroup"
	"google.golang.org/grpc"
	"gopkg.in/natefinch/lumberjack.v2"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/metadata"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"
	"k8s.io/utils/clock"

	"assent.dev/assent/acm/internal/deciding/evaluator"
	"assent.dev/assent/acm/internal/deciding/shadow"
	"assent.dev/assent/acm/internal/facts/collect"
	k8s "assent.dev/assent/acm/internal/facts/kubernetes"
	"assent.dev/assent/acm/internal/model/contract"
	"assent.dev/assent/acm/internal/model/decision"
	"assent.dev/assent/acm/internal/model/decisionlog"
	"assent.dev/assent/acm/internal/model/facts"
	"assent.dev/assent/acm/internal/policies/bundle"
	"assent.dev/assent/acm/internal/policies/engine"
	"assent.dev/assent/acm/internal/policies/sandboxed"
	"assent.dev/assent/acm/internal/policies/teampolicy"
	"assent.dev/assent/acm/internal/serving/access"
	"assent.dev/assent/acm/internal/serving/console"
	"assent.dev/assent/acm/internal/serving/peers"
	"assent.dev/assent/acm/internal/serving/server"
	"assent.dev/assent/proto/acm/transport"
	acmv1 "assent.dev/assent/proto/acm/v1"
	"assent.dev/assent/proto/telemetry/buildinfo"
	"assent.dev/assent/proto/telemetry/tracing"
)

const (
	// graceful is how long running calls have to end once the process is told to.
	graceful = 5 * time.Second
	// maxExpiresAfter: after a crash, the operator's next leader waits until every approval has expired.
	maxExpiresAfter = 10 * time.Minute
)

type serveOptions struct {
	bundles, listen, metrics, health string
	shadow, floor                    string
	reach                            []string
	pprof, console, webhook          string
	kubeconfig                       string
	decisionLog                      string
	logSize, logKeep                 int
	mask                             []string
	expiresAfter, budget             time.Duration
	drainUnseenAfter                 time.Duration
	bundleMaxAge                     time.Duration
	key                              bundle.KeyFile
	secrets                          string
	podSecrets                       bool
	tls                              transport.Files
	clients                          string
	peers                            []string
}

func serveCommand(env Env) *cobra.Command {
	var o serveOptions
	cmd := &cobra.Command{
		Use:   "serve --bundles DIR",
		Short: "Answer operators over gRPC",
		Long: `Answer operators over gRPC. With --tls-cert, --tls-key and --tls-ca, a client without a certificate is refused.
Without them nothing is encrypted, which suits only a single machine.`,
		Args: cobra.NoArgs,
		RunE: untilSignal(func(ctx context.Context) error {
			if err := o.check(); err != nil {
				return err
			}
			log := logr.FromSlogHandler(slog.NewJSONHandler(env.Stderr, nil))
			if env.SetClientLog != nil {
				env.SetClientLog(log.WithName("client-go"))
			}
			return serve(ctx, o, env, log)
		}),
	}
	f := cmd.Flags()
	f.StringVar(&o.bundles, "bundles", "", "directory with a folder or .tar.gz for each bundle; changes are live")
	f.StringVar(&o.floor, "floor", "", "name of a bundle whose denials and deferrals apply to every application; empty: none")
	f.StringSliceVar(&o.reach, "reach", nil, "HOST:PORT or *.DOMAIN:PORT that the Policies of all teams may reach beyond their namespaces, such as Prometheus or a registry")
	f.StringVar(&o.shadow, "shadow", "", "directory with candidate bundles: they are asked what was decided, and their differences are counted and logged; empty: none")
	f.DurationVar(&o.bundleMaxAge, "bundle-max-age", 0, "how long the last good bundle may decide while a newer one is refused or cannot be read. Then steps wait with bundle.invalid; 0: no limit")
	keyFlags(f, &o.key)
	f.StringVar(&o.listen, "listen", ":50051", "address of the gRPC services acm.v1.ClusterManagerService, acm.v1.InspectService and grpc.health.v1.Health")
	f.StringSliceVar(&o.peers, "peers", nil, "HOST:PORT of all replicas, for example the headless Service assent-acm.assent-system.svc:50051; previews, lists and streams then cover every replica")
	tlsFlags(cmd, &o.tls)
	f.StringVar(&o.clients, "clients", "", "file that says which client certificate may ask about which clusters and namespaces; empty: every client may ask about all")
	f.StringVar(&o.metrics, "metrics", ":8080", "address of /metrics; empty: none")
	f.StringVar(&o.health, "health", ":8081", "address of /healthz and /readyz, which also say what is wrong with bundles and caches; empty: none")
	f.StringVar(&o.pprof, "pprof", "", "address of /debug/pprof/. Profiles show what is in memory, so keep it private; empty: none")
	f.StringVar(&o.console, "console", "", "loopback address of the console, a page that shows what waits and why, for example 127.0.0.1:8082; empty: none")
	f.StringVar(&o.webhook, "webhook", "", "address of the admission webhook that makes drains wait while no operator answers, such as :9444. It needs --tls-cert; empty: none")
	f.StringVar(&o.kubeconfig, "kubeconfig", "", "kubeconfig; empty: $KUBECONFIG, or the cluster it runs in")
	f.String("namespace", "", "has no effect; accepted for manifests that set it")
	f.StringVar(&o.decisionLog, "decision-log", "", "file that decisions are appended to as JSON lines. It is recreated if it is moved or deleted; - is standard output, empty: none")
	f.IntVar(&o.logSize, "decision-log-max-size", 100, "MiB after which the file is rotated; the old file gets the time in its name")
	f.IntVar(&o.logKeep, "decision-log-keep", 5, "how many of the rotated files are kept")
	f.StringSliceVar(&o.mask, "decision-log-mask", nil, "facts that the decision log, explanations and the console leave out, for example /raw/http or /raw/http/*/password. Decisions that read them cannot be replayed. Reasons and the policy's input are not masked")
	f.StringVar(&o.secrets, "secrets", "", "directory with a folder <namespace>/<application>, such as a mounted Secret, with any of username, password, token, ca.crt, tls.crt and tls.key. The files are read for every connection")
	f.BoolVar(&o.podSecrets, "pod-secrets", true, "log in with the password and the CA that a pod's own spec names, where no Policy and no folder of --secrets has any")
	f.DurationVar(&o.expiresAfter, "expires-after", evaluator.DefaultExpiresAfter, "how long an approval may be acted on; give all replicas the same value")
	f.DurationVar(&o.drainUnseenAfter, "drain-unseen-after", 0, "once no member of an application has been seen for this long, missing facts about its members no longer hold its drains. Known objections still do; 0: never")
	f.DurationVar(&o.budget, "evaluation-budget", engine.DefaultBudget, "CPU time that one evaluation may use. On a busy machine it may take twenty times as long by the clock")
	needFlags(cmd, "bundles")
	return cmd
}

// check refuses flags with which the ACM would start, but could not work.
func (o *serveOptions) check() error {
	for _, d := range []struct {
		flag        string
		have, least time.Duration
		why         string
	}{
		{"expires-after", o.expiresAfter, time.Second, "an approval would have run out before the operator could act on it"},
		{"evaluation-budget", o.budget, time.Millisecond, "every evaluation would be cut off"},
		{"bundle-max-age", o.bundleMaxAge, 0, "0 is for ever"},
		{"drain-unseen-after", o.drainUnseenAfter, 0, "0 is never"},
	} {
		if d.have < d.least {
			return fmt.Errorf("--%s is %s, want at least %s: %s", d.flag, d.have, d.least, d.why)
		}
	}
	if o.expiresAfter > maxExpiresAfter {
		return fmt.Errorf("--expires-after is %s, want at most %s: for so long nothing may be approved after a restart", o.expiresAfter, maxExpiresAfter)
	}
	if err := console.CheckAddress(o.console); err != nil && o.console != "" {
		return fmt.Errorf("--console: %w", err)
	}
	if o.webhook != "" && o.tls.Certificate == "" {
		return errors.New("--webhook: the API server calls webhooks only with TLS; add --tls-cert, --tls-key and --tls-ca")
	}
	if len(o.mask) > 0 && o.decisionLog == "" && o.console == "" {
		return errors.New("--decision-log-mask hides facts from a log that is not written; add --decision-log FILE")
	}
	if err := teampolicy.Reach(o.reach).Check(); err != nil {
		return fmt.Errorf("--reach: %w", err)
	}
	if err := checkSecrets(o.secrets); err != nil {
		return err
	}
	if err := decisionlog.CheckMask(o.mask, slices.Collect(maps.Keys(allKinds(o.secrets, o.kubeconfig)))); err != nil {
		return fmt.Errorf("--decision-log-mask: %w", err)
	}
	return nil
}

func serve(ctx context.Context, o serveOptions, env Env, log logr.Logger) error {
	if _, err := o.key.Read(); err != nil {
		return err
	}
	out, closeOut, err := openDecisionLog(o, env.Stdout)
	if err != nil {
		return err
	}
	defer closeOut()
	config, err := restConfig(o.kubeconfig)
	if err != nil {
		return err
	}
	p, err := newProcess(o, config, env.NewID, out, log)
	if err != nil {
		return err
	}
	return p.run(ctx)
}

func openDecisionLog(o serveOptions, stdout io.Writer) (io.Writer, func(), error) {
	switch o.decisionLog {
	case "":
		return io.Discard, func() {}, nil
	case "-":
		return stdout, func() {}, nil
	}
	if o.logSize < 1 || o.logKeep < 1 {
		return nil, nil, fmt.Errorf("--decision-log-max-size %d and --decision-log-keep %d: want at least 1", o.logSize, o.logKeep)
	}
	f, err := os.OpenFile(o.decisionLog, os.O_APPEND|os.O_CREATE|os.O_WRONLY, logMode)
	if err != nil {
		return nil, nil, fmt.Errorf("opening the decision log: %w", err)
	}
	var out io.WriteCloser = f
	if is, err := f.Stat(); err == nil && is.Mode().IsRegular() {
		// Pipes and devices cannot be rotated.
		_ = f.Close()
		out = &logFile{Logger: lumberjack.Logger{Filename: o.decisionLog, MaxSize: o.logSize, MaxBackups: o.logKeep}, is: is}
	}
	return out, func() { _ = out.Close() }, nil
}

// restConfig reads the kubeconfig, or the service account of the pod it runs in.
func restConfig(kubeconfig string) (*rest.Config, error) {
	rules := clientcmd.NewDefaultClientConfigLoadingRules()
	rules.ExplicitPath = kubeconfig
	config, err := clientcmd.NewNonInteractiveDeferredLoadingClientConfig(rules, nil).ClientConfig()
	if clientcmd.IsEmptyConfig(err) {
		// client-go's message names a variable that does not help.
		return nil, errors.New("finding the Kubernetes API: no kubeconfig with a current context is found, and this is no pod of a cluster; name one with --kubeconfig FILE or $KUBECONFIG")
	}
	if err != nil {
		return nil, fmt.Errorf("finding the Kubernetes API: %w", err)
	}
	// Only Kubernetes' own kinds are read and written; as JSON they cost several times as much.
	config.ContentType = runtime.ContentTypeProtobuf
	config.AcceptContentTypes = runtime.ContentTypeProtobuf + "," + runtime.ContentTypeJSON
	config.UserAgent = "assent-acm/" + buildinfo.Version()
	return config, nil
}

// process is everything that serve runs.
type process struct {
	log     logr.Logger
	bundles *bundle.Manager
	teams   *teampolicy.Registry
	// candidates and shadow are nil without a directory of candidates.
	candidates *bundle.Manager
	shadow     *shadow.Shadow
	pods       *k8s.Source
	peers      *peers.Set
	server     *server.Server
	grpc       *grpc.Server
	health     *server.Health
	decisions  *decisionlog.Log
	traces     decisionSpans
	// clients is nil when every client may ask about every application.
	clients  *access.File
	listener net.Listener
	web      []page
	// sets is nil without a console.
	sets  *console.Sets
	nodes *console.Nodes
}

func newProcess(o serveOptions, config *rest.Config, newID func() string, decisions io.Writer, log logr.Logger) (*process, error) {
	config.DisableCompression = true // the API server is near, and would compress each event of a watch
	client, err := kubernetes.NewForConfig(config)
	if err != nil {
		return nil, fmt.Errorf("creating the Kubernetes client: %w", err)
	}
	gate, err := newGate(o.budget)
	if err != nil {
		return nil, err
	}
	gate.Passed, gate.Sandbox = shipped(), sandboxed.Mounted(o.budget)
	p := &process{log: log, decisions: decisionlog.New(decisions, decisionlog.MaskOf(o.mask), log.WithName("decisions"))}
	system := clock.RealClock{}
	p.pods = k8s.New(client, system, log.WithName("kubernetes"))
	p.pods.WatchAllAddresses(client)
	collecting := collect.Options{
		Pauses:     &collect.Pauses{},
		Kubernetes: p.pods, Kinds: allKinds(o.secrets, o.kubeconfig), Clock: system, Log: log.WithName("collect"),
	}
	var options []grpc.ServerOption
	if options, p.clients, err = guard(o.tls, o.clients, log.WithName("grpc")); err != nil {
		return nil, err
	}
	if p.peers, err = newPeers(o, log.WithName("peers")); err != nil {
		return nil, err
	}
	var allowed server.Access
	if p.clients != nil {
		allowed = p.clients
	}
	if err := p.addPolicies(o, config, gate, collecting); err != nil {
		return nil, err
	}
	p.traces = decisionSpans{tracing.Start("assent-acm", log.WithName("tracing"))}
	decided := decisionlog.Tee{p.decisions, p.traces}
	var candidate func(decision.ApplicationRef) *acmv1.Candidate
	if o.shadow != "" {
		p.candidates = bundle.NewManager(bundle.Options{Dir: o.shadow, Key: o.key, Gate: gate, Clock: system, Log: log.WithName("candidates")})
		p.shadow = shadow.New(p.candidates, system, log.WithName("shadow"))
		decided, candidate = append(decided, p.shadow), p.shadow.Candidate
	}
	p.server = server.New(server.Options{
		Policies: p.teams, Teams: p.teams, BundleStatus: p.teams.StatusOf, Facts: func(a decision.ApplicationRef, published func(*facts.Snapshot)) (contract.Facts, func()) {
			source := collect.Open(collecting, a, published)
			return source, source.Close
		},
		Clock: system, Log: log.WithName("server"), Decisions: decided, NewID: newID, Ready: p.ready, Candidate: candidate,
		Peers: p.peers, Access: allowed, Mask: decisionlog.MaskOf(o.mask), ExpiresAfter: o.expiresAfter, DrainUnseenAfter: o.drainUnseenAfter,
	})
	p.grpc, p.health = server.GRPC(p.server, options...)
	var views http.Handler
	if o.console != "" {
		if views, err = p.addConsole(config, console.Options{Gate: gate, Candidate: candidate, Clock: system}); err != nil {
			return nil, err
		}
	}
	if err := p.addWebhook(o, config); err != nil {
		return nil, err
	}
	if err := p.listen(o, views); err != nil {
		return nil, err
	}
	return p, nil
}

// addConsole creates the console, and the caches that only the console needs.
func (p *process) addConsole(config *rest.Config, o console.Options) (http.Handler, error) {
	objects, err := dynamic.NewForConfig(config)
	if err != nil {
		return nil, fmt.Errorf("creating the console's Kubernetes client: %w", err)
	}
	names, err := metadata.NewForConfig(config)
	if err != nil {
		return nil, fmt.Errorf("creating the console's Kubernetes client: %w", err)
	}
	p.sets, p.nodes = console.NewSets(objects), console.NewNodes(names)
	p.pods.KeepImages()
	o.Server, o.Bundles, o.Peers, o.Sets, o.Nodes, o.Images = p.server, p.teams, p.peers, p.sets, p.nodes, p.pods.Images
	views := console.New(o)
	views.Register(p.grpc)
	return views.Handler(), nil
}

// newPeers makes the set of other replicas. This replica shows them the certificate that it serves with.
func newPeers(o serveOptions, log logr.Logger) (*peers.Set, error) {
	shown, err := clientCredentials(o.tls)
	if err != nil {
		return nil, err
	}
	set, err := peers.New(peers.Options{
		Names: o.peers, Credentials: shown, Lookup: net.DefaultResolver.LookupNetIP, Timeout: peers.DefaultTimeout,
		Clock: clock.RealClock{}, Log: log,
	})
	if err != nil {
		return nil, fmt.Errorf("--peers: %w", err)
	}
	return set, nil
}

func (p *process) registry() *prometheus.Registry {
	r := prometheus.NewRegistry()
	r.MustRegister(collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}),
		p.bundles, p.decisions, p.server.Metrics(), buildinfo.Metric("acm"))
	if p.shadow != nil {
		r.MustRegister(p.shadow)
	}
	if p.clients != nil {
		r.MustRegister(prometheus.NewGaugeFunc(prometheus.GaugeOpts{
			Name: "assent_acm_clients_invalid", Help: "1 while the file of --clients is refused and the last good one stays in force."}, func() float64 {
			if p.clients.Problem() != "" {
				return 1
			}
			return 0
		}))
	}
	return r
}

// problems lists what is wrong with bundles and with the watch of pods, one line each.
func (p *process) problems() []string {
	var lines []string
	for _, s := range p.bundles.Statuses() {
		for _, problem := range s.Problems {
			lines = append(lines, fmt.Sprintf("bundle %s (in force: %q): %s", s.Policy, s.Revision, problem))
		}
	}
	if p.candidates != nil {
		for _, s := range p.candidates.Statuses() {
			for _, problem := range s.Problems {
				lines = append(lines, fmt.Sprintf("candidate %s: %s", s.Policy, problem))
			}
		}
	}
	if p.clients != nil && p.clients.Problem() != "" {
		lines = append(lines, "clients: the last good ones stay in force: "+p.clients.Problem())
	}
	if problem := p.teams.FloorProblem(); problem != "" {
		lines = append(lines, problem)
	}
	if loading := p.bundles.Loading(); loading != "" {
		lines = append(lines, "bundles: loading "+loading+" and running its tests")
	}
	if lastError := p.bundles.LastError(); lastError != "" {
		lines = append(lines, "bundles: "+lastError)
	}
	if polled := p.bundles.Polled(); polled != "" {
		lines = append(lines, "bundles: "+polled)
	}
	if problem := p.pods.Problem(); problem != "" {
		lines = append(lines, "kubernetes: "+problem)
	}
	return lines
}

// run serves until ctx ends or a part fails. It then ends the streams, waits for running calls, and stops the other parts.
func (p *process) run(ctx context.Context) error {
	inner, cancel := context.WithCancel(context.WithoutCancel(ctx))
	defer cancel()
	parts, failing := errgroup.WithContext(ctx)
	part := func(name string, run func() error) {
		parts.Go(func() error {
			if err := run(); err != nil && !errors.Is(err, http.ErrServerClosed) {
				return fmt.Errorf("running %s: %w", name, err)
			}
			return nil
		})
	}
	part("the bundle watch", func() error { return p.bundles.Run(inner) })
	if p.shadow != nil {
		part("the watch of candidates", func() error { return p.candidates.Run(inner) })
		part("the shadow", func() error { return p.shadow.Run(inner) })
	}
	if p.sets != nil {
		part("the watch of LiStatefulSets", func() error { return p.sets.Run(inner) })
		part("the watch of Nodes", func() error { return p.nodes.Run(inner) })
	}
	part("the watch of Policies", func() error { return p.teams.Run(inner) })
	part("the watch of pods", func() error { return p.pods.Run(inner) })
	part("the look-up of peers", func() error { return p.peers.Run(inner, p.listener.Addr()) })
	part("gRPC", func() error { return p.grpc.Serve(p.listener) })
	part("the announcement", func() error { return p.announce(inner) })
	for _, w := range p.web {
		part("HTTP on "+w.Addr, func() error { return w.Serve(w.listener) })
	}
	part("the end", func() error {
		<-failing.Done()
		p.log.Info("stopping")
		p.stop()
		cancel()
		return nil
	})
	addresses := []any{"grpc", p.listener.Addr().String()}
	for _, w := range p.web {
		addresses = append(addresses, w.flag, w.listener.Addr().String())
	}
	p.log.Info("serving", append(addresses, "version", buildinfo.Version())...)
	err := parts.Wait()
	p.traces.Close()
	closing, done := context.WithTimeout(context.WithoutCancel(ctx), graceful)
	defer done()
	return errors.Join(err, p.decisions.Close(closing))
}

// announce says SERVING once everything is loaded.
func (p *process) announce(ctx context.Context) error {
	for _, loaded := range p.prerequisites() {
		select {
		case <-loaded:
		case <-ctx.Done():
			return nil
		}
	}
	p.health.SetServing(true)
	p.log.Info("bundles and caches are loaded")
	return nil
}

func (p *process) stop() {
	p.health.Shutdown()
	p.server.Drain()
	late, cancel := context.WithTimeout(context.Background(), graceful)
	defer cancel()
	// Stop ends a GracefulStop that waits for a call that does not end.
	defer context.AfterFunc(late, p.grpc.Stop)()
	p.grpc.GracefulStop()
	p.server.Stop()
	for _, w := range p.web {
		_ = w.Close()
	}
}
