package cli

import (
	"k8s.io/client-go/rest"

	"assent.dev/assent/acm/internal/collect"
	"assent.dev/assent/acm/internal/collect/objects"
	"assent.dev/assent/acm/internal/system"
)

// allKinds are the collectors that ask an application, and the one that asks the API server.
func allKinds(secrets, kubeconfig string) map[string]collect.Kind {
	all := system.Kinds(secrets)
	all[objects.Name] = objects.Kind(func() (*rest.Config, error) { return restConfig(kubeconfig) })
	return all
}
