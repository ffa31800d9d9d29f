// Package dryrun runs the operator's planners on an edit or a drain that has not happened. It returns the steps that would follow, and
// what would block them in the operator itself.
package dryrun

import (
	"errors"
	"maps"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/model/acmrequest"
	"assent.dev/assent/operator/internal/model/draining"
	"assent.dev/assent/operator/internal/model/nodestate"
	"assent.dev/assent/operator/internal/plan/guard"
	"assent.dev/assent/operator/internal/plan/listatefulset"
	"assent.dev/assent/operator/internal/plan/operation"
	"assent.dev/assent/operator/internal/plan/podindex"
	"assent.dev/assent/operator/internal/plan/statefulpod"
)

// Step is what would be done to one pod.
type Step struct {
	Set, Pod string
	Index    int32
	Type     v1alpha1.OperationType
	// Obstacle is the reason that keeps the operator from asking the ACM. Its code is empty if there is none.
	Obstacle v1alpha1.Reason
	// ClosedPDB is the reason of a PDB that holds the pod now, and that the drain itself opens or may open.
	ClosedPDB v1alpha1.Reason
	// IsForMark is true if a mark on the node causes the step. A mark lacks the consent that the flags of kubectl drain give an eviction.
	IsForMark bool
	// StaysDown: the pod comes back only when its node does.
	StaysDown bool
	// Zone is the one with whose other pods this pod may go, under the set's atOnce.
	Zone string
	// Untried names an update of which the first pod goes alone, before a zone may. It is empty for other steps.
	Untried string
	// Update is what a deployment brings, without Pods; nil for other steps.
	Update *v1alpha1.InspectionUpdate
	// NextPod is the Pod after an update, if that must fit on Node, which has its disk.
	NextPod *corev1.Pod
	Node    string
}

// Updates returns the distinct updates of the steps, each with all its pods.
func Updates(steps []Step) (all []v1alpha1.InspectionUpdate) {
	for _, s := range steps {
		if s.Update == nil {
			continue
		}
		at := slices.IndexFunc(all, func(u v1alpha1.InspectionUpdate) bool {
			return u.RevisionFrom == s.Update.RevisionFrom && u.RevisionTo == s.Update.RevisionTo
		})
		if at < 0 {
			at = len(all)
			all = append(all, *s.Update)
		}
		all[at].Pods = append(all[at].Pods, s.Pod)
	}
	return all
}

// Edit returns the steps that bring the pods to the edited set, including those that are due already. Scale-ins are in their order.
// The input is the application as it is; its Operations are ignored. Its Templates are the set's history.
func Edit(in operation.Input, edited *v1alpha1.LiStatefulSet) ([]Step, error) {
	in.Sets = slices.Clone(in.Sets)
	setAt := slices.IndexFunc(in.Sets, func(s v1alpha1.LiStatefulSet) bool { return s.Name == edited.Name })
	in.Sets[setAt] = *edited
	pods := ownedBy(in.StatefulPods, edited)
	plan := listatefulset.Make(listatefulset.Input{
		Set: edited, Revisions: ownedBy(in.Revisions, edited), Indexes: ownedBy(in.Indexes, edited), StatefulPods: pods, Now: in.Now,
	})
	if plan.Stale {
		return nil, errors.New("the set was edited meanwhile; try again")
	}
	if c := meta.FindStatusCondition(plan.Status.Conditions, v1alpha1.ConditionTemplateValid); c != nil && c.Status == metav1.ConditionFalse {
		return nil, errors.New(c.Message)
	}
	history := in.Templates
	in.Templates = map[string]operation.Template{}
	for i := range plan.Revisions {
		in.Templates[plan.Revisions[i].Name] = operation.ReadTemplate(plan.Revisions[i].Spec.Template.Raw, time.Time{})
	}
	maps.Copy(in.Templates, history)
	in.Indexes = withoutReservations(in.Indexes)
	for _, x := range plan.IndexChanges.Update {
		at := slices.IndexFunc(in.Indexes, func(old v1alpha1.PodIndex) bool { return old.Name == x.Name })
		in.Indexes[at].Spec.Indices = x.Spec.Indices
	}
	for _, x := range plan.IndexChanges.Create {
		x.UID = types.UID(x.Name)
		x.OwnerReferences = []metav1.OwnerReference{*metav1.NewControllerRef(edited, v1alpha1.GroupVersion.WithKind("LiStatefulSet"))}
		in.Indexes = append(in.Indexes, x)
	}
	in.IsDryRun = true
	steps := stepsOf(in, plan.Revisions, func(op *v1alpha1.Operation) bool { return op.Spec.Set == edited.Name })
	return withAllScaleIns(steps, edited, ownedBy(in.Indexes, edited), pods), nil
}

