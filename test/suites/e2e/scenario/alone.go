package scenario

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/yaml"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/test/harness/localnode"
)

// Labeled is config/samples/labeled/NAME.yaml on real servers. It starts without its label, and is then given nothing else.
type Labeled struct {
	// Name of the file and of its StatefulSet.
	Name string
	// app tells how members are asked and written to. Unless it Elects, the ACM has to move a leader before that is stopped.
	app Application
	// changes make the sample's text fit this machine, before addresses replace its DNS names.
	changes func(h *here) [][2]string
	// setUp stands in for the sample's Job, where its program is not on this machine. It is tried until it succeeds.
	setUp func(ctx context.Context, members []string) error
	// restartAll is what a person does after all members were down; nil when they come back by themselves.
	restartAll func(ctx context.Context, members []string) error
	// scaledIn checks what the ACM did for a scale-in by one; nil when there is no scale-in.
	scaledIn func(*Run, context.Context) error
	// prepare creates what the pods need beside the sample; nil when they need nothing.
	prepare func(context.Context, *demo) error
	// tune changes the StatefulSet before it is applied; nil when nothing does.
	tune func(*appsv1.StatefulSet)
	// sharded: there are six pods, and a leader for each shard.
	sharded bool
}

// Application is the sample for Start.
func (l Labeled) Application() Application {
	a := l.app
	a.Name, a.Bundle, a.StatefulSet, a.start = l.Name, a.bundle(), l.Name+".yaml", l.start
	a.Manifest, a.Others, a.Policies = nil, nil, nil
	return a
}

// withChange is the sample with one more replacement in its text.
func (l Labeled) withChange(old, replacement string) Labeled {
	changes := l.changes
	l.changes = func(h *here) [][2]string { return append(changes(h), [2]string{old, replacement}) }
	return l
}

// Nodes are enough for each pod to have its own.
func (l Labeled) Nodes() []localnode.Node {
	if l.sharded {
		return SevenNodes()
	}
	return TwoInOneZone()
}

// Lives are the label, a rollout and a drain, and for some a scale-in.
func (l Labeled) Lives(r *Run) []Life {
	handovers := 1
	if l.sharded {
		handovers = 6 // a master is asked again when another pod went first
	}
	lives := []Life{
		{"the label alone lets the ACM see every member", r.labelAlone, 0},
		{"a rollout takes one member at a time", r.guardedRollout, handovers},
		{"kubectl drain empties the leader's node", r.guardedDrain, 1},
	}
	if l.scaledIn == nil {
		return lives
	}
	return append(lives, Life{"the ACM prepares a scale-in", func(ctx context.Context) error {
		if err := r.applyPolicy(ctx, removalsAllowed); err != nil {
			return err
		}
		if err := r.shrink(ctx); err != nil {
			return err
		}
		return l.scaledIn(r, ctx)
	}, 1})
}

func (r *Run) labelAlone(ctx context.Context) error {
	if r.app.bundle() == "vault" { // the ACM gets no token, so it cannot list the voters
		if err := r.applyPolicy(ctx, "checks: {own: {accept_unseen: true}}"); err != nil {
			return err
		}
	}
	return r.labelWith(ctx, policyOf(r.app))
}

func (r *Run) labelWith(ctx context.Context, policy string) error {
	label := fmt.Sprintf("label statefulset %s %s=%s", r.app.Name, v1alpha1.LabelPolicy, policy)
	if err := r.settles(ctx, label); err != nil {
		return err
	}
	visible := []string{"get", "lss", r.app.Name, `--output=jsonpath={range .status.conditions[?(@.type=="MembersVisible")]}{.type}={.status} {.message}{end}`}
	if err := r.shows(ctx, visible, "MembersVisible=True"); err != nil {
		return err
	}
	return errors.Join(r.writesOn(ctx), r.checkStops(0, ""))
}

func policyOf(a Application) string { return strings.ReplaceAll(a.bundle(), "-", "_") }

// guardedRollout errs unless each pod was stopped once. A leader that was stopped must have been the last.
func (r *Run) guardedRollout(ctx context.Context) error {
	pods, set := len(r.Pods()), " statefulset "+r.app.Name
	if err := r.settles(ctx, "rollout restart"+set, "rollout status"+set+" --timeout="+longestPart.String()); err != nil {
		return err
	}
	last := ""
	if led := r.rec.StoppedLeading(); len(led) > 0 && !r.app.AnyLeads {
		last = led[0]
	}
	return errors.Join(r.checkStops(pods, last), r.writesOn(ctx))
}

// removalsAllowed is the consent without which the ACM removes no member.
const removalsAllowed = "checks: {actions: {remove_members: true}}"

// applyPolicy creates a Policy with further fields. It hides the bundle of its name.
func (r *Run) applyPolicy(ctx context.Context, fields string) error {
	name, file := r.app.bundle(), filepath.Join(r.o.Dir, "policy.yaml")
	text := fmt.Sprintf("{apiVersion: %s, kind: Policy, metadata: {name: %s}, spec: {extends: %s, %s}}", v1alpha1.GroupVersion, name, policyOf(r.app), fields)
	if err := os.WriteFile(file, []byte("---\n"+text), 0o600); err != nil {
		return fmt.Errorf("writing the Policy: %w", err)
	}
	return errors.Join(r.kubectl(ctx, "apply -f "+file), r.kubectl(ctx, "wait --for=condition=Ready policy/"+name+" --timeout="+longestPart.String()))
}

