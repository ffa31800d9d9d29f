package statefulpod

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"sigs.k8s.io/yaml"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/model/pvretention"
)

func TestMigrateRelease(t *testing.T) {
	const stored = `{id: b1, started: true, caughtUp: d2}`
	l := onNewVolumes(t)
	l.StatefulPod.Spec.Rebuild = &v1alpha1.Rebuild{}
	require.NoError(t, yaml.UnmarshalStrict([]byte(stored), l.StatefulPod.Spec.Rebuild))
	l.advance(t)
	until := pvretention.RetainedUntil(l.Volumes["pv-old"])
	require.NotNil(t, until)
	require.Equal(t, 24*time.Hour, until.Sub(l.Now))
}
