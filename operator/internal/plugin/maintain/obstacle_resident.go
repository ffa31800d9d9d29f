package maintain

import (
	"cmp"
	"math"
	"slices"
	"strconv"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"

	"assent.dev/assent/operator/internal/model/draining"
	"assent.dev/assent/operator/internal/model/nodefit"
	"assent.dev/assent/operator/internal/model/nodestate"
	"assent.dev/assent/operator/internal/model/rebuild"
	"assent.dev/assent/operator/internal/model/storage"
	"assent.dev/assent/operator/internal/model/workload"
	"assent.dev/assent/operator/internal/plan/turn"
)

// jobName is the label app.kubernetes.io/name of a pod that runs maintain, as in config/maintain.
const jobName = "assent-maintain"

// resident is a pod on a node, with what the scheduler needs to move it.
type resident struct {
	// Pod is a copy if its successor has other rules of placement.
	*corev1.Pod
	// node is where the pod is, or where a forecast has put it. It is empty for a pod that is not scheduled.
	node string
	// member is nil unless the operator moves the pod.
	member *turn.Member
	// successorNeedsNode is true if emptying the node replaces the pod with a new Pod.
	successorNeedsNode bool
	// getsNewVolumes is true if that successor starts with empty volumes, by a swap or a rebuild.
	getsNewVolumes bool
	// leavesForGood is true if the operator moves the pod off a node that is replaced. The set's disruption.return does not apply then.
	leavesForGood bool
	// rebuilds is true if it gets them by a rebuild, after the pod has left.
	rebuilds bool
	// volumes are those of its PVCs. volumesUnknown is true if it has PVCs whose volumes could not be read, and is no member.
	volumes        []*corev1.PersistentVolume
	volumesUnknown bool
	// requests are those of the successor, and occupies those of the pod itself.
	requests, occupies nodefit.Resources
	// unlisted are the pod's nodefit.Unlisted resources, which requests does not have.
	unlisted []corev1.ResourceName
	// statefulSet is nil unless one controls the pod. If hasNewTemplate is true, Pod has the placement rules of its template.
	statefulSet    *appsv1.StatefulSet
	hasNewTemplate bool
	// isChanged is true if adoptPlacement has changed requests or eligible.
	isChanged bool

	// pdbs and replicas are the caches of pdbsOf and replicasOf.
	pdbs     []*policyv1.PodDisruptionBudget
	replicas []*resident

	// The scheduler fills in the other fields when the pod first has to move.
	hasPinned bool
	// pinned is true if the pod can only return to its node.
	pinned bool
	// eligible are the nodes that its selectors, tolerations and volumes allow.
	eligible  []*corev1.Node
	neighbors *nodefit.Neighbors
	// whyNoNode is why the scheduler last found no node for the pod.
	whyNoNode string
}

func newResident(pod *corev1.Pod, member *turn.Member, state *clusterState, index *objectIndex) *resident {
	r := &resident{Pod: pod, node: pod.Spec.NodeName, member: member, requests: nodefit.RequestsOf(pod)}
	recreated := metav1.GetControllerOfNoCopy(pod) != nil && !belongsToNode(pod)
	r.successorNeedsNode = recreated && state.drain.drainFinds(r)
	if member != nil && workload.Of(member.Set).Creates() {
		r.Pod = withoutNamedNodes(pod)
	}
	if member != nil {
		r.successorNeedsNode = pod.DeletionTimestamp == nil
		r.rebuilds = state.replaces && rebuild.HasConsent(member.Set, member.StatefulPod) && rebuild.Refusal(member.Set) == ""
		r.leavesForGood = state.replaces
		r.getsNewVolumes = r.rebuilds || draining.Surges(member.Set) || (state.replaces && draining.IsSwappedForGood(member.Set, member.StatefulPod))
	}
	for i := range pod.Spec.Volumes {
		pvc := storage.PVCOf(pod, &pod.Spec.Volumes[i])
		if volume := index.volumes[pod.Namespace+"/"+pvc]; volume != nil {
			r.volumes = append(r.volumes, volume)
		}
		if pvc != "" && state.volumesUnknown && member == nil {
			r.volumesUnknown = true
		}
	}
	r.requests.Add(index.attachmentsOf(r.volumes))
	r.occupies = r.requests
	if r.isControlledBy("StatefulSet") {
		r.statefulSet = index.statefulSets[metav1.GetControllerOfNoCopy(pod).UID]
	}
	if r.getsNewTemplate() {
		template := &r.statefulSet.Spec.Template.Spec
		r.hasNewTemplate = true
		r.Pod = withPlacementOf(pod, template)
		r.requests = nodefit.RequestsOf(withDefaultRequests(&corev1.Pod{Spec: *template}))
		r.requests.Add(index.attachmentsOf(r.volumes))
	}
	return r
}

func (r *resident) runsMaintain() bool {
	return r.Labels["app.kubernetes.io/name"] == jobName && r.DeletionTimestamp == nil
}

func compareNames(a, b *resident) int {
	return cmp.Or(strings.Compare(a.Namespace, b.Namespace), strings.Compare(a.Name, b.Name))
}

// isControlledBy reports whether the pod's controller is of that kind, and one of Kubernetes' own.
func (r *resident) isControlledBy(kind string) bool {
	owner := metav1.GetControllerOfNoCopy(r.Pod)
	return owner != nil && owner.Kind == kind && slices.Contains([]string{"v1", "apps/v1", "batch/v1"}, owner.APIVersion)
}

