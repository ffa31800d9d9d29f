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
	"assent.dev/assent/operator/internal/plan/rebuild"
	"assent.dev/assent/operator/internal/plan/statefulpod"
	"assent.dev/assent/operator/internal/plugin/look"
)

const (
	// rebuildLook is the time between two looks at a rebuild.
	rebuildLook = time.Second
	// operatorPatience is how long the operator has for what needs no approval.
	operatorPatience = 30 * time.Second
)

// requestRetries outlast the operator's writes of the set's status.
var requestRetries = wait.Backoff{Steps: 20, Duration: 20 * time.Millisecond, Factor: 1.2, Jitter: 1}

// Rebuilder gives members of a guarded StatefulSet empty volumes. It only writes requests, and the operator does the work.
type Rebuilder struct {
	Editor
	Set client.ObjectKey
	// Pod is empty for all pods.
	Pod          string
	Cancel, Wait bool
	// Timeout is zero for none.
	Timeout time.Duration
	Out     io.Writer
	// NewID returns a name that no other rebuild has.
	NewID func() string
}

// followed is one rebuild that the command waits for.
type followed struct {
	pod, id string
	// request is nil if the operator has it already.
	request *rebuild.Request
	// last is what was said about it last.
	last rebuild.Progress
	// refusal is why the command has withdrawn it.
	refusal string
	// started is true once its PVCs may be deleted.
	started bool
	ended   bool
}

// Run requests the rebuilds or their way back, and follows them.
func (r Rebuilder) Run(ctx context.Context) error {
	var rebuilds []*followed
	var said strings.Builder
	err := retry.RetryOnConflict(requestRetries, func() (err error) {
		said.Reset()
		attempt := r
		attempt.Out = &said
		rebuilds, err = attempt.request(ctx)
		return err
	})
	if err != nil {
		return err
	}
	if len(rebuilds) == 0 {
		r.say("%s has nothing to do", r.Set.Name)
		return nil
	}
	for line := range strings.Lines(said.String()) {
		r.say("%s", strings.TrimSuffix(line, "\n"))
	}
	if r.DryRun {
		r.say("Dry run, nothing is changed. The policy was not asked")
		return nil
	}
	return r.follow(ctx, rebuilds)
}

// request chooses the rebuilds and writes their requests. It returns a conflict if the stand-in has changed meanwhile. So a second
// command follows the first one's rebuild, and does not replace it.
func (r Rebuilder) request(ctx context.Context) ([]*followed, error) {
	set, err := r.readSettledSet(ctx)
	if err != nil {
		return nil, err
	}
	rebuilds, err := r.chooseRebuilds(ctx, set)
	if err != nil {
		return nil, err
	}
	isNew := func(f *followed) bool { return f.request != nil && !f.request.Cancel }
	if slices.ContainsFunc(rebuilds, isNew) {
		if err := r.requireStorageClasses(ctx, set); err != nil {
			return nil, err
		}
	}
	return rebuilds, r.writeRequests(ctx, set, rebuilds...)
}

