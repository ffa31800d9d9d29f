package takeover

import (
	"encoding/json"
	"fmt"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"assent.dev/assent/operator/api/v1alpha1"
)

const journalKey = "journal.json"

// journal is what a move must know after the old owner is gone.
type journal struct {
	Command string `json:"command"`
	// From is the UID of the old owner.
	From types.UID `json:"from"`
	// The new owner is either Set or StatefulSet.
	Set         *v1alpha1.LiStatefulSet `json:"set,omitempty"`
	StatefulSet *appsv1.StatefulSet     `json:"statefulSet,omitempty"`
	// Templates are those of the StatefulSet as written, if they have unknown fields.
	Templates json.RawMessage `json:"templates,omitempty"`

	// ScaledIn has, for each index without a pod, the replacement number of the PVCs with its data. give-back renames those.
	ScaledIn map[int32]int32 `json:"scaledIn,omitempty"`
	// PVCs has the index of each PVC of the old StatefulSet, by name.
	PVCs map[string]int32 `json:"claims,omitempty"`
	// History names the old StatefulSet's ControllerRevisions, which the garbage collector would leave behind.
	History []string `json:"history,omitempty"`
	// TakenDownAt has, by pod name, spec.takenDownAt of the guard's StatefulPods. Policies that limit the pace read it.
	TakenDownAt map[string][]metav1.MicroTime `json:"takenDownAt,omitempty"`
}

func journalName(set string) string { return set + "-assent-move" }

func (j *journal) newOwner() client.Object {
	if j.Set != nil {
		return j.Set
	}
	return j.StatefulSet
}

// adoptReplicas gives the new owner the replicas that it has by now. Somebody may have scaled it since an interrupted run, and the YAML
// for Git must not take that back.
func (j *journal) adoptReplicas(v *view) {
	switch {
	case j.Set != nil && v.set != nil:
		j.Set.Spec.Replicas = v.set.Spec.Replicas
	case j.Set == nil && v.statefulSet != nil:
		j.StatefulSet.Spec.Replicas = v.statefulSet.Spec.Replicas
	}
}

func readJournal(stored *corev1.ConfigMap) (*journal, error) {
	j := &journal{}
	err := json.Unmarshal([]byte(stored.Data[journalKey]), j)
	isTakeOver := j.Command == commandTakeOver && j.Set != nil
	isGiveBack := j.Command == commandGiveBack && j.StatefulSet != nil
	if err != nil || !(isTakeOver || isGiveBack) {
		return nil, fmt.Errorf("the ConfigMap %s is not a valid journal of this command; undo the edit, or rename it if it is yours", stored.Name)
	}
	return j, nil
}

// storeWrites returns the write that stores the journal, or none if the stored one is the same.
func (j *journal) storeWrites(v *view) ([]write, error) {
	text, err := json.Marshal(j)
	if err != nil {
		return nil, fmt.Errorf("writing the journal: %w", err)
	}
	data := map[string]string{journalKey: string(text)}
	if v.journalConfigMap != nil {
		return patchWrites(v.journalConfigMap, func(m *corev1.ConfigMap) { m.Data = data }), nil
	}
	return []write{createWrite(&corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Namespace: v.namespace, Name: journalName(v.name)}, Data: data})}, nil
}
