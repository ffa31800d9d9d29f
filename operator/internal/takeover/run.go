package takeover

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/util/wait"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"assent.dev/assent/operator/internal/kube"
	"assent.dev/assent/operator/internal/model/workload"
)

const (
	pollInterval = 250 * time.Millisecond
	// withdrawTimeout limits the writes after a run has failed or was interrupted.
	withdrawTimeout = 10 * time.Second
)

// Options of a move in either direction.
type Options struct {
	// Client must not read from a cache.
	Client          client.Client
	Namespace, Name string
	// DryRun checks and prints, and changes nothing.
	DryRun bool
	// Out gets the YAML for Git, and Log the messages for the user.
	Out, Log io.Writer
}

// TakeOver turns a StatefulSet into a LiStatefulSet. An empty policy is the one of the StatefulSet's label.
func TakeOver(ctx context.Context, o Options, policy string) error {
	return runMove(ctx, o, takeOver{policy: policy})
}

// GiveBack turns a LiStatefulSet into a guarded StatefulSet.
func GiveBack(ctx context.Context, o Options) error { return runMove(ctx, o, giveBack{}) }

// direction is what differs between the two moves. No method talks to the cluster.
type direction interface {
	commandName() string
	// ownerKinds returns the kinds of the old and the new owner.
	ownerKinds() (from, to string)
	// oldAndNewOwner returns the two owners; nil for one that does not exist.
	oldAndNewOwner(*view) (from, to client.Object)
	// toJournal converts the old owner, and adds refusals and notes to the report.
	toJournal(*view, *report) (*journal, error)
	// deleteOldOwner returns the next write towards deleting the old owner without its pods.
	deleteOldOwner(*view) write
	// handOver returns the next step after that deletion, and the zero step at the end.
	handOver(*view) (step, error)
}

// step has writes that need no new read between them, or a description of what the move waits for, or both.
type step struct {
	writes   []write
	waitsFor string
}

func (s step) isZero() bool { return len(s.writes) == 0 && s.waitsFor == "" }

// move is one run of a command.
type move struct {
	Options
	direction
	// begun is true while the cluster may have a journal. An error then tells the user to run the command again.
	begun bool
	// restarts is true once this run has worked on a restart. The user then has the rights for each rename.
	restarts bool
	waitsFor string
	printed  map[string]bool
}

func runMove(ctx context.Context, o Options, d direction) error {
	o.Client = client.WithFieldOwner(o.Client, fieldOwner)
	m := &move{Options: o, direction: d, printed: map[string]bool{}}
	if err := m.checkRights(ctx, rights); err != nil {
		return err
	}
	err := wait.PollUntilContextCancel(ctx, pollInterval, true, m.runNextStep)
	if err != nil && ctx.Err() != nil && m.waitsFor != "" {
		err = fmt.Errorf("stopped waiting for %s: %w", m.waitsFor, ctx.Err())
	}
	if err != nil && m.restarts {
		err = errors.Join(err, m.withdrawRename(ctx))
	}
	if err != nil && m.begun {
		return fmt.Errorf("%w\nThe move is not finished. Drains may wait, and a stopped pod may not come back until you run the command again", err)
	}
	return err
}

