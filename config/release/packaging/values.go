package main

import (
	"encoding/json"
	"fmt"
	"maps"
	"reflect"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	"k8s.io/apimachinery/pkg/runtime"
)

const valuesFile = `# The images are <repository>/operator:<tag> and <repository>/acm:<tag>.
image:
  repository: %q
  tag: %q
  # Pins an image, as sha256:HEX. The file digests.txt of a release has both. A digest wins over the tag.
  digest:
    operator: ""
    acm: ""
  # As in a Pod. Empty: Kubernetes' default.
  pullPolicy: ""

` + sizeValues + `
# Further bundles, each under the name of its root apps/<name>: {files: {PATH: TEXT}}, or {configMap: NAME} for one of your own.
bundles: {}

# The bundle whose denials and deferrals apply to every application.
floor: ""

# What the Policies of all teams may reach beyond their namespaces: HOST:PORT or *.DOMAIN:PORT.
reach: []

# Whether the ACM logs in with the password and the CA that a pod's own spec names.
podSecrets: true

# How long the ACM must have seen no member of an application before missing facts stop holding its drains, such as 30m. Empty: never.
drainUnseenAfter: ""

# Whether a drain may take the last replicas of the operator and the ACM, as in a cluster that sleeps at night.
lastNode: false

# Whether the operator may patch PersistentVolumes, which it needs to give a member new disks (kubectl assent rebuild).
rebuild: false

# Whether the operator may scale Clusters of CloudNativePG, which it needs to drain a single instance without an outage.
surge: false

# What drains nodes here, each as the operator's --drainer: gke, or "karpenter,wait=1h".
drainers: []

# The users whose evictions and deletes are never held.
neverHold: []
` + switchValues + `
# The port of the operator's webhooks. GKE's private clusters need 10250.
webhookPort: 9443

# Whether the operator uses its node's network, for an API server that cannot reach pods.
hostNetwork: false

# Whether the operator and the ACM may connect to any address, for a cluster that denies egress by default.
openEgress: false

# As in a Pod, for both images.
imagePullSecrets: []

# ServiceMonitors, alerts and a dashboard. They need the CRDs of the Prometheus Operator, and the labels that it selects.
monitoring:
  enabled: false
  labels: {}
  # Your copy of docs/operate/alerts.md, for the alerts' runbook_url.
  runbookURL: ""

# The console has no login. It listens on 127.0.0.1:8082 in the ACM's pods, for kubectl port-forward.
console:
  enabled: false

%s`

// renderValues returns values.yaml, with the defaults that the Deployments have.
func renderValues(o Options, deployments []*object) (string, error) {
	pods := map[string]podValues{}
	replicas := int32(0)
	for _, each := range deployments {
		var d appsv1.Deployment
		if err := runtime.DefaultUnstructuredConverter.FromUnstructured(each.Object, &d); err != nil {
			return "", fmt.Errorf("reading Deployment %s: %w", each.GetName(), err)
		}
		pod := d.Spec.Template.Spec
		pods[pod.Containers[0].Name] = podValues{
			Resources: pod.Containers[0].Resources, PriorityClassName: pod.PriorityClassName, TopologySpreadConstraints: pod.TopologySpreadConstraints,
		}
		replicas = *d.Spec.Replicas
	}
	text, err := podValuesText(pods)
	return fmt.Sprintf(valuesFile, o.Repository, o.Tag, fmt.Sprintf(conventionalValues, replicas)+text), err
}