// withAllScaleIns appends a step for each further pod that the edit removes. The planner creates only one scale-in at a time.
func withAllScaleIns(steps []Step, set *v1alpha1.LiStatefulSet, blocks []v1alpha1.PodIndex, pods []v1alpha1.StatefulPod) []Step {
	first := slices.IndexFunc(steps, func(s Step) bool { return s.Type == v1alpha1.ScaleIn })
	if first < 0 {
		return steps
	}
	absent := map[int32]bool{}
	for i := range blocks {
		for _, e := range blocks[i].Spec.Indices {
			absent[e.Index] = e.Presence == v1alpha1.Absent
		}
	}
	var later []*v1alpha1.StatefulPod
	for i := range pods {
		if index := pods[i].Spec.Index; absent[index] && index != steps[first].Index {
			later = append(later, &pods[i])
		}
	}
	podindex.SortForRemoval(set, later)
	for _, p := range later {
		steps = append(steps, Step{Set: set.Name, Pod: p.Name, Index: p.Spec.Index, Type: v1alpha1.ScaleIn})
	}
	return steps
}

// Drain returns the steps that follow when the nodes are cordoned and their pods are evicted.
func Drain(in operation.Input, nodes map[string]bool) []Step {
	return stepsToEmpty(in, nodes, v1alpha1.CauseEviction)
}

// Mark returns the steps that follow when the nodes are cordoned and marked temporary.
func Mark(in operation.Input, nodes map[string]bool) []Step {
	return stepsToEmpty(in, nodes, v1alpha1.CauseMaintenance)
}

func stepsToEmpty(in operation.Input, nodes map[string]bool, cause string) []Step {
	in.Indexes = withoutReservations(in.Indexes)
	in.StatefulPods = withoutLapsedEvictions(in.StatefulPods)
	blocks := map[string]*v1alpha1.PodIndex{}
	for i := range in.Indexes {
		blocks[in.Indexes[i].Name] = &in.Indexes[i]
	}
	for i := range in.StatefulPods {
		p := &in.StatefulPods[i]
		x := blocks[v1alpha1.PodIndexName(p.Spec.Set, p.Spec.Index/v1alpha1.BlockSize)]
		if x != nil && nodes[p.Status.Node] {
			x.Spec.Maintenance = append(x.Spec.Maintenance, v1alpha1.MaintenanceWish{
				Index: p.Spec.Index, Mode: nodestate.Temporary, Cause: cause, Node: p.Status.Node, PodUID: p.Status.PodUID, Emptied: true,
			})
		}
	}
	in.IsDryRun = true
	steps := stepsOf(in, nil, func(op *v1alpha1.Operation) bool { return nodes[op.Spec.Target.Node] })
	for i := range steps {
		steps[i].ClosedPDB = closedPDBOf(in, &steps[i])
		steps[i].IsForMark = cause == v1alpha1.CauseMaintenance
	}
	return steps
}

// closedPDBOf returns the step's ClosedPDB.
func closedPDBOf(in operation.Input, step *Step) v1alpha1.Reason {
	at := slices.IndexFunc(in.StatefulPods, func(s v1alpha1.StatefulPod) bool { return s.Name == step.Pod })
	if at < 0 {
		return v1alpha1.Reason{}
	}
	uid := types.UID(in.StatefulPods[at].Status.PodUID)
	at = slices.IndexFunc(in.Pods, func(p corev1.Pod) bool { return p.UID == uid })
	if at < 0 {
		return v1alpha1.Reason{}
	}
	verdict := operation.JudgePDBs(in, step.Set, &in.Pods[at])
	if verdict.Blocks() {
		return v1alpha1.Reason{}
	}
	return verdict.Reason()
}

// withoutLapsedEvictions returns the pods without the records of evictions that nobody has retried. A drain would replace those.
func withoutLapsedEvictions(pods []v1alpha1.StatefulPod) []v1alpha1.StatefulPod {
	pods = slices.Clone(pods)
	for i := range pods {
		if p := &pods[i]; draining.Lapsed(p) {
			p.Annotations = maps.Clone(p.Annotations)
			delete(p.Annotations, v1alpha1.AnnotationEvictionWish)
		}
	}
	return pods
}

