// Package chart writes the Helm chart. Its templates are what kustomize builds from config/, so the two cannot differ.
package chart

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/yaml"

	"assent.dev/assent/test/install"
)

// Keep is the annotation with which `helm uninstall` leaves an object alone.
const Keep = "helm.sh/resource-policy"

const description = `apiVersion: v2
name: assent
description: No rollout, scale-in or drain takes a pod that your database cannot spare
type: application
kubeVersion: ">=1.33.0-0"
version: %q
appVersion: %q
`

const values = `# The images are <repository>/operator:<tag> and <repository>/acm:<tag>.
image:
  repository: %q
  tag: %q
`

// schema refuses a misspelled value, which would be ignored otherwise.
const schema = `{"type": "object", "additionalProperties": false, "properties": {
  "global": {"type": "object"},
  "image": {"type": "object", "additionalProperties": false, "properties": {
    "repository": {"type": "string", "minLength": 1}, "tag": {"type": ["string", "integer"]}}}}}
`

// templating turns a manifest into a template. Policies have double braces of their own.
var templating = strings.NewReplacer(
	"{{", `{{"{{"}}`,
	"namespace: assent-system\n", "namespace: {{ .Release.Namespace | quote }}\n",
	"image: assent/operator:dev\n", image("operator"),
	"image: assent/acm:dev\n", image("acm"),
)

func image(program string) string {
	return `image: {{ printf "%s/` + program + `:%v" .Values.image.repository .Values.image.tag | quote }}` + "\n"
}

// Options of a chart.
type Options struct {
	// Version is the chart's, such as 1.2.3. Repository and Tag are the defaults of the images.
	Version, Repository, Tag string
}

// Write makes the chart of the repository in root, in a folder that has nothing else.
func Write(root, dir string, o Options) error {
	files := map[string]string{
		"Chart.yaml": fmt.Sprintf(description, o.Version, o.Tag), "values.yaml": fmt.Sprintf(values, o.Repository, o.Tag), "values.schema.json": schema,
	}
	// The kinds are templates, since Helm never upgrades those in crds/. They and the guards outlive the release, as they
	// outlive `kubectl delete -k config/default`.
	for layer, kept := range map[string]bool{"crd": true, "guards": true, "default": false} {
		objects, err := install.Build(filepath.Join(root, "config", layer))
		if err != nil {
			return err
		}
		for _, object := range objects {
			if object.GetKind() == "Namespace" {
				continue // Helm keeps its record in there, so it has to be there before
			}
			name := fmt.Sprintf("templates/%s-%s.yaml", strings.ToLower(object.GetKind()), object.GetName())
			if files[name], err = template(object, kept); err != nil {
				return fmt.Errorf("writing %s: %w", name, err)
			}
		}
	}
	if err := os.MkdirAll(filepath.Join(dir, "templates"), 0o755); err != nil {
		return err
	}
	for name, text := range files {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o644); err != nil {
			return err
		}
	}
	return nil
}

func template(object *unstructured.Unstructured, kept bool) (string, error) {
	if kept {
		if err := unstructured.SetNestedField(object.Object, "keep", "metadata", "annotations", Keep); err != nil {
			return "", err
		}
	}
	text, err := yaml.Marshal(object.Object)
	return templating.Replace(string(text)), err
}
