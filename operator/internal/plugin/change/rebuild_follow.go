package change

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/utils/ptr"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/model/rebuild"
	"assent.dev/assent/operator/internal/model/spodstate"
	"assent.dev/assent/operator/internal/plugin/snapshot"
)

// followRebuilds prints progress until all rebuilds have ended. Without Wait, it returns once the operator has accepted or refused them.
func (r Rebuilder) followRebuilds(ctx context.Context, rebuilds []*trackedRebuild) error {
	limit := r.Timeout
	if !r.Wait {
		limit = operatorTimeout
	}
	if limit > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, limit)
		defer cancel()
	}
	var failures []error
	var lastError string
	err := wait.PollUntilContextCancel(ctx, rebuildPollInterval, true, func(ctx context.Context) (bool, error) {
		failed, err := r.pollRebuilds(ctx, rebuilds)
		failures = append(failures, failed...)
		switch {
		case errors.Is(err, snapshot.ErrNoSet), apierrors.IsForbidden(err), apierrors.IsUnauthorized(err):
			return false, err
		case apierrors.IsConflict(err): // the next poll withdraws the refused rebuild
		case err != nil && ctx.Err() == nil && err.Error() != lastError: // copying takes hours, and an API server may restart meanwhile
			lastError = err.Error()
			r.printLine("trying again: %v", err)
		}
		return !slices.ContainsFunc(rebuilds, r.isAwaited), nil
	})
	open := unfinishedToReport(rebuilds)
	switch {
	case err != nil && !wait.Interrupted(err):
		failures = append(failures, err)
	case open == nil:
	case open.refusal != "":
		failures = append(failures, r.notRebuiltError(open))
	case r.Wait:
		failures = append(failures, errors.New(r.describeUnfinished(open)))
	default:
		r.printLine("%s", r.describeUnfinished(open))
	}
	return errors.Join(failures...)
}

// unfinishedToReport returns the rebuild to report when the command stops waiting, or nil if all have ended. That is the last one that has
// started, or else the first one that waits.
func unfinishedToReport(rebuilds []*trackedRebuild) (chosen *trackedRebuild) {
	for _, f := range rebuilds {
		if !f.ended && (chosen == nil || f.started) {
			chosen = f
		}
	}
	return chosen
}

// isLastOf reports whether this is the rebuild in the spec of the StatefulPod, which may be nil.
func (f *trackedRebuild) isLastOf(s *v1alpha1.StatefulPod) bool {
	return s != nil && s.Spec.Rebuild != nil && s.Spec.Rebuild.ID == f.id
}

func (r Rebuilder) notRebuiltError(f *trackedRebuild) error {
	return fmt.Errorf("%s is not %s, and keeps its volumes: %s%s", f.pod, r.participle(), f.refusal, r.describeRestoreAnyway(f))
}

func (r Rebuilder) participle() string {
	if len(r.Restore) > 0 {
		return "restored"
	}
	return "rebuilt"
}

// isAwaited reports whether the command still has to wait for the rebuild.
func (r Rebuilder) isAwaited(f *trackedRebuild) bool {
	return !f.ended && (r.Wait || f.refusal != "" || f.last.State == rebuild.Unread)
}

// describeUnfinished returns the message for a rebuild that continues after the command ends.
func (r Rebuilder) describeUnfinished(f *trackedRebuild) string {
	why := r.Shell.Why(r.Set.Namespace, "pod/"+f.pod)
	if r.Cancel {
		return fmt.Sprintf("%s does not have its old volumes yet, and the operator continues. To see why: %s", f.pod, why)
	}
	cancel := r.cancelCommand(f.pod)
	if r.Pod == "" {
		cancel = r.Shell.Kubectl(r.Set.Namespace, "assent", "rebuild", r.Set.Name, "--all", "--cancel")
	}
	watch := r.Shell.Kubectl(r.Set.Namespace, "assent", "status", r.Set.Name, "--watch")
	return fmt.Sprintf("%s is not %s yet, and the operator continues. To see why: %s\nTo watch: %s\nTo cancel: %s%s",
		f.pod, r.participle(), why, watch, cancel, r.describeRestoreAnyway(f))
}