// runNextStep reads the cluster and does one step. It returns true after the last.
func (m *move) runNextStep(ctx context.Context) (bool, error) {
	v, err := readView(ctx, m.Client, m.Namespace, m.Name)
	if err != nil {
		return false, err
	}
	if s := continueRestart(v); !s.isZero() && m.commandName() == commandGiveBack && !m.DryRun {
		return false, m.runRestartStep(ctx, v, s)
	}
	from, to := m.oldAndNewOwner(v)
	fromKind, toKind := m.ownerKinds()
	j := v.journal
	switch {
	case j == nil && workload.IsGroup(v.standIn):
		return false, fmt.Errorf("%s is a group of pods that Policy %s selects, and %s creates them; %s moves only a %s, so leave them as they are",
			m.Name, v.standIn.Spec.Policy, workload.PodCreator(v.standIn), m.commandName(), fromKind)
	case j != nil && j.Command != m.commandName():
		return false, fmt.Errorf("a %s of %s is not finished; run kubectl assent %[1]s %[2]s first", j.Command, m.Name)
	case j != nil && from != nil && from.GetUID() != j.From:
		return false, fmt.Errorf("%s %s was recreated during the %s; stop whatever creates it, delete it (a StatefulSet with --cascade=orphan) "+
			"and run this again", fromKind, m.Name, j.Command)
	case from != nil && (j == nil || from.GetDeletionTimestamp() == nil):
		return m.beginMove(ctx, v)
	case j != nil:
		return m.resumeMove(ctx, v)
	case to != nil:
		// The last run may have been killed before it printed.
		return true, errors.Join(m.printOnce(m.Name+" is a "+toKind+" already."), printManifests(m.Out, v, to))
	}
	return false, fmt.Errorf("namespace %s has no %s %s; check the name, -n and --context", m.Namespace, fromKind, m.Name)
}

// beginMove converts and checks the old owner as it is now, stores the journal, and deletes the old owner.
func (m *move) beginMove(ctx context.Context, v *view) (bool, error) {
	r := &report{}
	j, err := m.toJournal(v, r)
	if err != nil {
		return false, err
	}
	if err := m.dryRunNewOwner(ctx, v, j.newOwner(), r); err != nil {
		return false, err
	}
	if j.Set != nil && len(r.refusals) == 0 {
		m.waitsFor = m.checkOperatorAndPolicy(ctx, j.Set, r)
		if m.waitsFor != "" {
			return false, m.printOnce("Waiting for " + m.waitsFor + ".")
		}
	}
	// give-back waits for changes under way: it causes such changes itself, and may have been interrupted since.
	waits := m.commandName() == commandGiveBack && len(r.transient) > 0
	if waits {
		r.refusals = r.lastingRefusals()
		r.addNote("The changes under way end first, with their own restarts (see kubectl assent why %s).", m.Name)
	}
	if len(r.refusals) > 0 {
		m.begun = false
		refusal := fmt.Errorf("%s of %s is refused, and nothing is changed:\n  - %s", m.commandName(), m.Name, strings.Join(r.refusals, "\n  - "))
		if r.consent != "" {
			refusal = fmt.Errorf("%w\nTo accept that, run this command, and then give-back again:\n  %s", refusal, r.consent)
		}
		return false, errors.Join(refusal, m.rollBack(ctx, v))
	}
	if err := m.printOnce(r.notes...); err != nil {
		return false, err
	}
	if m.DryRun {
		if err := m.checkRights(ctx, rightsToRename(v)); err != nil {
			return false, err
		}
		return true, errors.Join(m.printOnce("Dry run: nothing is changed."), printManifests(m.Out, v, j.newOwner()))
	}
	if waits && !canRemoveCanaries(v) {
		m.waitsFor = "the set's changes to end: " + r.transient[0]
		return false, m.rollBack(ctx, v)
	}
	if s := beginRestart(v); !s.isZero() {
		return false, m.runRestartStep(ctx, v, s)
	}
	if err := m.checkRights(ctx, rightsToRename(v)); err != nil {
		return false, err
	}
	writes, err := j.storeWrites(v)
	if err != nil {
		return false, err
	}
	m.begun = true
	return false, m.applyWrites(ctx, slices.Concat(writes, holdEvictions(v), []write{m.deleteOldOwner(v)}))
}

// runRestartStep does a step towards a restart. Before the first one, it checks the rights that only a rename needs.
func (m *move) runRestartStep(ctx context.Context, v *view, s step) error {
	if !m.restarts {
		if err := m.checkRights(ctx, rightsToRename(v)); err != nil {
			return err
		}
	}
	m.restarts = true
	m.begun = true
	return m.runStep(ctx, s)
}

