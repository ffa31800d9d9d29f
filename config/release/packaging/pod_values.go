package main

import (
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/yaml"
)

// podValues are those of each Deployment. The tag doc becomes the value's comment.
type podValues struct {
	Replicas                  *int32                            `json:"replicas" doc:"If set, it replaces the shared value."`
	Resources                 corev1.ResourceRequirements       `json:"resources" doc:"As in a Pod, with memory in Mi, Gi, M or G. GOMEMLIMIT follows the memory limit."`
	NodeSelector              map[string]string                 `json:"nodeSelector" doc:"If set, it replaces the shared value."`
	Tolerations               []corev1.Toleration               `json:"tolerations" doc:"If set, it replaces the shared value."`
	Affinity                  corev1.Affinity                   `json:"affinity" doc:"If set, it replaces the shared value."`
	PriorityClassName         string                            `json:"priorityClassName" doc:"As in a Pod. Empty: none."`
	TopologySpreadConstraints []corev1.TopologySpreadConstraint `json:"topologySpreadConstraints" doc:"As in a Pod. Empty: none."`
	PodLabels                 map[string]string                 `json:"podLabels" doc:"Labels of these pods, beside the shared ones."`
	PodAnnotations            map[string]string                 `json:"podAnnotations" doc:"Annotations of these pods, beside the shared ones."`
	PodSecurityContext        corev1.PodSecurityContext         `json:"podSecurityContext" doc:"Fields to add or replace in the pod's securityContext."`
	SecurityContext           corev1.SecurityContext            `json:"securityContext" doc:"Fields to add or replace in the container's securityContext."`
	ExtraArgs                 []string                          `json:"extraArgs" doc:"Further flags, after the chart's own. docs/reference/flags.md lists them."`
	ExtraEnv                  []corev1.EnvVar                   `json:"extraEnv" doc:"Further variables, as in a container. Each replaces the chart's of the same name."`
	ExtraVolumes              []corev1.Volume                   `json:"extraVolumes" doc:"Further volumes, as in a Pod."`
	ExtraVolumeMounts         []corev1.VolumeMount              `json:"extraVolumeMounts" doc:"Further mounts, as in a container."`
}

// podValuesText returns the part of values.yaml with the values of each binary.
func podValuesText(pods map[string]podValues) (string, error) {
	text := ""
	for _, name := range slices.Sorted(maps.Keys(pods)) {
		text += "\n" + name + ":\n"
		for field, value := range reflect.ValueOf(pods[name]).Fields() {
			entry, err := yaml.Marshal(map[string]any{field.Tag.Get("json"): emptyForNil(value)})
			if err != nil {
				return "", fmt.Errorf("writing the value %s.%s: %w", name, field.Tag.Get("json"), err)
			}
			text += "  # " + field.Tag.Get("doc") + "\n"
			for line := range strings.Lines(string(entry)) {
				text += "  " + line
			}
		}
	}
	return text, nil
}

// emptyForNil returns [] for a nil list and {} for a nil map, which show the user what to write.
func emptyForNil(value reflect.Value) any {
	switch {
	case value.Kind() == reflect.Slice && value.IsNil():
		return []any{}
	case value.Kind() == reflect.Map && value.IsNil():
		return map[string]any{}
	}
	return value.Interface()
}
