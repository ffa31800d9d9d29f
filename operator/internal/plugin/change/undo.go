package change

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	"k8s.io/apimachinery/pkg/util/duration"
	"k8s.io/utils/ptr"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/diagnose/cause"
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

// Undo takes back the change that is under way, with one write. With the name of another revision, it only rolls back to that one.
// It never guesses after a finished rollout: the previous revision may be that of an abandoned canary.
func (e Editor) Undo(ctx context.Context, set *snapshot.Set, to string) (string, error) {
	if to == "" && set.StatusIsStale() {
		return "", errors.New("the operator has not seen the newest edit yet, so the revision to go back to is unknown; try again, or give --to")
	}
	from := e.sourceOf(set)
	all, err := from.listRevisions(ctx)
	if err != nil {
		return "", err
	}
	var before string
	if set.Status.UndoRevision() != set.Status.UpdateRevision {
		before = set.Status.UndoRevision()
	}
	back := revert{fields: object{}}
	if (to == "" || to == before) && !set.StatusIsStale() {
		back = toPreviousSpec(set)
	}
	var revision *pastRevision
	name := cmp.Or(to, before)
	at := slices.IndexFunc(all, func(r pastRevision) bool { return r.name == name })
	switch {
	case at >= 0:
		revision = &all[at]
		back.targets = slices.Insert(back.targets, 0, name)
	case to != "":
		return "", fmt.Errorf("--to: %s has no revision %.80q%s", set.Name, to, e.listUndoCommands(set, all))
	case before != "":
		return "", errors.New(set.Name + " no longer has the revision from before this rollout" + e.listUndoCommands(set, all))
	case len(back.fields) == 0:
		return "", errors.New(cmp.Or(strings.TrimSpace(back.note), e.whyNoUndo(set, all)))
	}
	message := fmt.Sprintf("%s goes back to %s %s.", set.Name, strings.Join(back.targets, " and to "), describeApproval(set, v1alpha1.HeldRollouts))
	note, err := from.rollBack(ctx, revision, back.fields)
	return message + back.note + note, err
}

// revert is what an undo changes besides the revision.
type revert struct {
	// fields are a merge patch of the spec, and targets describe them.
	fields  object
	targets []string
	note    string
}

// toPreviousSpec returns the fields in which the set differs from status.previousSpec.
func toPreviousSpec(set *snapshot.Set) revert {
	back := revert{fields: object{}}
	before := set.Status.PreviousSpec
	if before == nil {
		return back
	}
	add := func(field string, value any, target string) {
		back.fields[field] = value
		back.targets = append(back.targets, target)
	}
	switch autoscaler := autoscalerOf(set); {
	case before.Replicas == workload.Replicas(set.LiStatefulSet):
	case autoscaler != "":
		back.note = fmt.Sprintf(" spec.replicas stays, since %s has scaled the set from %d. If that is an autoscaler, change its limits.", autoscaler, before.Replicas)
	default:
		add("replicas", before.Replicas, fmt.Sprint(before.Replicas, " replicas"))
		back.note = noteOnVolumes(set, before.Replicas)
	}
	if before.FirstIndex != set.FirstIndex() {
		add("ordinals", object{"start": before.FirstIndex}, "its earlier spec.ordinals")
	}
	if !slices.Equal(before.ReservedIndices, set.Spec.ReservedIndices) {
		add("reservedIndices", before.ReservedIndices, "its earlier spec.reservedIndices")
	}
	if !equality.Semantic.DeepEqual(before.Canaries, set.Spec.Canaries) {
		add("canaries", before.Canaries, "its earlier spec.canaries")
	}
	if len(back.fields) > 0 {
		back.note += " Take the edit back in your manifest too."
	}
	return back
}

// autoscalerOf returns the field manager that has last set the replicas through the subresource scale, unless that is kubectl.
// A write takes a field from its other managers (Server-Side Apply: Field management), and the subresource has no other field.
func autoscalerOf(set *snapshot.Set) string {
	entries := set.ManagedFields
	if set.Workload != nil {
		entries = set.Workload.ManagedFields
	}
	for _, entry := range entries {
		if entry.Subresource == "scale" && !strings.HasPrefix(entry.Manager, "kubectl") {
			return entry.Manager
		}
	}
	return ""
}

// whyNoUndo says what to do instead, for a set with nothing to take back.
func (e Editor) whyNoUndo(set *snapshot.Set, all []pastRevision) string {
	isRestart := func(s cause.Step) bool { return s.Operation.Spec.Cause == v1alpha1.CauseRestart }
	if slices.ContainsFunc(set.Steps(), isRestart) {
		return fmt.Sprintf("%s restarts, and a restart has no revision to go back to; to hold it: %s", set.Name, e.Shell.Kubectl(set.Namespace, "assent", "pause", set.Name))
	}
	text := "no rollout of " + set.Name + " is under way"
	if len(set.Spec.Canaries) > 0 {
		text += "; to take back a canary that has finished, remove it from spec.canaries, since no revision does that"
	}
	return text + e.listUndoCommands(set, all)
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
	all = slices.DeleteFunc(all, func(r pastRevision) bool {
		isOfCanary := slices.ContainsFunc(set.Status.Canaries, func(c v1alpha1.CanaryStatus) bool { return c.Revision == r.name })
		return isOfCanary || r.name == set.Status.UpdateRevision
	})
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
