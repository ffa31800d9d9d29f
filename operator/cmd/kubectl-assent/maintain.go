package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/spf13/cobra"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/client-go/rest"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"assent.dev/assent/operator/api/probe"
	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/plan/upgrade"
	"assent.dev/assent/operator/internal/plugin/maintain"
	"assent.dev/assent/operator/internal/plugin/report"
	"assent.dev/assent/operator/internal/plugin/screen"
	"assent.dev/assent/operator/internal/plugin/snapshot"
)

// exitUnknown is the exit code of a forecast that could not make every check.
const exitUnknown = 4

// nodePrefix matches what kubectl get nodes -o name prints before a name.
var nodePrefix = regexp.MustCompile(`^(no|nodes?)/`)

// maintainFlags holds the flags of the maintain command.
type maintainFlags struct {
	maintain.Upgrade
	times                          maintain.Times
	selector, checkCommand, format string
	maxNodes, dryRunMode           string
	dryRun, cancel                 bool
}

func (p *plugin) maintainCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "maintain (NODE... | -l SELECTOR) --exec COMMAND", Short: "Drain each node of a pool, run a command for it, and uncordon it",
		Long: `Drain each node of a pool, run a command for it, and uncordon it. Run the same command again to resume after Ctrl-C, a crash or a failure.

If --exec names an executable, it gets the node's name as its argument. A command with spaces is run by sh, with the name in $NODE.
An interrupted command is run again. The progress is stored in a Lease in Assent's namespace (--acm-namespace), which also prevents a second run.
The exit code is 0 if all nodes are upgraded and each moved workload has as many Ready pods as before, and 3 if a node or its pods were left out. With --dry-run it is 2 if a node would block, and 4 if that is unknown.

--dry-run names each node whose drain would block, the owner of the cause, and the fix. It works without Assent, and changes nothing. Where you may, it sends dry runs of the evictions and of the new pods to the API server; --dry-run=client only reads. Without names or -l it covers all nodes.`,
		Example: "  kubectl assent maintain --dry-run\n  kubectl assent maintain -l pool=db --max-nodes 10 --exec ./reboot.sh\n  kubectl assent maintain -l pool=db --max-nodes 10 --dry-run",
	}
	m := &maintainFlags{}
	f := cmd.Flags()
	f.StringVarP(&m.selector, "selector", "l", "", "labels of the nodes, as in kubectl get nodes -l")
	f.StringVar(&m.Command, "exec", "", "command to run for each node once it is drained")
	f.StringVar(&m.maxNodes, "max-nodes", "1", "maximum number or percentage of the pool's nodes that are unavailable at once, for any reason; never more than half")
	f.DurationVar(&m.Deadline, "deadline", time.Hour, "how long a node may take to become empty, and to come back after the command")
	f.BoolVar(&m.Reboots, "reboots", false, "wait until the node has a new boot ID; use it if the command returns before the reboot has finished")
	f.BoolVar(&m.Replaces, "replaces", false, "the command replaces the node: mark the node for permanent removal, and wait until a new node is Ready")
	f.StringVar(&m.checkCommand, "check", "", "command to run for each node that is back; it is retried until it succeeds, and no further node is drained until then")
	f.StringSliceVar(&m.Skip, "skip", nil, "node to exclude: it is not upgraded, and not waited for; repeatable")
	f.StringVarP(&m.format, "output", "o", "table", "table, wide for the waves and all findings of --dry-run, or json for one JSON object a line")
	f.StringArrayVar(&m.DrainFlags, "drain-flag", nil, "a further flag for kubectl drain, such as --drain-flag=--delete-emptydir-data; repeatable")
	f.StringVar(&m.dryRunMode, "dry-run", "none", "print whether the upgrade would end, and what would block it; change nothing. One of none, client and server")
	f.Lookup("dry-run").NoOptDefVal = "server"
	f.DurationVar(&m.times.Pod, "pod-time", 30*time.Second, "for --dry-run: how long a pod takes to stop and to be available again")
	f.DurationVar(&m.times.Node, "node-time", 2*time.Minute, "for --dry-run: how long the command takes")
	f.BoolVar(&m.cancel, "cancel", false, "cancel an unfinished upgrade, and uncordon the nodes whose command has not started")
	p.addACMFlags(cmd)
	cmd.RunE = func(cmd *cobra.Command, nodes []string) error {
		for _, node := range nodes {
			m.Names = append(m.Names, nodePrefix.ReplaceAllString(node, ""))
		}
		slices.Sort(m.Names)
		if err := m.validate(); err != nil {
			return err
		}
		conn, err := p.connect()
		if err != nil {
			return err
		}
		m.Client = conn.Client
		if m.dryRunMode != "client" {
			m.DryRuns, err = conn.withoutWarnings()
		}
		if err != nil {
			return err
		}
		m.Clock = p.clock
		m.Out = screen.Cleaned(p.out)
		m.Namespace = p.acm.Namespace
		m.JSON = m.format == "json"
		m.Wide = m.format == "wide"
		m.ReadRoles = p.roleReader(conn)
		switch {
		case m.cancel:
			return m.Cancel(cmd.Context())
		case m.dryRun:
			return p.printForecast(cmd, conn, m)
		}
		_, err = conn.RESTMapper().RESTMapping(v1alpha1.GroupVersion.WithKind("LiStatefulSet").GroupKind())
		if meta.IsNoMatchError(err) {
			return maintain.ErrNotInstalled
		}
		if err := conn.installation(cmd.Context(), m.Namespace).CheckSize("maintain", probe.Guard, "add --dry-run"); err != nil {
			return err
		}
		return p.upgradeNodes(cmd, conn, m)
	}
	return cmd
}

