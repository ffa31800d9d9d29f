//go:build integration

package install_test

import (
	"regexp"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/test/harness/wait"
	"assent.dev/assent/test/harness/wrap"
)

// Whoever evicts reads that there is no place.
func TestPodsStayWhileAllNodesAreClosedAndMoveOnceThereIsANewOne(t *testing.T) {
	t.Parallel()
	cp, c := cluster(t)
	addNodesAndVolumes(t, c)
	acm, operator := startPrograms(t, cp, "default")
	set := wrap.LiStatefulSet("default", "closed").Replicas(2).Obj()
	require.NoError(t, c.Create(t.Context(), set))
	reaches(t, c, client.ObjectKeyFromObject(set), "two pods are made", func(s *v1alpha1.LiStatefulSet) bool { return s.Status.AvailableReplicas == 2 })
	before := podsOf(t, c, "closed")

	old := &corev1.NodeList{}
	require.NoError(t, c.List(t.Context(), old))
	for i := range old.Items {
		require.NoError(t, c.Patch(t.Context(), &old.Items[i], client.RawPatch(types.MergePatchType, []byte(`{"spec":{"unschedulable":true}}`))))
	}
	// evict asks for the pods that were there at first, and returns the answers.
	evict := func() (said []string) {
		for _, p := range before {
			eviction := &policyv1.Eviction{DeleteOptions: &metav1.DeleteOptions{Preconditions: &metav1.Preconditions{UID: &p.UID}}}
			if err := c.SubResource("eviction").Create(t.Context(), &p, eviction); err != nil {
				said = append(said, err.Error())
			}
		}
		return said
	}
	words := regexp.MustCompile(`Reason: node.no_place: all other nodes are cordoned, tainted or marked`)
	wait.For(t, "both are told the reason", func() bool {
		said := evict()
		return len(said) == 2 && !slices.ContainsFunc(said, func(s string) bool { return !words.MatchString(s) })
	})
	require.Equal(t, uids(before), uids(podsOf(t, c, "closed")), "nobody was stopped")

	spare := &corev1.Node{ObjectMeta: metav1.ObjectMeta{
		Name: "spare", Annotations: map[string]string{"kwok.x-k8s.io/node": "fake"}, Labels: map[string]string{corev1.LabelHostname: "spare"},
	}, Status: corev1.NodeStatus{Allocatable: corev1.ResourceList{corev1.ResourcePods: resource.MustParse("50")}}}
	spare.Status.Capacity = spare.Status.Allocatable
	require.NoError(t, c.Create(t.Context(), spare))
	wait.For(t, "both move", func() bool {
		evict()
		now := podsOf(t, c, "closed")
		return len(now) == 2 && now[0].Spec.NodeName == "spare" && now[1].Spec.NodeName == "spare"
	})
	requireNothingForbidden(t, acm, operator)
}

func podsOf(t *testing.T, c client.Client, set string) []corev1.Pod {
	t.Helper()
	pods := &corev1.PodList{}
	require.NoError(t, c.List(t.Context(), pods, client.InNamespace("default"), client.MatchingLabels{v1alpha1.LabelSet: set}))
	return pods.Items
}

func uids(pods []corev1.Pod) []types.UID {
	var list []types.UID
	for i := range pods {
		list = append(list, pods[i].UID)
	}
	return list
}
