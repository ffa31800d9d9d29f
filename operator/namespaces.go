package main

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/go-logr/logr"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/validation"
	"k8s.io/apimachinery/pkg/util/wait"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/kube"
)

// cachedNamespaces returns the namespaces of the caches, or nil for all.
func cachedNamespaces(served, excluded []string) map[string]cache.Config {
	if len(served) > 0 {
		each := map[string]cache.Config{}
		for _, name := range served {
			each[name] = cache.Config{}
		}
		return each
	}
	if len(excluded) == 0 {
		return nil
	}
	var others []fields.Selector
	for _, name := range excluded {
		others = append(others, fields.OneTermNotEqualSelector("metadata.namespace", name))
	}
	return map[string]cache.Config{cache.AllNamespaces: {FieldSelector: fields.AndSelectors(others...)}}
}

func (o *options) checkNamespaces() error {
	if len(o.namespaces) > 0 && len(o.excludedNamespaces) > 0 {
		return errors.New("--exclude-namespaces: --namespace excludes all others already; give only one of the two")
	}
	return errors.Join(checkNamespaceNames("--namespace", o.namespaces), checkNamespaceNames("--exclude-namespaces", o.excludedNamespaces))
}

func checkNamespaceNames(flag string, names []string) error {
	for _, name := range names {
		if len(validation.IsDNS1123Label(name)) > 0 {
			return fmt.Errorf("%s: %.80q is no name of a namespace; write whole names with commas between them, such as shop,monitoring", flag, name)
		}
	}
	return nil
}

// servedNamespaces returns the namespaces of --namespace that the operator can serve, and logs the others.
func servedNamespaces(ctx context.Context, log logr.Logger, c client.Client, listed []string) ([]string, error) {
	served, err := readableNamespaces(ctx, c, listed)
	if err != nil {
		return nil, err
	}
	if len(listed) > 0 && len(served) == 0 {
		return nil, fmt.Errorf("--namespace: this account may read none of %v; bind its role there", listed)
	}
	for _, name := range listed {
		if !slices.Contains(served, name) {
			log.Info("a namespace of --namespace is not served until this account's role is bound there", "namespace", name)
		}
	}
	return served, nil
}

// readableNamespaces returns those of the namespaces in which this account is bound, sorted. A cache of any other would never fill,
// so one deleted namespace would stop the operator for all.
func readableNamespaces(ctx context.Context, c client.Client, listed []string) (readable []string, err error) {
	sets := schema.GroupResource{Group: v1alpha1.GroupVersion.Group, Resource: "listatefulsets"}
	for _, name := range slices.Compact(slices.Sorted(slices.Values(listed))) {
		allowed, err := hasPermission(ctx, c, name, sets, "list")
		if err != nil {
			return nil, err
		}
		if allowed {
			readable = append(readable, name)
		}
	}
	return readable, nil
}

// namespaceWatch ends the operator when it gains or loses one of the namespaces of --namespace, since caches cannot change theirs.
// The kubelet starts it again.
type namespaceWatch struct {
	client         client.Client
	listed, served []string
}

// Start returns an error at such a change, and nil when ctx ends.
func (w namespaceWatch) Start(ctx context.Context) error {
	var changed error
	_ = wait.PollUntilContextCancel(ctx, 3*kube.RightsTTL, false, func(ctx context.Context) (bool, error) { //nolint:errcheck // only that ctx has ended
		readable, err := readableNamespaces(ctx, w.client, w.listed)
		if err == nil && !slices.Equal(readable, w.served) {
			changed = fmt.Errorf("this account is now bound in the namespaces %v instead of %v, so the operator restarts", readable, w.served)
		}
		return changed != nil, nil
	})
	return changed
}

// NeedLeaderElection is false, since every replica has caches.
func (namespaceWatch) NeedLeaderElection() bool { return false }
