package change

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	storagev1 "k8s.io/api/storage/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/client-go/util/retry"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/model/rebuild"
	"assent.dev/assent/operator/internal/model/spodstate"
	"assent.dev/assent/operator/internal/plugin/snapshot"
)

const (
	// rebuildPollInterval is the interval between two reads of a rebuild's progress.
	rebuildPollInterval = time.Second
	// operatorTimeout is how long the command waits for the operator to do what needs no approval.
	operatorTimeout = 30 * time.Second
)

// requestRetries is the backoff after a conflict. It is long enough for a burst of the operator's writes to the set's status.
var requestRetries = wait.Backoff{Steps: 20, Duration: 20 * time.Millisecond, Factor: 1.2, Jitter: 1}

// Rebuilder gives members of a guarded StatefulSet empty volumes, or kept ones. It only writes requests, and the operator does the work.
type Rebuilder struct {
	Editor
	Set client.ObjectKey
	// Pod is empty for all pods.
	Pod          string
	Cancel, Wait bool
	// Restore names the kept PVs that Pod gets instead of empty ones.
	Restore []string
	// AcceptDataLoss lets the rebuild of Pod go on although that member may hold data that no other member has.
	AcceptDataLoss bool
	// Timeout is zero for none.
	Timeout time.Duration
	Out     io.Writer
	// Confirm shows the text to a person, and reports whether they agree. It is nil where nobody can be asked.
	Confirm func(ctx context.Context, text string) bool
	// NewID returns a name that no other rebuild has.
	NewID func() string
}

// trackedRebuild is one rebuild that the command waits for.
type trackedRebuild struct {
	pod, id string
	// request is the annotation to write. It is nil if the command only follows an earlier request.
	request *rebuild.Request
	// deletes describes the PVCs of a new request. pvcs are the names of those that get empty volumes.
	deletes string
	pvcs    []string
	// last is the progress at the last read.
	last rebuild.Progress
	// refusal is the reason for which the rebuild was refused.
	refusal string
	// started is true once its PVCs may be deleted.
	started bool
	ended   bool
}

// Run requests the rebuilds, or their cancellation, and prints their progress.
func (r Rebuilder) Run(ctx context.Context) error {
	var rebuilds []*trackedRebuild
	var shortage string
	var output strings.Builder
	confirmed := map[string]bool{}
	err := retry.RetryOnConflict(requestRetries, func() (err error) {
		output.Reset()
		attempt := r
		attempt.Out = &output
		rebuilds, shortage, err = attempt.requestRebuilds(ctx, confirmed)
		return err
	})
	if err != nil {
		return err
	}
	for line := range strings.Lines(output.String()) {
		r.printLine("%s", strings.TrimSuffix(line, "\n"))
	}
	if len(rebuilds) == 0 {
		r.printLine("%s has nothing to do", r.Set.Name)
		return nil
	}
	if r.DryRun {
		r.printLine("Dry run, nothing is changed. The policy was not asked")
		if shortage != "" {
			return errors.New(shortage)
		}
		return nil
	}
	if shortage != "" && len(rebuilds) > 1 { // the operator refuses a single one at once, for the same reason
		r.printLine("Warning: %s", shortage)
	}
	return r.followRebuilds(ctx, rebuilds)
}

// requestRebuilds chooses the rebuilds and writes their requests. It returns a conflict if the stand-in has changed meanwhile. So a second
// command follows the first one's rebuild, and does not replace it. shortage is the result of forecastShortage.
func (r Rebuilder) requestRebuilds(ctx context.Context, confirmed map[string]bool) (rebuilds []*trackedRebuild, shortage string, err error) {
	set, err := r.readSettledSet(ctx)
	if err != nil {
		return nil, "", err
	}
	rebuilds, err = r.chooseRebuilds(ctx, set)
	if err != nil {
		return nil, "", err
	}
	if slices.ContainsFunc(rebuilds, func(f *trackedRebuild) bool { return len(f.pvcs) > 0 }) {
		if err := r.requireStorageClasses(ctx, set); err != nil {
			return nil, "", err
		}
	}
	shortage, err = r.forecastShortage(ctx, set, rebuilds)
	if err != nil {
		return nil, "", err
	}
	if err := r.confirmDeletion(ctx, rebuilds, confirmed); err != nil {
		return nil, "", err
	}
	return rebuilds, shortage, r.writeRequests(ctx, set, rebuilds...)
}

