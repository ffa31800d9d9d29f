package takeover

import (
	"context"
	"fmt"
	"slices"
	"strings"

	authorizationv1 "k8s.io/api/authorization/v1"

	"assent.dev/assent/operator/api/v1alpha1"
)

// right has verbs, with spaces between them, on one resource.
type right struct{ group, resource, verbs string }

const pvResource = "persistentvolumes"

// rights are the writes of both directions. A missing right to read shows at the first read. The admission plugin
// OwnerReferencesPermissionEnforcement lets only those change an object's owners who may delete the object.
var rights = []right{
	{"", "configmaps", "create patch delete"},
	{"", "pods", "patch delete"},
	{"", "persistentvolumeclaims", "patch delete"},
	{"", "services", "patch delete"},
	{"apps", "statefulsets", "create patch delete"},
	{"apps", "controllerrevisions", "delete"},
	{"autoscaling", "horizontalpodautoscalers", "patch"},
	{"policy", "poddisruptionbudgets", "create delete"},
	{"assent.dev", "listatefulsets", "create patch delete"},
	{"assent.dev", "revisions", "create"},
	{"assent.dev", "statefulpods", "create"},
	{"assent.dev", "statefulpods/status", "patch"},
	{"assent.dev", "statefulpods/finalizers", "update"},
}

// rightsToRename returns the further rights that the swaps of a set need.
func rightsToRename(v *view) (needed []right) {
	if v.set == nil {
		return nil
	}
	swapped := swappedPods(v)
	if len(swapped) > 0 {
		needed = []right{{"assent.dev", "statefulpods", "patch delete"}, {"assent.dev", "listatefulsets/finalizers", "update"}}
	}
	renamesPVCs := func(s *v1alpha1.StatefulPod) bool { return len(pvcRenames(v, s)) > 0 }
	if slices.ContainsFunc(swapped, renamesPVCs) || len(scaledInRenames(v, scaledInData(v))) > 0 {
		needed = append(needed, right{"", "persistentvolumeclaims", "create"}, right{"", pvResource, "get patch"})
	}
	return needed
}

// checkRights returns an error if the user lacks a right, so that the move does not fail while the pods have no owner.
func (m *move) checkRights(ctx context.Context, needed []right) error {
	var missing []string
	for _, r := range needed {
		resource, subresource, _ := strings.Cut(r.resource, "/")
		for verb := range strings.FieldsSeq(r.verbs) {
			review := &authorizationv1.SelfSubjectAccessReview{}
			review.Spec.ResourceAttributes = &authorizationv1.ResourceAttributes{
				Namespace: m.Namespace, Group: r.group, Resource: resource, Subresource: subresource, Verb: verb,
			}
			if resource == pvResource { // a RoleBinding in the namespace gives no right to a PV
				review.Spec.ResourceAttributes.Namespace = ""
			}
			if err := m.Client.Create(ctx, review); err != nil {
				return fmt.Errorf("asking the API server for your rights: %w", err)
			}
			if !review.Status.Allowed {
				missing = append(missing, verb+" "+r.resource)
			}
		}
	}
	if len(missing) > 0 {
		return fmt.Errorf("in namespace %s you may not %s; ask for the roles in docs/listatefulset/take-over.md", m.Namespace, strings.Join(missing, ", "))
	}
	return nil
}
