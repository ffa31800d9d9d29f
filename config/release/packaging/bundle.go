package main

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"sigs.k8s.io/yaml"
)

// inBundle are the kinds that go into the bundle. All others go into prerequisites.yaml:
//
//	admission policies, Namespace, ResourceQuota  OLM refuses them (supported_resources.go of operator-registry).
//	webhook configurations                        A ClusterServiceVersion has no matchConditions for webhooks, and OLM
//	                                              gives the configurations random names. The operator finds them by name.
//	Secret                                        OLM overwrites a bundle's Secrets in every upgrade. Ours come empty, and
//	                                              the operator keeps its CAs in them.
var inBundle = []string{
	"ClusterRole", "ClusterRoleBinding", "ConfigMap", "CustomResourceDefinition", "Deployment", "NetworkPolicy",
	"PodDisruptionBudget", "Role", "RoleBinding", "Service", "ServiceAccount",
}

// bundleAnnotations are both in metadata/annotations.yaml and labels of the image, as the format registry+v1 asks.
var bundleAnnotations = map[string]string{
	"operators.operatorframework.io.bundle.mediatype.v1":       "registry+v1",
	"operators.operatorframework.io.bundle.manifests.v1":       "manifests/",
	"operators.operatorframework.io.bundle.metadata.v1":        "metadata/",
	"operators.operatorframework.io.bundle.package.v1":         "assent",
	"operators.operatorframework.io.bundle.channels.v1":        "candidate",
	"operators.operatorframework.io.bundle.channel.default.v1": "candidate",
}

// renderOLMBundle returns the OLM bundle, and prerequisites.yaml with the objects that OLM cannot install safely.
func renderOLMBundle(root string, o Options) (files, error) {
	objects, err := overlay{Options: o, layer: "all", component: "guards/olm"}.buildObjects(root)
	if err != nil {
		return nil, err
	}
	var bundled, beside []*object
	for _, each := range objects {
		if slices.Contains(inBundle, each.GetKind()) {
			bundled = append(bundled, each)
		} else {
			beside = append(beside, each)
		}
	}
	manifests, err := withClusterServiceVersion(root, bundled, o)
	if err != nil {
		return nil, err
	}
	annotations, err := yaml.Marshal(map[string]any{"annotations": bundleAnnotations})
	if err != nil {
		return nil, err
	}
	f := files{"metadata/annotations.yaml": string(annotations), "bundle.Dockerfile": bundleDockerfile()}
	for _, each := range manifests {
		each.SetNamespace("") // OLM sets that of the Subscription.
		if err := f.addObject("manifests", each); err != nil {
			return nil, err
		}
	}
	f["prerequisites.yaml"], err = marshalDocuments(beside...)
	return f, err
}

func bundleDockerfile() string {
	lines := []string{"FROM scratch"}
	for _, key := range slices.Sorted(maps.Keys(bundleAnnotations)) {
		lines = append(lines, fmt.Sprintf("LABEL %s=%s", key, bundleAnnotations[key]))
	}
	return strings.Join(append(lines, "COPY manifests /manifests/", "COPY metadata /metadata/", ""), "\n")
}
