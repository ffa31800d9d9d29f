package change

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/plugin/snapshot"
)

// Nothing records an earlier spec.canaries. So an undo can only remove a new canary, and has to say what else it leaves.

func isUnfinished(c v1alpha1.CanaryStatus) bool { return c.Available < c.Wanted }

// newCanaries returns the canaries whose open steps all take pods from the baseline. To remove a canary that was only changed would take
// its pods further back than the edit.
func newCanaries(set *snapshot.Set) (names []string) {
	for _, c := range set.Status.Canaries {
		var from []string
		for i := range set.Operations {
			if op := &set.Operations[i]; !op.Ended() && op.Spec.Cause == v1alpha1.CauseCanary && op.Spec.Target.Revision == c.Revision {
				for _, instance := range op.Spec.Instances {
					from = append(from, instance.RevisionFrom)
				}
			}
		}
		if slices.Equal(slices.Compact(from), []string{set.Status.CurrentRevision}) {
			names = append(names, c.Name)
		}
	}
	return names
}

// endCanaries removes the named canaries from the spec.
func (e Editor) endCanaries(ctx context.Context, set *snapshot.Set, names []string) (string, error) {
	var left []v1alpha1.Canary
	for _, c := range set.Spec.Canaries {
		if !slices.Contains(names, c.Name) {
			left = append(left, c)
		}
	}
	message := fmt.Sprintf("%s ends the canary %s %s. Remove that from your manifest too.",
		set.Name, strings.Join(names, ", "), describeApproval(set, v1alpha1.HeldRollouts))
	return message, ownSource{e, set}.patchSpec(ctx, object{"canaries": left})
}

// noteOnCanaries names the unfinished canaries, which a rollback does not end.
func (e Editor) noteOnCanaries(set *snapshot.Set) (note string) {
	for _, c := range set.Status.Canaries {
		if isUnfinished(c) {
			note += fmt.Sprintf("\nThe canary %s stays. If it is at fault, remove it: %s", c.Name, e.Shell.Kubectl(set.Namespace, "edit", "lss/"+set.Name))
		}
	}
	return note
}

// noteOnPromotion names a pod that has the rollout's revision although no step of the rollout gave it that.
func noteOnPromotion(set *snapshot.Set, to string) string {
	update := set.Status.UpdateRevision
	if set.StandsIn() || to == update || set.Status.CurrentRevision == update {
		return ""
	}
	reached := map[int32]bool{}
	for i := range set.Operations {
		if op := &set.Operations[i].Spec; op.Cause != v1alpha1.CauseCanary && op.Target.Revision == update {
			for _, instance := range op.Instances {
				reached[instance.Index] = true
			}
		}
	}
	for i := range set.StatefulPods {
		if p := &set.StatefulPods[i]; p.Status.PodRevision == update && !reached[p.Spec.Index] {
			return fmt.Sprintf(" If the edit has promoted a canary, its pods go back too, such as %s; to keep them, write it into spec.canaries again.", p.Name)
		}
	}
	return ""
}
