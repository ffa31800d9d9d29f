package takeover

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/util/wait"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"assent.dev/assent/operator/internal/kube"
	"assent.dev/assent/operator/internal/plan/guard"
)

const pollInterval = 250 * time.Millisecond

// Options of a move in either direction.
type Options struct {
	// Client must not read from a cache.
	Client          client.Client
	Namespace, Name string
	// DryRun checks and prints, and changes nothing.
	DryRun bool
	// Out gets the YAML for Git, Log what is said to the person.
	Out, Log io.Writer
}

// TakeOver turns a StatefulSet into a LiStatefulSet. An empty policy is the one of the StatefulSet's label.
func TakeOver(ctx context.Context, o Options, policy string) error {
	return run(ctx, o, takeOver{policy: policy})
}

// GiveBack turns a LiStatefulSet into a guarded StatefulSet.
func GiveBack(ctx context.Context, o Options) error { return run(ctx, o, giveBack{}) }

// direction is what differs between the two moves. No method talks to the cluster.
type direction interface {
	command() string
	// kinds names the old and the new owner.
	kinds() (from, to string)
	// owners are the old and the new owner; nil for one that does not exist.
	owners(*view) (from, to client.Object)
	// convert makes the journal from the old owner.
	convert(*view, *report) (*journal, error)
	// retire deletes the old owner and leaves its pods.
	retire(*view) write
	// handOver is the next step after that; the zero step at the end.
	handOver(*view) (step, error)
}

// step is writes that need no new look between them, or what is waited for.
type step struct {
	writes   []write
	waitsFor string
}

// move is one run of a command.
type move struct {
	Options
	direction
	// begun: the cluster may have a journal.
	begun    bool
	waitsFor string
	said     map[string]bool
}

func run(ctx context.Context, o Options, d direction) error {
	o.Client = client.WithFieldOwner(o.Client, fieldOwner)
	m := &move{Options: o, direction: d, said: map[string]bool{}}
	if err := m.checkRights(ctx); err != nil {
		return err
	}
	err := wait.PollUntilContextCancel(ctx, pollInterval, true, m.advance)
	if err != nil && ctx.Err() != nil && m.waitsFor != "" {
		err = fmt.Errorf("stopped waiting for %s: %w", m.waitsFor, err)
	}
	if err != nil && m.begun {
		return fmt.Errorf("%w\nThe move is not finished. The pods run on, but a lost one may not come back until you run the command again", err)
	}
	return err
}

// advance looks at the cluster and does one step. It returns true after the last.
func (m *move) advance(ctx context.Context) (bool, error) {
	v, err := look(ctx, m.Client, m.Namespace, m.Name)
	if err != nil {
		return false, err
	}
	from, to := m.owners(v)
	fromKind, toKind := m.kinds()
	j := v.journal
	switch {
	case j == nil && guard.IsGroup(v.standIn):
		return false, fmt.Errorf("%s is pods that Policy %s selects, and %s creates them; %s moves only a %s, so leave them as they are",
			m.Name, v.standIn.Spec.Policy, guard.Maker(v.standIn), m.command(), fromKind)
	case j != nil && j.Command != m.command():
		return false, fmt.Errorf("a %s of %s is not finished; run kubectl assent %[1]s %[2]s first", j.Command, m.Name)
	case j != nil && from != nil && from.GetUID() != j.From:
		return false, fmt.Errorf("%s %s was recreated during the %s; stop whatever creates it, delete it (a StatefulSet with --cascade=orphan) "+
			"and run this again", fromKind, m.Name, j.Command)
	case from != nil && (j == nil || from.GetDeletionTimestamp() == nil):
		return m.begin(ctx, v)
	case j != nil:
		return m.resume(ctx, v)
	case to != nil:
		// The last run may have been killed before it printed.
		return true, errors.Join(m.say(m.Name+" is a "+toKind+" already."), printManifests(m.Out, v, to))
	}
	return false, fmt.Errorf("namespace %s has no %s %s; check the name, -n and --context", m.Namespace, fromKind, m.Name)
}