// shrink scales in by one, and waits until that pod is gone.
func (r *Run) shrink(ctx context.Context) error {
	pods := r.Pods()
	left := len(pods) - 1
	if err := r.settles(ctx, fmt.Sprintf("scale statefulset %s --replicas=%d", r.app.Name, left)); err != nil {
		return err
	}
	if err := until(ctx, pods[left]+" to be gone", func(context.Context) error {
		if now := r.Pods(); len(now) != left {
			return fmt.Errorf("the pods are %v", now)
		}
		return nil
	}); err != nil {
		return err
	}
	return errors.Join(r.checkStops(1, pods[left]), r.writesOn(ctx))
}

// start applies the sample without its label, and waits until its members are Ready and its Job is done.
func (l Labeled) start(ctx context.Context, d *demo) error {
	documents, err := l.documents(d)
	if err != nil {
		return err
	}
	set, replicas, err := l.unlabeled(documents[0], policyOf(d.app), d.addresses.Prefix)
	if err != nil {
		return err
	}
	documents[0] = set
	isJob := func(document string) bool { return strings.Contains(document, "\nkind: Job\n") }
	if l.setUp != nil {
		documents = slices.DeleteFunc(documents, isJob)
	}
	file := filepath.Join(d.o.Dir, d.app.StatefulSet)
	if err := errors.Join(os.WriteFile(file, []byte(strings.Join(documents, separator)), 0o600), d.surround(ctx)); err != nil {
		return err
	}
	if l.prepare != nil {
		if err := l.prepare(ctx, d); err != nil {
			return err
		}
	}
	within := "--timeout=" + longestPart.String()
	commands := [][]string{
		{"apply", "-f", file},
		{"wait", "statefulset", l.Name, fmt.Sprintf("--for=jsonpath={.status.readyReplicas}=%d", replicas), within},
	}
	if slices.ContainsFunc(documents, isJob) { // its pod is no member
		commands = append(commands, []string{"wait", "job", "--all", "--for=condition=Complete", within}, []string{"delete", "job", "--all", "--cascade=foreground"})
	}
	for _, command := range commands {
		if err := d.show(ctx, command...); err != nil {
			return err
		}
	}
	return until(ctx, "the members to be set up", func(ctx context.Context) error {
		members := slices.Sorted(maps.Values(d.rec.Addresses(d.app.Port)))
		switch {
		case len(members) != int(replicas):
			return fmt.Errorf("they are %v", members)
		case l.setUp == nil:
			return nil
		}
		return l.setUp(ctx, members)
	})
}

// documents are the sample's, the StatefulSet first. There is no DNS here, and all pods share one network.
func (l Labeled) documents(d *demo) ([]string, error) {
	h := &here{root: d.o.Root, network: d.addresses.Prefix}
	var changes [][2]string
	if l.changes != nil {
		changes = l.changes(h)
	}
	text, err := changed(filepath.Join(h.root, "config", "samples", "labeled", l.Name+".yaml"), changes)
	if err := errors.Join(h.missing, err); err != nil {
		return nil, err
	}
	domain := "." + l.Name + ".default.svc"
	names := []string{"$(POD_NAME)" + domain, "$(POD_IP)", "$HOSTNAME" + domain, "$POD_IP", "-h localhost", "-h $POD_IP"}
	for i := range 6 {
		names = append(names, l.Name+"-"+strconv.Itoa(i)+domain, h.address(i))
	}
	text = regexp.MustCompile(`\b0\.0\.0\.0\b`).ReplaceAllLiteralString(text, "$(POD_IP)")
	return strings.Split(strings.NewReplacer(names...).Replace(text), separator), nil
}

// unlabeled takes the label from a StatefulSet, and gives it addresses and volumes on this machine.
func (l Labeled) unlabeled(document, policy, network string) (text string, replicas int32, err error) {
	set := &appsv1.StatefulSet{}
	if err := yaml.UnmarshalStrict([]byte(document), set); err != nil {
		return "", 0, fmt.Errorf("reading the StatefulSet: %w", err)
	}
	if is := set.Labels[v1alpha1.LabelPolicy]; is != policy {
		return "", 0, fmt.Errorf("the sample has the policy %q, want %q", is, policy)
	}
	delete(set.Labels, v1alpha1.LabelPolicy)
	set.Spec.Template.Annotations = map[string]string{"localnode.assent.dev/subnet": network + ".0.0/16"}
	class := "local-dirs"
	set.Spec.VolumeClaimTemplates[0].Spec.StorageClassName = &class
	address := corev1.EnvVar{Name: "POD_IP", ValueFrom: &corev1.EnvVarSource{FieldRef: &corev1.ObjectFieldSelector{FieldPath: "status.podIP"}}}
	for _, containers := range [][]corev1.Container{set.Spec.Template.Spec.InitContainers, set.Spec.Template.Spec.Containers} {
		for i := range containers {
			c := &containers[i]
			c.Env = slices.Insert(slices.DeleteFunc(c.Env, func(e corev1.EnvVar) bool { return e.Name == address.Name }), 0, address)
			if c.ReadinessProbe != nil {
				c.ReadinessProbe.PeriodSeconds = 2
			}
		}
	}
	if l.tune != nil {
		l.tune(set)
	}
	raw, err := yaml.Marshal(set)
	return string(raw), *set.Spec.Replicas, err
}
