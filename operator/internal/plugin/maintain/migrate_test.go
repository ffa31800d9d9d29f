package maintain

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/yaml"
)

func TestMigrateCancel(t *testing.T) {
	const stored = `
metadata:
  annotations:
    assent.dev/maintain: '{"stage":"running","id":"maintain-1","bootID":"first"}'
    assent.dev/maintenance: temporary
    assent.dev/maintenance-id: maintain-1
spec:
  unschedulable: true
  taints: [{key: assent.dev/maintain, effect: PreferNoSchedule}]`
	u, l, _ := heldLease(t)
	var out strings.Builder
	u.Out = &out
	n := &corev1.Node{}
	require.NoError(t, u.Client.Get(t.Context(), client.ObjectKey{Name: "n1"}, n))
	require.NoError(t, yaml.UnmarshalStrict([]byte(stored), n))
	require.NoError(t, u.Client.Update(t.Context(), n))

	require.NoError(t, l.abandonNodes(t.Context(), newProgress(u)))
	require.Contains(t, out.String(), "n1 stays cordoned, since its command has begun")
	require.NoError(t, u.Client.Get(t.Context(), client.ObjectKey{Name: "n1"}, n))
	require.True(t, n.Spec.Unschedulable)
	require.Empty(t, n.Annotations)
	require.Empty(t, n.Spec.Taints)
}
