package maintenance

import (
	"encoding/json"
	"fmt"
	"time"

	"assent.dev/assent/operator/api/v1alpha1"
)

// evictionLasts is how long an eviction is wanted after it was last asked for, while nothing else speaks for it.
const evictionLasts = 2 * time.Minute

// Eviction is one that was asked for and refused for the time being; it is kept on the StatefulPod.
type Eviction struct {
	// PodUID and Node of the pod that was to be evicted.
	PodUID string `json:"podUID"`
	Node   string `json:"node"`
	// Emptied: the node was closed or marked when it was asked for, so opening it again calls the eviction off.
	Emptied bool `json:"emptied,omitempty"`
	// Lapsed: it was asked for once and refused. It orders nothing, and is kept only to recognize a client that asks again.
	Lapsed bool `json:"lapsed,omitempty"`
	// Told: the caller gets no further refusal for this Pod, so its next eviction of the name means the successor.
	Told bool `json:"told,omitempty"`
	// User who asked for it.
	User string `json:"user,omitempty"`
	// GracePeriodSeconds that the user asked for; nil for the Pod's own.
	GracePeriodSeconds *int64 `json:"gracePeriodSeconds,omitempty"`
	// LastSeen is when it was last asked for.
	LastSeen time.Time `json:"lastSeen"`
}

// EvictionOf reads the eviction recorded on a StatefulPod; nil when there is none. An unreadable record is an error.
func EvictionOf(pod *v1alpha1.StatefulPod) (*Eviction, error) {
	text, ok := pod.Annotations[v1alpha1.AnnotationEvictionWish]
	if !ok {
		return nil, nil
	}
	e := &Eviction{}
	if err := json.Unmarshal([]byte(text), e); err != nil {
		return nil, fmt.Errorf("reading annotation %s of %s: %w", v1alpha1.AnnotationEvictionWish, pod.Name, err)
	}
	return e, nil
}

// Lapsed says whether the eviction that is recorded on a StatefulPod orders nothing anymore.
func Lapsed(pod *v1alpha1.StatefulPod) bool {
	e, err := EvictionOf(pod)
	return err == nil && e != nil && e.Lapsed
}
