package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"k8s.io/apimachinery/pkg/util/wait"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/yaml"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/acm/inspect"
	"assent.dev/assent/operator/internal/plugin/change"
	"assent.dev/assent/operator/internal/plugin/look"
	"assent.dev/assent/operator/internal/plugin/report"
	"assent.dev/assent/operator/internal/plugin/scan"
	"assent.dev/assent/operator/internal/plugin/screen"
)

// trialPoll is the pause between two checks of whether the operator has followed.
const trialPoll = time.Second / 2

// trial is one run of guard for all applications of a namespace or of the cluster.
type trial struct {
	*guarding
	cmd       *cobra.Command
	editor    change.Editor
	acmClient *inspect.Client
	// said is for sentences. With --print, the standard output is kept for YAML.
	said io.Writer
	// failures counts the applications for which a write has failed.
	failures int
}

// changedSets are the sets of a Policy that the command has written.
type changedSets struct {
	namespace string
	names     []string
}

func (g *guarding) runTrial(cmd *cobra.Command) (err error) {
	t := &trial{guarding: g, cmd: cmd, said: screen.Cleaned(g.out)}
	t.editor, _ = g.editor(cmd, g.conn, g.dryRun)
	if t.acmClient, err = g.openACM(g.conn); err != nil {
		return err
	}
	defer t.acmClient.Close()
	if g.print {
		t.said = g.err
	}
	if g.dryRun {
		t.say("Dry run, nothing is changed. Otherwise:")
	}
	switch {
	case g.observe:
		err = t.start(cmd.Context())
	case g.off:
		err = t.end(cmd.Context())
	default:
		err = t.enforce(cmd.Context())
	}
	if err == nil && t.failures > 0 {
		return fmt.Errorf("%d of the applications above failed; correct that, and run the same command again", t.failures)
	}
	return err
}

func (t *trial) say(format string, args ...any) { fmt.Fprintf(t.said, format+"\n", args...) }

// tell prints what has happened to an application. A failure does not stop the command.
func (t *trial) tell(namespace, name, happened string, err error) {
	if err != nil {
		t.failures++
		happened = "failed: " + err.Error()
	}
	t.say("%s/%s %s", namespace, name, happened)
}

// commandLine is a command of the plugin for the same applications. all is its flag for one namespace, if it needs one.
func (t *trial) commandLine(name string, all []string, flags ...string) string {
	namespace := t.conn.namespace
	if t.everywhere {
		namespace, all = "", []string{"-A"}
	}
	shell := t.shell(t.cmd)
	return shell.Kubectl(namespace, slices.Concat([]string{"assent", name}, all, flags, shell.ACMFlags)...)
}

func (t *trial) guardCommand(flags ...string) string {
	return t.commandLine("guard", []string{"--all"}, flags...)
}

func (t *trial) read(ctx context.Context) (*report.Trial, error) {
	r := &report.Reporter{Cluster: &look.Cluster{Client: t.conn}, ACM: t.acmClient, Namespace: t.conn.namespace, Shell: t.shell(t.cmd), Now: t.clock.Now()}
	if t.everywhere {
		r.Namespace = ""
	}
	return r.Trial(ctx)
}

// scanApplications returns what a scan reads, and the applications that it finds.
func (t *trial) scanApplications(ctx context.Context) (scan.Input, []scan.Application, error) {
	systems, err := scan.Shipped()
	if err != nil {
		return scan.Input{}, nil, err
	}
	in, err := scan.Read(ctx, t.conn, t.conn.namespace, t.everywhere)
	if err != nil {
		return scan.Input{}, nil, err
	}
	return in, scan.Make(in, systems, t.shell(t.cmd), scan.Wish{}).Applications, nil
}

