package takeover

import (
	"maps"
	"strings"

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

// origin is what a StatefulSet had and a LiStatefulSet has no field for. With it, the first manifest applies
// again after the way back.
type origin struct {
	Selector *metav1.LabelSelector `json:"selector"`
	// ClaimLabels are the keys that each claim template got from the selector.
	ClaimLabels map[string][]string `json:"claimLabels,omitempty"`
	// NoService: serviceName was empty.
	NoService bool `json:"noService,omitempty"`
	// OnDelete was the update strategy.
	OnDelete bool `json:"onDelete,omitempty"`
}

// foreign copies labels or annotations without the operator's.
func foreign(all map[string]string) map[string]string {
	rest := maps.Clone(all)
	maps.DeleteFunc(rest, func(k, _ string) bool { return strings.HasPrefix(k, reservedPrefix) })
	return rest
}

// usersAnnotations copies a pod's annotations without the operator's. The settings of collectors stay.
func usersAnnotations(all map[string]string) map[string]string {
	rest := maps.Clone(all)
	maps.DeleteFunc(rest, func(k, _ string) bool { return strings.HasPrefix(k, reservedPrefix) && !v1alpha1.IsSetting(k) })
	return rest
}

// merged is a new map, never nil. Of a key in both, over has the value.
func merged(under, over map[string]string) map[string]string { return labels.Merge(under, over) }

func selects(s *metav1.LabelSelector, of map[string]string) bool {
	selector, err := metav1.LabelSelectorAsSelector(s)
	return err == nil && selector.Matches(labels.Set(of))
}
