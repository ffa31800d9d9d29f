package kubernetes

import (
	"testing"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/yaml"

	"assent.dev/assent/acm/internal/model/facts"
)

// factsOfTrimmed returns the facts of a pod as the cache keeps it, after these fields were written over a plain one.
func factsOfTrimmed(t *testing.T, fields string) *facts.Pod {
	p := &web().pods[0]
	require.NoError(t, yaml.UnmarshalStrict([]byte(fields), p))
	trimmed, err := trimForCache(p)
	require.NoError(t, err)
	require.Equal(t, podFacts(p, "", nil), podFacts(trimmed.(*corev1.Pod), "", nil))
	return podFacts(p, "", nil)
}

func TestOnlyAPVCThatCanBeWrittenKeepsData(t *testing.T) {
	const mounts = `containers: [{name: web, volumeMounts: [{name: data, mountPath: /data}]}]`
	for spec, ephemeral := range map[string]bool{
		mounts + `, volumes: [{name: data, persistentVolumeClaim: {claimName: x}}]`:                 false,
		mounts + `, volumes: [{name: data, emptyDir: {}}]`:                                          true,
		mounts + `, volumes: [{name: data, ephemeral: {}}]`:                                         true,
		mounts + `, volumes: [{name: data, persistentVolumeClaim: {claimName: x, readOnly: true}}]`: true,
		mounts + `, volumes: [{name: unused, persistentVolumeClaim: {claimName: x}}]`:               true,
	} {
		require.Equal(t, ephemeral, factsOfTrimmed(t, "spec: {"+spec+"}").Ephemeral, spec)
	}
}

func TestAnEmptyDirBesideAPVCIsFoundByItsPath(t *testing.T) {
	p := factsOfTrimmed(t, `spec: {containers: [{name: web, volumeMounts: [{name: data, mountPath: /data/}, {name: backup, mountPath: /data/backup}]}],
  volumes: [{name: data, emptyDir: {}}, {name: backup, persistentVolumeClaim: {claimName: x}}]}`)
	require.False(t, p.Ephemeral)
	for dir, want := range map[string]bool{"/data": true, "/data/db": true, "/data/backup/db": false, "/database": false, "": false} {
		require.Equal(t, want, p.OnEmptyDir(dir), dir)
	}
}

func TestAPodIsStoppedOnlyIfItsDefaultContainerIs(t *testing.T) {
	const pod = `
spec: {containers: [{name: proxy}, {name: db}]}
status: {containerStatuses: [{name: proxy, state: {waiting: {reason: CrashLoopBackOff}}}, {name: db, state: {running: {}}}]}
`
	require.True(t, factsOfTrimmed(t, pod).Stopped)
	require.False(t, factsOfTrimmed(t, pod+"metadata: {annotations: {kubectl.kubernetes.io/default-container: db}}").Stopped)
}
