package objects

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"path"
	"reflect"
	"slices"
	"strings"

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

// WhyNever returns why the API server never returns one of these objects, or "". raw is data.facts.raw.objects, and the text begins with
// the object's path below that.
func WhyNever(settings, raw map[string]any) string {
	var lists map[string]List
	if collectorapi.Read(settings, &lists) != nil {
		return "" // Check reports that.
	}
	for _, key := range slices.Sorted(maps.Keys(lists)) {
		list := lists[key]
		byName, isObject := raw[key].(map[string]any)
		lacksName := fmt.Sprintf(".%s has the objects by their names, as in %[1]s[%q].metadata; add that level to the test and the rule", key, cmp.Or(list.Name, "NAME"))
		if raw[key] != nil && !isObject {
			return lacksName
		}
		for _, name := range slices.Sorted(maps.Keys(byName)) {
			err := list.checkObject(byName[name])
			if err == nil && !list.mayHave(name) {
				return fmt.Sprintf(".%s has only the object %q, and never %q", key, list.Name, name)
			}
			if err == nil {
				continue
			}
			if list.decoder() != nil && list.checkObject(byName) == nil {
				return lacksName
			}
			return fmt.Sprintf(".%s.%s %s", key, name, describeMismatch(err, list.Resource))
		}
	}
	return ""
}

// mayHave reports whether the list can have an object of this name, in any application.
func (l List) mayHave(name string) bool {
	pattern := strings.NewReplacer("{application}", "*", "{namespace}", "*").Replace(cmp.Or(l.Name, "*"))
	matches, _ := path.Match(pattern, name) //nolint:errcheck // Check allows only a DNS name
	return matches
}

// decoder returns nil for a resource of which only the metadata has a known type.
func (l List) decoder() func([]byte) error { return decoders[l.APIVersion+"/"+l.Resource] }

// checkObject returns an error if a value cannot be one of the list's objects.
func (l List) checkObject(value any) error {
	text, err := json.Marshal(value)
	if err != nil {
		return err
	}
	if decode := l.decoder(); decode != nil {
		return decode(text)
	}
	return json.Unmarshal(text, &metav1.PartialObjectMetadata{})
}

// describeMismatch puts an error of checkObject into the words of a rule's author. The text follows the object's path.
func describeMismatch(err error, resource string) string {
	if wrong, ok := errors.AsType[*json.UnmarshalTypeError](err); ok {
		if wrong.Field == "" {
			return "is no object"
		}
		given, _, _ := strings.Cut(wrong.Value, " ")
		return fmt.Sprintf("has %s in %s, where %s have %s; use that type in the test and the rule", jsonWords[given], wrong.Field, resource, describeType(wrong.Type))
	}
	if unknown, ok := errors.AsType[strictjson.FieldError](err); ok {
		return fmt.Sprintf("has the field %s, which %s never have; `kubectl explain %[2]s --recursive` lists their fields", unknown.FieldPath(), resource)
	}
	return fmt.Sprintf("has a value that the API server refuses for %s: %v", resource, err)
}

// jsonWords has the words for the Value of a json.UnmarshalTypeError.
var jsonWords = map[string]string{"bool": "true or false", "string": "text", "number": "a number", "array": "a list", "object": "an object"}

func describeType(t reflect.Type) string {
	switch t.Kind() {
	case reflect.Bool:
		return jsonWords["bool"]
	case reflect.String:
		return jsonWords["string"]
	case reflect.Int32, reflect.Int64:
		return "a whole number"
	case reflect.Slice:
		if t.Elem().Kind() == reflect.Uint8 {
			return "text in base64"
		}
		return jsonWords["array"]
	}
	return jsonWords["object"]
}

// IsTypedField reports whether WhyNever checks the last of these keys below data.facts.raw.objects. It does not check the name of an
// object, of a label or of a ConfigMap's value.
func IsTypedField(settings map[string]any, keys []string) bool {
	var lists map[string]List
	if len(keys) <= 2 || collectorapi.Read(settings, &lists) != nil {
		return false
	}
	hasFreeKeys := slices.Contains([]string{"labels", "annotations", "data"}, keys[len(keys)-2])
	return !hasFreeKeys && lists[keys[0]].decoder() != nil
}
