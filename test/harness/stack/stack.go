// Package stack runs the whole product on one machine as it runs in production: a real control plane, nodes that
// run pods as local processes, and the operator and the ACM as programs of their own, each with exactly the
// service account that config/ grants it.
package stack

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"runtime/debug"
	"strings"
	"time"

	"github.com/go-logr/logr"
	"k8s.io/apimachinery/pkg/runtime"
	clientgoscheme "k8s.io/client-go/kubernetes/scheme"
	"k8s.io/client-go/rest"
	"sigs.k8s.io/controller-runtime/pkg/client"
	ctrllog "sigs.k8s.io/controller-runtime/pkg/log"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/test/harness/child"
	"assent.dev/assent/test/harness/controlplane"
	"assent.dev/assent/test/harness/install"
	"assent.dev/assent/test/harness/localnode"
	"assent.dev/assent/test/harness/released"
	"assent.dev/assent/test/harness/wait"
)

// Namespace of the operator and the ACM.
const Namespace = "assent-system"

// Program is the folder and the file name of one of our programs.
type Program string

// The programs.
const (
	Operator Program = "operator"
	ACM      Program = "acm"
	Plugin   Program = "operator/cmd/kubectl-assent"
)

// Options of a stack.
type Options struct {
	// Dir holds data, logs and the bundles; it must exist.
	Dir string
	// Root of the repository.
	Root string
	// Released is the program that runs in its released version, as in the middle of an upgrade; empty: none. The bundles
	// are then the released ones, too.
	Released Program
	// Size is trial, guard or full, and Namespaces are those that Assent serves. The default is full, for the whole cluster.
	// Neither works with Released.
	Size       string
	Namespaces []string
	// Nodes to run as local processes; none when the control plane's kwok plays them.
	Nodes []localnode.Node
	// Bundles that the ACM gets, of those in bundles/: it runs the tests of each edited one whenever it starts.
	Bundles []string
	// Policies changes the copy of them before the ACM reads it; nil leaves it as shipped.
	Policies func(dir string) error
	// ControlPlane adds components and flags to what the product needs anyway.
	ControlPlane controlplane.Options
	// OperatorArgs and ACMArgs are further flags of the two programs.
	OperatorArgs, ACMArgs []string
	// Programs is a folder for the programs that several stacks share: only the first builds them. Default: one in Dir.
	Programs string
	// Idle leaves it to the caller to start the operator and the ACM.
	Idle bool
	// Out gets progress, a line a step.
	Out io.Writer
}

// Stack is the running product.
type Stack struct {
	ControlPlane *controlplane.ControlPlane
	Nodes        *localnode.Agent
	// Client has an administrator's rights: the user's.
	Client client.Client
	// BundlesDir is a copy of bundles/ that the ACM watches.
	BundlesDir string
	// DecisionLog is the ACM's log file.
	DecisionLog string

	o        Options
	bin      string
	acm      *Process
	operator *kept
	acmAddr  string
	// console is where the ACM serves its console.
	console string
	// released is the folder of the released source; empty without Options.Released.
	released string
	// webhooks is where the API server asks the operator.
	webhooks string
}

// Start builds the two programs, starts everything and returns when all say they are ready.
func Start(ctx context.Context, o Options) (*Stack, error) {
	// The libraries' own lines would only stand between those for people.
	ctrllog.SetLogger(logr.Discard())
	s := &Stack{o: o, bin: cmp.Or(o.Programs, filepath.Join(o.Dir, "bin")), BundlesDir: filepath.Join(o.Dir, "bundles"), DecisionLog: filepath.Join(o.Dir, "decisions.jsonl")}
	steps := []struct {
		what string
		do   func(context.Context) error
	}{
		{"building the operator and the ACM", s.build},
		{"starting a Kubernetes control plane", s.startControlPlane},
		{"installing config/overlays/out-of-cluster", s.install},
		{"starting the nodes", s.startNodes},
		{"starting the ACM as service account assent-acm", s.StartACM},
		{"starting the operator as service account assent-operator", s.StartOperator},
	}
	if o.Idle {
		steps = steps[:len(steps)-2]
	}
	for _, step := range steps {
		begun := time.Now()
		if err := step.do(ctx); err != nil {
			s.Close()
			return nil, fmt.Errorf("%s: %w", step.what, err)
		}
		s.say("%s: done in %.1fs", step.what, time.Since(begun).Seconds())
	}
	return s, nil
}

