package main

import (
	"fmt"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

const (
	summary       = "No rollout, scale-in or drain takes a pod that your database cannot spare"
	oldestVersion = "1.33.0"
	// resourcePolicy is the annotation with which `helm uninstall` leaves an object alone.
	resourcePolicy = "helm.sh/resource-policy"
)

// Helm compares kubeVersion as a semantic version. Without -0, a cluster of version 1.34.1-gke.1 would be refused.
const chartFile = `apiVersion: v2
name: assent
description: ` + summary + `
type: application
kubeVersion: ">=` + oldestVersion + `-0"
version: %q
appVersion: %q
`

const valuesFile = `# The images are <repository>/operator:<tag> and <repository>/acm:<tag>.
image:
  repository: %q
  tag: %q
`

// schemaFile refuses a misspelled value, which Helm would ignore, and a number as the tag, since 1.10 would become 1.1.
// A parent chart passes global, and may switch this chart with enabled.
const schemaFile = `{"type": "object", "additionalProperties": false, "properties": {
  "global": {"type": "object"},
  "enabled": {"type": "boolean"},
  "image": {"type": "object", "additionalProperties": false, "required": ["repository", "tag"], "properties": {
    "repository": {"type": "string", "minLength": 1},
    "tag": {"type": "string", "minLength": 1}}}}}
`

// kustomize writes these placeholders wherever a user's overlay would change something.
const (
	someNamespace  = "helm-namespace"
	someRepository = "helm-repository"
	someTag        = "helm-tag"
)

// templating turns a manifest into a template.
var templating = strings.NewReplacer(
	"{{", `{{"{{"}}`, // Rego has double braces of its own
	": "+someNamespace+"\n", ": {{ .Release.Namespace | quote }}\n", // a namespace may be called "no" or "123"
	someNamespace, "{{ .Release.Namespace }}",
	someRepository, "{{ .Values.image.repository }}",
	someTag, "{{ .Values.image.tag }}",
)

func chart(root string, o Options) (files, error) {
	f := files{}
	open := overlay{Options: Options{Version: o.Version, Repository: someRepository, Tag: someTag}, namespace: someNamespace}
	// The kinds are templates, since Helm never upgrades those in crds/. They and the guards outlive the release, as they
	// outlive `kubectl delete -k config/default`.
	for layer, kept := range map[string]bool{"crd": true, "guards": true, "default": false} {
		open.layer = layer
		objects, err := open.build(root)
		if err != nil {
			return nil, err
		}
		for _, each := range objects {
			if each.GetKind() == "Namespace" {
				continue // Helm stores the release in the namespace, so the namespace has to exist first.
			}
			if kept {
				if err := unstructured.SetNestedField(each.Object, "keep", "metadata", "annotations", resourcePolicy); err != nil {
					return nil, err
				}
			}
			if err := f.add("templates", each); err != nil {
				return nil, err
			}
		}
	}
	for name, text := range f {
		f[name] = templating.Replace(text)
	}
	f["Chart.yaml"] = fmt.Sprintf(chartFile, o.semver(), o.Version)
	f["values.yaml"] = fmt.Sprintf(valuesFile, o.Repository, o.Tag)
	f["values.schema.json"] = schemaFile
	return f, nil
}
