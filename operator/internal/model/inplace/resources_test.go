package inplace

import (
	"encoding/json"
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime"
)

func TestZeroRequest(t *testing.T) {
	template := func(resources string) runtime.RawExtension {
		return raw(fmt.Sprintf(`{"spec":{"containers":[{"name":"main","resources":%s}]}}`, resources))
	}
	limited := func(request string) runtime.RawExtension {
		return template(fmt.Sprintf(`{"limits":{"cpu":"4"},"requests":{"cpu":%q}}`, request))
	}
	// resize returns a Pod of one template after its resize to the other.
	resize := func(t *testing.T, from, to runtime.RawExtension) *corev1.Pod {
		ok, why := Possible(from, to)
		require.True(t, ok, why)
		pod := &corev1.Pod{}
		require.NoError(t, json.Unmarshal(from.Raw, pod))
		for _, want := range []Kind{Note, Resize} {
			step, err := Next(Change{Pod: pod, From: from, To: to, Decision: "d1", Now: noon})
			require.NoError(t, err)
			require.Equal(t, want, step.Kind)
			pod = step.Pod
		}
		return pod
	}
	cpuRequest := func(t *testing.T, pod *corev1.Pod) string {
		require.NotNil(t, pod)
		requests := pod.Spec.Containers[0].Resources.Requests
		require.Contains(t, requests, corev1.ResourceCPU)
		return requests.Cpu().String()
	}

	t.Run("lowered to zero", func(t *testing.T) {
		ok, why := Possible(limited("500m"), limited("0"))
		require.False(t, ok)
		require.Equal(t, "spec.containers[main].resources.requests.cpu cannot be removed from a running pod", why)
	})
	t.Run("raised to the limit", func(t *testing.T) {
		require.Equal(t, "4", cpuRequest(t, resize(t, limited("0"), limited("4"))))
	})
	t.Run("added with a limit", func(t *testing.T) {
		from := template(`{"requests":{"memory":"1Gi"}}`)
		to := template(`{"limits":{"cpu":"4"},"requests":{"cpu":"0","memory":"1Gi"}}`)
		require.Equal(t, "0", cpuRequest(t, resize(t, from, to)))
	})
	t.Run("restored by Undo", func(t *testing.T) {
		pod := resize(t, limited("0"), limited("1"))
		pod.Status.Conditions = []corev1.PodCondition{{Type: corev1.PodResizePending, Status: corev1.ConditionTrue}}
		require.Equal(t, "0", cpuRequest(t, Undo(pod, "d1")))
	})
}