// withoutReservations returns copies of the blocks without reservations and maintenance requests, so that each due step is planned again.
func withoutReservations(indexes []v1alpha1.PodIndex) []v1alpha1.PodIndex {
	indexes = slices.Clone(indexes)
	for i := range indexes {
		indexes[i].Status.Claims = nil
		indexes[i].Spec.Maintenance = nil
	}
	return indexes
}

// stepsOf runs the podindex planner on all blocks, and then the operation planner on the chosen Operations. It returns their steps.
// created are the Revisions that an edit adds.
func stepsOf(in operation.Input, created []v1alpha1.Revision, chosen func(*v1alpha1.Operation) bool) []Step {
	in.Operations = nil
	sets := map[string]*v1alpha1.LiStatefulSet{}
	pods := map[string]*v1alpha1.StatefulPod{}
	for s := range in.Sets {
		set := &in.Sets[s]
		blocks := ownedBy(in.Indexes, set)
		own := ownedBy(in.StatefulPods, set)
		sets[set.Name] = set
		for i := range own {
			pods[own[i].Name] = &own[i]
		}
		for i := range blocks {
			reserved := podindex.Make(podindex.Input{Index: &blocks[i], Blocks: blocks, StatefulPods: own, Set: set, Now: in.Now}).Reserved
			in.Operations = append(in.Operations, slices.DeleteFunc(reserved, func(op v1alpha1.Operation) bool { return !chosen(&op) })...)
		}
	}
	plan := operation.Make(in)
	decisions := plan.LastDecisions
	revisions := slices.Concat(in.Revisions, created)
	var steps []Step
	for o := range in.Operations {
		op := &in.Operations[o]
		for _, i := range op.Spec.Instances {
			step := Step{Set: op.Spec.Set, Pod: i.Pod, Index: i.Index, Type: op.Spec.Type, Zone: plan.Request.State.GetZones()[i.Pod]}
			ref := operation.Ref{Operation: op.Name, Pod: i.Pod}
			d := decisions[ref]
			if code := d.Code(); code != "" && code != acmrequest.CodeNotAsked {
				step.Obstacle = d.Reasons[0]
			}
			step.StaysDown = op.Spec.Type == v1alpha1.Disrupt && draining.WaitsForNode(sets[op.Spec.Set], pods[i.Pod])
			if op.Spec.Type == v1alpha1.Deployment {
				step.Update = describeUpdate(sets[op.Spec.Set], in.Templates, i.RevisionFrom, op.Spec.Target.Revision)
				step.Untried = plan.UntriedUpdates[ref]
				step.NextPod = nextPodOf(plan.WaysBack[ref].Successor, revisions)
				step.Node = plan.WaysBack[ref].Node
			}
			steps = append(steps, step)
		}
	}
	return steps
}

// nextPodOf returns the Pod that the operator would create for the successor, or nil if there is no successor or no valid Revision.
func nextPodOf(successor *v1alpha1.StatefulPod, revisions []v1alpha1.Revision) *corev1.Pod {
	at := slices.IndexFunc(revisions, func(r v1alpha1.Revision) bool { return successor != nil && r.Name == successor.Spec.Revision })
	if at < 0 {
		return nil
	}
	pod, _, err := statefulpod.ToPod(successor, &revisions[at])
	if err != nil {
		return nil
	}
	return pod
}

func describeUpdate(set *v1alpha1.LiStatefulSet, templates map[string]operation.Template, from, to string) *v1alpha1.InspectionUpdate {
	u := &v1alpha1.InspectionUpdate{
		RevisionFrom: from, ImagesFrom: templates[from].Images, ImagesTo: templates[to].Images, Rollback: operation.Rollback(set, templates, from, to),
	}
	if to != guard.NextRevision(set.Name) { // a rule may ask a person to approve the name
		u.RevisionTo = to
	}
	return u
}

// ownedBy returns the objects that the set controls.
func ownedBy[T any, P interface {
	*T
	metav1.Object
}](all []T, set *v1alpha1.LiStatefulSet) []T {
	own := make([]T, 0, len(all))
	for i := range all {
		if metav1.IsControlledBy(P(&all[i]), set) {
			own = append(own, all[i])
		}
	}
	return own
}
