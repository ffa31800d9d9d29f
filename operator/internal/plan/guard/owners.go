package guard

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/model/acmrequest"
)

// maxOwners of one group's pods are read.
const maxOwners = 32

// Owner is an owner of a workload, or of one of a group's pods, as it was read.
type Owner struct {
	metav1.OwnerReference
	// Chain is the owner, its own owner, and so on. It is empty if the owner is gone, or may not be read.
	Chain []*unstructured.Unstructured
	// Forbidden is the resource at which the chain ends, since the operator may not read it; else empty.
	Forbidden string
}

// ownerOf is the controller, or else the first owner: some operators do not call themselves that. It is nil for none.
func ownerOf(o metav1.Object) *metav1.OwnerReference {
	if all := o.GetOwnerReferences(); len(all) > 0 {
		owner := cmp.Or(metav1.GetControllerOfNoCopy(o), &all[0])
		return &metav1.OwnerReference{APIVersion: owner.APIVersion, Kind: owner.Kind, Name: owner.Name, UID: owner.UID}
	}
	return nil
}

// Above is the owner of an object if reading it may tell anything; else nil.
func (w *Workload) Above(o metav1.Object) *metav1.OwnerReference {
	if owner := ownerOf(o); owner != nil && w.Reads(*owner) {
		return owner
	}
	return nil
}

// Reads says whether an owner may tell that it is busy, or lead to one that does.
func (w *Workload) Reads(owner metav1.OwnerReference) bool {
	return len(w.resolved.busyWhen) > 0 || w.resolved.busyWhen == nil && reportsWork(owner)
}

// Owners are the workload's owner, or those of a group's pods. The stand-in, which may be nil, remembers the owner of a pod that is missing.
func (w *Workload) Owners(set *v1alpha1.LiStatefulSet) (owners []metav1.OwnerReference) {
	add := func(owner *metav1.OwnerReference) {
		if owner != nil && len(owners) <= maxOwners && !slices.Contains(owners, *owner) {
			owners = append(owners, *owner)
		}
	}
	if w.group == nil {
		add(ownerOf(w))
		return owners
	}
	for i := range w.group.pods {
		add(ownerOf(&w.group.pods[i]))
	}
	if IsGroup(set) && metav1.IsControlledBy(set, w) && set.Spec.Guards.Generation == w.GetGeneration() { // another selector may be about other pods
		for _, owner := range set.Spec.Guards.OwnedBy() {
			add(&owner)
		}
	}
	slices.SortFunc(owners, func(a, b metav1.OwnerReference) int { return cmp.Compare(a.UID, b.UID) })
	return owners
}

// Learn takes what was read of the Owners: a group's size, and whether a drain has to wait for them.
func (w *Workload) Learn(owners []Owner) {
	if w.group != nil {
		w.veto = w.learnSize(owners)
	}
	for _, o := range owners {
		w.veto = strongerVeto(w.veto, busy(o, w.resolved.busyWhen))
	}
}

// learnSize adds up what the owners want. It returns why that is not known; nil if it is.
func (w *Workload) learnSize(owners []Owner) *v1alpha1.Reason {
	g, unknown := w.group, ""
	has := map[metav1.OwnerReference]bool{}
	for i := range g.pods {
		if owner := ownerOf(&g.pods[i]); owner != nil {
			has[*owner] = true
		} else {
			unknown = "pod " + g.pods[i].Name + " has no owner"
		}
	}
	var size int64
	for _, o := range owners {
		pods, tells := int64(0), false
		if len(o.Chain) > 0 {
			pods, tells = sizeOf(o.Chain[0])
		}
		switch name := o.Kind + " " + o.Name; {
		case tells && pods == 0 && !has[o.OwnerReference], len(o.Chain) == 0 && !has[o.OwnerReference] && o.Forbidden == "":
			continue // such as the ReplicaSet of an earlier rollout
		case len(o.Chain) == 0 && o.Forbidden != "":
			unknown = fmt.Sprintf("Assent's operator may not read %s; the platform team can allow it to get %s", name, o.Forbidden)
		case len(o.Chain) == 0:
			unknown = name + " is gone"
		case !tells:
			unknown = fmt.Sprintf("%s has none of the fields spec.%s", name, strings.Join(sizeFields, ", spec."))
		}
		size, w.owners = size+pods, append(w.owners, o.OwnerReference)
	}
	switch {
	case g.policy.Spec.Size > 0:
		size, unknown = int64(g.policy.Spec.Size), ""
	case len(owners) > maxOwners:
		unknown = fmt.Sprintf("its pods have more than %d owners", maxOwners)
	case size > maxGroup:
		unknown = fmt.Sprintf("its owners want more than %d pods", maxGroup)
	}
	if w.replicas = int32(size); unknown == "" {
		return nil
	}
	w.replicas = 0
	return &v1alpha1.Reason{Code: acmrequest.CodeSizeUnknown, Kind: v1alpha1.KindFinal, Message: fmt.Sprintf(
		"a missing pod of %s would go unnoticed, since its size is not known: %s; or write spec.size in Policy %s", w.GetName(), unknown, g.policy.Name)}
}

// sizeFields are where the common kinds say how many pods they want. A list has an entry for each.
var sizeFields = []string{"replicas", "instances", "pods", "size", "members"}

func sizeOf(o *unstructured.Unstructured) (pods int64, tells bool) {
	spec, _ := o.Object["spec"].(map[string]any)
	for _, field := range sizeFields {
		switch value := spec[field].(type) {
		case int64:
			return min(max(0, value), maxReplicas+1), true
		case []any:
			if field == "pods" {
				return int64(len(value)), true
			}
		}
	}
	return 0, false
}