// requireStorageClasses returns an error if a template names a class that nothing provides, so that a typo stops no member.
// PVs that people create need no StorageClass. An account that may not read both kinds learns nothing, and goes on.
func (r Rebuilder) requireStorageClasses(ctx context.Context, set *look.Set) error {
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

func (r Rebuilder) say(format string, args ...any) {
	_, _ = fmt.Fprintf(r.Out, format+"\n", args...) // the exit code tells the result
}

func (r Rebuilder) readSet(ctx context.Context) (*look.Set, error) {
	return (&look.Cluster{Client: r.Client}).Set(ctx, r.Set.Namespace, r.Set.Name)
}

// readSettledSet waits until the stand-in reflects the StatefulSet, which may have been recreated a moment ago.
func (r Rebuilder) readSettledSet(ctx context.Context) (set *look.Set, err error) {
	waitErr := wait.PollUntilContextTimeout(ctx, rebuildLook, operatorPatience, true, func(context.Context) (bool, error) {
		set, err = r.readSet(ctx)
		if err != nil {
			return !errors.Is(err, look.ErrNoSet) || !r.asksForGuard(ctx), nil
		}
		return r.Cancel || isSettled(set), nil
	})
	switch {
	case err != nil:
		return nil, err
	case waitErr != nil:
		return nil, fmt.Errorf("the guard of %s is incomplete or behind its StatefulSet, so nothing is requested; see: %s",
			r.Set.Name, r.Shell.Why(r.Set.Namespace, r.Set.Name))
	case rebuild.Refusal(set.LiStatefulSet) != "" && !r.Cancel:
		return nil, errors.New(rebuild.Refusal(set.LiStatefulSet))
	}
	return set, nil
}

func (r Rebuilder) asksForGuard(ctx context.Context) bool {
	sets, unguarded, err := (&look.Cluster{Client: r.Client}).Sets(ctx, r.Set.Namespace)
	hasStandIn := slices.ContainsFunc(sets, func(s *look.Set) bool { return s.Name == r.Set.Name })
	isUnguarded := slices.ContainsFunc(unguarded, func(s appsv1.StatefulSet) bool { return s.Name == r.Set.Name })
	return err == nil && (hasStandIn || isUnguarded)
}

// isSettled reports whether the operator's objects tell what a rebuild would meet.
func isSettled(set *look.Set) bool {
	if rebuild.Refusal(set.LiStatefulSet) != "" {
		return true
	}
	if set.Workload == nil || !metav1.IsControlledBy(set, set.Workload) || set.DeletionTimestamp != nil {
		return false
	}
	isLeftOver := func(s v1alpha1.StatefulPod) bool { return s.DeletionTimestamp != nil }
	hasAllPods := len(set.StatefulPods) >= int(ptr.Deref(set.Spec.Replicas, 1)) && !slices.ContainsFunc(set.StatefulPods, isLeftOver)
	return hasAllPods && !set.Behind()
}

func (r Rebuilder) chooseRebuilds(ctx context.Context, set *look.Set) (rebuilds []*followed, err error) {
	name := strings.TrimPrefix(r.Pod, "pod/")
	if r.Pod != "" && statefulPodOf(set, name) == nil {
		return nil, fmt.Errorf("--pod: set %s has no pod %.80q; write a name such as %s", set.Name, r.Pod, v1alpha1.PodName(set.Name, set.FirstIndex(), 0))
	}
	// If one member has not rejoined, the next would fare no better. It would be taken as soon as the first is back.
	cancelsOthers := r.Cancel && hasStartedRebuild(statefulPodOf(set, name))
	for i := range set.StatefulPods {
		s := &set.StatefulPods[i]
		isOther := r.Pod != "" && s.Name != name
		var f *followed
		switch {
		case isOther && cancelsOthers:
			f = r.callOffWaitingRebuild(set, s)
		case isOther:
		case r.Cancel:
			f, err = r.chooseWayBack(set, s)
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

func statefulPodOf(set *look.Set, name string) *v1alpha1.StatefulPod {
	at := slices.IndexFunc(set.StatefulPods, func(s v1alpha1.StatefulPod) bool { return s.Name == name })
	if at < 0 {
		return nil
	}
	return &set.StatefulPods[at]
}

// hasStartedRebuild reports whether the pod's PVCs may be deleted by now. The StatefulPod may be nil.
func hasStartedRebuild(s *v1alpha1.StatefulPod) bool {
	active := statefulpod.ActiveRebuild(s)
	return active != nil && active.Started
}

// callOffWaitingRebuild returns nil if the pod has no rebuild that waits for its turn.
func (r Rebuilder) callOffWaitingRebuild(set *look.Set, s *v1alpha1.StatefulPod) *followed {
	id, isCanceled := openRebuild(set, s)
	if id == "" || isCanceled || hasStartedRebuild(s) {
		return nil
	}
	r.say("%s: its rebuild is called off too, and it keeps its volumes", s.Name)
	return &followed{pod: s.Name, id: id, request: &rebuild.Request{ID: id, Cancel: true}}
}

// openRebuild returns the id of the pod's rebuild that is active or not read yet. The id is empty if there is none.
func openRebuild(set *look.Set, s *v1alpha1.StatefulPod) (id string, isCanceled bool) {
	request := rebuild.RequestFor(set.LiStatefulSet, s.Name)
	if active := statefulpod.ActiveRebuild(s); active != nil {
		isAboutToBeCanceled := request.ID == active.ID && request.Cancel && active.CaughtUp == ""
		return active.ID, active.Canceled || isAboutToBeCanceled
	}
	if request.IsNew(s) {
		return request.ID, request.Cancel
	}
	return "", false
}

// chooseRebuild returns nil for a pod that --all leaves out.
func (r Rebuilder) chooseRebuild(ctx context.Context, set *look.Set, s *v1alpha1.StatefulPod) (*followed, error) {
	id, isCanceled := openRebuild(set, s)
	switch {
	case isCanceled:
		return nil, fmt.Errorf("%s is getting its old volumes back; wait for that with: %s", s.Name, r.cancelCommand(s.Name))
	case id != "":
		r.say("%s: its rebuild is requested already", s.Name)
		return &followed{pod: s.Name, id: id}, nil
	}
	request := &rebuild.Request{ID: r.NewID()}
	var names, differences []string
	for i := range set.Spec.VolumeClaimTemplates {
		template, claim := &set.Spec.VolumeClaimTemplates[i], &corev1.PersistentVolumeClaim{}
		err := r.Client.Get(ctx, client.ObjectKey{Namespace: set.Namespace, Name: v1alpha1.ClaimName(template.Name, s.Name)}, claim)
		if apierrors.IsNotFound(err) {
			continue
		}
		if err != nil {
			return nil, fmt.Errorf("reading the PVCs of %s: %w", s.Name, err)
		}
		names = append(names, claim.Name)
		request.ClaimUIDs = append(request.ClaimUIDs, string(claim.UID))
		for _, difference := range rebuild.Differences(claim, &template.Spec) {
			differences = append(differences, claim.Name+" has "+difference)
		}
	}
	switch {
	case r.Pod == "" && len(differences) == 0:
		return nil, nil
	case len(names) == 0:
		return nil, fmt.Errorf("%s has no PVC, so it gets empty volumes when its Pod is created", s.Name)
	}
	what := slices.Concat([]string{"a rebuild is requested, which deletes PVC " + strings.Join(names, ", ")}, differences)
	r.say("%s: %s", s.Name, strings.Join(what, "; "))
	return &followed{pod: s.Name, id: request.ID, request: request}, nil
}

// chooseWayBack returns nil for a pod that --all leaves out.
func (r Rebuilder) chooseWayBack(set *look.Set, s *v1alpha1.StatefulPod) (*followed, error) {
	id, _ := openRebuild(set, s)
	last := s.Spec.Rebuild
	hasCaughtUp := last != nil && last.CaughtUp != "" && (id == "" || id == last.ID)
	switch {
	case r.Pod == "" && (id == "" || hasCaughtUp):
		return nil, nil
	case hasCaughtUp:
		return nil, fmt.Errorf("%s has caught up on its new volumes, and the old ones are released; there is no way back", s.Name)
	case id == "" && last == nil:
		return nil, fmt.Errorf("%s has no rebuild to cancel", s.Name)
	case id == "": // it was canceled before, and the command says how that ended
		return &followed{pod: s.Name, id: last.ID}, nil
	}
	r.say("%s: its old volumes are requested back", s.Name)
	return &followed{pod: s.Name, id: id, request: &rebuild.Request{ID: id, Cancel: true}}, nil
}

// writeRequests writes all in one patch, so that the policy can order the pods.
func (r Rebuilder) writeRequests(ctx context.Context, set *look.Set, rebuilds ...*followed) error {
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
	if err := r.patch(ctx, set.DeepCopy(), unlessChanged); err != nil {
		return fmt.Errorf("writing the request to LiStatefulSet %s: %w", set.Name, err)
	}
	return nil
}

func (r Rebuilder) cancelCommand(pod string) string {
	return r.Shell.Kubectl(r.Set.Namespace, "assent", "rebuild", r.Set.Name, "--pod", pod, "--cancel")
}