// requireStorageClasses returns an error if a template names a class that nothing provides, so that a typo stops no member.
// PVs that people create need no StorageClass. The check is skipped if the account may not read both StorageClasses and PVs.
func (r Rebuilder) requireStorageClasses(ctx context.Context, set *snapshot.Set) error {
	for i := range set.Spec.VolumeClaimTemplates {
		template := &set.Spec.VolumeClaimTemplates[i]
		class := ptr.Deref(template.Spec.StorageClassName, "")
		if class == "" || !apierrors.IsNotFound(r.Client.Get(ctx, client.ObjectKey{Name: class}, &storagev1.StorageClass{})) {
			continue
		}
		volumes := &corev1.PersistentVolumeList{}
		hasClass := func(v corev1.PersistentVolume) bool { return v.Spec.StorageClassName == class }
		if r.Client.List(ctx, volumes) == nil && !slices.ContainsFunc(volumes.Items, hasClass) {
			return fmt.Errorf("volumeClaimTemplate %s names the storage class %.80q, but no StorageClass and no PV has that name, so nothing is requested; "+
				"see: kubectl get storageclasses", template.Name, class)
		}
	}
	return nil
}

func (r Rebuilder) printLine(format string, args ...any) {
	_, _ = fmt.Fprintf(r.Out, format+"\n", args...) // the exit code tells the result
}

func (r Rebuilder) readSet(ctx context.Context) (*snapshot.Set, error) {
	return (&snapshot.Cluster{Client: r.Client}).Set(ctx, r.Set.Namespace, r.Set.Name)
}

// readSettledSet waits until the stand-in reflects the StatefulSet, which may have been recreated a moment ago.
func (r Rebuilder) readSettledSet(ctx context.Context) (set *snapshot.Set, err error) {
	waitErr := wait.PollUntilContextTimeout(ctx, rebuildPollInterval, operatorTimeout, true, func(context.Context) (bool, error) {
		set, err = r.readSet(ctx)
		if err != nil {
			return !errors.Is(err, snapshot.ErrNoSet) || !r.requestsGuard(ctx), nil
		}
		return r.Cancel || isSettled(set), nil
	})
	switch {
	case err != nil:
		return nil, err
	case waitErr != nil:
		return nil, fmt.Errorf("the operator has not caught up with StatefulSet %s, so no rebuild is requested; see: %s",
			r.Set.Name, r.Shell.Why(r.Set.Namespace, r.Set.Name))
	case rebuild.Refusal(set.LiStatefulSet) != "" && !r.Cancel:
		return nil, errors.New(rebuild.Refusal(set.LiStatefulSet))
	}
	return set, nil
}

// requestsGuard reports whether the StatefulSet has a stand-in, or a label or Policy that should give it one.
func (r Rebuilder) requestsGuard(ctx context.Context) bool {
	sets, unguarded, err := (&snapshot.Cluster{Client: r.Client}).Sets(ctx, r.Set.Namespace)
	hasStandIn := slices.ContainsFunc(sets, func(s *snapshot.Set) bool { return s.Name == r.Set.Name })
	isUnguarded := slices.ContainsFunc(unguarded, func(s appsv1.StatefulSet) bool { return s.Name == r.Set.Name })
	return err == nil && (hasStandIn || isUnguarded)
}

