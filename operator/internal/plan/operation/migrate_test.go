package operation

import (
	"testing"

	"github.com/stretchr/testify/require"
	"sigs.k8s.io/yaml"

	"assent.dev/assent/operator/api/v1alpha1"
)

func TestMigrateRebuild(t *testing.T) {
	const stored = `
metadata: {name: db-1}
spec:
  claims: [{name: data}, {name: backups}]
  guarded: true
  rebuild: {id: b1, node: n1}
status:
  localClaims: [data-db-1]
  movableClaims: [backups-db-1]
  rebuild:
    id: b1
    phase: Prepared
    oldVolumes:
      - {claim: data-db-1, claimUID: "1", volume: pv-1}
      - {claim: backups-db-1, claimUID: "2", volume: pv-2}`
	s := &v1alpha1.StatefulPod{}
	require.NoError(t, yaml.UnmarshalStrict([]byte(stored), s))
	snap := &snapshot{sets: map[string]*v1alpha1.LiStatefulSet{"": {}}}
	consents(&snap.sets[""].Spec)
	require.Equal(t, "it would delete a PVC that is not on the node", snap.whyRebuildLapsed(s))

	s.Status.Rebuild.OldVolumes = s.Status.Rebuild.OldVolumes[:1]
	require.False(t, recordsPVCOffNode(s))
}
