package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"k8s.io/apimachinery/pkg/util/validation"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/plugin/change"
	"assent.dev/assent/operator/internal/plugin/report"
	"assent.dev/assent/operator/internal/plugin/scan"
	"assent.dev/assent/operator/internal/plugin/screen"
	"assent.dev/assent/operator/internal/plugin/snapshot"
)

// guarding is one run of guard.
type guarding struct {
	*plugin
	policy, application string
	off, print, dryRun  bool
	observe             bool
	all, everywhere     bool
	wait                time.Duration
	conn                connection
}

func (p *plugin) guard() *cobra.Command {
	g := &guarding{plugin: p}
	cmd := &cobra.Command{
		Use: "guard (NAME... | --all | -A)", Short: "Let a policy decide about the pods of a StatefulSet or of another owner, without a restart",
		Long: "Let a policy decide about the pods of a StatefulSet or of another owner, without a restart.\n" +
			"Without --policy it does what scan says, also for the sets that belong to the named ones.\n" +
			"With -A or --all, --observe starts a trial for every replicated application, and --off ends it. " +
			"With neither of the two, it enforces the applications of the trial whose members the ACM sees.",
		Example: "  kubectl assent guard db\n  kubectl assent guard db --print\n  kubectl assent guard db --observe\n  kubectl assent guard db --policy etcd\n  kubectl assent guard db --off\n" +
			"  kubectl assent guard -A --observe\n  kubectl assent guard -A\n  kubectl assent guard -A --off",
		Args: g.check, RunE: g.run,
		ValidArgsFunction: func(cmd *cobra.Command, _ []string, typed string) ([]string, cobra.ShellCompDirective) {
			return p.names("", statefulSets)(cmd, nil, typed)
		},
	}
	f := cmd.Flags()
	f.StringVar(&g.policy, "policy", "", "policy that decides, such as default, which looks at pods only (without it: the one that scan names)")
	f.StringVar(&g.application, "application", "", "name shared by sets that have one policy and one cap (default: as scan says; with --policy the set's)")
	f.BoolVar(&g.observe, "observe", false, "start a trial: a new Policy in mode Observe holds nothing, and records what it would hold")
	f.BoolVar(&g.all, "all", false, "start, enforce or end a trial for all replicated applications of the namespace")
	f.BoolVarP(&g.everywhere, "all-namespaces", "A", false, "the same as --all, for all namespaces")
	f.BoolVar(&g.off, "off", false, "end the guard; with -A or --all, end the trial")
	f.BoolVar(&g.print, "print", false, "print Policies as YAML, or with --policy the labels, and change nothing")
	f.BoolVar(&g.dryRun, "dry-run", false, dryRunUsage)
	f.DurationVar(&g.wait, "wait", 20*time.Second, "how long to wait for the first facts; 0: leave them out")
	p.acmFlags(cmd)
	complete(cmd, "policy", p.policies)
	return cmd
}

func (g *guarding) check(cmd *cobra.Command, names []string) error {
	many := g.all || g.everywhere
	badName := slices.ContainsFunc(names, func(name string) bool { return len(validation.IsDNS1123Label(name)) > 0 })
	switch {
	case many && len(names) > 0:
		return fmt.Errorf("-A and --all are for all applications; leave them out, or the names %.80q", names)
	case many && (cmd.Flags().Changed("policy") || g.application != ""):
		return errors.New("with -A and --all, each application gets what scan says; leave --policy and --application out, or name the sets")
	case !many && (len(names) == 0 || badName):
		return fmt.Errorf("want the names of sets, without their kind, as in: %s db; or --all or -A for a trial of many; got %.80q", cmd.CommandPath(), names)
	case g.off && (g.policy != "" || g.application != "" || g.print || g.observe):
		return errors.New("give either --policy, as in --policy default, or --off alone")
	case g.wait < 0:
		return fmt.Errorf("--wait: %s is negative; write a duration such as 20s, or 0", g.wait)
	case cmd.Flags().Changed("policy"): // an empty variable in a script must not leave the choice to scan
		return errors.Join(change.CheckPolicy(g.policy), change.CheckApplication(g.application))
	}
	return change.CheckApplication(g.application)
}

func (g *guarding) run(cmd *cobra.Command, names []string) (err error) {
	if g.conn, err = g.connect(); err != nil {
		return err
	}
	if g.all || g.everywhere {
		return g.runTrial(cmd)
	}
	ctx := cmd.Context()
	e, before := g.editor(cmd, g.conn, g.dryRun)
	if g.off {
		return g.unguard(ctx, e, before, names)
	}
	applications, systems, err := g.chosen(cmd, names)
	if err != nil {
		return err
	}
	if g.print {
		return g.printAll(ctx, applications)
	}
	for i := range applications {
		a := &applications[i]
		said, err := g.guardOne(ctx, e, a)
		if err != nil {
			return err
		}
		if trial := a.Trial(g.shell(cmd).Kubectl); trial != "" {
			said += "\n" + trial
		}
		if a.System == "" && g.policy == "" && !a.Plan.Done {
			said += "\nNo system is recognized, so the policy looks at pods only. --policy names another"
		}
		if _, err := fmt.Fprint(screen.Cleaned(g.out), before, said, "\n", screen.Access(a, screen.Style{})); err != nil {
			return err
		}
	}
	if g.dryRun || g.wait == 0 {
		return nil
	}
	return g.firstFacts(cmd, applications, systems)
}

