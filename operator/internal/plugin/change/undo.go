package change

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/duration"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/diagnose/cause"
	"assent.dev/assent/operator/internal/plugin/snapshot"
)

// earlier is a revision that a set may go back to.
type earlier struct {
	name string
	made time.Time
	// template is a pod template, of a StatefulSet within a patch.
	template []byte
}

// Undo goes back to a revision. Without a name it calls off the rollout that is under way. It never guesses after a finished rollout:
// the revision before may be a canary's that was given up.
func (e Editor) Undo(ctx context.Context, set *snapshot.Set, to string) (string, error) {
	if to == "" && set.Behind() {
		return "", errors.New("the operator has not seen the newest edit yet, so nobody knows what to go back to; try again, or give --to")
	}
	from := e.sourceOf(set)
	all, err := from.history(ctx)
	if err != nil {
		return "", err
	}
	problem := fmt.Sprintf("--to: %s has no revision %.80q", set.Name, to)
	if status := set.Status; to == "" && status.CurrentRevision != status.UpdateRevision {
		to, problem = status.CurrentRevision, set.Name+" has no revision left that all its pods had"
	} else if to == "" && slices.ContainsFunc(set.Steps(), func(s cause.Step) bool { return s.Operation.Spec.Cause == v1alpha1.CauseRestart }) {
		return "", fmt.Errorf("%s restarts, and a restart has no revision to go back to; to hold it: %s", set.Name, e.Shell.Kubectl(set.Namespace, "assent", "pause", set.Name))
	} else if to == "" {
		problem = "no rollout of " + set.Name + " is under way"
	}
	at := slices.IndexFunc(all, func(r earlier) bool { return r.name == to })
	if at < 0 {
		return "", errors.New(problem + e.choices(set, all))
	}
	said := fmt.Sprintf("%s goes back to %s %s.", set.Name, to, asAllowed(set, v1alpha1.HeldRollouts))
	besides, err := from.undo(ctx, all[at])
	return said + besides, err
}

// choices has a command for each other revision, the newest first.
func (e Editor) choices(set *snapshot.Set, all []earlier) string {
	all = slices.DeleteFunc(all, func(r earlier) bool { return r.name == set.Status.UpdateRevision })
	if len(all) == 0 {
		return "; it has no other revision"
	}
	slices.SortFunc(all, func(a, b earlier) int { return b.made.Compare(a.made) })
	text := "; choose a revision:"
	for _, r := range all {
		command := e.Shell.Kubectl(set.Namespace, "assent", "undo", set.Name, "--to="+r.name)
		text += fmt.Sprintf("\n  %s  # %s old, %q", command, duration.HumanDuration(max(0, e.Now.Sub(r.made))), images(r.template))
	}
	return text
}

func images(template []byte) string {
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

// CancelUndo lets spec.template count again.
func (e Editor) CancelUndo(ctx context.Context, set *snapshot.Set) (string, error) {
	if err := e.sourceOf(set).cancelUndo(ctx); err != nil {
		return "", err
	}
	return set.Name + " follows spec.template again", nil
}
