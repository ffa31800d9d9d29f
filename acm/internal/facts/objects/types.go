package objects

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"

	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	strictjson "sigs.k8s.io/json"

	"assent.dev/assent/acm/internal/systems/common/collectorapi"
)

// decoders has the types of the built-in resources that rules usually read.
var decoders = map[string]func([]byte) error{
	"v1/configmaps":                 decodeAs[corev1.ConfigMap],
	"v1/persistentvolumeclaims":     decodeAs[corev1.PersistentVolumeClaim],
	"v1/pods":                       decodeAs[corev1.Pod],
	"v1/services":                   decodeAs[corev1.Service],
	"apps/v1/deployments":           decodeAs[appsv1.Deployment],
	"apps/v1/statefulsets":          decodeAs[appsv1.StatefulSet],
	"batch/v1/cronjobs":             decodeAs[batchv1.CronJob],
	"batch/v1/jobs":                 decodeAs[batchv1.Job],
	"coordination.k8s.io/v1/leases": decodeAs[coordinationv1.Lease],
}

// decodeAs returns an error for a field that the type lacks, or that has another type.
func decodeAs[T any](text []byte) error {
	unknownFields, err := strictjson.UnmarshalStrict(text, new(T))
	if len(unknownFields) > 0 {
		return unknownFields[0]
	}
	return err
}

// decodeMetadata is for any other resource, of which only the metadata has a known type.
func decodeMetadata(text []byte) error { return json.Unmarshal(text, &metav1.PartialObjectMetadata{}) }

// WhyNever returns why the API server never returns one of these objects, or "". raw is data.facts.raw.objects, and the text begins with
// the object's path below that.
func WhyNever(settings, raw map[string]any) string {
	var lists map[string]List
	if collectorapi.Read(settings, &lists) != nil {
		return "" // Check reports that.
	}
	for _, key := range slices.Sorted(maps.Keys(lists)) {
		decode := decoders[lists[key].APIVersion+"/"+lists[key].Resource]
		if decode == nil {
			decode = decodeMetadata
		}
		byName, isObject := raw[key].(map[string]any)
		if raw[key] != nil && !isObject {
			return fmt.Sprintf(".%s has the objects by their names", key)
		}
		for _, name := range slices.Sorted(maps.Keys(byName)) {
			text, err := json.Marshal(byName[name])
			if err == nil {
				err = decode(text)
			}
			if err != nil {
				return fmt.Sprintf(".%s.%s is not one of %s: %v", key, name, lists[key].Resource, err)
			}
		}
	}
	return ""
}

// IsTypedField reports whether WhyNever checks the last of these keys below data.facts.raw.objects. It does not check the name of an
// object, of a label or of a ConfigMap's value.
func IsTypedField(settings map[string]any, keys []string) bool {
	var lists map[string]List
	if len(keys) <= 2 || collectorapi.Read(settings, &lists) != nil {
		return false
	}
	hasFreeKeys := slices.Contains([]string{"labels", "annotations", "data"}, keys[len(keys)-2])
	return !hasFreeKeys && decoders[lists[keys[0]].APIVersion+"/"+lists[keys[0]].Resource] != nil
}
