package takeover

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"sigs.k8s.io/yaml"

	"assent.dev/assent/operator/api/v1alpha1"
)

func TestGiveBackTemplate(t *testing.T) {
	t.Run("no sample is refused", func(t *testing.T) {
		files, err := filepath.Glob("../../../config/samples/*.yaml")
		require.NoError(t, err)
		sets := 0
		for _, file := range files {
			text, err := os.ReadFile(file)
			require.NoError(t, err)
			for document := range strings.SplitSeq(string(text), "\n---\n") {
				if !strings.Contains(document, "\nkind: LiStatefulSet\n") {
					continue
				}
				sets++
				sample := &v1alpha1.LiStatefulSet{}
				require.NoError(t, yaml.Unmarshal([]byte(document), sample))
				v := withSet()
				sample.Spec.Replicas = v.set.Spec.Replicas
				sample.Spec.ServiceName = v.set.Spec.ServiceName
				sample.Spec.VolumeClaimTemplates = v.set.Spec.VolumeClaimTemplates
				v.set.Spec = sample.Spec
				j, _ := converted(t, giveBack{}, v)
				require.NotContains(t, j.StatefulSet.Spec.Template.String(), v1alpha1.LabelIndex, file)
			}
		}
		require.Greater(t, sets, 10)
	})
	t.Run("labels are translated, and a parameter is named", func(t *testing.T) {
		v := withSet()
		edit(v.set, `
metadata: {annotations: {assent.dev/taken-over: '{"selector": {"matchLabels": {"app": "db"}}}'}}
spec:
  template:
    metadata: {labels: {app: db}}
    spec:
      topologySpreadConstraints: [{labelSelector: {matchLabels: {assent.dev/set: db}}}]
      containers:
        - env:
            - valueFrom: {fieldRef: {fieldPath: "metadata.labels['assent.dev/index']"}}
            - valueFrom: {fieldRef: {fieldPath: "metadata.annotations['assent.dev/peers']"}}`)
		j, notes := converted(t, giveBack{}, v)
		template := j.StatefulSet.Spec.Template
		require.Equal(t, "metadata.labels['apps.kubernetes.io/pod-index']", template.Spec.Containers[0].Env[0].ValueFrom.FieldRef.FieldPath)
		require.True(t, selectorMatches(template.Spec.TopologySpreadConstraints[0].LabelSelector, template.Labels))
		require.Contains(t, notes, "no approval parameter assent.dev/peers")
	})
	t.Run("after an undo the StatefulSet runs the Revision", func(t *testing.T) {
		v := withSet()
		v.set.Spec.Revision = "r1"
		add(&v.revisions.Items, `{metadata: {name: r1}, spec: {template: {spec: {containers: [{name: main, image: "db:old"}]}}}}`)
		j, _ := converted(t, giveBack{}, v)
		require.Equal(t, "db:old", j.StatefulSet.Spec.Template.Spec.Containers[0].Image)
	})
}
