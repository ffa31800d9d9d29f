package listatefulset

import (
	"context"
	"errors"
	"slices"

	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/diagnose/cause"
	"assent.dev/assent/operator/internal/kube"
	plan "assent.dev/assent/operator/internal/plan/listatefulset"
)

// readInput reads a set and its objects through r, with up to parallel reads at a time, and skips the idle blocks. Pods, Nodes and sibling sets
// come from the cache, since they only feed the status.
// It returns false if the set is gone or terminating. Garbage collection then does the rest.
func (c *Controller) readInput(
	ctx context.Context, r client.Reader, parallel int, key types.NamespacedName, blocks *kube.Blocks[*plan.Block],
) (in plan.Input, selection kube.Selection[*plan.Block], ok bool, err error) {
	in = plan.Input{Set: &v1alpha1.LiStatefulSet{}, Marked: c.stateOf(key).marked, WholeUpTo: c.deps.WholeUpTo, Now: c.deps.Clock.Now()}
	reads := &kube.Reads{From: r, Namespace: key.Namespace}
	if !reads.Get(ctx, key.Name, in.Set) || !in.Set.DeletionTimestamp.IsZero() {
		return in, selection, false, reads.Err
	}
	in.UnansweredDefault = c.deps.Installation.Settings().Unanswered
	in.Installation = c.deps.Suspension.State().Installation
	ofSet := client.MatchingLabels{v1alpha1.LabelSet: key.Name}
	reads.Together(parallel,
		func(reads *kube.Reads) {
			in.Revisions, in.Found.Revisions = kube.SplitOwned(kube.List(ctx, reads, &v1alpha1.RevisionList{}, ofSet).Items, in.Set.UID)
		},
		func(reads *kube.Reads) { in.Services = readServices(ctx, reads, in.Set) },
		func(reads *kube.Reads) { in.PDBs = readPDBs(ctx, reads, in.Set) },
	)
	selection = blocks.Select(plan.Basis(in))
	in.IdleBlocks = selection.Idle
	reads.From = selection.Within(r)
	in.Indexes, in.Found.Indexes = kube.SplitOwned(kube.List(ctx, reads, &v1alpha1.PodIndexList{}, ofSet).Items, in.Set.UID)
	in.StatefulPods, in.Found.StatefulPods = kube.SplitOwned(kube.List(ctx, reads, &v1alpha1.StatefulPodList{}, ofSet).Items, in.Set.UID)
	var owners []types.UID
	for i := range in.Indexes {
		owners = append(owners, in.Indexes[i].UID)
	}
	in.Operations, _ = kube.SplitOwned(kube.List(ctx, reads, &v1alpha1.OperationList{}, ofSet).Items, owners...)
	in.PVCs = kube.List(ctx, reads, &corev1.PersistentVolumeClaimList{}, ofSet).Items
	reads.From = selection.Within(c.deps.Cached)
	in.Pods = kube.List(ctx, reads, &corev1.PodList{}, ofSet).Items
	reads.From = c.deps.Cached
	in.Siblings = kube.SetsOf(ctx, reads, in.Set.ApplicationName())
	causes := cause.ForStatus{RebuildsRefused: c.deps.RebuildsRefused != nil && c.deps.RebuildsRefused()}
	if c.deps.Actions {
		causes.Policies = kube.List(ctx, reads, &v1alpha1.PolicyList{}, kube.Shared).Items
	}
	reads.Namespace = ""
	causes.Nodes = readNodes(ctx, reads, cause.NodesOf(in.StatefulPods, in.Operations))
	in.Causes = causes
	return in, selection, true, reads.Err
}

// readNodes returns the state of each named node. A node that does not exist counts as lost.
func readNodes(ctx context.Context, reads *kube.Reads, names []string) map[string]cause.Node {
	found := map[string]cause.Node{}
	for _, name := range names {
		node := &corev1.Node{}
		found[name] = cause.Node{Lost: true} // after an error, the caller drops the result
		if reads.Get(ctx, name, node) {
			found[name] = cause.NodeOf(node)
		}
	}
	return found
}

// readServices returns the set's own Services, and any other Service with a name that the set needs.
func readServices(ctx context.Context, reads *kube.Reads, set *v1alpha1.LiStatefulSet) []corev1.Service {
	list := kube.List(ctx, reads, &corev1.ServiceList{}, client.MatchingLabels{v1alpha1.LabelSet: set.Name}).Items
	for _, name := range plan.ServiceNames(set) {
		listed := slices.ContainsFunc(list, func(s corev1.Service) bool { return s.Name == name })
		foreign := &corev1.Service{}
		if !listed && reads.Get(ctx, name, foreign) {
			list = append(list, *foreign)
		}
	}
	return list
}

// readPDBs returns the set's own PDBs, the PDB with the name that it needs, and all that belong to no set: any of those may select its pods.
func readPDBs(ctx context.Context, reads *kube.Reads, set *v1alpha1.LiStatefulSet) []policyv1.PodDisruptionBudget {
	foreign, err := labels.Parse("!" + v1alpha1.LabelSet)
	reads.Err = errors.Join(reads.Err, err)
	list := slices.Concat(
		kube.List(ctx, reads, &policyv1.PodDisruptionBudgetList{}, client.MatchingLabels{v1alpha1.LabelSet: set.Name}).Items,
		kube.List(ctx, reads, &policyv1.PodDisruptionBudgetList{}, client.MatchingLabelsSelector{Selector: foreign}, kube.OfNoSet).Items,
	)
	listed := slices.ContainsFunc(list, func(b policyv1.PodDisruptionBudget) bool { return b.Name == plan.PDBName(set) })
	named := &policyv1.PodDisruptionBudget{}
	if !listed && reads.Get(ctx, plan.PDBName(set), named) {
		list = append(list, *named)
	}
	return list
}
