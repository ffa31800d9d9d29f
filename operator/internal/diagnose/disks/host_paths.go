package disks

import (
	"bytes"
	"slices"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/model/podstate"
	"assent.dev/assent/operator/internal/model/storage"
	"assent.dev/assent/operator/internal/plan/maintenance"
	"assent.dev/assent/operator/internal/plan/statefulpod"
	"assent.dev/assent/operator/internal/plan/upgrade"
)

// hostPathsOn returns the folders on the node that pods write through hostPath volumes of their own spec, each with its owner.
// held are the disks that the node remembers.
func (c *Cluster) hostPathsOn(node *corev1.Node, held []string) (found []ownedDisk) {
	seen := map[string]bool{}
	add := func(o owner, namespace, name string, paths []string) {
		for _, path := range paths {
			d := Disk{Node: node.Name, Namespace: namespace, Pod: name, Path: path, Unproven: true}
			if !seen[d.key()] {
				seen[d.key()] = true
				found = append(found, ownedDisk{Disk: d, owner: o, followsPod: true})
			}
		}
	}
	for i := range c.Pods {
		pod := &c.Pods[i]
		if pod.Spec.NodeName == node.Name && c.keepsStateOn(pod, node) {
			add(c.ownerOfPod(pod.Namespace, pod.Name, pod.Labels[v1alpha1.LabelSet]), pod.Namespace, pod.Name, storage.DataHostPaths(pod))
		}
	}
	for i := range c.StatefulPods {
		s := &c.StatefulPods[i]
		paths := statefulpod.DataHostPaths(s, nil)
		if len(paths) == 0 {
			continue
		}
		o := c.ownerOfPod(s.Namespace, s.Name, s.Spec.Set)
		isRemembered := slices.ContainsFunc(paths, func(path string) bool { return slices.Contains(held, maintenance.DiskKey(s.Namespace, s.Name, path)) })
		wasHere := isRemembered || o.wasOn(node.Name) || c.hadPodOn(o, node)
		if o.runsOn(node.Name) || !wasHere {
			continue
		}
		// The status is from before the pod stopped. The team may have given a folder up since.
		isGivenUp := func(path string) bool {
			return o.set != nil && storage.GivesUpHostPath(storage.TemplatePod(o.set), path)
		}
		add(o, s.Namespace, s.Name, slices.DeleteFunc(paths, isGivenUp))
	}
	for i := range c.Sets {
		set := &c.Sets[i]
		if !mentionsHostPath(set) || c.hasScheduledPod(set) || c.hasPlacedMember(set) {
			continue
		}
		if o := c.ownerOfPod(set.Namespace, "", set.Name); o.set != nil && c.hadPodOn(o, node) {
			add(o, set.Namespace, set.Name, storage.DataHostPaths(storage.TemplatePod(set)))
		}
	}
	return found
}

// mentionsHostPath saves parsing the templates of most sets.
func mentionsHostPath(set *v1alpha1.LiStatefulSet) bool {
	return bytes.Contains(set.Spec.Template.Raw, []byte(`"hostPath"`))
}

// keepsStateOn reports whether the pod's folders are its own state. Those of a DaemonSet, a static pod or a Job belong to the node or to one
// run, and a Deployment that may run elsewhere does without them.
func (c *Cluster) keepsStateOn(pod *corev1.Pod, node *corev1.Node) bool {
	if pod.Labels[v1alpha1.LabelSet] != "" || pod.Labels[appsv1.StatefulSetPodNameLabel] != "" {
		return true
	}
	if upgrade.RunsToCompletion(pod) || podstate.Terminal(pod) || len(storage.DataHostPaths(pod)) == 0 {
		return false
	}
	controller := metav1.GetControllerOfNoCopy(pod)
	switch {
	case controller == nil:
		return true
	case controller.Kind == "ReplicaSet":
		return c.selectsOnly(pod, node)
	}
	return controller.Kind != "DaemonSet" && controller.Kind != "Node"
}

// hasPlacedMember reports whether a StatefulPod of the set has recorded its node.
func (c *Cluster) hasPlacedMember(set *v1alpha1.LiStatefulSet) bool {
	return slices.ContainsFunc(c.StatefulPods, func(s v1alpha1.StatefulPod) bool {
		return s.Namespace == set.Namespace && s.Spec.Set == set.Name && s.Status.Node != ""
	})
}