func (s *Stack) say(format string, args ...any) {
	if s.o.Out != nil {
		_, _ = fmt.Fprintf(s.o.Out, format+"\n", args...) // a broken terminal must not change the outcome
	}
}

// Close stops everything that runs, last started first. A second call does nothing.
func (s *Stack) Close() {
	s.StopOperator()
	s.StopACM()
	if s.Nodes != nil {
		if err := s.Nodes.Stop(); err != nil {
			s.say("stopping the nodes: %v", err)
		}
		s.Nodes = nil
	}
	if s.ControlPlane != nil {
		if err := s.ControlPlane.Stop(); err != nil {
			s.say("stopping the control plane: %v", err)
		}
		s.ControlPlane = nil
	}
}

func (s *Stack) sourceOf(p Program) string {
	if p == s.o.Released {
		return s.released
	}
	return s.o.Root
}

func (s *Stack) build(ctx context.Context) (err error) {
	if s.o.Released != "" {
		if s.released, err = released.Source(ctx, s.o.Root, released.Commit); err != nil {
			return err
		}
	}
	for _, p := range []Program{Operator, ACM} {
		if err := s.buildUnlessShared(ctx, p); err != nil {
			return err
		}
	}
	for _, name := range s.o.Bundles {
		if err := os.CopyFS(filepath.Join(s.BundlesDir, name), os.DirFS(filepath.Join(cmp.Or(s.released, s.o.Root), "bundles", name))); err != nil {
			return fmt.Errorf("copying bundle %s: %w", name, err)
		}
	}
	if s.o.Policies == nil {
		return nil
	}
	return s.o.Policies(s.BundlesDir)
}

func (s *Stack) buildUnlessShared(ctx context.Context, p Program) error {
	if _, err := os.Stat(filepath.Join(s.bin, filepath.Base(string(p)))); err == nil && s.o.Programs != "" {
		return nil
	}
	return Build(ctx, s.sourceOf(p), s.bin, p)
}

// Build builds programs from the source in root, into the folder. It takes this program's tags and compiler flags, so that
// the packages that they share are not compiled again.
func Build(ctx context.Context, root, dir string, programs ...Program) error {
	cmd := exec.CommandContext(ctx, "go", "build", "-ldflags=-w", "-o", dir+string(os.PathSeparator))
	if own, ok := debug.ReadBuildInfo(); ok {
		for _, s := range own.Settings {
			if s.Key == "-tags" || s.Key == "-gcflags" {
				cmd.Args = append(cmd.Args, s.Key+"="+s.Value)
			}
		}
	}
	for _, p := range programs {
		cmd.Args = append(cmd.Args, "./"+string(p))
	}
	cmd.Dir, cmd.Env = root, append(os.Environ(), "GOGC=off", "GOMEMLIMIT=1536MiB") // the compiler is quicker so
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("running %s in %s: %w\n%s", strings.Join(cmd.Args, " "), cmd.Dir, err, out)
	}
	return nil
}

func (s *Stack) startControlPlane(ctx context.Context) error {
	o := s.o.ControlPlane
	o.Dir, o.ControllerManager, o.Scheduler, o.Out = filepath.Join(s.o.Dir, "controlplane"), true, true, s.o.Out
	cp, err := controlplane.Start(ctx, o)
	if err != nil {
		return err
	}
	s.ControlPlane = cp
	s.Client, err = NewClient(cp.Config())
	return err
}

