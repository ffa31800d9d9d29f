package guard

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/utils/ptr"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/model/draining"
	"assent.dev/assent/operator/internal/model/indexrange"
	"assent.dev/assent/operator/internal/model/workload"
)

// NoRule is the problem of a cluster without the admission policy.
const NoRule = "the admission policy assent-guarded-pods is not installed, so controllers delete pods without an approval; " +
	"run: kubectl apply --server-side -k config/guards"

// NoPolicyRules is the problem of a cluster without the admission policies for Policies.
const NoPolicyRules = "config/guards is missing or of an earlier release, so the API server does not follow spec.targets, spec.holds or mode Observe; " +
	"run: kubectl apply --server-side -k config/guards"

// NoEvictionRule is the problem of a cluster that lacks an admission policy or a binding of config/guards/evictions.yaml.
const NoEvictionRule = "config/guards/evictions.yaml is not in force, so evictions pass while the operator is away; " +
	"run: kubectl apply --server-side -k config/guards"

// NoEvictionWebhook is the problem of an API server that does not ask the eviction webhook, or gets no answer.
const NoEvictionWebhook = "the webhook evictions.assent.dev does not answer the API server, so the policy is asked about no eviction; " +
	"apply config/default, and check that the API server reaches the operator and trusts its CA"

// NoStatefulSetWatch is the problem of an API server from which all of config/guards was deleted once.
const NoStatefulSetWatch = "the API server does not see this StatefulSet's label, so it holds a pod only once the operator has labeled that pod; " +
	"it stops watching StatefulSets when all of config/guards is deleted, so restart the API server"

// OnlyObservedInTrial is the problem of a workload whose label or Policy asks for more than the installation can do.
const OnlyObservedInTrial = "it is only observed, because Assent is installed in the size trial; to hold its pods, have the platform team install the size guard"

// watchDelay is longer than a working API server takes to see a new label.
const watchDelay = 20 * time.Second

// lacksStatefulSetWatch reports whether the API server has not found a labeled StatefulSet for longer than watchDelay.
func lacksStatefulSetWatch(in Input, hold v1alpha1.Hold) bool {
	if in.Workload.statefulSet == nil || in.Set == nil || in.Hold != v1alpha1.HoldByPod || hold != v1alpha1.HoldByPod {
		return false
	}
	return in.Set.Spec.Guards.Hold == v1alpha1.HoldByPod && in.Now.Sub(in.Set.CreationTimestamp.Time) > watchDelay
}