// withdrawRename calls off the rename of a Pod that still waits for its approval. The context may have ended.
func (m *move) withdrawRename(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), withdrawTimeout)
	defer cancel()
	return wait.PollUntilContextCancel(ctx, pollInterval, true, func(ctx context.Context) (bool, error) {
		v, err := readView(ctx, m.Client, m.Namespace, m.Name)
		if err != nil {
			return false, err
		}
		writes := withdrawRename(v)
		return len(writes) == 0, m.applyWrites(ctx, writes)
	})
}

// runStep prints what the step waits for, and sends its writes.
func (m *move) runStep(ctx context.Context, s step) error {
	m.waitsFor = s.waitsFor
	if s.waitsFor != "" {
		if err := m.printOnce("Waiting for " + s.waitsFor + "."); err != nil {
			return err
		}
	}
	return m.applyWrites(ctx, s.writes)
}

// rollBack removes the finalizer, the PDB and the journal that an earlier run wrote before it could delete the old owner.
func (m *move) rollBack(ctx context.Context, v *view) error {
	if v.journal == nil || m.DryRun {
		return nil
	}
	var writes []write
	if v.set != nil {
		writes = removeFinalizer(v.set)
	}
	return m.applyWrites(ctx, slices.Concat(writes, releaseEvictions(v), []write{deleteWrite(v.journalConfigMap)}))
}

// dryRunNewOwner adds a refusal if the API server would reject the new owner. It uses a generated name, because the real one is not free yet.
func (m *move) dryRunNewOwner(ctx context.Context, v *view, target client.Object, r *report) error {
	o := target.DeepCopyObject().(client.Object)
	o.SetName("")
	o.SetGenerateName("dry-run-")
	err := kube.Create(ctx, m.Client, o, v.unknownOf(o), client.DryRunAll, client.FieldValidation("Strict"))
	if apierrors.IsInvalid(err) || apierrors.IsForbidden(err) || apierrors.IsBadRequest(err) {
		r.addRefusal("the API server would reject the %s; correct this error: %v", kindOf(o), err)
		return nil
	}
	return err
}

// resumeMove does the next step after the old owner was deleted. It prints the YAML last: applied earlier, that would restart pods.
func (m *move) resumeMove(ctx context.Context, v *view) (bool, error) {
	target := v.journal.newOwner()
	if m.DryRun {
		return true, errors.Join(m.printOnce("The move has begun. Finish it without --dry-run before you apply this YAML."), printManifests(m.Out, v, target))
	}
	m.begun = true
	s, err := m.handOver(v)
	if err != nil {
		return false, err
	}
	if s.isZero() {
		s.writes = append(retargetAutoscalers(v, target), releaseEvictions(v)...)
	}
	if !s.isZero() {
		return false, m.runStep(ctx, s)
	}
	if err := deleteWrite(v.journalConfigMap).do(ctx, m.Client); client.IgnoreNotFound(err) != nil {
		return false, fmt.Errorf("deleting ConfigMap %s: %w", v.journalConfigMap.Name, err)
	}
	m.begun = false
	v.journal.adoptReplicas(v)
	return true, errors.Join(m.printOnce(fmt.Sprintf("%s %s now owns all pods.", kindOf(target), m.Name)), printManifests(m.Out, v, target))
}

// applyWrites sends the writes in order. It stops without an error if somebody else wrote first: the next read shows what is left to do.
func (m *move) applyWrites(ctx context.Context, writes []write) error {
	for _, w := range writes {
		err := w.do(ctx, m.Client)
		switch {
		case apierrors.IsConflict(err), apierrors.IsAlreadyExists(err), apierrors.IsNotFound(err):
			m.waitsFor = fmt.Sprintf("a chance to %s (%v)", w.what, err)
			return nil
		case err != nil:
			return fmt.Errorf("could not %s: %w", w.what, err)
		}
	}
	return nil
}

// printOnce prints each line that this run has not printed yet.
func (m *move) printOnce(lines ...string) error {
	for _, line := range lines {
		if m.printed[line] {
			continue
		}
		m.printed[line] = true
		if _, err := fmt.Fprintln(m.Log, line); err != nil {
			return err
		}
	}
	return nil
}
