package v1alpha1

import (
	"encoding/json"
	"fmt"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	kubejson "k8s.io/apimachinery/pkg/util/json"
)

// UnmarshalJSON leaves out a set that cannot be decoded, and names it in Unreadable. An earlier CRD has admitted such sets, and one
// of them must not hide the sets of all other teams.
func (l *LiStatefulSetList) UnmarshalJSON(raw []byte) error {
	read, unreadable, err := decodeReadableItems[LiStatefulSet](raw)
	*l = LiStatefulSetList{TypeMeta: read.TypeMeta, ListMeta: read.ListMeta, Items: read.Items, Unreadable: unreadable}
	return err
}

// UnmarshalJSON leaves out the StatefulPods that have a PVC template of such a set.
func (l *StatefulPodList) UnmarshalJSON(raw []byte) error {
	read, _, err := decodeReadableItems[StatefulPod](raw)
	*l = StatefulPodList(read)
	return err
}

// +kubebuilder:object:generate=false
type listOf[T any] struct {
	metav1.TypeMeta `json:",inline"`
	metav1.ListMeta `json:"metadata"`
	Items           []T `json:"items"`
}

// decodeReadableItems decodes a list. It leaves out each item that cannot be decoded, and names it in unreadable.
func decodeReadableItems[T any](raw []byte) (list listOf[T], unreadable []string, err error) {
	if err := kubejson.Unmarshal(raw, &list); err == nil {
		return list, nil, nil
	}
	var each listOf[json.RawMessage]
	if err := kubejson.Unmarshal(raw, &each); err != nil {
		return listOf[T]{}, nil, err
	}
	list = listOf[T]{TypeMeta: each.TypeMeta, ListMeta: each.ListMeta}
	for _, item := range each.Items {
		var object T
		why := kubejson.Unmarshal(item, &object)
		if why == nil {
			list.Items = append(list.Items, object)
			continue
		}
		var named metav1.PartialObjectMetadata
		if err := kubejson.Unmarshal(item, &named); err != nil {
			return listOf[T]{}, nil, err
		}
		unreadable = append(unreadable, fmt.Sprintf("%s/%s: %v", named.Namespace, named.Name, why))
	}
	return list, unreadable, nil
}