// withoutWarnings returns a client that prints none. The warnings about the dry runs of other people's pods would bury the output.
func (c connection) withoutWarnings() (client.Client, error) {
	config := rest.CopyConfig(c.config)
	config.WarningHandler = rest.NoWarnings{}
	return client.New(config, client.Options{Scheme: c.Scheme(), Mapper: c.RESTMapper()})
}

// validate parses the selector, and checks the other flags.
func (m *maintainFlags) validate() (err error) {
	m.Selector, err = labels.Parse(m.selector)
	m.MaxNodes = intstr.Parse(m.maxNodes)
	ofHundred, notANumber := intstr.GetScaledValueFromIntOrPercent(&m.MaxNodes, 100, false)
	m.dryRun = m.dryRunMode != "none" && m.dryRunMode != "false"
	switch {
	case !slices.Contains([]string{"none", "client", "server", "true", "false"}, m.dryRunMode):
		return fmt.Errorf("--dry-run: %.80q is unknown; write none, client or server", m.dryRunMode)
	case err != nil:
		return fmt.Errorf("-l: %w; write labels such as pool=db", err)
	case !m.Selector.Empty() && len(m.Names) > 0:
		return errors.New("give either names of nodes or -l")
	case m.Selector.Empty() && len(m.Names) == 0 && !m.dryRun:
		return errors.New("-l: select the nodes by their names, or as in -l pool=db; -l kubernetes.io/hostname selects all")
	case notANumber != nil:
		return fmt.Errorf("--max-nodes: %.80q is no number; write one such as 3 or 10%%", m.maxNodes)
	case ofHundred < 1:
		return fmt.Errorf("--max-nodes: %s is too few; write 1 or more", m.maxNodes)
	case m.Deadline <= 0 || m.times.Pod < 0 || m.times.Node < 0:
		return errors.New("--deadline, --pod-time and --node-time: write a duration such as 30m")
	case m.Command == "" && !m.cancel && !m.dryRun:
		return errors.New("--exec is missing; name a program such as ./reboot.sh, or true for none")
	case m.cancel && m.dryRun:
		return errors.New("give either --cancel or --dry-run")
	case m.Reboots && m.Replaces:
		return errors.New("give either --reboots or --replaces")
	case !slices.Contains([]string{"table", "wide", "json"}, m.format):
		return fmt.Errorf("-o: %.80q is unknown; write table, wide or json", m.format)
	}
	return nil
}

// upgradeNodes runs the upgrade. It looks up all executables first: a typo must not show only after the first node is drained.
func (p *plugin) upgradeNodes(cmd *cobra.Command, conn connection, m *maintainFlags) (err error) {
	m.Exec, err = userCommand(m.Command)
	if err != nil {
		return fmt.Errorf("--exec: %w; name a program such as ./reboot.sh, or true for none", err)
	}
	if m.checkCommand != "" {
		m.Check, err = userCommand(m.checkCommand)
	}
	if err != nil {
		return fmt.Errorf("--check: %w; name a program such as ./healthy.sh", err)
	}
	if _, err := exec.LookPath("kubectl"); err != nil {
		return fmt.Errorf("%w; maintain runs kubectl drain for the pods that Assent does not guard, so put kubectl on the PATH", err)
	}
	m.Drain = nodeCommand(slices.Concat([]string{"kubectl", "drain", "--ignore-daemonsets"}, givenKubectlFlags(cmd), m.DrainFlags, []string{"--"}))
	m.AskPolicies, err = p.policyAsker(conn)
	if err != nil {
		return err
	}
	allUpgraded, err := m.Run(cmd.Context())
	if !allUpgraded {
		p.exitCode = report.NeedsPerson.ExitCode()
	}
	return err
}

