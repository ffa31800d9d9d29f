package turn

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/intstr"

	"assent.dev/assent/operator/api/v1alpha1"
)

// poolOf has the nodes a1 to a4 in zone a, and b1 to b4. A set is written "local 2 a1 b1": its volumes, its cap, and its pods' nodes.
func poolOf(sets ...string) *Pool {
	var in Input
	for _, name := range strings.Fields("b4 b3 b2 b1 a4 a3 a2 a1") {
		in.Nodes = append(in.Nodes, corev1.Node{
			ObjectMeta: metav1.ObjectMeta{Name: name, Labels: map[string]string{corev1.LabelTopologyZone: name[:1]}},
			Status:     corev1.NodeStatus{Conditions: []corev1.NodeCondition{{Type: corev1.NodeReady, Status: corev1.ConditionTrue}}},
		})
	}
	for n, text := range sets {
		words, name := strings.Fields(text), fmt.Sprint("db", n)
		set := v1alpha1.LiStatefulSet{ObjectMeta: metav1.ObjectMeta{Name: name, UID: types.UID(name)}, Spec: v1alpha1.LiStatefulSetSpec{MaxUnavailable: new(intstr.Parse(words[1]))}}
		in.Sets = append(in.Sets, set)
		for i, node := range words[2:] {
			meta := metav1.ObjectMeta{Name: fmt.Sprint(name, "-", i), UID: types.UID(name), OwnerReferences: []metav1.OwnerReference{{UID: set.UID, Controller: new(true)}}}
			in.StatefulPods = append(in.StatefulPods, v1alpha1.StatefulPod{
				ObjectMeta: meta, Spec: v1alpha1.StatefulPodSpec{Set: name}, Status: v1alpha1.StatefulPodStatus{Node: node, NodeBound: words[0] == "local", EverAvailable: true},
			})
			pod := corev1.Pod{ObjectMeta: meta, Spec: corev1.PodSpec{NodeName: node}}
			if words[0] != "none" {
				pod.Spec.Volumes = []corev1.Volume{{VolumeSource: corev1.VolumeSource{PersistentVolumeClaim: &corev1.PersistentVolumeClaimVolumeSource{}}}}
			}
			in.Pods = append(in.Pods, pod)
		}
	}
	return NewPool(in)
}

func TestWaves(t *testing.T) {
	for name, c := range map[string]struct {
		sets []string
		most int
		want string
	}{
		"zone by zone":                   {nil, 3, "[[a1 a2 a3] [a4 b1 b2] [b3 b4]]"},
		"half of the nodes stay open":    {nil, 8, "[[a1 a2 a3 a4] [b1 b2 b3 b4]]"},
		"pods that move fit any wave":    {[]string{"none 1 a1 a2 a3"}, 4, "[[a1 a2 a3 a4] [b1 b2 b3 b4]]"},
		"local disks fit their cap":      {[]string{"local 1 a1 a2 b1"}, 4, "[[a1 a3 a4 b2] [a2 b3 b4] [b1]]"},
		"which may be two":               {[]string{"local 2 a1 a2 a3"}, 4, "[[a1 a2 a4 b1] [a3 b2 b3 b4]]"},
		"a zonal disk keeps a node":      {[]string{"zonal 1 a1 a2"}, 4, "[[a1 a2 a3 b1] [a4 b2 b3 b4]]"},
		"too many on a node need it all": {[]string{"local 1 a1 a1 a2"}, 4, "[[a1 a3 a4 b1] [a2 b2 b3 b4]]"},
	} {
		t.Run(name, func(t *testing.T) {
			require.Equal(t, c.want, fmt.Sprint(poolOf(c.sets...).Waves(strings.Fields("b1 b2 b3 b4 gone a4 a3 a2 a1"), c.most)))
		})
	}
}

func TestLoads(t *testing.T) {
	loads := poolOf("local 2 a1 a2 a3 b1", "zonal 50% a1 a2 b1").Loads([]string{"a1", "a2", "a3"})
	require.Equal(t, []Load{{Set: "db0", Pods: 3, Down: 3, Cap: 2}, {Set: "db1", Pods: 2, Cap: 2}}, loads)
	require.Equal(t, 2, loads[0].Rounds(3))
}