// isInterchangeable reports whether one of Kubernetes' controllers replaces the pod by one with another name, and the same PVCs.
func (r *resident) isInterchangeable() bool {
	return slices.ContainsFunc([]string{"ReplicaSet", "ReplicationController", "Job"}, r.isControlledBy)
}

// ordinalInName returns the index of a StatefulSet's pod.
func (r *resident) ordinalInName() int {
	ordinal, err := strconv.Atoi(r.Name[strings.LastIndex(r.Name, "-")+1:])
	if err != nil {
		return 0
	}
	return ordinal
}

// createsInParallel reports whether the pod's StatefulSet is known to have the podManagementPolicy Parallel.
func (r *resident) createsInParallel() bool {
	return r.statefulSet != nil && r.statefulSet.Spec.PodManagementPolicy == appsv1.ParallelPodManagement
}

// hasNodeInTemplate reports whether the pod's controller has set spec.nodeName. The scheduler's binding leaves no such record.
func (r *resident) hasNodeInTemplate() bool {
	return r.node != "" && slices.ContainsFunc(r.ManagedFields, func(entry metav1.ManagedFieldsEntry) bool {
		return entry.Manager == "kube-controller-manager" && entry.FieldsV1 != nil && strings.Contains(entry.FieldsV1.GetRawString(), `"f:nodeName"`)
	})
}

// ignoresCordonOf reports whether the pod's successor can start on the node while that is cordoned. The operator keeps its own pods away.
func (r *resident) ignoresCordonOf(n *corev1.Node) bool {
	return r.member == nil && nodefit.ToleratesCordon(r.Pod) && nodestate.Ready(n)
}

// preemptsBelow returns the priority below which the pod preempts others.
func (r *resident) preemptsBelow() int32 {
	if ptr.Deref(r.Spec.PreemptionPolicy, corev1.PreemptLowerPriority) == corev1.PreemptNever {
		return math.MinInt32
	}
	return ptr.Deref(r.Spec.Priority, 0)
}

// sharesSingleNodeVolume reports whether both pods use a volume that only one node can mount at a time.
func (r *resident) sharesSingleNodeVolume(other *resident) bool {
	return slices.ContainsFunc(r.volumes, func(v *corev1.PersistentVolume) bool {
		isForOneNode := slices.Equal(v.Spec.AccessModes, []corev1.PersistentVolumeAccessMode{corev1.ReadWriteOnce})
		return isForOneNode && slices.Contains(other.volumes, v)
	})
}

// keptVolumes returns the volumes that the pod's successor uses too.
func (r *resident) keptVolumes() (kept []*corev1.PersistentVolume) {
	for _, volume := range r.volumes {
		if !r.getsNewVolumes && !storage.IsEphemeral(r.Pod, volume.Spec.ClaimRef.Name) {
			kept = append(kept, volume)
		}
	}
	return kept
}

// waitsForNode reports whether the pod can only return to its node, whatever nodes are added. It assumes so if the volumes are unknown.
func (s *scheduler) waitsForNode(r *resident) bool {
	if r.getsNewVolumes {
		return false
	}
	if r.member != nil {
		chosenByTeam := !r.leavesForGood && draining.WaitsForNode(r.member.Set, r.member.StatefulPod)
		return r.member.StatefulPod.Status.NodeBound || chosenByTeam
	}
	onLocalDisk := slices.ContainsFunc(r.keptVolumes(), func(v *corev1.PersistentVolume) bool {
		return storage.LostWithNode(v, r.node, s.nodesToCompare(v)) == storage.Yes
	})
	return onLocalDisk || r.volumesUnknown
}

// nodesToCompare returns the nodes that can show whether the volume outlives one. For a volume of one host, that is the only one.
func (s *scheduler) nodesToCompare(volume *corev1.PersistentVolume) (nodes []corev1.Node) {
	candidates := s.fit.MayUse(volume)
	if len(candidates) > 1 {
		return s.nodeList
	}
	for _, n := range candidates {
		nodes = append(nodes, *n)
	}
	return nodes
}

// withoutNamedNodes returns the Pod of a LiStatefulSet with the node affinity that its successor will have. The operator names nodes for one
// move only.
func withoutNamedNodes(pod *corev1.Pod) *corev1.Pod {
	affinity := pod.Spec.Affinity
	if affinity == nil || affinity.NodeAffinity == nil || affinity.NodeAffinity.RequiredDuringSchedulingIgnoredDuringExecution == nil {
		return pod
	}
	required := &corev1.NodeSelector{}
	for _, term := range affinity.NodeAffinity.RequiredDuringSchedulingIgnoredDuringExecution.NodeSelectorTerms {
		if len(term.MatchExpressions) == 0 {
			required = nil
			break
		}
		required.NodeSelectorTerms = append(required.NodeSelectorTerms, corev1.NodeSelectorTerm{MatchExpressions: term.MatchExpressions})
	}
	successor := *pod
	successor.Spec.Affinity = affinity.DeepCopy()
	successor.Spec.Affinity.NodeAffinity.RequiredDuringSchedulingIgnoredDuringExecution = required
	return &successor
}

// workloadID returns an id that the replicas of one workload share.
func (r *resident) workloadID() string {
	if r.member != nil {
		return string(r.member.Set.UID)
	}
	owner := metav1.GetControllerOfNoCopy(r.Pod)
	if owner == nil {
		return nameOf(r)
	}
	return string(owner.UID)
}
