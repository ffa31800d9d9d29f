package takeover

import (
	"maps"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"

	"assent.dev/assent/operator/api/v1alpha1"
)

const (
	// reservedPrefix precedes the labels and annotations that the operator writes and removes.
	reservedPrefix = "assent.dev/"
	// labelName selects the pods of a set that was given back. It is in the template, so a pod has it from its creation.
	labelName = "statefulset.assent.dev/name"
	// annotationOrigin on a LiStatefulSet holds an origin, as JSON.
	annotationOrigin = "assent.dev/taken-over"
)

// origin records what a StatefulSet had and a LiStatefulSet has no field for. With it, the original manifest can be applied
// again after give-back.
type origin struct {
	Selector *metav1.LabelSelector `json:"selector"`
	// PVCLabels are the label keys that each PVC template got from the selector.
	PVCLabels map[string][]string `json:"claimLabels,omitempty"`
	// NoService is true if serviceName was empty.
	NoService bool `json:"noService,omitempty"`
	// OnDelete is true if the update strategy was OnDelete.
	OnDelete bool `json:"onDelete,omitempty"`
	// Rolling is the update strategy, if that was of the type RollingUpdate.
	Rolling *appsv1.StatefulSetUpdateStrategy `json:"rolling,omitempty"`
	// PVCs has, for each PVC template, the labels that the selector overwrote, and other metadata such as a namespace.
	PVCs map[string]metav1.ObjectMeta `json:"claims,omitempty"`
	// Template has the fields that the pod template lost.
	Template lostOfTemplate `json:"template,omitzero"`
}

// lostOfTemplate is what a StatefulSet ignores in its pod template, or what the operator reserves. Without it, applying the original
// manifest after give-back would replace every pod.
type lostOfTemplate struct {
	Hostname    string            `json:"hostname,omitempty"`
	Subdomain   string            `json:"subdomain,omitempty"`
	Labels      map[string]string `json:"labels,omitempty"`
	Annotations map[string]string `json:"annotations,omitempty"`
}

// entriesNotIn copies the entries of all that kept does not have, or has with another value.
func entriesNotIn(all, kept map[string]string) map[string]string {
	remaining := maps.Clone(all)
	maps.DeleteFunc(remaining, func(k, v string) bool {
		have, found := kept[k]
		return found && have == v
	})
	return remaining
}

// withoutReservedKeys copies labels or annotations without the operator's.
func withoutReservedKeys(all map[string]string) map[string]string {
	remaining := maps.Clone(all)
	maps.DeleteFunc(remaining, func(k, _ string) bool { return strings.HasPrefix(k, reservedPrefix) })
	return remaining
}

// usersAnnotations copies a pod's annotations without the operator's. The settings of collectors stay.
func usersAnnotations(all map[string]string) map[string]string {
	remaining := maps.Clone(all)
	maps.DeleteFunc(remaining, func(k, _ string) bool { return strings.HasPrefix(k, reservedPrefix) && !v1alpha1.IsSetting(k) })
	return remaining
}

// mergeMaps returns a new map, never nil. For a key in both maps, the value of over wins.
func mergeMaps(under, over map[string]string) map[string]string { return labels.Merge(under, over) }

func selectorMatches(s *metav1.LabelSelector, of map[string]string) bool {
	selector, err := metav1.LabelSelectorAsSelector(s)
	return err == nil && selector.Matches(labels.Set(of))
}