// NewClient knows Kubernetes' kinds and ours.
func NewClient(cfg *rest.Config) (client.Client, error) {
	scheme := runtime.NewScheme()
	if err := errors.Join(clientgoscheme.AddToScheme(scheme), v1alpha1.AddToScheme(scheme)); err != nil {
		return nil, fmt.Errorf("registering kinds: %w", err)
	}
	return client.New(cfg, client.Options{Scheme: scheme})
}

func (s *Stack) install(ctx context.Context) error {
	var err error
	if s.webhooks, err = child.FreeAddress(); err != nil {
		return err
	}
	return s.apply(ctx, s.sourceOf(Operator))
}

// Reinstall applies the manifests again, as after an uninstall.
func (s *Stack) Reinstall(ctx context.Context) error { return s.apply(ctx, s.sourceOf(Operator)) }

func (s *Stack) apply(ctx context.Context, source string) error {
	if s.isLimited() {
		return s.applyOverlay(ctx, s.choice())
	}
	// The accounts and roles of config/default without its pods: the nodes here would try to run those too.
	for _, layer := range []string{"crd", "guards", "overlays/out-of-cluster"} {
		dir := filepath.Join(source, "config", layer)
		if err := install.Apply(ctx, s.ControlPlane.Config(), dir, install.WebhooksAt(s.webhooks)); err != nil {
			return fmt.Errorf("applying config/%s: %w", layer, err)
		}
	}
	return nil
}

// startNodes starts nodes whose pods find acm and etcd as they would in an image.
func (s *Stack) startNodes(ctx context.Context) error {
	if len(s.o.Nodes) == 0 {
		return nil
	}
	etcd, err := s.ControlPlane.Binary("etcd")
	if err != nil {
		return err
	}
	agent, err := localnode.Start(ctx, localnode.Options{
		Config: s.ControlPlane.Config(), Dir: filepath.Join(s.o.Dir, "nodes"), Nodes: s.o.Nodes, Path: []string{s.bin, filepath.Dir(etcd)},
	})
	s.Nodes = agent
	return err
}

// StartACM starts the ACM and waits until it serves.
func (s *Stack) StartACM(ctx context.Context) error {
	kubeconfig, err := s.ControlPlane.KubeconfigFor(ctx, Namespace, "assent-acm")
	if err != nil {
		return err
	}
	health, err := child.FreeAddress()
	if err != nil {
		return err
	}
	if s.acmAddr == "" {
		if s.acmAddr, err = child.FreeAddress(); err != nil {
			return err
		}
	}
	if s.console == "" {
		if s.console, err = child.FreeAddress(); err != nil {
			return err
		}
	}
	args := append([]string{
		"serve", "--bundles", s.BundlesDir, "--listen", s.acmAddr, "--kubeconfig", kubeconfig,
		"--health", health, "--metrics", "127.0.0.1:0", "--decision-log", s.DecisionLog, "--console", s.console,
	}, s.o.ACMArgs...)
	env, err := s.runtimeOf(ACM)
	if err != nil {
		return err
	}
	s.acm, err = startProcess("acm", filepath.Join(s.o.Dir, "acm.log"), env, filepath.Join(s.bin, "acm"), args...)
	if err != nil {
		return err
	}
	return s.acm.await(ctx, ok("http://"+health+"/readyz"))
}

// ACMAddress is where the ACM serves gRPC.
func (s *Stack) ACMAddress() string { return s.acmAddr }

// ConsoleURL is the address of the ACM's console, for a browser.
func (s *Stack) ConsoleURL() string { return "http://" + s.console + "/" }

// StopACM kills the ACM, as a crash does. Nothing happens when it does not run.
func (s *Stack) StopACM() {
	if s.acm != nil {
		s.acm.Kill()
		s.acm = nil
	}
}

// StartOperator starts the operator and waits until it is ready. One that ends by itself is started again.
func (s *Stack) StartOperator(ctx context.Context) error { return s.StartOperatorWith(ctx) }

