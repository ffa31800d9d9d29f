package cli

import (
	"k8s.io/client-go/rest"

	"assent.dev/assent/acm/internal/facts/collectors"
	"assent.dev/assent/acm/internal/facts/objects"
	"assent.dev/assent/acm/internal/systems/common/collectorapi"
)

// allKinds are the collectors that ask an application, and the one that asks the API server.
func allKinds(secrets, kubeconfig string) map[string]collectorapi.Kind {
	all := collectors.Kinds(secrets)
	all[objects.Name] = objects.Kind(func() (*rest.Config, error) { return restConfig(kubeconfig) })
	return all
}
