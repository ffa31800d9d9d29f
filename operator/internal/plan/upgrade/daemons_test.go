package upgrade

import (
	"testing"

	"github.com/stretchr/testify/require"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

func TestUnreadyDaemons(t *testing.T) {
	podOf := func(kind, name, node string, ready corev1.ConditionStatus) corev1.Pod {
		owners := []metav1.OwnerReference{{Kind: kind, Name: name, Controller: new(true)}}
		return corev1.Pod{
			ObjectMeta: metav1.ObjectMeta{Namespace: "system", Name: name + "-" + node, OwnerReferences: owners},
			Spec:       corev1.PodSpec{NodeName: node},
			Status:     corev1.PodStatus{Phase: corev1.PodRunning, Conditions: []corev1.PodCondition{{Type: corev1.PodReady, Status: ready}}},
		}
	}
	lacking := func(name, pool string) appsv1.DaemonSet {
		set := appsv1.DaemonSet{ObjectMeta: metav1.ObjectMeta{Namespace: "system", Name: name}}
		set.Spec.Template.Spec.NodeSelector = map[string]string{"pool": pool}
		set.Status = appsv1.DaemonSetStatus{DesiredNumberScheduled: 2, CurrentNumberScheduled: 1}
		return set
	}
	static := podOf("Node", "etcd", "n0", corev1.ConditionFalse)
	static.Annotations = map[string]string{corev1.MirrorPodAnnotationKey: "a"}
	unscheduled := podOf("DaemonSet", "logs", "", corev1.ConditionFalse)
	onN1 := corev1.NodeSelectorTerm{MatchFields: []corev1.NodeSelectorRequirement{{Key: metav1.ObjectNameField, Values: []string{"n1"}}}}
	unscheduled.Spec.Affinity = &corev1.Affinity{NodeAffinity: &corev1.NodeAffinity{
		RequiredDuringSchedulingIgnoredDuringExecution: &corev1.NodeSelector{NodeSelectorTerms: []corev1.NodeSelectorTerm{onN1}},
	}}
	pods := []corev1.Pod{
		static, unscheduled, podOf("ReplicaSet", "web", "n0", corev1.ConditionFalse), podOf("DaemonSet", "refused", "n0", corev1.ConditionTrue),
		podOf("DaemonSet", "cni", "n0", corev1.ConditionFalse), podOf("DaemonSet", "cni", "n1", corev1.ConditionTrue),
	}
	require.Equal(t, map[string][]string{
		"n0": {"DaemonSet system/cni", "static pod system/etcd"},
		"n1": {"DaemonSet system/logs", "DaemonSet system/refused"},
	}, UnreadyDaemons(readyNodes(2), pods, []appsv1.DaemonSet{lacking("refused", "db"), lacking("gpu", "other")}))
}

func TestDaemonsOfAnUpgradedNode(t *testing.T) {
	unready := map[string][]string{"n0": {"static pod system/etcd"}}
	afterFirstNode := func(t *testing.T, nodes int, before map[string][]string) *fixture {
		f := newFixture(t, readyNodes(nodes), 1, Request{})
		f.unreadyDaemons = before
		f.settle()
		f.unreadyDaemons = unready
		f.upgradeNode("n0")
		return f
	}
	t.Run("the next node waits", func(t *testing.T) {
		f := afterFirstNode(t, 2, nil)
		f.requireMarked()
		f.unreadyDaemons = nil
		f.settle()
		f.requireMarked("n1")
	})
	t.Run("the run fails after the last node", func(t *testing.T) {
		afterFirstNode(t, 1, nil).requireResult("static pod system/etcd is not Ready on n0")
	})
	t.Run("unready before", func(t *testing.T) { afterFirstNode(t, 2, unready).requireMarked("n1") })
}
