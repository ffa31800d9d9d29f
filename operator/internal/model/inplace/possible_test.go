package inplace

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"
	"k8s.io/apimachinery/pkg/runtime"
)

func raw(s string) runtime.RawExtension { return runtime.RawExtension{Raw: []byte(s)} }

func TestOnlyImagesCPUMemoryLabelsAndAnnotationsChangeInPlace(t *testing.T) {
	for name, c := range map[string]struct{ from, to, why string }{
		"an image": {
			`{"spec":{"containers":[{"name":"main","image":"a:1"}]}}`,
			`{"spec":{"containers":[{"name":"main","image":"a:2"}]}}`, ""},
		"labels and annotations": {
			`{"spec":{"containers":[{"name":"main"}]}}`,
			`{"metadata":{"labels":{"a":"b"},"annotations":{"c":"d"}},"spec":{"containers":[{"name":"main"}]}}`, ""},
		"cpu and memory": {
			`{"spec":{"containers":[{"name":"main","resources":{"requests":{"cpu":"1","memory":"1Gi"}}}]}}`,
			`{"spec":{"containers":[{"name":"main","resources":{"requests":{"cpu":2,"memory":"3Gi"}}}]}}`, ""},
		"a sidecar's image": {
			`{"spec":{"initContainers":[{"name":"side","restartPolicy":"Always","image":"a:1"}],"containers":[{"name":"main"}]}}`,
			`{"spec":{"initContainers":[{"name":"side","restartPolicy":"Always","image":"a:2"}],"containers":[{"name":"main"}]}}`, ""},
		"nothing": {`{"spec":{"containers":[{"name":"main"}]}}`, `{"spec":{"containers":[{"name":"main","resources":{}}]}}`, ""},
		"an init container has run": {
			`{"spec":{"initContainers":[{"name":"init","image":"a:1"}],"containers":[{"name":"main"}]}}`,
			`{"spec":{"initContainers":[{"name":"init","image":"a:2"}],"containers":[{"name":"main"}]}}`,
			"spec.initContainers[init].image differs"},
		"a command": {
			`{"spec":{"containers":[{"name":"main","image":"a:1"}]}}`,
			`{"spec":{"containers":[{"name":"main","image":"a:2","command":["x"]}]}}`, "spec.containers[main].command differs"},
		"the first field is named": {
			`{"spec":{"containers":[{"name":"main","env":[{"name":"X","value":"1"}]}],"serviceAccountName":"a"}}`,
			`{"spec":{"containers":[{"name":"main","env":[{"name":"X","value":"2"}]}],"serviceAccountName":"b"}}`,
			"spec.containers[main].env[X].value differs"},
		"an unknown field without members": {
			`{"spec":{"containers":[{"name":"main"}]}}`, `{"spec":{"containers":[{"name":"main"}],"future":{}}}`, "spec.future differs"},
		"one container more": {
			`{"spec":{"containers":[{"name":"main"}]}}`, `{"spec":{"containers":[{"name":"main"},{"name":"more"}]}}`,
			"spec.containers differs"},
		"a field of the pod": {
			`{"spec":{"containers":[{"name":"main"}]}}`, `{"spec":{"containers":[{"name":"main"}],"nodeSelector":{"disk":"ssd"}}}`,
			"spec.nodeSelector.disk differs"},
		"another resource": {
			`{"spec":{"containers":[{"name":"main","resources":{"limits":{"example.com/gpu":1}}}]}}`,
			`{"spec":{"containers":[{"name":"main","resources":{"limits":{"example.com/gpu":2}}}]}}`,
			"spec.containers[main].resources.limits.example.com/gpu differs"},
		"a limit is dropped": {
			`{"spec":{"containers":[{"name":"main","resources":{"limits":{"memory":"1Gi"},"requests":{"memory":"1Mi"}}}]}}`,
			`{"spec":{"containers":[{"name":"main","resources":{"requests":{"memory":"1Mi"}}}]}}`,
			"spec.containers[main].resources.limits.memory cannot be removed from a running pod"},
		"a request that a limit stood for": {
			`{"spec":{"containers":[{"name":"main","resources":{"limits":{"memory":"1Gi"},"requests":{"cpu":"1"}}}]}}`,
			`{"spec":{"containers":[{"name":"main","resources":{"limits":{"memory":"1Gi"},"requests":{"cpu":"1","memory":"1Gi"}}}]}}`, ""},
		"the quality of service": {
			`{"spec":{"containers":[{"name":"main","resources":{"limits":{"cpu":"1","memory":"1Gi"}}}]}}`,
			`{"spec":{"containers":[{"name":"main","resources":{"limits":{"cpu":"1","memory":"1Gi"},"requests":{"cpu":"500m"}}}]}}`,
			"spec.containers[].resources would change the quality of service from Guaranteed to Burstable"},
		"first resources ever": {
			`{"spec":{"containers":[{"name":"main"}]}}`, `{"spec":{"containers":[{"name":"main","resources":{"requests":{"cpu":1}}}]}}`,
			"spec.containers[].resources would change the quality of service from BestEffort to Burstable"},
		"a template that is none": {`{`, `{}`, "a template cannot be read: unexpected EOF"},
	} {
		ok, why := Possible(raw(c.from), raw(c.to))
		require.Equal(t, c.why, why, name)
		require.Equal(t, c.why == "", ok, name)
		if back, _ := Possible(raw(c.to), raw(c.from)); ok && name != "a limit is dropped" {
			require.True(t, back, "%s: what can change can change back", name)
		}
	}
}