// StartOperatorWith is StartOperator with further flags; of a flag given twice the last counts.
func (s *Stack) StartOperatorWith(ctx context.Context, flags ...string) error {
	start, ready, err := s.operatorWith(ctx, flags)
	if err != nil {
		return err
	}
	first, err := start()
	if err != nil {
		return err
	}
	s.operator = keep(first, start, s.say)
	return first.await(ctx, ready)
}

// StartReplica starts an operator that the caller ends, and that is not started again. It waits until that one is ready.
func (s *Stack) StartReplica(ctx context.Context, flags ...string) (*Process, error) {
	start, ready, err := s.operatorWith(ctx, flags)
	if err != nil {
		return nil, err
	}
	p, err := start()
	if err != nil {
		return nil, err
	}
	if err := p.await(ctx, ready); err != nil {
		p.Kill()
		return nil, err
	}
	return p, nil
}

func (s *Stack) operatorWith(ctx context.Context, flags []string) (start func() (*Process, error), ready wait.Check, err error) {
	kubeconfig, err := s.ControlPlane.KubeconfigFor(ctx, Namespace, "assent-operator")
	if err != nil {
		return nil, nil, err
	}
	health, err := child.FreeAddress()
	if err != nil {
		return nil, nil, err
	}
	args := append([]string{
		"--acm", "default=" + s.acmAddr, "--leader-elect", "--leader-election-namespace", Namespace,
		"--health-probe-bind-address", health, "--metrics-bind-address", "127.0.0.1:0",
		"--webhook-bind-address", s.webhooks, "--webhook-host", "127.0.0.1",
	}, s.o.OperatorArgs...)
	if len(s.o.Namespaces) > 0 {
		args = append(args, "--namespace", strings.Join(s.o.Namespaces, ","))
	}
	args = append(args, flags...)
	env, err := s.runtimeOf(Operator)
	if err != nil {
		return nil, nil, err
	}
	return func() (*Process, error) {
		return startProcess("operator", filepath.Join(s.o.Dir, "operator.log"), append(env, "KUBECONFIG="+kubeconfig),
			filepath.Join(s.bin, "operator"), args...)
	}, ok("http://" + health + "/readyz"), nil
}

// StopOperator ends the operator. Nothing happens when it does not run.
func (s *Stack) StopOperator() {
	if s.operator != nil {
		s.operator.Stop()
		s.operator = nil
	}
}

// PIDs are the process ids of the operator and the ACM, of those that run.
func (s *Stack) PIDs() map[Program]int {
	pids := map[Program]int{}
	if s.operator != nil {
		pids[Operator] = s.operator.pid()
	}
	if s.acm != nil {
		pids[ACM] = s.acm.cmd.Process.Pid
	}
	return pids
}

// PolicyInForce waits until the running ACM says that it decides with a bundle's revision, as `acm test` names it.
func (s *Stack) PolicyInForce(ctx context.Context, revision string) error {
	return s.acm.await(ctx, func(context.Context) error {
		text, err := os.ReadFile(s.acm.logFile)
		if err != nil {
			return fmt.Errorf("reading the ACM's log: %w", err)
		}
		if revision == "" || !strings.Contains(string(text), `"revision":"`+revision+`"`) {
			return fmt.Errorf("bundle revision %q is not in force", revision)
		}
		return nil
	})
}

func ok(url string) func(context.Context) error {
	return func(ctx context.Context) error {
		req, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
		if err != nil {
			return fmt.Errorf("asking %s: %w", url, err)
		}
		resp, err := http.DefaultClient.Do(req)
		if err != nil {
			return err
		}
		defer func() { _ = resp.Body.Close() }() // only the status matters
		if resp.StatusCode != http.StatusOK {
			body, _ := io.ReadAll(io.LimitReader(resp.Body, 2000)) //nolint:errcheck // shown as far as read
			return fmt.Errorf("%s answers %s: %s", url, resp.Status, body)
		}
		return nil
	}
}
