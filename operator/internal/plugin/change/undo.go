package change

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/duration"
	"k8s.io/utils/ptr"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/model/workload"
	"assent.dev/assent/operator/internal/plugin/snapshot"
)

// pastRevision is a revision that a set can be rolled back to.
type pastRevision struct {
	name    string
	created time.Time
	// template is the pod template. For a StatefulSet it is wrapped in a patch.
	template []byte
}

// Undo rolls the set back to a revision. Without a name, it reverts the rollout that is in progress, with the replicas and the new
// canaries of the same edit. It never guesses after a finished rollout: the previous revision may be that of an abandoned canary.
func (e Editor) Undo(ctx context.Context, set *snapshot.Set, to string) (string, error) {
	if to == "" && set.StatusIsStale() {
		return "", errors.New("the operator has not seen the newest edit yet, so the revision to go back to is unknown; try again, or give --to")
	}
	from := e.sourceOf(set)
	all, err := from.listRevisions(ctx)
	if err != nil {
		return "", err
	}
	problem := fmt.Sprintf("--to: %s has no revision %.80q", set.Name, to)
	var ending []string
	if to == "" {
		ending = newCanaries(set)
		switch {
		case set.Status.CurrentRevision != set.Status.UpdateRevision:
			to = set.Status.CurrentRevision
			problem = set.Name + " no longer has the revision from before this rollout"
		case len(ending) > 0:
			return e.endCanaries(ctx, set, ending)
		default:
			if err := e.whyNoUndo(set); err != nil {
				return "", err
			}
			problem = "no rollout of " + set.Name + " is under way"
		}
	}
	at := slices.IndexFunc(all, func(r pastRevision) bool { return r.name == to })
	if at < 0 {
		return "", errors.New(problem + e.listUndoCommands(set, all))
	}
	target := to
	var replicas int32
	if to == set.Status.CurrentRevision && set.Status.ReplicasBeforeRollout > 0 && !set.StatusIsStale() {
		replicas = set.Status.ReplicasBeforeRollout
		target += fmt.Sprintf(" and to %d replicas", replicas)
	}
	message := fmt.Sprintf("%s goes back to %s %s.", set.Name, target, describeApproval(set, v1alpha1.HeldRollouts))
	message += noteOnVolumes(set, replicas) + noteOnPromotion(set, to)
	note, err := from.rollBack(ctx, all[at], replicas)
	if err != nil || len(ending) == 0 {
		return message + note + e.noteOnCanaries(set), err
	}
	ended, err := e.endCanaries(ctx, set, ending)
	return ended + " " + message + note, err
}

// whyNoUndo returns what to do about a change under way that has no revision to go back to, or nil if there is no such change.
func (e Editor) whyNoUndo(set *snapshot.Set) error {
	wanted := workload.Replicas(set.LiStatefulSet)
	replicas := wanted
	for _, s := range set.Steps() {
		switch op := &s.Operation.Spec; {
		case op.Cause == v1alpha1.CauseRestart:
			return fmt.Errorf("%s restarts, and a restart has no revision to go back to; to hold it: %s", set.Name, e.Shell.Kubectl(set.Namespace, "assent", "pause", set.Name))
		case op.Cause == v1alpha1.CauseEdit && op.Type == v1alpha1.ScaleOut:
			replicas--
		case op.Cause == v1alpha1.CauseEdit && op.Type == v1alpha1.ScaleIn:
			replicas++
		}
	}
	switch {
	case replicas != wanted && replicas > 0:
		kind := "lss/"
		if set.StandsIn() {
			kind = "statefulset/"
		}
		return fmt.Errorf("%s only scales, and its earlier replicas are not recorded; write them again, or call off the steps that are left: %s",
			set.Name, e.Shell.Kubectl(set.Namespace, "scale", kind+set.Name, fmt.Sprint("--replicas=", replicas)))
	case slices.ContainsFunc(set.Status.Canaries, isUnfinished):
		return fmt.Errorf("the earlier spec.canaries of %s are not recorded; write them again, or remove the canary: %s",
			set.Name, e.Shell.Kubectl(set.Namespace, "edit", "lss/"+set.Name))
	}
	return nil
}

// noteOnVolumes warns if going back to the replicas adds pods that will not find their data.
func noteOnVolumes(set *snapshot.Set, replicas int32) string {
	losesData := !set.ReusesClaims() || ptr.Deref(set.Spec.Retention, v1alpha1.Retention{}).WhenScaled == v1alpha1.RetentionDelete
	if w := set.Workload; w != nil && w.Spec.PersistentVolumeClaimRetentionPolicy != nil {
		losesData = w.Spec.PersistentVolumeClaimRetentionPolicy.WhenScaled == appsv1.DeletePersistentVolumeClaimRetentionPolicyType
	}
	if !losesData || replicas <= workload.Replicas(set.LiStatefulSet) {
		return ""
	}
	return " Pods that the edit has already removed return with new, empty volumes, because of the set's retention."
}

// listUndoCommands returns the end of an error message, with an undo command for each other revision, the newest first.
func (e Editor) listUndoCommands(set *snapshot.Set, all []pastRevision) string {
	all = slices.DeleteFunc(all, func(r pastRevision) bool { return r.name == set.Status.UpdateRevision })
	if len(all) == 0 {
		return "; it has no other revision"
	}
	slices.SortFunc(all, func(a, b pastRevision) int { return b.created.Compare(a.created) })
	text := "; choose a revision:"
	for _, r := range all {
		command := e.Shell.Kubectl(set.Namespace, "assent", "undo", set.Name, "--to="+r.name)
		text += fmt.Sprintf("\n  %s  # %s old, %q", command, duration.HumanDuration(max(0, e.Now.Sub(r.created))), imagesOf(r.template))
	}
	return text
}

// imagesOf returns the images of a pod template, which may be wrapped in a StatefulSet's patch.
func imagesOf(template []byte) string {
	var t struct {
		Spec struct {
			Containers []corev1.Container
			Template   corev1.PodTemplateSpec
		}
	}
	if json.Unmarshal(template, &t) != nil {
		return ""
	}
	var names []string
	for _, c := range append(t.Spec.Containers, t.Spec.Template.Spec.Containers...) {
		names = append(names, c.Image)
	}
	return strings.Join(names, ", ")
}

// CancelUndo removes spec.revision, so that the set follows spec.template again.
func (e Editor) CancelUndo(ctx context.Context, set *snapshot.Set) (string, error) {
	if err := e.sourceOf(set).cancelUndo(ctx); err != nil {
		return "", err
	}
	return set.Name + " follows spec.template again", nil
}
