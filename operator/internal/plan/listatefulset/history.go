package listatefulset

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"

	"assent.dev/assent/operator/api/v1alpha1"
)

// defaultHistory is how many unused Revisions are kept unless the set says otherwise.
const defaultHistory = 10

// isWanted reports whether the Revision has the content of the baseline or of a canary.
func (r revisions) isWanted(name string) bool {
	if r.baseline.equal[name] {
		return true
	}
	for _, c := range r.canaries {
		if c.equal[name] {
			return true
		}
	}
	return false
}

// isUpdateRevision reports whether pods of the baseline or of a canary are updated to this Revision.
func (r revisions) isUpdateRevision(name string) bool {
	if r.baseline.update == name {
		return true
	}
	for _, c := range r.canaries {
		if c.update == name {
			return true
		}
	}
	return false
}

// countRevisionUses counts, for each Revision, the indices that are desired or approved to run it.
func countRevisionUses(in Input) map[string]int32 {
	type use struct {
		revision string
		index    int32
	}
	seen := map[use]bool{}
	for i := range in.Indexes {
		for _, e := range in.Indexes[i].Spec.Indices {
			if e.Revision != "" {
				seen[use{e.Revision, e.Index}] = true
			}
		}
	}
	for i := range in.StatefulPods {
		seen[use{in.StatefulPods[i].Spec.Revision, in.StatefulPods[i].Spec.Index}] = true
	}
	count := map[string]int32{}
	for u := range seen {
		count[u.revision]++
	}
	for _, b := range in.IdleBlocks {
		for revision, n := range b.revisionUses {
			count[revision] += n
		}
	}
	return count
}

// toRevisionStatus returns the Revisions whose status changes. The status has the number of pods, and the time at which the Revision
// stopped being an update revision.
func toRevisionStatus(in Input, r revisions) []v1alpha1.Revision {
	if r.problem != nil {
		return nil
	}
	count := countRevisionUses(in)
	now := metav1.NewTime(in.Now.Truncate(time.Second))
	var changed []v1alpha1.Revision
	for i := range in.Revisions {
		old := &in.Revisions[i]
		status := v1alpha1.RevisionStatus{Pods: count[old.Name], LastUsed: old.Status.LastUsed}
		switch {
		case r.isUpdateRevision(old.Name):
			status.LastUsed = nil
		case status.LastUsed == nil:
			status.LastUsed = &now
		}
		if status.Pods != old.Status.Pods || !status.LastUsed.Equal(old.Status.LastUsed) {
			next := old.DeepCopy()
			next.Status = status
			changed = append(changed, *next)
		}
	}
	slices.SortFunc(changed, func(a, b v1alpha1.Revision) int { return strings.Compare(a.Name, b.Name) })
	return changed
}

// expiredRevisions returns the Revisions beyond the history limit that nothing references anymore, oldest first.
func expiredRevisions(in Input, r revisions) []v1alpha1.Revision {
	if r.problem != nil {
		return nil
	}
	referenced := referencedRevisions(in)
	var unused []v1alpha1.Revision
	for i := range in.Revisions {
		x := &in.Revisions[i]
		if !referenced[x.Name] && !r.isWanted(x.Name) && x.DeletionTimestamp.IsZero() {
			unused = append(unused, *x)
		}
	}
	slices.SortFunc(unused, func(a, b v1alpha1.Revision) int { return byLastUse(&a, &b) })
	limit := int(ptr.Deref(in.Set.Spec.RevisionHistoryLimit, defaultHistory))
	return unused[:max(0, len(unused)-limit)]
}

// byLastUse orders Revisions by their last use, oldest first.
func byLastUse(a, b *v1alpha1.Revision) int {
	return cmp.Or(lastUsed(a).Compare(lastUsed(b).Time), strings.Compare(a.Name, b.Name))
}

func lastUsed(r *v1alpha1.Revision) metav1.Time {
	return ptr.Deref(r.Status.LastUsed, r.CreationTimestamp)
}

// referencedRevisions returns every Revision that a PodIndex, a StatefulPod, a grant, an open Operation or the set's status names.
func referencedRevisions(in Input) map[string]bool {
	referenced := map[string]bool{in.Set.Status.CurrentRevision: true, in.Set.Status.UpdateRevision: true}
	referenced[in.Set.Status.UndoRevision()] = true
	for i := range in.Indexes {
		for _, e := range in.Indexes[i].Spec.Indices {
			referenced[e.Revision] = true
		}
		for _, c := range in.Indexes[i].Status.Claims {
			referenced[c.Target.Revision] = true
		}
	}
	for i := range in.StatefulPods {
		p := &in.StatefulPods[i]
		referenced[p.Spec.Revision] = true
		referenced[p.Status.PodRevision] = true
		if p.Spec.Grant != nil && p.Spec.Grant.Previous != nil {
			referenced[p.Spec.Grant.Previous.Revision] = true
		}
	}
	for i := range in.Operations {
		if !in.Operations[i].Ended() {
			referenced[in.Operations[i].Spec.Target.Revision] = true
		}
	}
	for _, b := range in.IdleBlocks {
		maps.Copy(referenced, b.references)
	}
	return referenced
}
