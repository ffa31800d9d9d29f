package change

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/utils/ptr"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/plan/rebuild"
	"assent.dev/assent/operator/internal/plan/statefulpod"
	"assent.dev/assent/operator/internal/plugin/look"
)

// follow waits until all rebuilds have ended. Without Wait it only learns whether the operator can prepare them.
func (r Rebuilder) follow(ctx context.Context, rebuilds []*followed) error {
	limit := r.Timeout
	if !r.Wait {
		limit = operatorPatience
	}
	if limit > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, limit)
		defer cancel()
	}
	var failures []error
	var lastTrouble string
	err := wait.PollUntilContextCancel(ctx, rebuildLook, true, func(ctx context.Context) (bool, error) {
		failed, err := r.lookAtRebuilds(ctx, rebuilds)
		failures = append(failures, failed...)
		switch {
		case errors.Is(err, look.ErrNoSet), apierrors.IsForbidden(err), apierrors.IsUnauthorized(err):
			return false, err
		case apierrors.IsConflict(err): // the next poll withdraws the refused rebuild
		case err != nil && ctx.Err() == nil && err.Error() != lastTrouble: // copying takes hours, and an API server may restart meanwhile
			lastTrouble = err.Error()
			r.say("trying again: %v", err)
		}
		return !slices.ContainsFunc(rebuilds, r.isAwaited), nil
	})
	open := firstOpen(rebuilds)
	switch {
	case err != nil && !wait.Interrupted(err):
		failures = append(failures, err)
	case open == nil:
	case open.refusal != "":
		failures = append(failures, notRebuilt(open))
	case r.Wait:
		failures = append(failures, errors.New(r.goesOn(open)))
	default:
		r.say("%s", r.goesOn(open))
	}
	return errors.Join(failures...)
}

// firstOpen returns the rebuild to report when the command stops waiting, or nil. One that has started comes before those that wait.
func firstOpen(rebuilds []*followed) (first *followed) {
	for _, f := range rebuilds {
		if !f.ended && (first == nil || f.started) {
			first = f
		}
	}
	return first
}

func notRebuilt(f *followed) error {
	return fmt.Errorf("%s is not rebuilt, and keeps its volumes: %s", f.pod, f.refusal)
}

func (r Rebuilder) isAwaited(f *followed) bool {
	return !f.ended && (r.Wait || f.refusal != "" || f.last.State == rebuild.Unread)
}

func (r Rebuilder) goesOn(f *followed) string {
	why := r.Shell.Why(r.Set.Namespace, "pod/"+f.pod)
	if r.Cancel {
		return fmt.Sprintf("%s does not have its old volumes yet, and the operator goes on. To see why: %s", f.pod, why)
	}
	wayBack := r.cancelCommand(f.pod)
	if r.Pod == "" {
		wayBack = r.Shell.Kubectl(r.Set.Namespace, "assent", "rebuild", r.Set.Name, "--all", "--cancel")
	}
	return fmt.Sprintf("%s is not rebuilt yet, and the operator goes on. To see why: %s\nThe way back: %s", f.pod, why, wayBack)
}

// lookAtRebuilds says what is new, and withdraws what is refused. It returns the failures of the rebuilds that have just ended.
func (r Rebuilder) lookAtRebuilds(ctx context.Context, rebuilds []*followed) (failures []error, err error) {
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
		switch {
		case f.ended:
		case s == nil && f.last.State == rebuild.Unread && wantsPod(set, f.pod):
			// The StatefulSet was recreated a moment ago, and the operator is recreating its StatefulPods.
		case progress.State == rebuild.Canceled && steps[f.pod] != nil: // the next command would take that step's reasons for its own
		case progress.State.Ended():
			f.ended = true
			if err := r.conclude(f, s, progress); err != nil {
				failures = append(failures, err)
			}
		case progress.State == rebuild.Refused && !r.Cancel && rebuild.IsRequested(s.Spec.Rebuild):
			if err := r.withdraw(ctx, set, f, progress); err != nil {
				return failures, err
			}
		case f.refusal == "":
			r.sayProgress(f, s, progress)
		}
	}
	return failures, nil
}

// wantsPod reports whether the pod is among the set's replicas.
func wantsPod(set *look.Set, pod string) bool {
	for i := range ptr.Deref(set.Spec.Replicas, 1) {
		if v1alpha1.PodName(set.Name, set.FirstIndex()+i, 0) == pod {
			return true
		}
	}
	return false
}

// withdraw cancels a refused rebuild. It would otherwise delete the PVCs on the day on which somebody lifts the refusal.
func (r Rebuilder) withdraw(ctx context.Context, set *look.Set, f *followed, progress rebuild.Progress) error {
	if f.refusal != "" {
		return nil
	}
	f.request = &rebuild.Request{ID: f.id, Cancel: true}
	if err := r.writeRequests(ctx, set, f); err != nil {
		return err
	}
	f.refusal = withCode(progress)
	return nil
}

func withCode(p rebuild.Progress) string {
	if p.Code == "" {
		return p.Message
	}
	return p.Code + ": " + p.Message
}

// sayProgress prints each new message, but not one that differs only in its numbers.
func (r Rebuilder) sayProgress(f *followed, s *v1alpha1.StatefulPod, progress rebuild.Progress) {
	withoutDigits := func(c rune) rune {
		if c >= '0' && c <= '9' {
			return -1
		}
		return c
	}
	isNew := strings.Map(withoutDigits, withCode(progress)) != strings.Map(withoutDigits, withCode(f.last))
	f.last = progress
	if isNew && progress.State != rebuild.Unread {
		r.say("%s: %s: %s", f.pod, statefulpod.RebuildPhase(s), withCode(progress))
	}
}

// conclude says how a rebuild has ended. It returns an error unless that is what the person wanted.
func (r Rebuilder) conclude(f *followed, s *v1alpha1.StatefulPod, progress rebuild.Progress) error {
	if s != nil && s.Spec.Rebuild != nil && s.Spec.Rebuild.ID == f.id {
		if kept := statefulpod.RebuildStatus(s).KeptVolumes; len(kept) > 0 {
			r.say("%s: its new PV %s is kept with the reclaim policy Retain, until you delete it", f.pod, strings.Join(kept, ", "))
		}
	}
	switch {
	case progress.State == rebuild.Canceled && f.refusal != "":
		return notRebuilt(f)
	case progress.State == rebuild.Canceled && r.Cancel:
		r.say("%s: its rebuild is canceled, and it has the volumes that it had before", f.pod)
	case progress.State == rebuild.Completed && r.Cancel:
		return fmt.Errorf("%s had caught up first, and its old volumes are released; there is no way back", f.pod)
	case progress.State == rebuild.Completed:
		r.say("%s %s", f.pod, progress.Message)
	default:
		return fmt.Errorf("%s: %s", f.pod, progress.Message)
	}
	return nil
}