// toStandIn returns the LiStatefulSet that mirrors the workload's desired state. It keeps the stand-in's annotations, since an override is
// written there.
func toStandIn(in Input, members []member) *v1alpha1.LiStatefulSet {
	w := in.Workload
	set := in.Set.DeepCopy()
	if set == nil {
		set = w.Options()
		set.OwnerReferences = []metav1.OwnerReference{w.AsOwner()}
	}
	indices := wantedIndices(in, members)
	for _, s := range scaledInByController(in, indices) {
		indices = append(indices, s.Spec.Index)
	}
	g := &v1alpha1.Guards{
		Kind:        w.GetKind(),
		Generation:  w.GetGeneration(),
		Indices:     indexrange.Format(indexrange.Of(indices)),
		Revision:    w.GetName(),
		Hold:        cmp.Or(w.PolicyHold(), in.Hold, v1alpha1.HoldByPod),
		PolicyFound: in.Policy.Found || in.hadPolicy(),
		Holds:       nilIfEmpty(w.resolved.holds),
		Owners:      nilIfEmpty(w.Owners(nil)),
	}
	addVeto(in, g)
	if w.group != nil {
		g.Owners = nilIfEmpty(w.owners)
		g.Pods = nilIfEmpty(w.group.podNames(in.StatefulPods))
	}
	set.Spec = spec{Guards: g, Replicas: ptr.To(int32(len(indices))), RevisionHistoryLimit: ptr.To[int32](0)}
	set.Spec.Template.Raw = []byte("{}")
	w.addTargetFields(set)
	problems := w.readOptions(&set.Spec)
	keepsFormerPolicy := in.hadPolicy() && !in.Policy.Found
	if keepsFormerPolicy {
		set.Spec.Policy = in.Set.Spec.Policy
		set.Spec.ACM = in.Set.Spec.ACM
		problems = append(problems, fmt.Sprintf("label %s: %s; policy %s goes on deciding",
			v1alpha1.LabelPolicy, cmp.Or(in.Policy.Missing, "cannot check whether that policy exists, because no ACM answers"), set.Spec.Policy))
	}
	if in.lacksPolicy() {
		problems = append(problems, fmt.Sprintf("label %s: %s; %s", v1alpha1.LabelPolicy, in.Policy.Missing, NothingApproved))
	}
	if part := in.describeMissingPart(); part != "" {
		problems = append(problems, part)
	}
	if lacksStatefulSetWatch(in, g.Hold) {
		problems = append(problems, NoStatefulSetWatch)
	}
	hasOwners := w.group == nil || len(w.owners) > 0
	if draining.ConsentsToSurge(set) && hasOwners && draining.ClusterOf(set) == nil {
		problems = append(problems, "disruption.onlyPod: Surge has no effect, since the pods are not those of one Cluster of CloudNativePG")
	}
	if in.Set != nil {
		g.Refused = in.Set.Spec.Guards.Refused
	}
	g.Problem = strings.Join(problems, "; ")
	if w.statefulSet != nil {
		copyStatefulSetFields(w.statefulSet, &set.Spec, func(index int32) string { return lastRevision(in, members, index) })
		if !w.HoldsBack(v1alpha1.HeldRollouts) { // its controller rolls it, and the operator updates only what leaves a node
			g.OnDelete = true
			g.TopDown = false
		}
	}
	if in.Set != nil && in.Set.Spec.Guards.Revision == g.Revision {
		set.Spec.Template = in.Set.Spec.Template // the API server stores the same template in other bytes
	} else if w.statefulSet != nil {
		if raw, err := w.encodePodTemplate(); err == nil {
			set.Spec.Template.Raw = raw
		}
	}
	return set
}

// nilIfEmpty returns a pointer to the list, or nil if it is empty.
func nilIfEmpty[L ~[]E, E any](list L) *L {
	if len(list) == 0 {
		return nil
	}
	return &list
}

// addTargetFields writes what targets.yaml and evictions.yaml of config/guards read. The Policy is a second owner, so that the stand-in
// outlasts its StatefulSet while the operator is away, and holds the successor's pods.
func (w *Workload) addTargetFields(set *v1alpha1.LiStatefulSet) {
	g, r := set.Spec.Guards, w.resolved
	g.TargetedBy = r.targetedBy
	metav1.SetMetaDataLabel(&set.ObjectMeta, v1alpha1.LabelGuard, string(g.Hold))
	set.OwnerReferences = slices.DeleteFunc(set.OwnerReferences, func(o metav1.OwnerReference) bool { return o.Kind == workload.PolicyKind.Kind && w.group == nil })
	if g.Hold != v1alpha1.HoldByTarget && g.Hold != v1alpha1.HoldPartial {
		return
	}
	g.ConfirmReplicas = fmt.Sprintf("%.40s", w.GetAnnotations()[v1alpha1.AnnotationConfirmReplicas])
	if r.targetedUID != "" && w.group == nil {
		set.OwnerReferences = append(set.OwnerReferences,
			metav1.OwnerReference{APIVersion: v1alpha1.GroupVersion.String(), Kind: workload.PolicyKind.Kind, Name: r.targetedBy, UID: r.targetedUID})
	}
}

// lastRevision returns the revision of the index's Pod, or of the one that it had; empty when none was seen.
func lastRevision(in Input, members []member, index int32) string {
	if at := slices.IndexFunc(members, func(m member) bool { return m.index == index }); at >= 0 {
		return in.Workload.revisionOf(members[at].pod)
	}
	if at := slices.IndexFunc(in.StatefulPods, func(s v1alpha1.StatefulPod) bool { return s.Spec.Index == index }); at >= 0 {
		return in.StatefulPods[at].Status.PodRevision
	}
	return ""
}