func (t *trial) start(ctx context.Context) error {
	in, applications, err := t.scanApplications(ctx)
	if err != nil {
		return err
	}
	if in.NotInstalled && !t.print {
		return errors.New("this cluster has no LiStatefulSet CRD; install Assent (docs/install.md), or add --print")
	}
	plan := change.PlanTrial(in, applications)
	var manifests []*v1alpha1.Policy
	for _, entry := range plan.Entries {
		switch {
		case ctx.Err() != nil:
			return ctx.Err()
		case entry.Create == nil:
			t.tell(entry.Namespace, entry.Name, entry.Why, nil)
		case t.print:
			manifests = append(manifests, entry.Create)
		default:
			happened, err := t.editor.StartTrial(ctx, entry.Create)
			t.tell(entry.Namespace, entry.Name, happened, err)
		}
	}
	t.say("Replicated applications: %d. Single pods, which are left alone: %d.", len(plan.Entries), plan.SinglePods)
	t.sayLacks(in.Lacks)
	if t.print {
		for _, n := range in.Namespaces {
			manifests = append(manifests, change.TrialManifests(n.Policies)...)
		}
		return t.printPolicies(manifests)
	}
	if !t.dryRun && len(plan.Entries) > 0 {
		t.sayWhatFollows(ctx)
	}
	return nil
}

func (t *trial) sayLacks(lacks []string) {
	for _, lack := range lacks {
		t.say("Could not get %s", lack)
	}
}

// sayWhatFollows waits until the ACM has tried to see the members, so that the next command finds an answer.
func (t *trial) sayWhatFollows(ctx context.Context) {
	var last *report.Trial
	t.await(ctx, "the ACM has not answered about all applications", func(ctx context.Context) (bool, error) {
		read, err := t.read(ctx)
		if err != nil {
			return false, err
		}
		last = read
		return last.Count(report.MembersUnknown) == 0, nil
	})
	holds := "The trial holds nothing"
	if last != nil {
		t.say("%s", screen.TrialSight(last))
		if slices.ContainsFunc(last.Policies, func(p v1alpha1.Policy) bool { return p.Status.Floor != "" }) {
			holds = "The ACM has a floor, so that floor, the cap and an outage of Assent hold steps. The trial holds nothing else"
		}
	}
	t.say("%s, and no pod restarts.\n  To see what would be held: %s\n  To enforce the trial: %s\n  To end it: %s",
		holds, t.commandLine("status", nil, "--trial"), t.guardCommand(), t.guardCommand("--off"))
}

func (t *trial) enforce(ctx context.Context) error {
	read, err := t.read(ctx)
	if err != nil {
		return err
	}
	if t.print && len(change.TrialManifests(read.Policies)) == 0 {
		return fmt.Errorf("the cluster has no Policy of a trial here, so nothing is printed; apply the output of: %s", t.guardCommand("--observe", "--print"))
	}
	finalHolds, err := t.readFinalHolds(ctx)
	if err != nil {
		return err
	}
	var changed []changedSets
	observed := 0
	for i := range read.Policies {
		p := &read.Policies[i]
		if p.Spec.Mode != v1alpha1.PolicyObserve {
			continue
		}
		observed++
		name, sets := applicationsOf(read, p)
		hold := finalHolds[client.ObjectKeyFromObject(p)]
		why := change.WhyNotEnforced(read, p, hold)
		if why == "" && hold != nil && change.InTrial(p) {
			t.say("Warning: %s/%s: %s", p.Namespace, name, hold.Text)
		}
		switch {
		case ctx.Err() != nil:
			return ctx.Err()
		case !change.InTrial(p):
			t.tell(p.Namespace, name, "is left alone: its team has chosen mode Observe. To enforce it: "+t.editor.EnforceCommand(p), nil)
		case why != "":
			t.tell(p.Namespace, name, "stays in the trial: "+why, nil)
		case t.print:
			change.Enforce(p)
		default:
			err := t.editor.EnforceTrial(ctx, p)
			t.tell(p.Namespace, name, "is enforced by Policy "+p.Name, err)
			if err == nil {
				changed = append(changed, changedSets{p.Namespace, sets})
			}
		}
	}
	t.sayLacks(read.Lacks)
	if t.print {
		return t.printPolicies(change.TrialManifests(read.Policies))
	}
	if observed == 0 {
		t.say("No trial runs here, so nothing is changed. To start one: %s", t.guardCommand("--observe"))
		return nil
	}
	t.awaitSets(ctx, "the operator does not hold all pods", changed, t.editor.IsEnforced)
	t.say("Enforced: %d. Still observed: %d. No pod restarts.\n  To see whether a drain would wait: %s", len(changed), observed-len(changed), t.commandLine("status", nil))
	if len(changed) < observed {
		t.say("  To enforce an application that stays in the trial, name its sets: kubectl assent guard NAME -n NAMESPACE")
	}
	return nil
}