// valuesSchema returns values.schema.json. It rejects a misspelled value, which Helm would ignore, and a number as the tag, since 1.10 would
// become 1.1. A parent chart passes global, and may switch this chart with enabled.
func valuesSchema() (string, error) {
	flag := fields{"type": "boolean"}
	pod := schemaOf(reflect.TypeFor[podValues]())
	pod["properties"].(fields)["replicas"] = replicasSchema
	const pathElement = `\.?[\w-][\w.-]*`
	source := closedObject(fields{
		"configMap": stringMatching(`^[a-z0-9]([a-z0-9.-]*[a-z0-9])?$`),
		"files": fields{
			"type": "object", "required": []string{".manifest"},
			"propertyNames": stringMatching("^" + pathElement + "(/" + pathElement + ")*$"), "additionalProperties": fields{"type": "string"},
		},
	})
	source["oneOf"] = []fields{{"required": []string{"files"}}, {"required": []string{"configMap"}}}
	properties := fields{
		"global": fields{"type": "object"}, "enabled": flag, "image": imageSchema(), "operator": pod, "acm": pod,
		// The name becomes part of a volume's, which has at most 63 characters.
		"bundles": fields{"type": "object", "propertyNames": stringMatching(`^[a-z]([a-z0-9_]{0,50}[a-z0-9])?$`), "additionalProperties": source},
		"floor":   fields{"type": "string"},
		// No comma, which would begin another entry, and no $(VARIABLE), which the kubelet would expand.
		"reach": fields{"type": "array", "items": stringMatching(`^((\*\.)?[a-z0-9]([a-z0-9.-]*[a-z0-9])?|\[[0-9a-f:.]+\]):[0-9]{1,5}$`)},
		"monitoring": closedObject(fields{
			"enabled": flag, "labels": schemaOf(reflect.TypeFor[map[string]string]()),
			"runbookURL": fields{"type": "string", "pattern": `^(https?://[^\s#]+)?$`},
		}),
		"console":    closedObject(fields{"enabled": flag}),
		"podSecrets": flag, "lastNode": flag, "hostNetwork": flag, "openEgress": flag, "rebuild": flag, "surge": flag,
		"suspended": flag, "eviction": evictionSchema, "excludeNamespaces": namespacesSchema,
		"size": sizeSchema, "namespaces": namespacesSchema,
		"drainUnseenAfter": stringMatching(`^([0-9]+[hms])*$`),
		"drainers":         fields{"type": "array", "items": stringMatching(`^[^$]+$`)},
		"neverHold":        fields{"type": "array", "items": stringMatching(`^[!-~]([ -~]*[!-~])?$`)},
		"webhookPort":      fields{"type": "integer", "minimum": 1024, "maximum": 65535},
		"imagePullSecrets": schemaOf(reflect.TypeFor[[]corev1.LocalObjectReference]()),
	}
	maps.Copy(properties, conventionalSchema())
	text, err := json.MarshalIndent(closedObject(properties), "", " ")
	return string(text) + "\n", err
}

// closedObject returns the schema of an object that allows only these properties.
func closedObject(properties fields) fields {
	return fields{"type": "object", "additionalProperties": false, "properties": properties}
}

func stringMatching(pattern string) fields { return fields{"type": "string", "pattern": pattern} }

// schemaOf returns the JSON schema of a Go type. It supports only the types within podValues.
func schemaOf(t reflect.Type) fields {
	quantity := fields{"type": []string{"string", "number"}}
	switch t {
	case reflect.TypeFor[resource.Quantity]():
		return quantity
	case reflect.TypeFor[corev1.Volume](): // its thirty sources would double the schema; the API server checks them
		return fields{"type": "object", "required": []string{"name"}}
	case reflect.TypeFor[corev1.ResourceRequirements]():
		list := closedObject(fields{"cpu": quantity, "ephemeral-storage": quantity, "memory": stringMatching(`^[0-9]+(\.[0-9]+)?[MG]i?$`)})
		return closedObject(fields{"requests": list, "limits": list})
	}
	switch t.Kind() {
	case reflect.Pointer:
		return schemaOf(t.Elem())
	case reflect.Slice:
		return fields{"type": "array", "items": schemaOf(t.Elem())}
	case reflect.Map:
		return fields{"type": "object", "additionalProperties": schemaOf(t.Elem())}
	case reflect.Struct:
		properties := fields{}
		for i := range t.NumField() {
			name, _, _ := strings.Cut(t.Field(i).Tag.Get("json"), ",")
			field := schemaOf(t.Field(i).Type)
			if name == "" { // an embedded struct
				maps.Copy(properties, field["properties"].(fields))
				continue
			}
			properties[name] = field
		}
		return closedObject(properties)
	case reflect.String:
		return fields{"type": "string"}
	case reflect.Bool:
		return fields{"type": "boolean"}
	}
	return fields{"type": "integer"}
}
