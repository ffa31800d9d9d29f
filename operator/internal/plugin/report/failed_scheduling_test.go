package report

import (
	"testing"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/plugin/snapshot"
)

func TestIsResolvedFailedScheduling(t *testing.T) {
	set := &snapshot.Set{StatefulPods: make([]v1alpha1.StatefulPod, 2)}
	set.StatefulPods[0].Name = "db-0"
	set.StatefulPods[0].Status.Available = true
	set.StatefulPods[1].Name = "db-1"
	for name, c := range map[string]struct {
		reason, pod string
		want        bool
	}{
		"the pod is available": {"FailedScheduling", "db-0", true},
		"the pod is down":      {"FailedScheduling", "db-1", false},
		"another warning":      {"Unhealthy", "db-0", false},
	} {
		t.Run(name, func(t *testing.T) {
			e := &corev1.Event{Reason: c.reason, InvolvedObject: corev1.ObjectReference{Name: c.pod}}
			require.Equal(t, c.want, isResolvedFailedScheduling(e, set))
		})
	}
}
