package scan

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"
	appsv1 "k8s.io/api/apps/v1"
)

func TestAMisplacedLabelIsNamed(t *testing.T) {
	onTemplate := set("db", "image: etcd")
	onTemplate.Spec.Template.Labels["assent.dev/policy"] = "etcd"
	for want, s := range map[string]*appsv1.StatefulSet{
		"db has the label assent.dev/polciy. That guards nothing":      set("db", "image: etcd", "labels: {assent.dev/polciy: etcd}"),
		"db has the label assent.io/policy. That guards nothing":       set("db", "image: etcd", "labels: {assent.io/policy: etcd}"),
		"db has the label asent.dev/policy. That guards nothing":       set("db", "image: etcd", "labels: {asent.dev/policy: etcd}"),
		"db has the annotation assent.dev/policy. That guards nothing": set("db", "image: etcd", "annotations: {assent.dev/policy: etcd}"),
		"db has the label assent.dev/policy on its pod template":       onTemplate,
		"did you mean redis_cluster?":                                  set("db", "image: etcd", "labels: {assent.dev/policy: redis-cluster}"),
	} {
		a := scanned(t, Request{}, s)[0]
		require.Contains(t, fmt.Sprint(a.ToDo), want)
		require.True(t, a.HasMisplacedLabel, want)
	}
}

func TestWhatALabeledSetGetsWrongIsNamed(t *testing.T) {
	const labeled = "labels: {assent.dev/policy: etcd}"
	for want, s := range map[string]*appsv1.StatefulSet{
		"look like those of policy redis_replication": set("db", "image: redis", "labels: {assent.dev/policy: redis}"),
		"annotation assent.dev/at-once is ignored":    set("db", "image: etcd", labeled, "annotations: {assent.dev/at-once: Zone}"),
		"annotation assent.dev/atOnce is ignored":     set("db", "image: etcd", labeled, "annotations: {assent.dev/atOnce: two zones}"),
		"write it as an annotation":                   set("db", "image: etcd", "labels: {assent.dev/policy: etcd, assent.dev/atOnce: Zone}"),
	} {
		require.Contains(t, fmt.Sprint(scanned(t, Request{}, s)[0].ToDo), want)
	}
}

func TestALabelInBothPlacesIsRight(t *testing.T) {
	s := set("db", "image: etcd", "labels: {assent.dev/policy: etcd}", "annotations: {assent.dev/paused: All}")
	s.Spec.Template.Labels["assent.dev/policy"] = "etcd"
	require.False(t, scanned(t, Request{}, s)[0].HasMisplacedLabel)
}
