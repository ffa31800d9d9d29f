package upgrade

import (
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/utils/ptr"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/model/nodefit"
	"assent.dev/assent/operator/internal/model/podstate"
)

// Pod is a pod that has to leave its node before the command.
type Pod struct {
	// Name includes the namespace.
	Name string
	// Owner is the UID of the pod's controller, if it has one.
	UID, Owner                  types.UID
	Workload                    Workload
	Node                        string
	Pending, Ready, Terminating bool
	ToleratesCordon             bool
	Priority                    int32
	// NominatedNode is where the scheduler has preempted other pods for it.
	NominatedNode string
	// Trouble is what keeps it from serving, such as the scheduler's error; empty if nothing does.
	Trouble string
}

// PodsOf converts the pods. It omits those that have ended, and those that kubectl drain never evicts: mirror pods and pods of DaemonSets.
func PodsOf(all []corev1.Pod) (pods []Pod) {
	for i := range all {
		p := &all[i]
		owner := metav1.GetControllerOfNoCopy(p)
		if owner == nil {
			owner = &metav1.OwnerReference{}
		}
		if daemonOf(p) != "" || podstate.Terminal(p) {
			continue
		}
		// A task's pod is not Ready once one of its containers has ended, as after its first step.
		isReady := podstate.Ready(p) || (RunsToCompletion(p) && p.Status.Phase == corev1.PodRunning)
		pods = append(pods, Pod{
			Name: p.Namespace + "/" + p.Name, UID: p.UID, Owner: owner.UID, Workload: WorkloadOf(p), Node: p.Spec.NodeName,
			Pending: p.Status.Phase == corev1.PodPending, Ready: isReady, Terminating: p.DeletionTimestamp != nil,
			Priority: ptr.Deref(p.Spec.Priority, 0), NominatedNode: p.Status.NominatedNodeName, Trouble: troubleOf(p),
			ToleratesCordon: nodefit.ToleratesCordon(p),
		})
	}
	return pods
}

func troubleOf(pod *corev1.Pod) string {
	scheduled := podstate.PodCondition(pod, corev1.PodScheduled)
	switch {
	case pod.DeletionTimestamp != nil && len(pod.Finalizers) > 0:
		return "it is Terminating, with the finalizers " + joinFirstFew(pod.Finalizers)
	case pod.DeletionTimestamp != nil:
		return "it is Terminating"
	case podstate.Ready(pod):
		return ""
	case scheduled != nil && scheduled.Status == corev1.ConditionFalse:
		return strings.TrimSuffix(scheduled.Message, ".")
	case pod.Spec.NodeName == "":
		return "the scheduler " + pod.Spec.SchedulerName + " has given it no node"
	}
	return "it is " + string(pod.Status.Phase) + " on " + pod.Spec.NodeName + ", and not Ready"
}

// countedAs returns the pod's workload. A pod without a controller is a task of its own.
func (p Pod) countedAs() Workload {
	if p.Owner != "" || p.Workload != (Workload{}) {
		return p.Workload
	}
	namespace, name, _ := strings.Cut(p.Name, "/")
	return Workload{APIVersion: "v1", Kind: "Pod", Namespace: namespace, Name: name, IsTask: true}
}

// describe returns the pod's name, and its Trouble if it has one.
func (p Pod) describe() string { return strings.TrimSuffix(p.Name+": "+p.Trouble, ": ") }

// addOwnersOn notes the controllers of the pods on that node, and whether one of each controller's pods is Ready.
// A pod that has not started does not count, since its successor may never start either.
func (m *Member) addOwnersOn(node string, pods []Pod) {
	for _, pod := range pods {
		if pod.Node != node || pod.Owner == "" || pod.Pending {
			continue
		}
		if m.Owners == nil {
			m.Owners = map[types.UID]bool{}
		}
		m.Owners[pod.Owner] = m.Owners[pod.Owner] || pod.Ready
	}
}

// isOrphaned reports whether the pod is still bound to the deleted node that the member's node has replaced.
func (m *Member) isOrphaned(pod Pod) bool { return m.Predecessor != "" && pod.Node == m.Predecessor }

// missingPods returns the pods that the upgrade still waits for, among those whose controller had a pod on the member's node.
// Such a pod has to become Ready. If none of the controller's pods on that node was Ready, it only has to get past Pending.
// A pod that is still bound to the deleted node always counts as missing.
func (m *Member) missingPods(pods []Pod) (missing []Pod) {
	if len(m.Owners) == 0 {
		return nil
	}
	for _, pod := range pods {
		wasReady, ownerWasOnNode := m.Owners[pod.Owner]
		if ownerWasOnNode && m.isOrphaned(pod) {
			missing = append(missing, pod)
			continue
		}
		if !ownerWasOnNode || pod.Ready || pod.Terminating || slices.Contains(m.UnreadyBefore, pod.UID) {
			continue
		}
		if pod.Pending || wasReady {
			missing = append(missing, pod)
		}
	}
	return missing
}

// WithStoppedPods adds an entry that is not Ready for each StatefulPod that has no Pod, such as one that waits for its node.
func WithStoppedPods(pods []Pod, statefulPods []v1alpha1.StatefulPod) []Pod {
	exists := make(map[string]bool, len(pods))
	for _, pod := range pods {
		exists[pod.Name] = true
	}
	for i := range statefulPods {
		s := &statefulPods[i]
		name := s.Namespace + "/" + s.Name
		if !exists[name] && s.DeletionTimestamp == nil {
			pods = append(pods, Pod{Name: name, UID: s.UID, Owner: s.UID})
		}
	}
	return pods
}
