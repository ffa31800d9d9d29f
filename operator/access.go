package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/go-logr/logr"
	authorizationv1 "k8s.io/api/authorization/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	clientgoscheme "k8s.io/client-go/kubernetes/scheme"
	"k8s.io/client-go/rest"
	"k8s.io/utils/clock"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"assent.dev/assent/operator/api/probe"
	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/kube"
	"assent.dev/assent/operator/internal/webhook/certificate"
)

// access describes what the operator can work with under its ServiceAccount.
type access struct {
	scheme *runtime.Scheme
	// view is the manager's cache with its index. It, targets and suspension are set after the manager is created.
	view       *kube.View
	targets    *kube.Targets
	suspension *kube.Suspension
	// namespaces are those that the operator serves; empty for all.
	namespaces   []string
	installation *kube.Installation
	rights       *kube.Rights
	// guarded are the kinds of workloads that can be guarded.
	guarded []schema.GroupVersionKind
}

// discoverAccess asks the API server what the operator may do. It fails if a right is missing that every size has.
func discoverAccess(ctx context.Context, log logr.Logger, config *rest.Config, o *options) (access, error) {
	r := access{scheme: runtime.NewScheme()}
	if err := errors.Join(clientgoscheme.AddToScheme(r.scheme), v1alpha1.AddToScheme(r.scheme)); err != nil {
		return r, fmt.Errorf("registering API types: %w", err)
	}
	c, err := client.New(config, client.Options{Scheme: r.scheme})
	if err != nil {
		return r, fmt.Errorf("creating a client: %w", err)
	}
	r.rights = &kube.Rights{Client: c, Clock: clock.RealClock{}, Log: log}
	r.namespaces, err = servedNamespaces(ctx, log, c, o.namespaces)
	if err != nil {
		return r, err
	}
	if err := requireRights(ctx, c, r.firstNamespace()); err != nil {
		return r, err
	}
	r.guarded, err = guardedKinds(ctx, c, r.firstNamespace(), o.guardKinds)
	if err != nil {
		return r, err
	}
	probedIn := cmp.Or(r.firstNamespace(), o.leaderNamespace)
	r.installation = &kube.Installation{Read: func(ctx context.Context) (probe.Installation, error) {
		settings, err := kube.Probes(c).Installation(ctx, probedIn)
		if err == nil {
			settings.ExemptsAccounts, err = kube.ExemptsAccounts(ctx, c, certificate.Configuration)
		}
		return settings, err
	}}
	r.installation.Poll(ctx)
	if !r.installation.IsTrial() {
		logAdmissionPolicyState(ctx, log, c, probedIn)
	}
	return r, nil
}

// requireRights returns an error that names the first missing right. Without one of these, a cache would never fill, or a suspension
// would go unnoticed. namespace is one that the operator serves, or empty if it serves all.
func requireRights(ctx context.Context, c client.Client, namespace string) error {
	read := []string{"get", "list", "watch"}
	for _, right := range []struct {
		namespace, resource string
		verbs               []string
	}{
		{"", "nodes", read},
		{namespace, "statefulsets.apps", read},
		{namespace, "policies.assent.dev", read},
		{namespace, "inspections.assent.dev", []string{"create"}},
		{"", "validatingadmissionpolicybindings.admissionregistration.k8s.io", []string{"list"}},
	} {
		allowed, err := hasPermission(ctx, c, right.namespace, schema.ParseGroupResource(right.resource), right.verbs...)
		if err != nil {
			return err
		}
		if !allowed {
			return fmt.Errorf("the operator's account needs %s on %s; apply the roles and bindings of this version", strings.Join(right.verbs, ", "), right.resource)
		}
	}
	return nil
}

// addAccessWatches keeps what discoverAccess has found up to date.
func addAccessWatches(mgr ctrl.Manager, o *options, r access) error {
	err := mgr.Add(r.installation)
	if len(o.namespaces) > 1 {
		err = errors.Join(err, mgr.Add(namespaceWatch{client: mgr.GetClient(), listed: o.namespaces, served: r.namespaces}))
	}
	return err
}

// firstNamespace returns a namespace that stands for all that are served, or "" if all are.
func (r access) firstNamespace() string {
	if len(r.namespaces) == 0 {
		return ""
	}
	return r.namespaces[0]
}

// hasPermission reports whether this account has all the verbs on a resource.
func hasPermission(ctx context.Context, c client.Client, namespace string, resource schema.GroupResource, verbs ...string) (bool, error) {
	for _, verb := range verbs {
		allowed, err := kube.Review(ctx, c, authorizationv1.ResourceAttributes{Namespace: namespace, Verb: verb, Group: resource.Group, Resource: resource.Resource})
		if !allowed {
			return false, err
		}
	}
	return true, nil
}
