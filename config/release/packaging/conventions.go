package main

import (
	"fmt"
	"path"
	"reflect"
	"regexp"
	"strings"

	corev1 "k8s.io/api/core/v1"
)

// conventionalValues are those that people know from other charts.
const conventionalValues = `# Replicas of the operator, and of the ACM. With fewer than two, guarded pods wait whenever one is down.
replicas: %d

crds:
  # Whether the chart installs and upgrades the CRDs. Helm never deletes them.
  enabled: true

# Labels of every object and pod. They replace none of the chart's own.
commonLabels: {}

# Annotations of every object and pod. They replace none of the chart's own.
commonAnnotations: {}

# Labels of the operator's and the ACM's pods.
podLabels: {}

# Annotations of the operator's and the ACM's pods.
podAnnotations: {}

# Further flags of the operator. The ACM takes other flags, from acm.extraArgs.
extraArgs: []

# As in a Pod, for the operator and the ACM.
nodeSelector: {}
tolerations: []
affinity: {}
`

var replicasSchema = fields{"type": []string{"integer", "null"}, "minimum": 0}

func conventionalSchema() fields {
	texts := schemaOf(reflect.TypeFor[map[string]string]())
	return fields{
		"replicas":          replicasSchema,
		"crds":              closedObject(fields{"enabled": fields{"type": "boolean"}}),
		"commonLabels":      texts,
		"commonAnnotations": texts,
		"podLabels":         texts,
		"podAnnotations":    texts,
		"extraArgs":         schemaOf(reflect.TypeFor[[]string]()),
		"nodeSelector":      texts,
		"tolerations":       schemaOf(reflect.TypeFor[[]corev1.Toleration]()),
		"affinity":          schemaOf(reflect.TypeFor[corev1.Affinity]()),
	}
}

func imageSchema() fields {
	digest := stringMatching(`^(sha256:[0-9a-f]{64})?$`)
	digests := closedObject(fields{"operator": digest, "acm": digest})
	digests["type"] = []string{"object", "string"} // assent.image refuses a string, and says what to write instead
	image := closedObject(fields{
		"repository": stringMatching("."), "tag": stringMatching("."), "digest": digests,
		"pullPolicy": fields{"enum": []string{"", "Always", "IfNotPresent", "Never"}},
	})
	image["required"] = []string{"repository", "tag"}
	return image
}

const (
	// ifCRDsEnabled also holds if the value is absent, as after --reuse-values from an older chart.
	ifCRDsEnabled = "{{- if ne (toString (.Values.crds).enabled) \"false\" }}\n%s{{- end }}\n"
	// withCommonMetadata takes a template's name and text.
	withCommonMetadata = "{{- define %[1]q }}\n%[2]s\n{{ end -}}\n{{ include \"assent.withCommonMetadata\" (list . (include %[1]q .)) }}\n"
)

var podQuota = regexp.MustCompile(`pods: "(\d+)"`)

// applyConventions gives effect to the values that concern all templates, also those that are added later.
// A template of objects must not have a define of its own, since Go cannot nest them: put that into a .tpl file.
func (f files) applyConventions() {
	for name, text := range f {
		if path.Dir(name) != "templates" || path.Ext(name) != ".yaml" {
			continue
		}
		switch {
		case strings.HasSuffix(name, ".customresourcedefinition.yaml"):
			text = fmt.Sprintf(ifCRDsEnabled, text)
		case strings.HasSuffix(name, ".resourcequota.yaml"):
			text = podQuota.ReplaceAllString(text, `pods: {{ include "assent.quota" (list . $1) | quote }}`)
		}
		f[name] = fmt.Sprintf(withCommonMetadata, "assent."+path.Base(name), text)
	}
}
