package pvretention

import (
	"testing"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/yaml"
)

func TestMigrateKeptPV(t *testing.T) {
	const stored = `
metadata:
  name: pv-1
  labels: {assent.dev/set: db}
  annotations: {assent.dev/retained-for: a1, assent.dev/retained-until: "2026-01-02T00:00:00Z"}
spec:
  persistentVolumeReclaimPolicy: Retain
  claimRef: {namespace: shop, name: data-db-1, uid: "1"}
status: {phase: Released}`
	volume := &corev1.PersistentVolume{}
	require.NoError(t, yaml.UnmarshalStrict([]byte(stored), volume))
	require.True(t, HasRecordedPVC(volume))
	require.True(t, IsUnusedIn(volume, "shop"))

	volume.Spec.ClaimRef.Name = "recovered"
	require.False(t, HasRecordedPVC(volume), "somebody has given it to another PVC")
}
