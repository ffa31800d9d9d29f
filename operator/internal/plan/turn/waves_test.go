package turn

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"unicode"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/intstr"

	"assent.dev/assent/operator/api/v1alpha1"
)

// poolOf has the nodes a1 to a4 in zone a, and b1 to b4. A set is written "local 2 a1 b1": its volumes, its cap or its atOnce, and its pods' nodes.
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
		if unicode.IsLetter(rune(words[1][0])) {
			set.Spec = v1alpha1.LiStatefulSetSpec{AtOnce: v1alpha1.AtOnce(words[1])}
		}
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

// pickerOf selects all nodes of poolOf.
func pickerOf(sets ...string) *Picker {
	return &Picker{Pool: poolOf(sets...), Selected: strings.Fields("a1 a2 a3 a4 b1 b2 b3 b4"), Unguarded: map[string][]*corev1.Pod{}}
}

func pdbOf(app string, allowed int32) policyv1.PodDisruptionBudget {
	return policyv1.PodDisruptionBudget{
		ObjectMeta: metav1.ObjectMeta{Name: app},
		Spec:       policyv1.PodDisruptionBudgetSpec{Selector: &metav1.LabelSelector{MatchLabels: map[string]string{"app": app}}},
		Status:     policyv1.PodDisruptionBudgetStatus{DisruptionsAllowed: allowed, ExpectedPods: 3, DesiredHealthy: 3 - allowed},
	}
}

// addUnguarded adds Ready pods and their PDB. A pod is written as its node, with "!" if no other node can take it.
func addUnguarded(p *Picker, app string, allowed int32, pods string) {
	p.PDBs = append(p.PDBs, pdbOf(app, allowed))
	for i, word := range strings.Fields(pods) {
		node, stays := strings.CutSuffix(word, "!")
		p.Unguarded[node] = append(p.Unguarded[node], &corev1.Pod{
			ObjectMeta: metav1.ObjectMeta{Name: fmt.Sprint(app, "-", i), Labels: map[string]string{"app": app, "stays": fmt.Sprint(stays)}},
			Status:     corev1.PodStatus{Conditions: []corev1.PodCondition{{Type: corev1.PodReady, Status: corev1.ConditionTrue}}},
		})
	}
	p.Stranded = func(closed []string) map[types.NamespacedName]bool {
		stranded := map[types.NamespacedName]bool{}
		for _, node := range closed {
			for _, pod := range p.Unguarded[node] {
				stranded[keyOf(pod)] = pod.Labels["stays"] == "true"
			}
		}
		return stranded
	}
}

func TestPickCountsUnguardedPDBs(t *testing.T) {
	for name, c := range map[string]struct {
		allowed     int32
		pods, taken string
		want        string
	}{
		"local disks fit their PDB":                 {1, "a1! a2! a3!", "", "a1 a4"},
		"which may allow two":                       {2, "a1! a2! a3!", "", "a1 a2 a4"},
		"pods that move fit any wave":               {1, "a1 a2 a3", "", "a1 a2 a3 a4"},
		"a pod that moves waits for one that stays": {1, "a1! a2", "", "a1 a3 a4"},
		"also the other way round":                  {1, "a1 a2!", "", "a1 a3 a4"},
		"a taken node's pod is still to go":         {1, "b1! a1!", "b1", "a2 a3 a4"},
		"a taken node's pod is gone":                {0, "a1!", "b1", "a2 a3 a4"},
		"one node always can":                       {0, "a1! a2!", "", "a1 a3 a4"},
	} {
		t.Run(name, func(t *testing.T) {
			p := pickerOf()
			addUnguarded(p, "web", c.allowed, c.pods)
			require.Equal(t, strings.Fields(c.want), p.Pick(strings.Fields(c.taken), strings.Fields("a1 a2 a3 a4"), 4))
		})
	}
}