// guardOne carries out the application's plan, or enforces its trial.
func (g *guarding) guardOne(ctx context.Context, e change.Editor, a *scan.Application) (string, error) {
	if !a.Plan.Done || g.observe {
		return e.GuardScanned(ctx, a)
	}
	said, switched, err := e.EnforceNamed(ctx, client.ObjectKey{Namespace: a.Namespace, Name: a.Plan.Policy})
	switch {
	case err != nil:
		return "", err
	case said == "":
		return e.GuardScanned(ctx, a)
	case switched:
		sets := a.Names()
		if a.Plan.Group != "" {
			sets = []string{a.Plan.Group}
		}
		g.await(ctx, "the operator does not hold the pods", func(ctx context.Context) (bool, error) { return e.IsEnforced(ctx, a.Namespace, sets) })
	}
	return said, nil
}

func (g *guarding) unguard(ctx context.Context, e change.Editor, before string, names []string) error {
	for _, name := range names {
		said, err := e.Unguard(ctx, client.ObjectKey{Namespace: g.conn.namespace, Name: name})
		if err == nil {
			_, err = fmt.Fprintln(screen.Cleaned(g.out), before+said)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// chosen are the applications of the named sets. With --policy they are those sets alone.
func (g *guarding) chosen(cmd *cobra.Command, names []string) ([]scan.Application, scan.Systems, error) {
	wish := scan.Wish{Sets: names, Policy: g.policy, Application: g.application, Observe: g.observe}
	made, systems, err := g.scanned(cmd, filenames{}, false, wish)
	if err != nil {
		return nil, nil, err
	}
	for _, name := range names {
		if !slices.ContainsFunc(made.Applications, func(a scan.Application) bool { return slices.Contains(a.Names(), name) }) {
			return nil, nil, fmt.Errorf("namespace %s has no StatefulSet %s, and no other pods with PVCs under that name; see: %s",
				g.conn.namespace, name, g.shell(cmd).Kubectl(g.conn.namespace, "assent", "scan"))
		}
	}
	if made.NotInstalled && !g.print {
		return nil, nil, errors.New("this cluster has no LiStatefulSet CRD, so a label would have no effect; install Assent (docs/install.md), or add --print")
	}
	for i := range made.Applications {
		switch a, first := &made.Applications[i], &made.Applications[0]; {
		case a.Plan.Problem != "":
			return nil, nil, errors.New(strings.TrimSuffix(a.Name+": "+a.Plan.Problem+": "+a.Plan.Instead, ": "))
		case g.application != "" && a.Plan.Policy != first.Plan.Policy:
			return nil, nil, fmt.Errorf("--application: %s would get policy %s, and %s policy %s; an application has one, so name it with --policy",
				first.Sets[0].Name, first.Plan.Policy, a.Sets[0].Name, a.Plan.Policy)
		}
	}
	return made.Applications, systems, nil
}

// printAll keeps the standard output for YAML.
func (g *guarding) printAll(ctx context.Context, applications []scan.Application) error {
	if g.policy == "" {
		policies, err := snapshot.Policies(ctx, g.conn, g.conn.namespace)
		if err != nil {
			return err
		}
		change.SelectInsteadOfLabel(applications, policies)
	}
	var all []string
	for i := range applications {
		a := &applications[i]
		documents, err := a.Manifests()
		if err != nil {
			return err
		}
		if len(documents) == 0 {
			fmt.Fprintf(g.err, "%s has policy %s already, so there is nothing to print\n", a.Name, a.Plan.Policy)
		}
		if p := a.Plan.Create; p != nil && !p.Spec.Holds.Has(v1alpha1.HeldRollouts) {
			fmt.Fprintln(screen.Cleaned(g.err), a.OnlyDrains())
		}
		if a.Plan.Label && !a.Plan.Done {
			fmt.Fprintln(g.err, "This is a patch. A chart's value for labels may change the pod template too, which restarts the pods")
		}
		all = append(all, documents...)
		fmt.Fprint(g.err, screen.Access(a, screen.Style{}))
	}
	_, err := io.WriteString(g.out, strings.Join(all, "---\n"))
	return err
}

func (g *guarding) firstFacts(cmd *cobra.Command, applications []scan.Application, systems scan.Systems) error {
	acm, err := g.openACM(g.conn)
	if err != nil {
		return err
	}
	defer acm.Close()
	for i := range applications {
		a := &applications[i]
		r := &report.Reporter{Cluster: &snapshot.Cluster{Client: g.conn}, ACM: acm, Namespace: a.Namespace, Shell: g.shell(cmd), Now: g.clock.Now()}
		asks := systems.Named(a.Plan.Policy) != nil || a.Plan.Create != nil && a.System != ""
		begun := report.Begun{Sets: a.Names(), Policy: a.Plan.Policy, AsksMembers: asks}
		if a.Plan.Group != "" {
			ready := slices.DeleteFunc(slices.Clone(a.Pods), func(p scan.Pod) bool { return !p.Ready })
			begun.Sets, begun.ReadyPods = []string{a.Plan.Group}, int32(len(ready))
		}
		text := screen.FirstFacts(r.FirstFacts(cmd.Context(), begun, g.wait), screen.Style{})
		if len(applications) > 1 {
			text = a.Name + ":\n" + text
		}
		if _, err := io.WriteString(g.out, text); err != nil {
			return err
		}
	}
	return nil
}
