package pdb

import (
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"assent.dev/assent/operator/api/v1alpha1"
)

// Owner is who maintains a PDB. It is the zero value for a PDB that a person has applied.
type Owner struct {
	// Kind and Name are those of the resource for which the PDB was created.
	Kind, Name string
	// Operator is nil if that resource's operator is not in the table.
	Operator *Operator
	// GitOps names the tool that applies the PDB from a repository.
	GitOps string
}

// String returns a text such as "Cluster orders".
func (o Owner) String() string { return o.Kind + " " + o.Name }

// restores reports whether the owner would undo an edit of the PDB.
func (o Owner) restores() bool {
	if o.Operator != nil {
		return !o.Operator.KeepsEdits
	}
	return o.Kind != "" || o.GitOps != ""
}

// Target returns the resource as kubectl takes it, if one patch of it ends the PDB's veto. Otherwise it returns "".
func (o Owner) Target() string {
	if o.Operator == nil || o.Operator.Off.Patch == "" {
		return ""
	}
	return o.Operator.Resource + "/" + o.Name
}

// PatchArguments returns the arguments of kubectl that end the PDB's veto. It returns nil if Target is empty.
func (o Owner) PatchArguments() []string {
	if o.Target() == "" {
		return nil
	}
	return []string{"patch", o.Target(), "--type=" + o.Operator.Off.PatchType, "-p", o.Operator.Off.Patch}
}

// OwnerOfTarget is the inverse of Target. It returns the zero value for any other text, such as the name of a PDB.
func OwnerOfTarget(target string) Owner {
	resource, name, isTarget := strings.Cut(target, "/")
	at := slices.IndexFunc(operators, func(o *Operator) bool { return o.Resource == resource })
	if !isTarget || resource == "" || at < 0 {
		return Owner{}
	}
	return Owner{Kind: operators[at].Kind, Name: name, Operator: operators[at]}
}

// referencedOwner returns the resource of an operator that the references name. Other operators reuse the labels of those in the table,
// so a reference comes before any label. A workload may itself belong to an operator, and does not count.
func referencedOwner(refs []metav1.OwnerReference) (owner Owner, found bool) {
	for _, ref := range refs {
		isItsKind := func(o *Operator) bool { return ref.Kind == o.Kind && slices.Contains(o.Groups, groupOf(&ref)) }
		if at := slices.IndexFunc(operators, isItsKind); at >= 0 {
			return Owner{Kind: ref.Kind, Name: ref.Name, Operator: operators[at]}, true
		}
	}
	for _, ref := range refs {
		isItsGroup := func(o *Operator) bool { return slices.Contains(o.Groups, groupOf(&ref)) }
		if !slices.Contains(passiveGroups, groupOf(&ref)) && !slices.ContainsFunc(operators, isItsGroup) {
			return Owner{Kind: ref.Kind, Name: ref.Name}, true
		}
	}
	return Owner{}, false
}

// ownerOf returns who maintains the PDB.
func ownerOf(b *policyv1.PodDisruptionBudget) Owner {
	if owner, found := referencedOwner(b.OwnerReferences); found {
		return owner
	}
	for _, o := range operators {
		if name := o.resourceOf(b); name != "" {
			return Owner{Kind: o.Kind, Name: name, Operator: o}
		}
	}
	if len(b.OwnerReferences) > 0 {
		return Owner{Kind: b.OwnerReferences[0].Kind, Name: b.OwnerReferences[0].Name}
	}
	switch {
	case b.Labels["kustomize.toolkit.fluxcd.io/name"] != "", b.Labels["helm.toolkit.fluxcd.io/name"] != "":
		return Owner{GitOps: "Flux"}
	case b.Annotations["argocd.argoproj.io/tracking-id"] != "", b.Labels["argocd.argoproj.io/instance"] != "":
		return Owner{GitOps: "Argo CD"}
	}
	return Owner{}
}

// resourceOf returns the name of the resource for which the operator has created the PDB, by its labels and its name, or "".
func (o *Operator) resourceOf(b *policyv1.PodDisruptionBudget) string {
	if b.Spec.Selector == nil || !o.owns(b.Spec.Selector.MatchLabels) {
		return ""
	}
	name := b.Spec.Selector.MatchLabels[o.ClusterLabel]
	hasItsName := slices.ContainsFunc(o.PDBNames, func(format string) bool { return b.Name == fmt.Sprintf(format, name) })
	if hasItsName || o.owns(b.Labels) {
		return name
	}
	return ""
}

// passiveGroups are the API groups of controllers that leave a pod on a cordoned node.
var passiveGroups = []string{"", "apps", "batch", "apps.kruise.io", v1alpha1.GroupVersion.Group}

// hasUnknownController reports whether the pod belongs to an operator that is not in the table. Such an operator may move it by itself.
func hasUnknownController(pod *corev1.Pod) bool {
	controller := metav1.GetControllerOfNoCopy(pod)
	if controller == nil || slices.Contains(passiveGroups, groupOf(controller)) {
		return false
	}
	return !slices.ContainsFunc(operators, func(o *Operator) bool { return o.owns(pod.Labels) || slices.Contains(o.Groups, groupOf(controller)) })
}

func groupOf(ref *metav1.OwnerReference) string {
	return schema.FromAPIVersionAndKind(ref.APIVersion, ref.Kind).Group
}
