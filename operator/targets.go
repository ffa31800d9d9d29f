package main

import (
	"context"
	"fmt"

	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/kube"
)

// addTargets adds the cache by which Policies find their StatefulSets. It is a second cache,
// since a cache has one selector for a kind, and the manager's has only labeled StatefulSets.
func addTargets(ctx context.Context, mgr ctrl.Manager, o *options, r access) (*kube.Targets, error) {
	options := cache.Options{HTTPClient: mgr.GetHTTPClient(), Scheme: r.scheme, Mapper: mgr.GetRESTMapper(), DefaultTransform: kube.SlimForTargets}
	options.DefaultNamespaces = cachedNamespaces(r.namespaces, o.excludedNamespaces)
	c, err := cache.New(mgr.GetConfig(), options)
	if err != nil {
		return nil, fmt.Errorf("creating the cache of targets: %w", err)
	}
	for _, kind := range []client.Object{&v1alpha1.Policy{}, kube.StatefulSetMetadata()} {
		if _, err := c.GetInformer(ctx, kind, cache.BlockUntilSynced(false)); err != nil {
			return nil, fmt.Errorf("watching %T for targets: %w", kind, err)
		}
	}
	if err := mgr.AddReadyzCheck("targets", cachesReady(c)); err != nil {
		return nil, fmt.Errorf("adding the cache of targets: %w", err)
	}
	return &kube.Targets{Cache: c, Live: mgr.GetAPIReader(), Installation: r.installation}, mgr.Add(secondCache{c})
}

type secondCache struct{ cache.Cache }

// GetCache makes the manager fill the cache in every replica, and before any controller starts.
func (s secondCache) GetCache() cache.Cache { return s.Cache }