// pollRebuilds reads the rebuilds once, and prints what is new. It returns the failures of the rebuilds that have just ended.
func (r Rebuilder) pollRebuilds(ctx context.Context, rebuilds []*trackedRebuild) (failures []error, err error) {
	set, err := r.readSet(ctx)
	if err != nil {
		return nil, err
	}
	steps := map[string]*v1alpha1.InstanceStatus{}
	for _, step := range set.Steps() {
		if step.Operation.Spec.Cause == v1alpha1.CauseRebuild {
			steps[step.Pod] = step.InstanceStatus
		}
	}
	for _, f := range rebuilds {
		s := statefulPodOf(set, f.pod)
		f.started = hasStartedRebuild(s)
		progress := rebuild.ProgressOf(f.id, set.LiStatefulSet, s, steps[f.pod])
		if f.isLastOf(s) && !r.Cancel {
			f.refusal = cmp.Or(f.refusal, s.Spec.Rebuild.Refusal)
		}
		switch {
		case f.ended:
		case s == nil && f.last.State == rebuild.Unread && isAmongReplicas(set, f.pod):
			// The StatefulSet was recreated a moment ago, and the operator is recreating its StatefulPods.
		case progress.State == rebuild.Canceled && steps[f.pod] != nil:
			// Wait until the step has ended too. Otherwise the next command would report that step's reasons as its own.
		case progress.State.Ended():
			r.removeCompletedRequest(ctx, set, f, progress)
			f.ended = true
			if err := r.reportEnd(f, s, progress); err != nil {
				failures = append(failures, err)
			}
		case progress.State == rebuild.Refused && !r.Cancel && rebuild.IsRequested(s.Spec.Rebuild):
			f.refusal = cmp.Or(f.refusal, messageWithCode(progress)) // the operator cancels it next
		case f.refusal == "":
			r.printProgress(f, s, progress)
		}
	}
	return failures, nil
}

// isAmongReplicas reports whether the pod is among the set's replicas.
func isAmongReplicas(set *snapshot.Set, pod string) bool {
	for i := range ptr.Deref(set.Spec.Replicas, 1) {
		if v1alpha1.PodName(set.Name, set.FirstIndex()+i, 0) == pod {
			return true
		}
	}
	return false
}

func messageWithCode(p rebuild.Progress) string {
	if p.Code == "" {
		return p.Message
	}
	return p.Code + ": " + p.Message
}

// printProgress prints each new message, but not one that differs only in its numbers.
func (r Rebuilder) printProgress(f *trackedRebuild, s *v1alpha1.StatefulPod, progress rebuild.Progress) {
	withoutDigits := func(c rune) rune {
		if c >= '0' && c <= '9' {
			return -1
		}
		return c
	}
	isNew := strings.Map(withoutDigits, messageWithCode(progress)) != strings.Map(withoutDigits, messageWithCode(f.last))
	f.last = progress
	if isNew && progress.State != rebuild.Unread {
		r.printLine("%s: %s: %s", f.pod, spodstate.RebuildPhase(s), messageWithCode(progress))
	}
}

// reportEnd prints how a rebuild has ended. It returns an error unless that is the result that the user requested.
func (r Rebuilder) reportEnd(f *trackedRebuild, s *v1alpha1.StatefulPod, progress rebuild.Progress) error {
	if f.isLastOf(s) {
		if kept := spodstate.RebuildStatus(s).KeptVolumes; len(kept) > 0 {
			free := r.Shell.Kubectl(r.Set.Namespace, "assent", "rebuild", r.Set.Name, "--free", strings.Join(kept, ","))
			r.printLine("%s: PV %s is kept until you free it: %s", f.pod, strings.Join(kept, ", "), free)
		}
	}
	switch {
	case progress.State == rebuild.Canceled && f.refusal != "":
		return r.notRebuiltError(f)
	case progress.State == rebuild.Canceled && r.Cancel:
		r.printLine("%s: its rebuild is canceled, and it has the volumes that it had before", f.pod)
	case progress.State == rebuild.Completed && r.Cancel:
		return fmt.Errorf("%s had caught up first, and its old volumes are released; the rebuild cannot be canceled%s", f.pod, r.describeRestore(s))
	case progress.State == rebuild.Completed:
		r.printLine("%s %s", f.pod, progress.Message)
		if until := s.Spec.Rebuild.RetainUntil; until != nil {
			r.printLine("%s: its old PVs are kept until %s%s", f.pod, until.UTC().Format(time.RFC3339), r.describeRestore(s))
		}
	default:
		return fmt.Errorf("%s: %s", f.pod, progress.Message)
	}
	return nil
}