// AsOwner returns an owner reference to the workload. It does not block the workload's deletion, which would need a right to change the workload.
func (w *Workload) AsOwner() metav1.OwnerReference {
	return metav1.OwnerReference{APIVersion: w.GetAPIVersion(), Kind: w.GetKind(), Name: w.Edited().GetName(), UID: w.GetUID(), Controller: ptr.To(true)}
}

// copyStatefulSetFields fills the fields that only a StatefulSet has. No pod or PVC is created from the templates. They serve for a dry run of a pod's
// successor before the pod is deleted.
func copyStatefulSetFields(s *appsv1.StatefulSet, into *spec, revisionOf func(index int32) string) {
	g := into.Guards
	g.Revision = s.Status.UpdateRevision
	g.OnDelete = s.Spec.UpdateStrategy.Type == appsv1.OnDeleteStatefulSetStrategyType
	g.TopDown = UpdatesTopDown(s) && s.Status.CurrentRevision != s.Status.UpdateRevision
	nextToGo := effectivePartition(s, 1) // the lowest ordinal that comes back updated after one more delete
	revisionOfNextToGo := cmp.Or(revisionOf(nextToGo), s.Status.CurrentRevision)
	g.Partition = effectivePartition(s, oldPodCount(s, revisionOfNextToGo))
	if g.Partition > firstOrdinal(s) {
		g.CurrentRevision = s.Status.CurrentRevision
	}
	g.Selector = s.Spec.Selector.DeepCopy()
	if g.Selector != nil { // a chart's Jobs and Deployments may have the same labels
		g.Selector.MatchExpressions = append(g.Selector.MatchExpressions,
			metav1.LabelSelectorRequirement{Key: appsv1.StatefulSetPodNameLabel, Operator: metav1.LabelSelectorOpExists})
	}
	into.MinReadySeconds = s.Spec.MinReadySeconds
	into.PodManagementPolicy = s.Spec.PodManagementPolicy
	if r := s.Spec.PersistentVolumeClaimRetentionPolicy; r != nil { // the policy is told that a scale-in deletes data
		into.Retention = &v1alpha1.Retention{WhenScaled: v1alpha1.RetentionPolicy(r.WhenScaled)}
	}
	for i := range s.Spec.VolumeClaimTemplates {
		c := &s.Spec.VolumeClaimTemplates[i]
		into.VolumeClaimTemplates = append(into.VolumeClaimTemplates, v1alpha1.VolumeClaimTemplate{Name: c.Name, Spec: c.Spec})
	}
}

// encodePodTemplate returns the StatefulSet's pod template as JSON, without our labels and annotations. It keeps unknown fields: without
// them the API server may refuse the successor.
func (w *Workload) encodePodTemplate() ([]byte, error) {
	written, _, err := unstructured.NestedFieldNoCopy(w.Object, "spec", "template")
	if err != nil {
		return nil, err
	}
	template := &corev1.PodTemplateSpec{}
	fields, err := decodeKeepingUnknown(written, template)
	if err != nil {
		return nil, err
	}
	// Charts put their common labels on the pods too, ours included.
	ours := func(key, _ string) bool { return strings.HasPrefix(key, optionPrefix) }
	maps.DeleteFunc(template.Labels, ours)
	maps.DeleteFunc(template.Annotations, ours)
	return fields.Encode(template)
}

// FullyGuardedWorkload returns the UID of the workload whose rollouts, scale-ins and evictions the set holds. ok is false if it holds none,
// or not yet all.
func FullyGuardedWorkload(set *v1alpha1.LiStatefulSet) (workload types.UID, ok bool) {
	owner := metav1.GetControllerOfNoCopy(set)
	if owner == nil || !set.StandsIn() {
		return "", false
	}
	return owner.UID, set.Annotations[v1alpha1.AnnotationGuardedBy] != ""
}

// EditTarget returns the object that users edit instead of a stand-in, as kind/name.
func EditTarget(standIn *v1alpha1.LiStatefulSet) string {
	if workload.IsGroup(standIn) {
		return "policies.assent.dev/" + standIn.Spec.Guards.TargetedBy
	}
	return strings.ToLower(standIn.Spec.Guards.Kind) + "/" + standIn.Name
}
