package scan

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	policyv1 "k8s.io/api/policy/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/plan/guard"
	"assent.dev/assent/operator/internal/plugin/look"
)

// Read looks at a namespace, or with everywhere at all. What the account may not list is noted, and left out.
func Read(ctx context.Context, r client.Reader, namespace string, everywhere bool) (Input, error) {
	c, sets, where := &look.Cluster{Client: r}, &appsv1.StatefulSetList{}, client.InNamespace(namespace)
	if everywhere {
		where = ""
	}
	err := r.List(ctx, sets, where)
	if everywhere && apierrors.IsForbidden(err) {
		c.Lack("other namespaces than %s: you may not list their StatefulSets", namespace)
		where = client.InNamespace(namespace)
		err = r.List(ctx, sets, where)
	}
	switch {
	case apierrors.IsForbidden(err):
		return Input{}, fmt.Errorf("%w; check -n, or ask for the ClusterRole view", err)
	case err != nil:
		return Input{}, fmt.Errorf("listing statefulsets: %w", err)
	}
	in := Input{Everywhere: everywhere}
	pods, budgets, networks := &corev1.PodList{}, &policyv1.PodDisruptionBudgetList{}, &networkingv1.NetworkPolicyList{}
	policies, standIns := &v1alpha1.PolicyList{}, &v1alpha1.LiStatefulSetList{}
	err = c.List(ctx, "listatefulsets", standIns, where)
	if in.NotInstalled = meta.IsNoMatchError(err) || apierrors.IsNotFound(err); in.NotInstalled {
		err = nil
	} else if err == nil {
		policies.Items, err = look.Policies(ctx, r, string(where))
	}
	if err := cmp.Or(err,
		c.List(ctx, "pods", pods, where),
		c.List(ctx, "poddisruptionbudgets", budgets, where), c.List(ctx, "networkpolicies", networks, where),
	); err != nil {
		return Input{}, err
	}
	if in.Local, err = onLocalDisks(ctx, r, where, pods.Items, !in.NotInstalled); err != nil {
		return Input{}, err
	}
	owners, err := readOwners(ctx, c, where, pods.Items)
	if err != nil {
		return Input{}, err
	}
	ciliumPolicies, err := readCiliumPolicies(ctx, c, where)
	if err != nil {
		return Input{}, err
	}
	for i := range ciliumPolicies {
		if err := in.addCiliumPolicy(&ciliumPolicies[i], ""); err != nil {
			return Input{}, err
		}
	}
	// Only a list that was read has a version.
	in.NoBudgets, in.NoStandIns, in.Lacks = budgets.ResourceVersion == "", standIns.ResourceVersion == "" && !in.NotInstalled, c.Lacks
	for _, list := range append(owners, sets, pods, budgets, networks, policies, standIns) {
		if err := meta.EachListItem(list, func(o runtime.Object) error { in.add(o.(client.Object)); return nil }); err != nil {
			return Input{}, err
		}
	}
	return in, nil
}

// readOwners lists the kinds that stand between a pod with a PVC and its top owner, if there is such a pod.
func readOwners(ctx context.Context, c *look.Cluster, where client.InNamespace, pods []corev1.Pod) (lists []runtime.Object, err error) {
	for _, k := range []struct {
		ofPod, resource string
		list            schema.GroupVersionKind
	}{
		{"ReplicaSet", "replicasets", appsv1.SchemeGroupVersion.WithKind("ReplicaSetList")},
		{"ReplicaSet", "deployments", appsv1.SchemeGroupVersion.WithKind("DeploymentList")},
		{"Job", "jobs", batchv1.SchemeGroupVersion.WithKind("JobList")},
	} {
		if slices.ContainsFunc(pods, func(p corev1.Pod) bool {
			return isOwnedBy(&p, k.ofPod) && (hasPVC(&p) || p.Labels[v1alpha1.LabelSet] != "")
		}) {
			list := &metav1.PartialObjectMetadataList{}
			list.SetGroupVersionKind(k.list)
			lists, err = append(lists, list), cmp.Or(err, c.List(ctx, k.resource, list, where))
		}
	}
	return lists, err
}

// Kinds are those that count in a file.
var Kinds = map[schema.GroupVersionKind]func() client.Object{
	guard.StatefulSetKind: func() client.Object { return &appsv1.StatefulSet{} },
	policyv1.SchemeGroupVersion.WithKind("PodDisruptionBudget"): func() client.Object { return &policyv1.PodDisruptionBudget{} },
	networkingv1.SchemeGroupVersion.WithKind("NetworkPolicy"):   func() client.Object { return &networkingv1.NetworkPolicy{} },
	v1alpha1.GroupVersion.WithKind("Policy"):                    func() client.Object { return &v1alpha1.Policy{} },
	ciliumPolicyKind:                                            nil, // it is converted
	// helm template prints this version for charts that ask the cluster which it has.
	{Group: policyv1.GroupName, Version: "v1beta1", Kind: "PodDisruptionBudget"}: func() client.Object { return &policyv1.PodDisruptionBudget{} },
}

// Of takes manifests of Kinds. Those without a namespace are in the given one.
func Of(manifests []*unstructured.Unstructured, namespace string) (Input, error) {
	in := Input{NoStandIns: true, FromFiles: true}
	for _, m := range manifests {
		if m.GroupVersionKind() == ciliumPolicyKind {
			if err := in.addCiliumPolicy(m, namespace); err != nil {
				return Input{}, err
			}
			continue
		}
		o := Kinds[m.GroupVersionKind()]()
		if err := runtime.DefaultUnstructuredConverter.FromUnstructured(m.Object, o); err != nil {
			return Input{}, fmt.Errorf("%s %.80q: %w; kubectl apply --dry-run=server names the field", m.GetKind(), m.GetName(), err)
		}
		if o.GetName() == "" {
			return Input{}, fmt.Errorf("a %s has no metadata.name; write one", m.GetKind())
		}
		o.SetNamespace(cmp.Or(o.GetNamespace(), namespace))
		in.add(o)
	}
	return in, nil
}

func (in *Input) add(object client.Object) {
	if in.Namespaces == nil {
		in.Namespaces = map[string]*Namespace{}
	}
	n := cmp.Or(in.Namespaces[object.GetNamespace()], &Namespace{Above: map[types.UID]*metav1.OwnerReference{}})
	in.Namespaces[object.GetNamespace()] = n
	switch o := object.(type) {
	case *appsv1.StatefulSet:
		n.Sets = append(n.Sets, *o)
	case *corev1.Pod:
		n.Pods = append(n.Pods, *o)
	case *policyv1.PodDisruptionBudget:
		n.Budgets, n.selectors = append(n.Budgets, *o), append(n.selectors, selectorOf(o))
	case *networkingv1.NetworkPolicy:
		n.Networks = append(n.Networks, *o)
	case *metav1.PartialObjectMetadata:
		n.Above[o.UID] = firstOwner(o)
	case *v1alpha1.Policy:
		n.Policies = append(n.Policies, *o)
	case *v1alpha1.LiStatefulSet:
		n.StandIns = append(n.StandIns, *o)
	}
}
