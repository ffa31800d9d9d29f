package main

import (
	"context"
	"fmt"
	"slices"

	"github.com/go-logr/logr"
	authorizationv1 "k8s.io/api/authorization/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"assent.dev/assent/operator/internal/kube"
	"assent.dev/assent/operator/internal/model/workload"
	"assent.dev/assent/operator/internal/plan/guard"
)

// guardedKinds returns StatefulSet and the kinds of --guard-kind.
func guardedKinds(ctx context.Context, c client.Client, namespace string, others []string) ([]schema.GroupVersionKind, error) {
	kinds := []schema.GroupVersionKind{workload.StatefulSetKind}
	for _, name := range others {
		mapping, err := c.RESTMapper().RESTMapping(schema.ParseGroupKind(name))
		if err != nil {
			return nil, fmt.Errorf("--guard-kind %q: want Kind.group of a kind that this cluster has, for example CloneSet.apps.kruise.io: %w", name, err)
		}
		resource := mapping.Resource.GroupResource()
		allowed, err := hasPermission(ctx, c, namespace, resource, "get", "list", "watch")
		switch {
		case err != nil:
			return nil, err
		case !allowed:
			return nil, fmt.Errorf("--guard-kind %q: give the operator's account get, list and watch on %s", name, resource)
		case !slices.Contains(kinds, mapping.GroupVersionKind):
			kinds = append(kinds, mapping.GroupVersionKind)
		}
	}
	return kinds, nil
}

// logAdmissionPolicyState logs whether the admission policy holds this cluster's StatefulSet controller. It does not stop the operator, whose
// own sets need no such rule.
func logAdmissionPolicyState(ctx context.Context, log logr.Logger, c client.Client, namespace string) {
	rule, err := kube.ReadRule(ctx, c, namespace)
	switch {
	case err != nil:
		log.Error(err, "cannot tell whether labeled StatefulSets are guarded")
		return
	case rule == nil:
		log.Info("labeled StatefulSets are not guarded: Assent is suspended, or " + guard.NoRule)
		return
	}
	// The controller manager creates this account only with --use-service-account-credentials. Otherwise all its controllers have
	// the name in its certificate, which Kubernetes' default roles expect to be the one below.
	user := "system:serviceaccount:kube-system:statefulset-controller"
	account := client.ObjectKey{Namespace: "kube-system", Name: "statefulset-controller"}
	mayRead, err := kube.Review(ctx, c, authorizationv1.ResourceAttributes{Namespace: account.Namespace, Name: account.Name, Verb: "get", Resource: "serviceaccounts"})
	if mayRead {
		err = c.Get(ctx, account, &corev1.ServiceAccount{})
	}
	exists := mayRead && err == nil
	if apierrors.IsNotFound(err) {
		user = "system:kube-controller-manager"
	}
	log = log.WithValues("statefulSetControllers", rule.StatefulSetControllers, "otherControllers", rule.OtherControllers)
	const mend = "add it to statefulSetControllers in config/guards/pods.yaml"
	switch {
	case exists && !slices.Contains(rule.StatefulSetControllers, user):
		log.Error(fmt.Errorf("the StatefulSet controller is %s; %s", user, mend), "labeled StatefulSets are not guarded")
	case exists:
		log.Info("the guard holds the StatefulSet controller", "user", user)
	default:
		log.Info(fmt.Sprintf("the StatefulSet controller is probably %s; if its name is not listed here, %s", user, mend))
	}
}
