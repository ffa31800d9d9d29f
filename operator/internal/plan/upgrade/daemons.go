package upgrade

import (
	"maps"
	"slices"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"

	"assent.dev/assent/operator/internal/model/nodefit"
	"assent.dev/assent/operator/internal/model/podstate"
)

// A daemon is a DaemonSet or a static pod. No drain moves its pod, but the command stops it, and a Ready node does not show that it is back.

// daemonOf returns a text such as "DaemonSet kube-system/cilium", or "" for a pod that a drain evicts.
func daemonOf(pod *corev1.Pod) string {
	if metav1.HasAnnotation(pod.ObjectMeta, corev1.MirrorPodAnnotationKey) { // the kubelet appends its node's name
		return "static pod " + pod.Namespace + "/" + strings.TrimSuffix(pod.Name, "-"+pod.Spec.NodeName)
	}
	if owner := metav1.GetControllerOfNoCopy(pod); owner != nil && owner.Kind == "DaemonSet" {
		return daemonSetName(pod.Namespace, owner.Name)
	}
	return ""
}

func daemonSetName(namespace, name string) string { return "DaemonSet " + namespace + "/" + name }

// nodeOfDaemon returns the pod's node, also before it is scheduled. As in Kubernetes' page "DaemonSet", its node affinity names that node.
func nodeOfDaemon(pod *corev1.Pod) string {
	affinity := ptr.Deref(ptr.Deref(pod.Spec.Affinity, corev1.Affinity{}).NodeAffinity, corev1.NodeAffinity{})
	for _, term := range ptr.Deref(affinity.RequiredDuringSchedulingIgnoredDuringExecution, corev1.NodeSelector{}).NodeSelectorTerms {
		if pod.Spec.NodeName == "" && len(term.MatchFields) == 1 && len(term.MatchFields[0].Values) == 1 {
			return term.MatchFields[0].Values[0]
		}
	}
	return pod.Spec.NodeName
}

// UnreadyDaemons returns the daemons without a Ready pod, by node.
func UnreadyDaemons(nodes []corev1.Node, pods []corev1.Pod, sets []appsv1.DaemonSet) map[string][]string {
	type place struct{ node, daemon string }
	isReady := map[place]bool{}
	for _, set := range sets {
		if set.DeletionTimestamp != nil || set.Status.CurrentNumberScheduled >= set.Status.DesiredNumberScheduled {
			continue
		}
		// Some of its pods do not exist, as when admission refuses them on a new node.
		pod := &corev1.Pod{Spec: set.Spec.Template.Spec}
		for i := range nodes {
			if nodefit.Takes(&nodes[i], pod) {
				isReady[place{nodes[i].Name, daemonSetName(set.Namespace, set.Name)}] = false
			}
		}
	}
	for i := range pods {
		pod := &pods[i]
		if daemon := daemonOf(pod); daemon != "" {
			at := place{nodeOfDaemon(pod), daemon}
			isReady[at] = isReady[at] || podstate.Ready(pod)
		}
	}
	maps.DeleteFunc(isReady, func(_ place, ready bool) bool { return ready })
	unready := map[string][]string{}
	for at := range isReady {
		unready[at.node] = append(unready[at.node], at.daemon)
		slices.Sort(unready[at.node])
	}
	return unready
}

// daemonShortage returns a daemon that is not back on the member's upgraded node, or nil. lackingNodes counts a node that is down itself.
func (p *planner) daemonShortage(m *member) *shortage {
	if m.Stage != Done || whyUnavailable(m.node) != "" {
		return nil
	}
	for _, daemon := range p.in.Survey.UnreadyDaemons[m.Name] {
		if !slices.Contains(m.UnreadyDaemons, daemon) {
			return &shortage{node: m.Name, text: daemon + " is not Ready on " + m.Name}
		}
	}
	return nil
}
