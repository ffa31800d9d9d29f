package takeover

import (
	"encoding/json"
	"testing"

	"github.com/stretchr/testify/require"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"

	"assent.dev/assent/test/harness/released"
)

// takeOverSample is a StatefulSet, and the journal of its take-over. The journal has the LiStatefulSet with the annotation taken-over.
type takeOverSample struct {
	Original *appsv1.StatefulSet
	Journal  *corev1.ConfigMap
}

// recordTakeOvers fills each field of the annotation in one of its samples.
func recordTakeOvers(t *testing.T) (samples []takeOverSample) {
	for _, change := range []string{
		`spec:
  updateStrategy: {rollingUpdate: {maxUnavailable: 2}}
  template: {metadata: {labels: {assent.dev/policy: etcd}, annotations: {assent.dev/note: a}}, spec: {hostname: ignored, subdomain: ignored}}
  volumeClaimTemplates: [{metadata: {namespace: shop, labels: {app: storage}}}]`,
		"spec: {serviceName: '', updateStrategy: {type: OnDelete, rollingUpdate: null}}",
	} {
		v := withStatefulSet()
		edit(v.statefulSet, change)
		j, _ := converted(t, takeOver{}, v)
		writes, err := j.storeWrites(v)
		require.NoError(t, err)
		api, journal := fake.NewClientBuilder().Build(), &corev1.ConfigMap{}
		require.NoError(t, writes[0].do(t.Context(), api))
		require.NoError(t, api.Get(t.Context(), client.ObjectKey{Name: journalName(v.name)}, journal))
		samples = append(samples, takeOverSample{Original: v.statefulSet, Journal: journal})
	}
	return samples
}

func TestReleasedSample(t *testing.T) {
	released.EachSample(t, "take-overs", recordTakeOvers, func(t *testing.T, samples []takeOverSample) {
		for _, s := range samples {
			j, err := readJournal(s.Journal)
			require.NoError(t, err)
			released.RequireWhole(t, []byte(s.Journal.Data["journal.json"]), j)
			annotation := []byte(j.Set.Annotations["assent.dev/taken-over"])
			var o origin
			require.NoError(t, json.Unmarshal(annotation, &o))
			released.RequireWhole(t, annotation, o)

			v := withSet()
			v.set.ObjectMeta = j.Set.ObjectMeta
			v.set.Spec = j.Set.Spec
			back, _ := converted(t, giveBack{}, v)
			require.Equal(t, s.Original.Spec, back.StatefulSet.Spec, "the original manifest restarts no pod after give-back")
			require.Equal(t, s.Original.Labels, back.StatefulSet.Labels)
			require.Equal(t, s.Original.Annotations, back.StatefulSet.Annotations)
		}
	})
}
