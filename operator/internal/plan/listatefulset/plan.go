package listatefulset

import (
	"time"

	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	"k8s.io/apimachinery/pkg/types"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/plan/cause"
	"assent.dev/assent/operator/internal/plan/workload"
)

// Input is one look at a set and everything that belongs to it. Nothing in it is changed.
type Input struct {
	Set *v1alpha1.LiStatefulSet
	// Revisions, Indexes, Operations and StatefulPods that this very set owns.
	Revisions    []v1alpha1.Revision
	Indexes      []v1alpha1.PodIndex
	Operations   []v1alpha1.Operation
	StatefulPods []v1alpha1.StatefulPod
	// Found is what has the set's name and is not its own.
	Found Found
	// Siblings are the sets of the same application and namespace, with or without this one.
	Siblings []v1alpha1.LiStatefulSet
	// Services that carry the set's label, and those of somebody else that have a name it needs.
	Services []corev1.Service
	// Budgets are the PodDisruptionBudgets of the namespace, without those of other sets.
	Budgets []policyv1.PodDisruptionBudget
	// Installation owns the PDB of a stand-in, if it is known.
	Installation workload.Installation
	// Claims that carry the set's label.
	Claims []corev1.PersistentVolumeClaim
	// Marked are claims, by UID, that were marked in this process so that nobody prunes them. It is only read.
	Marked map[types.UID]bool
	// Pods of the set. They may be stale: they feed the status, and no Pod is removed on their account.
	Pods []corev1.Pod
	// Nodes are those of the pods that are down. They feed the status.
	Nodes map[string]cause.Node
	// Resting are blocks as an earlier plan on the same Basis left them. The lists have nothing of those.
	// Such a look is only good for the statuses.
	Resting []*Block
	// WholeUpTo is the Size up to which no block rests.
	WholeUpTo int
	// Refused says what the API server does not let us write, Taken which name another object has; empty when nothing.
	Refused, Taken string
	Now            time.Time
}

// Plan is what should be written, in the order of its fields.
type Plan struct {
	// Stale: a PodIndex was made from a newer generation of the set. Nothing else is planned then.
	Stale bool
	// Adoption is what the set takes over. Then nothing else is planned until it is seen to be the set's, or that was refused.
	Adoption Adoption
	// Revisions to create: of templates that have none.
	Revisions    []v1alpha1.Revision
	IndexChanges IndexChanges
	// Services and Budget to apply: what is as wanted, or not ours to touch, is not among them.
	Services []corev1.Service
	Budget   *policyv1.PodDisruptionBudget
	// RemoveServices and RemoveBudgets are ours and not wanted anymore.
	RemoveServices []corev1.Service
	RemoveBudgets  []policyv1.PodDisruptionBudget
	// Claims whose owners, labels or annotations change, as they should be.
	Claims []corev1.PersistentVolumeClaim
	// Scale is what a PodDisruptionBudget of the user needs to count the pods.
	Scale Scale
	// RevisionStatus has the Revisions whose status changes.
	RevisionStatus []v1alpha1.Revision
	// Unused Revisions beyond the history limit, oldest first. Removing one wants a live look first.
	Unused []v1alpha1.Revision
	// Status of the set, and whether it has to be written now. Otherwise at most once a second.
	Status       v1alpha1.LiStatefulSetStatus
	StatusUrgent bool
	// StatusFleeting: another controller's next write will outdate the status, so it is written only if it lasts.
	StatusFleeting bool
	// LookAgain is when a deadline passes; zero for never.
	LookAgain time.Time
	// Resting are the blocks that the next look may leave out unless they change, by name.
	Resting map[string]*Block
}

// Make plans. An invalid template leaves the PodIndexes as they are.
func Make(in Input) Plan {
	if newestGeneration(in.Indexes) > in.Set.Generation {
		return Plan{Stale: true}
	}
	adoption, unfit := toAdoption(in)
	if !adoption.Empty() && in.Refused == "" {
		return Plan{Adoption: adoption}
	}
	p := Plan{}
	s := readDesired(in)
	l := toLayout(in, s)
	r := toRevisions(in, s)
	if r.problem == nil {
		p.Revisions = r.create
		p.IndexChanges = toPodIndexes(in, s, l, r)
	}
	services, budgets := services{}, toBudgets(in)
	if workload.Of(in.Set).Creates() {
		services, p.Claims, p.Scale = toServices(in, r), toClaims(in), toScale(in, s, l)
	}
	p.Services, p.RemoveServices = services.apply, services.remove
	p.Budget, p.RemoveBudgets = budgets.apply, budgets.remove
	p.RevisionStatus = toRevisionStatus(in, r)
	p.Unused = unused(in, r)
	f := facts{desired: s, layout: l, revisions: r, indexChanges: p.IndexChanges, services: services, guard: budgets.guard, unfit: unfit}
	p.Status, p.LookAgain = toStatus(in, f)
	p.LookAgain = earlier(p.LookAgain, earlier(l.remounts.next, p.Scale.next))
	p.Resting = toResting(in, f, p)
	p.StatusUrgent = urgent(in.Set.Status, p.Status)
	p.StatusFleeting = fleeting(in, p.Status)
	return p
}

func newestGeneration(indexes []v1alpha1.PodIndex) int64 {
	var newest int64
	for i := range indexes {
		newest = max(newest, indexes[i].Spec.SetGeneration)
	}
	return newest
}

// earlier compares two deadlines. The zero time is never.
func earlier(a, b time.Time) time.Time {
	if a.IsZero() || !b.IsZero() && b.Before(a) {
		return b
	}
	return a
}