// begin converts the old owner as it is now, and retires it once the journal says the same.
func (m *move) begin(ctx context.Context, v *view) (bool, error) {
	r := &report{}
	j, err := m.convert(v, r)
	if err != nil {
		return false, err
	}
	if err := m.try(ctx, v, j.target(), r); err != nil {
		return false, err
	}
	if j.Set != nil && len(r.refusals) == 0 {
		if m.waitsFor = m.askOperator(ctx, j.Set, r); m.waitsFor != "" {
			return false, m.say("Waiting for " + m.waitsFor + ".")
		}
	}
	if len(r.refusals) > 0 {
		m.begun = false
		refusal := fmt.Errorf("%s of %s is refused, and nothing is changed:\n  - %s", m.command(), m.Name, strings.Join(r.refusals, "\n  - "))
		return false, errors.Join(refusal, m.callOff(ctx, v))
	}
	if err := m.say(r.notes...); err != nil {
		return false, err
	}
	if m.DryRun {
		return true, errors.Join(m.say("Dry run: nothing is changed."), printManifests(m.Out, v, j.target()))
	}
	writes, err := j.store(v)
	if err != nil {
		return false, err
	}
	m.begun = true
	return false, m.write(ctx, append(writes, m.retire(v)))
}

// callOff removes what an earlier run wrote before the old owner was retired.
func (m *move) callOff(ctx context.Context, v *view) error {
	if v.journal == nil || m.DryRun {
		return nil
	}
	return m.write(ctx, append(withoutFinalizer(v.set), remove(v.stored)))
}

// try asks the API server whether it takes the new owner. The name is another one: the real one is not free yet.
func (m *move) try(ctx context.Context, v *view, target client.Object, r *report) error {
	o := target.DeepCopyObject().(client.Object)
	o.SetName("")
	o.SetGenerateName("dry-run-")
	err := kube.Create(ctx, m.Client, o, v.unknownOf(o), client.DryRunAll, client.FieldValidation("Strict"))
	if apierrors.IsInvalid(err) || apierrors.IsForbidden(err) || apierrors.IsBadRequest(err) {
		r.refuse("the API server would not take the %s; correct what it names: %v", kindOf(o), err)
		return nil
	}
	return err
}

// resume does the next step after the old owner was retired. The YAML comes last: applied earlier, it would restart pods.
func (m *move) resume(ctx context.Context, v *view) (bool, error) {
	target := v.journal.target()
	if m.DryRun {
		return true, errors.Join(m.say("The move has begun. Finish it without --dry-run before you apply this YAML."), printManifests(m.Out, v, target))
	}
	m.begun = true
	s, err := m.handOver(v)
	if err != nil {
		return false, err
	}
	if m.waitsFor = s.waitsFor; s.waitsFor != "" {
		return false, m.say("Waiting for " + s.waitsFor + ".")
	}
	if len(s.writes) == 0 {
		s.writes = retargetAutoscalers(v, target)
	}
	if len(s.writes) > 0 {
		return false, m.write(ctx, s.writes)
	}
	if err := remove(v.stored).do(ctx, m.Client); client.IgnoreNotFound(err) != nil {
		return false, fmt.Errorf("deleting ConfigMap %s: %w", v.stored.Name, err)
	}
	m.begun = false
	return true, errors.Join(m.say(fmt.Sprintf("%s %s has all pods.", kindOf(target), m.Name)), printManifests(m.Out, v, target))
}

// write stops without an error where somebody else wrote first: the next look shows what is left to do.
func (m *move) write(ctx context.Context, writes []write) error {
	for _, w := range writes {
		switch err := w.do(ctx, m.Client); {
		case apierrors.IsConflict(err), apierrors.IsAlreadyExists(err), apierrors.IsNotFound(err):
			m.waitsFor = fmt.Sprintf("a chance to %s (%v)", w.what, err)
			return nil
		case err != nil:
			return fmt.Errorf("could not %s: %w", w.what, err)
		}
	}
	return nil
}

// say prints each line once a run.
func (m *move) say(lines ...string) error {
	for _, line := range lines {
		if m.said[line] {
			continue
		}
		m.said[line] = true
		if _, err := fmt.Fprintln(m.Log, line); err != nil {
			return err
		}
	}
	return nil
}
