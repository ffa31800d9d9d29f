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

func TestDaemonSetsThatLeaveANode(t *testing.T) {
	// begin takes the first nodes. The DaemonSet selects the named ones, and has a Ready pod there.
	begin := func(t *testing.T, r Request, nodes, atOnce int, selected ...string) *fixture {
		f := newFixture(t, readyNodes(nodes), atOnce, r)
		f.daemonSets = []appsv1.DaemonSet{{ObjectMeta: metav1.ObjectMeta{Namespace: "system", Name: "logs"}}}
		f.daemonSets[0].Spec.Template.Spec.NodeSelector = map[string]string{"disk": "ssd"}
		for _, name := range selected {
			f.addDaemon(name)
		}
		f.settle()
		return f
	}
	taint := func(effect corev1.TaintEffect) func(*fixture) {
		return func(f *fixture) { f.node("n0").Spec.Taints = []corev1.Taint{{Key: "starting", Effect: effect}} }
	}
	unlabel := func(f *fixture) { delete(f.node("n0").Labels, "disk") }
	deletePod := func(f *fixture) { f.daemonPods = f.daemonPods[1:] }
	template := func(f *fixture) *corev1.PodSpec { return &f.daemonSets[0].Spec.Template.Spec }
	const lost = "after the drain of n0, DaemonSet system/logs no longer runs on n0"
	for name, c := range map[string]struct {
		changes []func(*fixture)
		holds   bool
	}{
		"nothing changes":          {nil, false},
		"a NoSchedule taint":       {[]func(*fixture){taint(corev1.TaintEffectNoSchedule)}, false},
		"a NoExecute taint":        {[]func(*fixture){taint(corev1.TaintEffectNoExecute), deletePod}, true},
		"a taint, before its pod":  {[]func(*fixture){taint(corev1.TaintEffectNoExecute)}, true},
		"a lost label":             {[]func(*fixture){unlabel, deletePod}, true},
		"a label, before its pod":  {[]func(*fixture){unlabel}, true},
		"a deleted DaemonSet":      {[]func(*fixture){deletePod, func(f *fixture) { f.daemonSets = nil }}, false},
		"an edited selector":       {[]func(*fixture){deletePod, func(f *fixture) { template(f).NodeSelector["disk"] = "hdd" }}, false},
		"a label and another edit": {[]func(*fixture){unlabel, func(f *fixture) { template(f).Hostname = "logs" }}, true},
	} {
		t.Run(name, func(t *testing.T) {
			f := begin(t, Request{}, 2, 1, "n0", "n1")
			for _, change := range c.changes {
				change(f)
			}
			f.upgradeNode("n0")
			if !c.holds {
				f.requireMarked("n1")
				return
			}
			f.requireMarked()
			f.resumeWith(Request{})
			f.requireResult(lost)
			f.resumeWith(Request{Skip: []string{"n0"}})
			f.requireMarked("n1")
		})
	}
	t.Run("a later loss", func(t *testing.T) {
		f := begin(t, Request{}, 2, 1, "n0", "n1")
		f.upgradeNode("n0")
		f.resumeWith(Request{})
		unlabel(f)
		f.upgradeNode("n1")
		f.resumeWith(Request{})
		f.requireResult(lost)
	})
	for name, selected := range map[string]string{"successors": "new-n0", "successors in each other's place": "new-n1", "successors without the label": ""} {
		t.Run(name, func(t *testing.T) {
			f := begin(t, Request{Replaces: true}, 4, 2, "n0")
			for _, old := range []string{"n0", "n1"} {
				f.answerClear(old)
				f.endJob(old, "")
			}
			f.Nodes = append(f.Nodes[2:], readyNode("new-n0"), readyNode("new-n1"))
			f.daemonPods = nil
			f.settle()
			f.requireMarked()
			if selected == "" {
				f.requireResult("DaemonSet system/logs no longer runs on new-n0")
				return
			}
			f.addDaemon(selected)
			f.settle()
			f.requireMarked("n2", "n3")
		})
	}
}

// addDaemon labels the node for the DaemonSet system/logs, and starts its pod there.
func (f *fixture) addDaemon(node string) {
	f.node(node).Labels["disk"] = "ssd"
	f.daemonPods = append(f.daemonPods, corev1.Pod{
		ObjectMeta: metav1.ObjectMeta{Namespace: "system", OwnerReferences: []metav1.OwnerReference{{Kind: "DaemonSet", Name: "logs", Controller: new(true)}}},
		Spec:       corev1.PodSpec{NodeName: node},
		Status:     corev1.PodStatus{Phase: corev1.PodRunning, Conditions: []corev1.PodCondition{{Type: corev1.PodReady, Status: corev1.ConditionTrue}}},
	})
}