// policyAsker checks the flags for the ACM, and returns the function that asks before a cordon. Each call connects again, because the
// upgrade may have moved the ACM's pod.
func (p *plugin) policyAsker(conn connection) (func(context.Context, []*corev1.Pod) (*upgrade.Hold, error), error) {
	unused, err := p.openACM(conn)
	if err != nil {
		return nil, err
	}
	defer unused.Close()
	return func(ctx context.Context, pods []*corev1.Pod) (*upgrade.Hold, error) {
		acm, err := p.openACM(conn)
		if err != nil {
			return nil, err
		}
		defer acm.Close()
		r := &report.Reporter{Cluster: conn.newSnapshot(), ACM: acm, Now: p.clock.Now()}
		return r.CordonHold(ctx, pods)
	}, nil
}

// roleReader returns the function that asks who leads. It connects again for each call, as policyAsker does. It reports no error, since
// unknown roles change only the order of the nodes.
func (p *plugin) roleReader(conn connection) maintain.RoleReader {
	return func(ctx context.Context, sets []*v1alpha1.LiStatefulSet) (answers []maintain.Roles) {
		acm, err := p.openACM(conn)
		if err != nil {
			return nil
		}
		defer acm.Close()
		for _, set := range sets {
			members, err := acm.Members(ctx, set)
			if ctx.Err() != nil {
				break
			}
			if err != nil {
				answers = append(answers, nil)
				continue
			}
			roles := maintain.Roles{}
			for name, m := range members {
				if m.Role != "" {
					roles[name] = m.Role
				}
			}
			answers = append(answers, roles)
		}
		return answers
	}
}

// userCommand returns a command that runs the text as an executable, or with sh if it has several words.
func userCommand(text string) (maintain.NodeCommand, error) {
	_, err := exec.LookPath(text)
	switch {
	case err == nil:
		return nodeCommand([]string{text}), nil
	case len(strings.Fields(text)) > 1:
		if _, err := exec.LookPath("sh"); err != nil { // Windows has none, unless Git's is on the PATH
			return nil, fmt.Errorf("a command of several words needs sh: %w", err)
		}
		return nodeCommand([]string{"sh", "-c", text, "sh"}), nil
	}
	return nil, err
}

// nodeCommand returns a command that runs argv with a node's name as its last argument and in $NODE. No shell parses that name.
func nodeCommand(argv []string) maintain.NodeCommand {
	return func(ctx context.Context, node string, output io.Writer) error {
		c := exec.CommandContext(ctx, argv[0], append(slices.Clone(argv[1:]), node)...)
		c.Env = append(os.Environ(), "NODE="+node)
		c.Stdout = output
		c.Stderr = output
		c.Cancel = func() error { return c.Process.Signal(os.Interrupt) }
		c.WaitDelay = 5 * time.Second
		// ErrWaitDelay is no failure: a background process of the command has kept the output open.
		if err := runAsChild(c); !errors.Is(err, exec.ErrWaitDelay) {
			return err
		}
		return nil
	}
}

// printForecast runs maintain --dry-run. It sets the exit code by the verdict.
func (p *plugin) printForecast(cmd *cobra.Command, conn connection, m *maintainFlags) error {
	acm, err := p.openACM(conn)
	if err != nil {
		return err
	}
	defer acm.Close()
	r := &report.Reporter{Cluster: conn.newSnapshot(), Reviews: conn, ACM: acm, Namespace: conn.namespace, Shell: p.userShell(cmd), Now: p.clock.Now()}
	readSets := sync.OnceValues(func() (map[string][]*snapshot.Set, error) {
		sets, err := r.SetsOfAllNamespaces(cmd.Context(), r.Namespace)
		byNode := map[string][]*snapshot.Set{}
		for _, set := range sets {
			for i := range set.StatefulPods {
				node := set.StatefulPods[i].Status.Node
				byNode[node] = append(byNode[node], set)
			}
		}
		return byNode, err
	})
	blockersOf := func(nodes []string) (blockers []maintain.Blocker, err error) {
		setsOn, err := readSets()
		if err != nil {
			return nil, err
		}
		var sets []*snapshot.Set
		for _, node := range nodes {
			sets = append(sets, setsOn[node]...)
		}
		found, err := r.Blockers(cmd.Context(), sets, nodes)
		for _, b := range found {
			blockers = append(blockers, maintain.Blocker(b))
		}
		return blockers, err
	}
	verdict, err := m.Forecast(cmd.Context(), maintain.DryRun{Times: m.times, OwnNamespace: conn.namespace, Blockers: blockersOf})
	switch verdict {
	case maintain.Blocks:
		p.exitCode = report.Waits.ExitCode()
	case maintain.Unknown:
		p.exitCode = exitUnknown
	}
	return err
}
