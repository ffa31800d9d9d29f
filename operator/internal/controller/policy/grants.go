package policy

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	rbacv1 "k8s.io/api/rbac/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/builder"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller"
	"sigs.k8s.io/controller-runtime/pkg/predicate"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/kube"
	plan "assent.dev/assent/operator/internal/plan/policy"
)

// The operator reads no Secret of a team, so it needs escalate and bind (Kubernetes, "Privilege escalation prevention and bootstrapping").
// They hold for these names only, which works because a server-side apply has the name in its URL. The admission policy
// assent-grants limits what the operator writes under them.
//
// +kubebuilder:rbac:groups=rbac.authorization.k8s.io,resources=roles,resourceNames=assent-policy-secrets,verbs=get;create;patch;delete;escalate;bind
// +kubebuilder:rbac:groups=rbac.authorization.k8s.io,resources=rolebindings,resourceNames=assent-policy-secrets;assent-policy-view,verbs=get;create;patch;delete
// +kubebuilder:rbac:groups=rbac.authorization.k8s.io,resources=clusterroles,resourceNames=view,verbs=bind

const (
	secretsGrant, viewGrant = "assent-policy-secrets", "assent-policy-view"
	fieldOwner              = client.FieldOwner("assent-operator")
	// mendEvery is how soon a grant that somebody has deleted or edited comes back. The operator may not watch them.
	mendEvery = time.Minute
)

// Grants lets the ACM read, in each namespace with a Policy, the Secrets that are named and what the role view shows. The
// admission policy assent-policy-authors has seen to it that whoever named a Secret may read it.
type Grants struct {
	Client client.Client
	Live   client.Reader
	// Account is the ACM's ServiceAccount.
	Account types.NamespacedName
}

// SetupWithManager starts the watch.
func (c *Grants) SetupWithManager(mgr ctrl.Manager) error {
	return builder.ControllerManagedBy(mgr).Named("policy-grants").WithOptions(controller.Options{MaxConcurrentReconciles: workers}).
		WithEventFilter(predicate.GenerationChangedPredicate{}).
		Watches(&v1alpha1.Policy{}, kube.Coalesce(retry/5, func(o client.Object) []reconcile.Request {
			return []reconcile.Request{kube.Request(o.GetNamespace(), secretsGrant)}
		})).Complete(c)
}

// Reconcile writes the grants of one namespace. Its Policies own them, so they go with the last one even while the operator is away.
func (c *Grants) Reconcile(ctx context.Context, req reconcile.Request) (reconcile.Result, error) {
	all, namespace := &v1alpha1.PolicyList{}, req.Namespace
	if err := c.Client.List(ctx, all, client.InNamespace(namespace), client.UnsafeDisableDeepCopy); err != nil {
		return reconcile.Result{}, fmt.Errorf("listing the Policies: %w", err)
	}
	if len(all.Items) == 0 {
		return reconcile.Result{}, errors.Join(c.remove(ctx, &rbacv1.Role{}, namespace, secretsGrant),
			c.remove(ctx, &rbacv1.RoleBinding{}, namespace, secretsGrant), c.remove(ctx, &rbacv1.RoleBinding{}, namespace, viewGrant))
	}
	role := &rbacv1.Role{TypeMeta: typeOf("Role"), ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: secretsGrant}}
	if names := plan.Secrets(all.Items); len(names) > 0 { // a rule without names would be for all Secrets
		role.Rules = []rbacv1.PolicyRule{{APIGroups: []string{""}, Resources: []string{"secrets"}, Verbs: []string{"get"}, ResourceNames: names}}
	}
	var owners []metav1.OwnerReference
	for i := range all.Items {
		owners = append(owners, metav1.OwnerReference{APIVersion: v1alpha1.GroupVersion.String(), Kind: "Policy", Name: all.Items[i].Name, UID: all.Items[i].UID})
	}
	slices.SortFunc(owners, func(a, b metav1.OwnerReference) int { return strings.Compare(a.Name, b.Name) })
	for _, grant := range []client.Object{role, c.binding(namespace, secretsGrant, "Role", secretsGrant), c.binding(namespace, viewGrant, "ClusterRole", "view")} {
		grant.SetOwnerReferences(owners)
		if err := c.apply(ctx, grant); err != nil && !kube.IsNamespaceTerminating(err) {
			return reconcile.Result{}, fmt.Errorf("writing %T %s: %w", grant, grant.GetName(), err)
		}
	}
	return reconcile.Result{RequeueAfter: mendEvery}, nil
}

func typeOf(kind string) metav1.TypeMeta {
	return metav1.TypeMeta{APIVersion: rbacv1.SchemeGroupVersion.String(), Kind: kind}
}

func (c *Grants) binding(namespace, name, kind, role string) *rbacv1.RoleBinding {
	return &rbacv1.RoleBinding{
		TypeMeta: typeOf("RoleBinding"), ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: name},
		RoleRef:  rbacv1.RoleRef{APIGroup: rbacv1.GroupName, Kind: kind, Name: role},
		Subjects: []rbacv1.Subject{{Kind: rbacv1.ServiceAccountKind, Namespace: c.Account.Namespace, Name: c.Account.Name}},
	}
}

// apply reads first, so that nothing is written at rest.
func (c *Grants) apply(ctx context.Context, grant client.Object) error {
	fields, err := runtime.DefaultUnstructuredConverter.ToUnstructured(grant)
	if err != nil {
		return err
	}
	want, have := &unstructured.Unstructured{Object: fields}, &unstructured.Unstructured{}
	have.SetGroupVersionKind(want.GroupVersionKind())
	if err := c.Live.Get(ctx, client.ObjectKeyFromObject(want), have); client.IgnoreNotFound(err) != nil {
		return err
	}
	ours := func(u *unstructured.Unstructured) []any {
		return []any{u.Object["rules"], u.Object["subjects"], u.GetOwnerReferences()}
	}
	if equality.Semantic.DeepEqual(ours(want), ours(have)) {
		return nil
	}
	return c.Client.Apply(ctx, client.ApplyConfigurationFromUnstructured(want), fieldOwner, client.ForceOwnership)
}

func (c *Grants) remove(ctx context.Context, grant client.Object, namespace, name string) error {
	grant.SetNamespace(namespace)
	grant.SetName(name)
	return client.IgnoreNotFound(c.Client.Delete(ctx, grant))
}
