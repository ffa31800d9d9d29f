package nodefit

import (
	"testing"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
)

func TestTakes(t *testing.T) {
	taint := func(key string, effect corev1.TaintEffect) func(*corev1.Node) {
		return func(n *corev1.Node) { n.Spec.Taints = []corev1.Taint{{Key: key, Effect: effect}} }
	}
	for name, c := range map[string]struct {
		change        func(*corev1.Node)
		now, onceOpen bool
	}{
		"an open node":         {func(*corev1.Node) {}, true, true},
		"a cordon":             {func(n *corev1.Node) { n.Spec.Unschedulable = true }, false, true},
		"not Ready":            {func(n *corev1.Node) { n.Status.Conditions = nil }, false, true},
		"other labels":         {func(n *corev1.Node) { n.Labels = nil }, false, false},
		"a taint":              {taint("gpu", corev1.TaintEffectNoSchedule), false, false},
		"a tolerated taint":    {taint("db", corev1.TaintEffectNoSchedule), true, true},
		"a preference":         {taint("gpu", corev1.TaintEffectPreferNoSchedule), true, true},
		"not initialized":      {taint("node.cloudprovider.kubernetes.io/uninitialized", corev1.TaintEffectNoSchedule), false, false},
		"still out of service": {taint(corev1.TaintNodeOutOfService, corev1.TaintEffectNoExecute), false, false},
		"shut down": {func(n *corev1.Node) {
			taint("node.cloudprovider.kubernetes.io/shutdown", corev1.TaintEffectNoSchedule)(n)
			n.Status.Conditions = nil
		}, false, true},
		"a full disk": {taint(corev1.TaintNodeDiskPressure, corev1.TaintEffectNoSchedule), false, false},
	} {
		t.Run(name, func(t *testing.T) {
			pod := &corev1.Pod{Spec: corev1.PodSpec{NodeSelector: map[string]string{"pool": "db"}, Tolerations: []corev1.Toleration{{Key: "db"}}}}
			n := &corev1.Node{Status: corev1.NodeStatus{Conditions: []corev1.NodeCondition{{Type: corev1.NodeReady, Status: corev1.ConditionTrue}}}}
			n.Labels = pod.Spec.NodeSelector
			c.change(n)
			require.Equal(t, c.now, IsOpen(n) && Takes(n, pod))
			require.Equal(t, c.onceOpen, Takes(n, pod))
		})
	}
}