func TestPickCountsGuardedPods(t *testing.T) {
	pending := strings.Fields("a1 a2 a3")
	withPDB := func() *Picker {
		p := pickerOf("local 2 a1 a2 b1")
		for _, m := range p.Members() {
			m.Pod.Labels = map[string]string{"app": "db"}
		}
		p.PDBs = append(p.PDBs, pdbOf("db", 1))
		return p
	}
	strand := func(p *Picker) *Picker {
		p.Stranded = func([]string) map[types.NamespacedName]bool {
			return map[types.NamespacedName]bool{{Name: "db0-0"}: true, {Name: "db0-1"}: true}
		}
		return p
	}
	t.Run("a user's PDB is stricter than the cap", func(t *testing.T) {
		require.Equal(t, []string{"a1", "a3"}, withPDB().Pick(nil, pending, 3))
	})
	t.Run("the set's own PDB does not count", func(t *testing.T) {
		p := withPDB()
		p.PDBs[0].OwnerReferences = []metav1.OwnerReference{{Kind: "LiStatefulSet", Name: "db0", UID: "db0", Controller: new(true)}}
		require.Equal(t, pending, p.Pick(nil, pending, 3))
	})
	t.Run("pods without room stay down", func(t *testing.T) {
		require.Equal(t, []string{"a1", "a3"}, strand(pickerOf("none 1 a1 a2")).Pick(nil, pending, 3))
	})
	t.Run("too many without room on one node", func(t *testing.T) {
		require.Equal(t, []string{"a1", "a3"}, strand(pickerOf("none 1 a2 a2")).Pick(nil, pending, 3))
	})
}

func TestPickLeavesHalfOfThePool(t *testing.T) {
	for name, c := range map[string]struct{ selected, closed, taken, pending, want string }{
		"a pool of three in a larger cluster": {"a1 a2 a3", "", "", "a1 a2 a3", "a1"},
		"a pool of one":                       {"a1", "", "", "a1", "a1"},
		"nodes that are done count as open":   {"a1 a2 a3 a4", "", "", "a3 a4", "a3 a4"},
		"a taken node":                        {"a1 a2 a3 a4", "", "a1", "a2 a3 a4", "a2"},
		"a deleted node":                      {"a2 a3 a4", "", "gone", "a2 a3 a4", "a2"},
		"a node that somebody has closed":     {"a1 a2 a3 a4", "a4", "", "a1 a2 a3", "a1"},
		"most nodes are closed":               {"a1 a2 a3 a4", "a2 a3 a4", "", "a1 a2", "a1"},
	} {
		t.Run(name, func(t *testing.T) {
			p := pickerOf()
			p.Selected = strings.Fields(c.selected)
			p.open[""] = slices.DeleteFunc(p.open[""], func(n *node) bool { return strings.Contains(c.closed, n.Name) })
			require.Equal(t, strings.Fields(c.want), p.Pick(strings.Fields(c.taken), strings.Fields(c.pending), 10))
		})
	}
}

func TestWavesTakeTheUpgradesOwnNodeLastAndAlone(t *testing.T) {
	p := pickerOf()
	p.Alone = "a1"
	require.Equal(t, "[[a2 a3] [a1]]", fmt.Sprint(p.Waves(strings.Fields("a1 a2 a3"), 4)))
	require.Empty(t, p.Pick([]string{"a1"}, []string{"a2"}, 4))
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
			require.Equal(t, c.want, fmt.Sprint(pickerOf(c.sets...).Waves(strings.Fields("b1 b2 b3 b4 gone a4 a3 a2 a1"), c.most)))
		})
	}
}

func TestLoads(t *testing.T) {
	loads := poolOf("local 2 a1 a2 a3 b1", "zonal 50% a1 a2 b1").Loads([]string{"a1", "a2", "a3"})
	require.Equal(t, []Load{{Set: "db0", Pods: 3, Down: 3, Cap: 2}, {Set: "db1", Pods: 2, Cap: 2}}, loads)
	require.Equal(t, 2, loads[0].Rounds(3))
}