// readFinalHolds returns, by their Policy, the applications that may never be able to spare a member.
func (t *trial) readFinalHolds(ctx context.Context) (map[client.ObjectKey]*scan.FinalHold, error) {
	_, applications, err := t.scanApplications(ctx)
	if err != nil {
		return nil, err
	}
	holds := map[client.ObjectKey]*scan.FinalHold{}
	for _, a := range applications {
		if a.FinalHold != nil {
			holds[client.ObjectKey{Namespace: a.Namespace, Name: a.Plan.Policy}] = a.FinalHold
		}
	}
	return holds, nil
}

func (t *trial) end(ctx context.Context) error {
	read, err := t.read(ctx)
	if err != nil {
		return err
	}
	var changed []changedSets
	for i := range read.Policies {
		p := &read.Policies[i]
		if p.Labels[v1alpha1.LabelTrial] == "" {
			continue
		}
		if ctx.Err() != nil {
			return ctx.Err()
		}
		name, sets := applicationsOf(read, p)
		whyItStays, err := "it has been enforced", error(nil)
		if change.InTrial(p) {
			whyItStays, err = t.editor.EndTrial(ctx, p)
		}
		if whyItStays != "" {
			deletion := t.shell(t.cmd).Kubectl(p.Namespace, "delete", "policies.assent.dev", p.Name)
			t.say("Policy %s/%s stays, since %s. To delete it: %s", p.Namespace, p.Name, whyItStays, deletion)
			continue
		}
		t.tell(p.Namespace, name, "has left the trial: Policy "+p.Name+" is deleted", err)
		if err == nil {
			changed = append(changed, changedSets{p.Namespace, sets})
		}
	}
	t.sayLacks(read.Lacks)
	t.awaitSets(ctx, "the operator has not removed its labels from all pods and PVCs", changed, t.editor.IsReleased)
	t.say("Policies deleted: %d. No pod restarts.", len(changed))
	return nil
}

// applicationsOf names the applications of a Policy in mode Observe, and returns their sets.
func applicationsOf(read *report.Trial, p *v1alpha1.Policy) (name string, sets []string) {
	var names []string
	for i := range read.Applications {
		a := &read.Applications[i]
		if a.Namespace == p.Namespace && a.Policy == p.Name {
			names = append(names, a.Name)
			sets = append(sets, a.Sets...)
		}
	}
	return strings.Join(names, ", "), sets
}

// awaitSets waits until the operator has followed the edit for all the sets.
func (t *trial) awaitSets(ctx context.Context, notYet string, pending []changedSets, followed func(context.Context, string, []string) (bool, error)) {
	t.await(ctx, notYet, func(ctx context.Context) (bool, error) {
		for len(pending) > 0 {
			done, err := followed(ctx, pending[0].namespace, pending[0].names)
			if !done {
				return false, err
			}
			pending = pending[1:]
		}
		return true, nil
	})
}

// await polls for as long as --wait allows. It does not fail: the edits are made whatever it learns.
func (g *guarding) await(ctx context.Context, notYet string, done wait.ConditionWithContextFunc) {
	if g.dryRun || g.wait == 0 {
		return
	}
	err := wait.PollUntilContextTimeout(ctx, trialPoll, g.wait, true, done)
	switch {
	case wait.Interrupted(err):
		fmt.Fprintf(g.err, "Warning: after %s, %s yet\n", g.wait, notYet)
	case err != nil:
		fmt.Fprintf(g.err, "Warning: cannot check the result: %v\n", err)
	}
}

func (t *trial) printPolicies(policies []*v1alpha1.Policy) error {
	slices.SortFunc(policies, func(a, b *v1alpha1.Policy) int {
		return cmp.Or(strings.Compare(a.Namespace, b.Namespace), strings.Compare(a.Name, b.Name))
	})
	documents := make([]string, len(policies))
	for i, p := range policies {
		text, err := yaml.Marshal(p)
		if err != nil {
			return err
		}
		documents[i] = string(text)
	}
	_, err := io.WriteString(t.out, strings.Join(documents, "---\n"))
	return err
}