func TestPossible(t *testing.T) {
	type container struct{ image, cpu, memory string }
	template := func(restartsFor string, main, side container) runtime.RawExtension {
		fields := func(c container) string {
			return fmt.Sprintf(`"image":%q,"resources":{"requests":{"cpu":%q},"limits":{"memory":%q}},
				"resizePolicy":[{"resourceName":%q,"restartPolicy":"RestartContainer"}]`, c.image, c.cpu, c.memory, restartsFor)
		}
		return raw(fmt.Sprintf(`{"spec":{"containers":[{"name":"main",%s}],"initContainers":[{"name":"side","restartPolicy":"Always",%s}]}}`,
			fields(main), fields(side)))
	}
	old := container{"a:1", "1", "1Gi"}
	for name, c := range map[string]struct {
		restartsFor string
		main, side  container
		why         string
	}{
		"image and memory that restarts": {"memory", container{"a:2", "1", "2Gi"}, old,
			"container main would restart twice: for its image, and for its memory (resizePolicy)"},
		"image and cpu that restarts": {"cpu", container{"a:2", "2", "1Gi"}, old,
			"container main would restart twice: for its image, and for its cpu (resizePolicy)"},
		"image and memory of a sidecar": {"memory", old, container{"a:2", "1", "2Gi"},
			"container side would restart twice: for its image, and for its memory (resizePolicy)"},
		"image and cpu that does not restart":      {"memory", container{"a:2", "2", "1Gi"}, old, ""},
		"image and the same memory in other units": {"memory", container{"a:2", "1", "1024Mi"}, old, ""},
		"memory alone": {"memory", container{"a:1", "1", "2Gi"}, old, ""},
		"image of one container, memory of the other": {"memory", container{"a:2", "1", "1Gi"}, container{"a:1", "1", "2Gi"}, ""},
	} {
		t.Run(name, func(t *testing.T) {
			ok, why := Possible(template(c.restartsFor, old, old), template(c.restartsFor, c.main, c.side))
			require.Equal(t, c.why, why)
			require.Equal(t, c.why == "", ok)
		})
	}
}

func TestEmptyObject(t *testing.T) {
	const term = "spec.affinity.podAntiAffinity.requiredDuringSchedulingIgnoredDuringExecution[0]"
	antiAffinity := func(fields string) string {
		return `{"affinity":{"podAntiAffinity":{"requiredDuringSchedulingIgnoredDuringExecution":[{"topologyKey":"zone"` + fields + `}]}}}`
	}
	for name, c := range map[string]struct{ from, to, why string }{
		"namespaceSelector":       {antiAffinity(""), antiAffinity(`,"namespaceSelector":{}`), term + ".namespaceSelector differs"},
		"labelSelector":           {antiAffinity(""), antiAffinity(`,"labelSelector":{}`), term + ".labelSelector differs"},
		"selector without labels": {antiAffinity(`,"labelSelector":null`), antiAffinity(`,"labelSelector":{"matchLabels":{}}`), term + ".labelSelector differs"},
		"volume source": {
			`{"volumes":[{"name":"v","emptyDir":{}}]}`, `{"volumes":[{"name":"v","downwardAPI":{}}]}`, "spec.volumes[v].downwardAPI differs"},
		"two forms of an empty selector": {antiAffinity(`,"labelSelector":{}`), antiAffinity(`,"labelSelector":{"matchLabels":{},"matchExpressions":[]}`), ""},
		"defaults of a chart": {
			`{}`, `{"affinity":{"nodeAffinity":{}},"nodeSelector":{},"securityContext":{},"tolerations":[],"volumes":null}`, ""},
	} {
		t.Run(name, func(t *testing.T) {
			from := raw(`{"spec":` + c.from + `}`)
			to := raw(`{"spec":` + c.to + `}`)
			ok, why := Possible(from, to)
			require.Equal(t, c.why, why)
			require.Equal(t, c.why == "", ok)
			_, why = Possible(to, from)
			require.Equal(t, c.why, why)
		})
	}
}