// isSettled reports whether the stand-in and its StatefulPods are up to date, or a rebuild is refused anyway.
func isSettled(set *snapshot.Set) bool {
	if rebuild.Refusal(set.LiStatefulSet) != "" {
		return true
	}
	if set.Workload == nil || !metav1.IsControlledBy(set, set.Workload) || set.DeletionTimestamp != nil {
		return false
	}
	isLeftOver := func(s v1alpha1.StatefulPod) bool { return s.DeletionTimestamp != nil }
	hasAllPods := len(set.StatefulPods) >= int(ptr.Deref(set.Spec.Replicas, 1)) && !slices.ContainsFunc(set.StatefulPods, isLeftOver)
	return hasAllPods && !set.StatusIsStale()
}

// chooseRebuilds returns the rebuilds to request, cancel or follow for the command's flags.
func (r Rebuilder) chooseRebuilds(ctx context.Context, set *snapshot.Set) (rebuilds []*trackedRebuild, err error) {
	name := strings.TrimPrefix(r.Pod, "pod/")
	if r.Pod != "" && statefulPodOf(set, name) == nil {
		return nil, fmt.Errorf("--pod: set %s has no pod %.80q; write a name such as %s", set.Name, r.Pod, v1alpha1.PodName(set.Name, set.FirstIndex(), 0))
	}
	// Canceling a started rebuild also cancels the waiting rebuilds of the other pods. If one member has not rejoined, the next would
	// not either, and its rebuild would start as soon as the first is back.
	cancelsOthers := r.Cancel && hasStartedRebuild(statefulPodOf(set, name))
	for i := range set.StatefulPods {
		s := &set.StatefulPods[i]
		isOther := r.Pod != "" && s.Name != name
		var f *trackedRebuild
		switch {
		case isOther && cancelsOthers:
			f = r.cancelWaitingRebuild(set, s)
		case isOther: // --pod names another pod
		case r.Cancel:
			f, err = r.chooseCancellation(set, s)
		default:
			f, err = r.chooseRebuild(ctx, set, s)
		}
		if err != nil {
			return nil, err
		}
		if f != nil {
			rebuilds = append(rebuilds, f)
		}
	}
	return rebuilds, nil
}

func statefulPodOf(set *snapshot.Set, name string) *v1alpha1.StatefulPod {
	at := slices.IndexFunc(set.StatefulPods, func(s v1alpha1.StatefulPod) bool { return s.Name == name })
	if at < 0 {
		return nil
	}
	return &set.StatefulPods[at]
}

// hasStartedRebuild reports whether the pod's PVCs may be deleted by now. The StatefulPod may be nil.
func hasStartedRebuild(s *v1alpha1.StatefulPod) bool {
	active := spodstate.ActiveRebuild(s)
	return active != nil && active.Started
}

// cancelWaitingRebuild returns the cancellation of the pod's rebuild if that has not started, and otherwise nil.
func (r Rebuilder) cancelWaitingRebuild(set *snapshot.Set, s *v1alpha1.StatefulPod) *trackedRebuild {
	id, isCanceled := openRebuild(set, s)
	if id == "" || isCanceled || hasStartedRebuild(s) {
		return nil
	}
	r.printLine("%s: its rebuild is canceled too, and it keeps its volumes", s.Name)
	return &trackedRebuild{pod: s.Name, id: id, request: &rebuild.Request{ID: id, Cancel: true}}
}

// openRebuild returns the id of the pod's rebuild that is active or not read yet. The id is empty if there is none.
func openRebuild(set *snapshot.Set, s *v1alpha1.StatefulPod) (id string, isCanceled bool) {
	request := rebuild.RequestFor(set.LiStatefulSet, s.Name)
	if active := spodstate.ActiveRebuild(s); active != nil {
		isAboutToBeCanceled := request.ID == active.ID && request.Cancel && active.CaughtUp == ""
		return active.ID, active.Canceled || isAboutToBeCanceled
	}
	if request.IsNew(s) {
		return request.ID, request.Cancel
	}
	return "", false
}

