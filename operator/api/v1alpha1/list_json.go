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
	var read struct {
		metav1.TypeMeta `json:",inline"`
		metav1.ListMeta `json:"metadata"`
		Items           []json.RawMessage `json:"items"`
	}
	if err := kubejson.Unmarshal(raw, &read); err != nil {
		return err
	}
	*l = LiStatefulSetList{TypeMeta: read.TypeMeta, ListMeta: read.ListMeta, Items: make([]LiStatefulSet, 0, len(read.Items))}
	for _, item := range read.Items {
		var set LiStatefulSet
		why := kubejson.Unmarshal(item, &set)
		if why == nil {
			l.Items = append(l.Items, set)
			continue
		}
		var named metav1.PartialObjectMetadata
		if err := kubejson.Unmarshal(item, &named); err != nil {
			return err
		}
		l.Unreadable = append(l.Unreadable, fmt.Sprintf("%s/%s: %v", named.Namespace, named.Name, why))
	}
	return nil
}
