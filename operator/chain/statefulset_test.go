//go:build integration

package chain

import (
	"maps"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/test/harness/controlplane"
	"assent.dev/assent/test/harness/wrap"
	"assent.dev/assent/test/harness/wrap/live"
)

func TestOrderedReadyAddsUpwardsAfterMinReadySecondsAndRemovesDownwards(t *testing.T) {
	w := newSmallWorld(t)
	w.create(wrap.LiStatefulSet(w.ns, "db").Replicas(3).Edit(func(s *v1alpha1.LiStatefulSetSpec) {
		s.PodManagementPolicy, s.MinReadySeconds = appsv1.OrderedReadyPodManagement, 300
	}))
	all := []string{"db-0", "db-1", "db-2"}
	for n, name := range all {
		w.until(name, func() bool { return w.pod(name) != nil })
		w.quiet()
		require.Equal(t, all[:n+1], w.podNames())
		w.clock.SetTime(w.clock.Now().Add(300 * time.Second))
	}
	w.rest()
	w.edit("db", replicas(1))
	w.rest()
	require.Equal(t, []string{"db-2", "db-1"}, w.deleted)
}

func TestIndicesBeginAtTheStartOfTheOrdinalsAndMoveWithIt(t *testing.T) {
	w := newSmallWorld(t)
	w.startsWith(2, func(s *v1alpha1.LiStatefulSetSpec) { s.Ordinals = &v1alpha1.Ordinals{Start: 255} })
	require.Equal(t, []string{"db-255", "db-256"}, w.podNames())
	w.edit("db", func(s *v1alpha1.LiStatefulSetSpec) { s.Ordinals.Start = 256 })
	w.until("the lowest goes", func() bool { return len(w.deleted) > 0 })
	require.True(t, w.statefulPod("db-257").Status.Available, "after the new one has come")
	w.rest()
	require.Equal(t, []string{"db-256", "db-257"}, w.podNames())
	require.Equal(t, []string{"db-255"}, w.deleted)
}

func TestTheNamesInTheTemplateHoldButRenameNoMemberOfAnEarlierRelease(t *testing.T) {
	w := newWorld(t, controlplane.Shared).startsWith(1, func(s *v1alpha1.LiStatefulSetSpec) {
		s.Template.Raw = []byte(`{"spec":{"hostname":"hub","subdomain":"home","setHostnameAsFQDN":true,"containers":[{"name":"main","image":"a"}]}}`)
	})
	spec := w.pod("db-0").Spec
	require.Equal(t, "hub.home", spec.Hostname+"."+spec.Subdomain)
	require.True(t, *spec.SetHostnameAsFQDN)

	earlier := w.statefulPod("db-0")
	earlier.Spec.Subdomain = ""
	require.NoError(t, w.Update(t.Context(), earlier))
	w.kill("db-0")
	w.until("it is back", func() bool { return w.pod("db-0") != nil })
	spec = w.pod("db-0").Spec
	require.Equal(t, "db-0.db", spec.Hostname+"."+spec.Subdomain)
}

func TestARunningPodGetsTheLabelsOfAStatefulSetWithoutARestart(t *testing.T) {
	w := newWorld(t, controlplane.Shared).startsWith(2, withVolumes)
	before, pod := w.uids(), w.pod("db-1")
	want := map[string]string{appsv1.PodIndexLabel: "1", appsv1.StatefulSetPodNameLabel: "db-1"}
	require.Subset(t, pod.Labels, want)
	require.NotContains(t, w.faults.Writes, "patch Pod db-1", "a new Pod has them before its containers read them")
	maps.DeleteFunc(pod.Labels, func(key, _ string) bool { return want[key] != "" })
	require.NoError(t, w.Update(t.Context(), pod))
	w.restart()
	w.rest()
	require.Subset(t, w.pod("db-1").Labels, want)
	require.Equal(t, before, w.uids())
}

func TestASetWithAGapWakesWithTheMembersThatWentToSleep(t *testing.T) {
	w := newSmallWorld(t).startsWith(3, withVolumes)
	claims := w.claims()
	w.edit("db", func(s *v1alpha1.LiStatefulSetSpec) { s.ScaleIn = &v1alpha1.ScaleInRules{Indices: []int32{1}} })
	for _, want := range [][]string{{"db-0", "db-2"}, nil, {"db-0", "db-2"}} {
		w.edit("db", replicas(int32(len(want))))
		w.rest()
		require.Equal(t, want, w.podNames())
	}
	require.Equal(t, claims, w.claims())
}

// injects gives every new Pod of the namespace a sidecar, a mirror in front of its image, and default resources.
func (w *world) injects() {
	live.MutatePods(w.T, w.Client, w.ns, func(p *corev1.Pod) {
		c := &p.Spec.Containers[0]
		c.Image = "mirror/" + c.Image
		c.Resources = corev1.ResourceRequirements{Requests: corev1.ResourceList{corev1.ResourceCPU: resource.MustParse("100m")}}
		p.Spec.Containers = append(p.Spec.Containers, corev1.Container{Name: "proxy", Image: "proxy:1"})
	})
}

func TestSidecarsMirrorsAndDefaultsOfAdmissionCostOneRollout(t *testing.T) {
	t.Parallel()
	for mode, deleted := range map[v1alpha1.UpdateMode]int{v1alpha1.UpdateReplace: 2, v1alpha1.UpdateInPlaceIfPossible: 0} {
		t.Run(string(mode), func(t *testing.T) {
			w := newWorld(t, controlplane.Shared)
			w.injects()
			w.startsWith(2, func(s *v1alpha1.LiStatefulSetSpec) { s.Update = mode })
			w.edit("db", image("app:2"))
			w.comes("the new image", w.runs("db-0=mirror/app:2", "db-1=mirror/app:2"))
			w.rest()
			require.Len(t, w.deleted, deleted)
			require.Len(t, w.operations(), 2, "one scale-out and one rollout")
			containers := w.pod("db-0").Spec.Containers
			require.Equal(t, "100m", containers[0].Resources.Requests.Cpu().String())
			require.Equal(t, "proxy:1", containers[1].Image)
		})
	}
}