// chooseRebuild returns the pod's open rebuild, or a new request for its PVCs. With --all, it returns nil for a pod whose PVCs match their
// templates.
func (r Rebuilder) chooseRebuild(ctx context.Context, set *snapshot.Set, s *v1alpha1.StatefulPod) (*trackedRebuild, error) {
	id, isCanceled := openRebuild(set, s)
	switch {
	case isCanceled:
		return nil, fmt.Errorf("%s is getting its old volumes back; wait for that with: %s", s.Name, r.cancelCommand(s.Name))
	case id != "" && !slices.Equal(slices.Sorted(slices.Values(r.Restore)), slices.Sorted(slices.Values(restoredByOpenRebuild(set, s)))):
		return nil, fmt.Errorf("%s has a rebuild onto other volumes that has not ended; wait for it, or cancel it with: %s", s.Name, r.cancelCommand(s.Name))
	case id != "" && r.AcceptDataLoss && !hasStartedRebuild(s):
		return r.addConsent(set, s, id), nil
	case id != "":
		r.printLine("%s: its rebuild is requested already", s.Name)
		return &trackedRebuild{pod: s.Name, id: id}, nil
	case len(r.Restore) > 0:
		return r.newRestore(ctx, set, s)
	case !r.hasUnreportedEnd(set, s):
	case !r.isBrokenAgain(set, s):
		next := "Running it once more requests another rebuild"
		if !r.Wait {
			next = "To request another rebuild, first run it once without --wait=false"
		}
		r.printLine("%s: its rebuild has ended meanwhile, so this command only reports it. %s", s.Name, next)
		return &trackedRebuild{pod: s.Name, id: s.Spec.Rebuild.ID}, nil
	case !r.Wait: // a script may be polling for the last rebuild
		return nil, fmt.Errorf("%s is down or sick again since its last rebuild, and nothing is requested; to rebuild it once more, leave out --wait=false", s.Name)
	}
	return r.newRequest(ctx, set, s)
}

// chooseCancellation returns the request that gives the pod its old volumes back. With --all, it returns nil for a pod that has nothing to
// cancel.
func (r Rebuilder) chooseCancellation(set *snapshot.Set, s *v1alpha1.StatefulPod) (*trackedRebuild, error) {
	id, _ := openRebuild(set, s)
	last := s.Spec.Rebuild
	hasCaughtUp := last != nil && last.CaughtUp != "" && (id == "" || id == last.ID)
	switch {
	case r.Pod == "" && (id == "" || hasCaughtUp):
		return nil, nil
	case hasCaughtUp:
		return nil, fmt.Errorf("%s has caught up on its new volumes, and the old ones are released; the rebuild cannot be canceled%s", s.Name, r.describeRestore(s))
	case id == "" && spodstate.RebuildPhase(s) == v1alpha1.RebuildCompleted:
		return nil, fmt.Errorf("the restore of %s has ended, and cannot be canceled%s", s.Name, r.describeRestore(s))
	case id == "" && last == nil:
		return nil, fmt.Errorf("%s has no rebuild to cancel", s.Name)
	case id == "": // the last rebuild has ended, and the command only reports how
		return &trackedRebuild{pod: s.Name, id: last.ID}, nil
	}
	r.printLine("%s: the cancellation is requested, which binds its old volumes again", s.Name)
	return &trackedRebuild{pod: s.Name, id: id, request: &rebuild.Request{ID: id, Cancel: true}}, nil
}

// writeRequests writes all requests in one patch, so that the policy can order the pods.
func (r Rebuilder) writeRequests(ctx context.Context, set *snapshot.Set, rebuilds ...*trackedRebuild) error {
	values := object{}
	for _, f := range rebuilds {
		if f.request != nil {
			values[rebuild.Annotation(f.pod)] = f.request.Encode()
		}
	}
	if len(values) == 0 {
		return nil
	}
	unlessChanged := object{"metadata": object{"annotations": values, "resourceVersion": set.ResourceVersion}}
	if err := r.mergePatch(ctx, set.DeepCopy(), unlessChanged); err != nil {
		return fmt.Errorf("writing the request to LiStatefulSet %s: %w", set.Name, err)
	}
	return nil
}

func (r Rebuilder) cancelCommand(pod string) string {
	return r.Shell.Kubectl(r.Set.Namespace, "assent", "rebuild", r.Set.Name, "--pod", pod, "--cancel")
}
