package statefulpod

import (
	"fmt"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/yaml"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/model/unknownfields"
)

// The operator adds variables, volumes, tolerations and requirements for nodes. That moves the template's own.
func TestUnknownFieldsStayWithTheElementsThatHadThem(t *testing.T) {
	raw, err := yaml.YAMLToJSON([]byte(`
spec:
  top: {}
  hostname: ""
  containers:
  - {name: a, image: a}
  - name: b
    inContainer: 9007199254740993
    env: [{name: PLAIN}, {name: NEW, valueFrom: {source: x}}]
    volumeMounts: [{name: data, mountPath: /a}, {name: data, mountPath: /b, inMount: true}]
  volumes: [{name: data, replaced: {}}, {name: other, source: {}}]
  tolerations: [{key: k, first: 1}, {key: k, second: 2}]
  affinity: {nodeAffinity: {requiredDuringSchedulingIgnoredDuringExecution: {nodeSelectorTerms: [
    {matchExpressions: [{key: a, operator: Exists}]}, {matchExpressions: [{key: b, operator: Exists, inRequirement: x}]}]}}}`))
	require.NoError(t, err)
	spod, revision := &v1alpha1.StatefulPod{}, &v1alpha1.Revision{}
	spod.Name, revision.Spec.Template.Raw = "db-0", raw
	spod.Spec = v1alpha1.StatefulPodSpec{Set: "db", AvoidNodes: []string{"n1"}, Claims: []v1alpha1.VolumeClaimTemplate{{Name: "data"}}}
	pod, fields, err := ToPod(spod, revision)
	require.NoError(t, err)
	sent, err := fields.Encode(pod)
	require.NoError(t, err)

	known := &corev1.Pod{}
	passed, err := unknownfields.Decode(sent, known)
	require.NoError(t, err)
	require.Equal(t, pod, known, "nothing else changes")
	variable := slices.IndexFunc(pod.Spec.Containers[1].Env, func(e corev1.EnvVar) bool { return e.Name == "NEW" })
	require.ElementsMatch(t, []string{
		"spec.top", "spec.containers[1].inContainer", fmt.Sprintf("spec.containers[1].env[%d].valueFrom.source", variable),
		"spec.containers[1].volumeMounts[1].inMount", "spec.volumes[0].source", "spec.tolerations[0].first", "spec.tolerations[1].second",
		"spec.affinity.nodeAffinity.requiredDuringSchedulingIgnoredDuringExecution.nodeSelectorTerms[1].matchExpressions[0].inRequirement",
	}, passed.Paths)
	require.Equal(t, "other", pod.Spec.Volumes[0].Name)
	require.Contains(t, string(sent), `"inContainer":9007199254740993`)
}
