package maintain

import (
	"cmp"
	"context"
	"maps"
	"reflect"
	"slices"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/model/nodefit"
	"assent.dev/assent/operator/internal/model/pdb"
)

// adoptPlacement gives the group's pods the requests and the nodes of their successor, for the checks and rehearsals that follow.
// A LimitRange, admission or an edit of the template may have changed those. It returns a finding for any other change of placement.
func (c *checker) adoptPlacement(ctx context.Context, g *replicaGroup) []finding {
	next := g.successor
	if !g.isAdmitted {
		next = c.withDefaultResources(ctx, next)
		// Admission may have added to the pod's rules, and will again.
		old := &g.pods[0].Spec
		next.Spec.Tolerations = old.Tolerations
		next.Spec.NodeSelector = labels.Merge(old.NodeSelector, next.Spec.NodeSelector)
		next.Spec.Affinity = cmp.Or(next.Spec.Affinity, old.Affinity)
	}
	needed := nodefit.RequestsOf(next).Without(g.pods[0].unlisted)
	for _, r := range g.pods {
		if !r.requests.Covers(needed) {
			r.isChanged = true
			r.requests = maps.Clone(r.requests)
			maps.Copy(r.requests, needed)
		}
		if !c.nodesUnknown && !hasSameNodeRules(&r.Spec, &next.Spec) {
			c.computeConstraints(r)
			eligible := c.fit.NodesTaking(next, r.keptVolumes()...)
			r.isChanged = r.isChanged || !slices.Equal(r.eligible, eligible)
			r.eligible = eligible
		}
	}
	if what := c.unjudgedChange(ctx, g); what != "" {
		return []finding{unknownFinding("The successors of %s may differ from its pods by %s, which Assent does not judge. Try it with one pod.", ownerOf(g.pods[0]), what)}
	}
	return nil
}

func hasSameNodeRules(a, b *corev1.PodSpec) bool {
	none := corev1.Affinity{}
	return maps.Equal(a.NodeSelector, b.NodeSelector) && reflect.DeepEqual(a.Tolerations, b.Tolerations) &&
		reflect.DeepEqual(ptr.Deref(a.Affinity, none).NodeAffinity, ptr.Deref(b.Affinity, none).NodeAffinity)
}

// unjudgedChange names something in which the successor differs from the pod that the rehearsals move, or returns "".
func (c *checker) unjudgedChange(ctx context.Context, g *replicaGroup) string {
	old := &g.pods[0].Spec
	next := &g.successor.Spec
	neighborRulesOf := func(spec *corev1.PodSpec) []any {
		affinity := ptr.Deref(spec.Affinity, corev1.Affinity{})
		return []any{affinity.PodAffinity, affinity.PodAntiAffinity, spec.TopologySpreadConstraints}
	}
	isNew := func(pvc string) bool { return !slices.Contains(pvcsOf(g.pods[0].Pod), pvc) }
	switch {
	case slices.ContainsFunc(pvcsOf(g.successor), isNew):
		return "a further PVC"
	case next.PriorityClassName != "" && next.PriorityClassName != old.PriorityClassName, g.isAdmitted && ptr.Deref(next.Priority, 0) != ptr.Deref(old.Priority, 0):
		return "their priority"
	case next.NodeName != "" && next.NodeName != old.NodeName:
		return "their nodeName"
	case !equality.Semantic.DeepDerivative(neighborRulesOf(next), neighborRulesOf(old)):
		return "their pod affinity or topology spread"
	case g.isAdmitted:
		return ""
	}
	namespaces, _ := c.objects.need(ctx, "Namespaces", &corev1.NamespaceList{}, "")
	if namespace := namespaces.byName[client.ObjectKey{Name: g.successor.Namespace}]; namespace != nil {
		for _, key := range slices.Sorted(maps.Keys(namespace.GetAnnotations())) {
			if strings.HasPrefix(key, "scheduler.alpha.kubernetes.io/") { // the admission plugins PodNodeSelector and PodTolerationRestriction
				return "the annotation " + key + " of their namespace"
			}
		}
	}
	return ""
}

// checkLabels returns a finding if the pod's successor has other PDBs than the pod. The rehearsals assume that it takes the pod's place in them.
func (c *checker) checkLabels(g *replicaGroup, r *resident) []finding {
	if !g.isFromTemplate || pdb.MovesOnCordon(r.Pod) { // a primary's operator moves its role
		return nil
	}
	next := &corev1.Pod{}
	next.Namespace = r.Namespace
	next.Labels = labels.Merge(g.successor.Labels, nil)
	for key, value := range r.Labels {
		// The pod's controller, or Assent, sets these again.
		if slices.Contains(identityLabels, key) || strings.HasPrefix(key, v1alpha1.GroupVersion.Group+"/") {
			next.Labels[key] = value
		}
	}
	if r.statefulSet != nil {
		next.Labels[appsv1.StatefulSetRevisionLabel] = r.statefulSet.Status.UpdateRevision
	}
	before := c.pdbsOf(r)
	after := c.pdbIndex.Selecting(next)
	for _, b := range slices.Concat(before, after) {
		if slices.Contains(before, b) != slices.Contains(after, b) {
			return []finding{unknownFinding("PDB %s selects only one of pod %s and its successor, whose labels come from the template. So it may stay closed after a move. "+
				"Select labels that the pods and the template share.", nameOf(b), nameOf(r))}
		}
	}
	return nil
}

// identityLabels tell the pods of one template apart.
var identityLabels = []string{appsv1.StatefulSetPodNameLabel, appsv1.PodIndexLabel, batchv1.JobCompletionIndexAnnotation}
