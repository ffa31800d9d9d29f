package maintain

import (
	"testing"

	"github.com/stretchr/testify/require"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"assent.dev/assent/operator/api/v1alpha1"
)

// The PVC data-db-0 is on the disk of a1, and its pod db-0 is not on that node.
func TestLostDisksOfAbsentPods(t *testing.T) {
	const (
		blocks = "Replacing node a1 loses the data of PVC shop/data-db-0. Pod shop/db-0 needs it"
		unused = "note: which no pod uses now"
	)
	pending := func(c *surveyed) {
		c.Pods[0].Spec.NodeName = ""
		c.Pods[0].Status = corev1.PodStatus{Phase: corev1.PodPending}
	}
	missing := func(c *surveyed) { c.Pods = nil }
	ended := func(policy corev1.RestartPolicy) func(*surveyed) {
		return func(c *surveyed) {
			c.Pods[0].Spec.RestartPolicy = policy
			c.Pods[0].Status.Phase = corev1.PodFailed
		}
	}
	unguarded := func(c *surveyed) {
		c.Sets = nil
		c.StatefulPods = nil
	}
	guarded := func(c *surveyed) {
		c.Sets[0].Spec.Guards = &v1alpha1.Guards{Kind: "StatefulSet"}
		c.StatefulPods[0].Spec.Guarded = true
	}
	inGroup := func(c *surveyed) {
		guarded(c)
		c.StatefulPods[0].Spec.Claims = nil
		c.StatefulPods[0].Status.NodeLocal = true
	}
	withConsent := func(c *surveyed) {
		guarded(c)
		c.consentToRebuild()
	}
	ofLiStatefulSet := func(*surveyed) {}
	for name, c := range map[string]struct {
		owner, state func(*surveyed)
		want         string
	}{
		"unguarded and Pending":           {unguarded, pending, blocks},
		"unguarded and to be recreated":   {unguarded, ended(corev1.RestartPolicyAlways), blocks},
		"a Job's pod that has ended":      {unguarded, ended(corev1.RestartPolicyNever), unused},
		"guarded and Pending":             {guarded, pending, blocks},
		"guarded and missing":             {guarded, missing, blocks},
		"guarded in a group, and missing": {inGroup, missing, blocks},
		"Pending with consent to rebuild": {withConsent, pending, blocks},
		"a LiStatefulSet's Pending pod":   {ofLiStatefulSet, pending, "note: A swap replaces pod shop/db-0"},
		"a LiStatefulSet's stopped pod":   {ofLiStatefulSet, missing, "note: A swap replaces pod shop/db-0"},
	} {
		t.Run(name, func(t *testing.T) {
			cluster := surveyedNodes("a1 a2")
			cluster.replaces = true
			cluster.addVolumes(cluster.addSet("db", 1, "a1"), corev1.LabelHostname)
			cluster.StatefulPods[0].Spec.Claims = []v1alpha1.VolumeClaimTemplate{{Name: "data"}}
			c.owner(cluster)
			c.state(cluster)
			requireFinding(t, c.want, cluster.survey(t).obstaclesOn("a1"))
			require.Empty(t, cluster.survey(t).obstaclesOn("a2"))
		})
	}
}

func TestLostDisksOfStatefulSets(t *testing.T) {
	for name, c := range map[string]struct {
		change    func(*appsv1.StatefulSet)
		obstacles int
	}{
		"the pod is not recreated yet": {func(*appsv1.StatefulSet) {}, 1},
		"scaled in":                    {func(s *appsv1.StatefulSet) { s.Spec.Replicas = new(int32(0)) }, 0},
		"below the first ordinal":      {func(s *appsv1.StatefulSet) { s.Spec.Ordinals = &appsv1.StatefulSetOrdinals{Start: 1} }, 0},
		"another namespace":            {func(s *appsv1.StatefulSet) { s.Namespace = "other" }, 0},
		"the pod template names the PVC": {func(s *appsv1.StatefulSet) {
			s.Spec.VolumeClaimTemplates = nil
			source := corev1.VolumeSource{PersistentVolumeClaim: &corev1.PersistentVolumeClaimVolumeSource{ClaimName: "data-db-0"}}
			s.Spec.Template.Spec.Volumes = []corev1.Volume{{VolumeSource: source}}
		}, 1},
	} {
		t.Run(name, func(t *testing.T) {
			cluster := surveyedNodes("a1 a2")
			cluster.replaces = true
			cluster.addVolumes(cluster.addPods("db", 1, "a1"), corev1.LabelHostname)
			cluster.Pods = nil
			set := &appsv1.StatefulSet{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "db"}}
			set.Spec.VolumeClaimTemplates = []corev1.PersistentVolumeClaim{{ObjectMeta: metav1.ObjectMeta{Name: "data"}}}
			c.change(set)
			u := cluster.upgrade(t)
			require.NoError(t, u.Client.Create(t.Context(), set))

			sentences, err := u.Obstacles(t.Context(), "a1")
			require.NoError(t, err)
			require.Len(t, sentences, c.obstacles)
		})
	}
}
