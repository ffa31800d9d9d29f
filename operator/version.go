package main

import (
	"fmt"

	"k8s.io/apimachinery/pkg/util/version"
	"k8s.io/client-go/discovery"
	"k8s.io/client-go/rest"
)

// minKubernetes is the first Kubernetes that has all that is used: ValidatingAdmissionPolicies (1.30) and the resize subresource
// of pods (1.33).
const minKubernetes = "1.33"

// checkKubernetes returns an error if the API server is too old. It accepts versions that are newer than this build.
func checkKubernetes(config *rest.Config) error {
	client, err := discovery.NewDiscoveryClientForConfig(config)
	if err != nil {
		return fmt.Errorf("creating a client: %w", err)
	}
	info, err := client.ServerVersion()
	if err != nil {
		return fmt.Errorf("asking the API server for its version: %w", err)
	}
	return checkVersion(info.GitVersion)
}

func checkVersion(text string) error {
	have, err := version.ParseGeneric(text)
	if err != nil {
		return fmt.Errorf("reading the API server's version %q: %w", text, err)
	}
	if have.LessThan(version.MustParseGeneric(minKubernetes)) {
		return fmt.Errorf("this cluster runs Kubernetes %s, and the operator needs %s or newer: upgrade the cluster first", text, minKubernetes)
	}
	return nil
}
