package simulation

import (
	"encoding/json"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/test/simulation/kubernetes"
)

const (
	// maxMembers bounds a scale-out.
	maxMembers = 4
	// taintFull keeps pods off a node that has no room.
	taintFull = "example.com/full"
)

// verb is a kind of event.
type verb struct {
	name string
	// words describe the event, with X for its target.
	words string
	// targets returns what the event can happen to now. An event without a target has the empty one.
	targets func(*historyRun) []string
	do      func(*historyRun, string)
}

var verbs = slices.Concat(nodeVerbs, memberVerbs, setVerbs, rebuildVerbs, outageVerbs, dataVerbs, stepVerbs)

func verbNamed(name string) *verb {
	at := slices.IndexFunc(verbs, func(v verb) bool { return v.name == name })
	if at < 0 {
		return nil
	}
	return &verbs[at]
}

var nodeVerbs = []verb{
	{"mark", "The node X is marked temporary", nodesWithout("temporary"), (*historyRun).markTemporary},
	{"retire", "The node X is marked permanent", nodesWithout("permanent"), func(r *historyRun, node string) { r.markAnew(node, "permanent") }},
	{"drain", "The node X is drained", nodesWhere(func(r *historyRun, n *corev1.Node) bool {
		return r.isGuarded() && !n.Spec.Unschedulable && len(r.podsOn(n.Name)) > 0
	}), (*historyRun).drain},
	{"reopen", "The node X is uncordoned, and loses its mark", nodesWhere(func(_ *historyRun, n *corev1.Node) bool {
		return n.Spec.Unschedulable
	}), func(r *historyRun, node string) { r.mark(r.ctx, node, "") }},
	{"lose", "The node X is deleted with its pods, and its disks are destroyed", nodesWhere(func(*historyRun, *corev1.Node) bool { return true }), func(r *historyRun, node string) {
		r.loseNode(node)
		r.collectPodsOf(node)
	}},
	{"vanish", "The node X is deleted, its disks are destroyed, and its pods say Ready for another minute", nodesWhere(func(r *historyRun, n *corev1.Node) bool {
		return len(r.podsOn(n.Name)) > 0
	}), (*historyRun).loseNode},
	{"replace", "A new node with empty disks takes the name X", (*historyRun).nodesOfVolumes, (*historyRun).replaceNode},
	{"cut", "The node X loses its power, and is tainted out-of-service", nodesWhere(func(_ *historyRun, n *corev1.Node) bool {
		return powered(n)
	}), (*historyRun).cutPower},
	{"return", "The node X returns with its disks", nodesWhere(func(_ *historyRun, n *corev1.Node) bool { return !powered(n) }), func(r *historyRun, node string) {
		r.taint(r.ctx, node, "")
		r.power(r.ctx, node, true)
	}},
	{"crowd", "The nodes without a disk have no room", when(func(r *historyRun) bool { return !r.isCrowded }), func(r *historyRun, _ string) { r.crowd(true) }},
	{"uncrowd", "All nodes have room again", when(func(r *historyRun) bool { return r.isCrowded }), func(r *historyRun, _ string) { r.crowd(false) }},
}

var memberVerbs = []verb{
	{"write", "Clients write a key", when(func(r *historyRun) bool { return len(r.db.running) > 0 && r.isRested() }), func(r *historyRun, _ string) { r.db.write() }},
	{"stop", "The process of X stops", (*historyRun).runningPods, func(r *historyRun, pod string) { r.nodes.crash(r.ctx, r.pod(pod), 1000*time.Hour) }},
	{"start", "The process of X starts again", (*historyRun).stoppedPods, func(r *historyRun, pod string) { delete(r.nodes.crashed, r.pod(pod).UID) }},
	{"delete-pvc", "A person deletes the PVC X", (*historyRun).boundPVCs, (*historyRun).deletePVC},
	{"discard", "A person deletes the PVC X and its pod", (*historyRun).mountedPVCs, (*historyRun).discardPVC},
	{"empty", "The files of X are deleted, and it restarts", (*historyRun).runningPods, (*historyRun).emptyDisk},
	{"stall", "Members no longer catch up", when(func(r *historyRun) bool { return r.db.model == withFacts && !r.db.isStalled }), func(r *historyRun, _ string) {
		r.db.isStalled = true
	}},
	{"unstall", "Members catch up again", when(func(r *historyRun) bool { return r.db.isStalled }), func(r *historyRun, _ string) { r.db.isStalled = false }},
}

var setVerbs = []verb{
	{"scale", "The set is scaled to X", (*historyRun).sizes, (*historyRun).scaleSet},
	{"recreate", "The set is deleted and created again", when(func(r *historyRun) bool { return !r.operatorAway }), (*historyRun).recreateSet},
	{"pause", "The set is paused", when(func(r *historyRun) bool { return r.set() != nil && r.set().Spec.Paused == "" }), func(r *historyRun, _ string) {
		r.pauseSet(v1alpha1.PausedAll)
	}},
	{"unpause", "The pause ends", when(func(r *historyRun) bool { return r.set() != nil && r.set().Spec.Paused != "" }), func(r *historyRun, _ string) { r.pauseSet("") }},
	{"suspend", "Assent is suspended", when(func(r *historyRun) bool { return !r.suspended && r.mayEndGuard() }), func(r *historyRun, _ string) { r.setSuspended(true) }},
	{"resume", "The suspension ends", when(func(r *historyRun) bool { return r.suspended }), func(r *historyRun, _ string) { r.setSuspended(false) }},
	{"unguard", "The label is removed", when(func(r *historyRun) bool { return r.isGuarded() && r.mayEndGuard() }), func(r *historyRun, _ string) {
		r.guarded.edit(r.ctx, "no label", func(s *appsv1.StatefulSet) { s.Labels = nil })
	}},
	{"guard", "The label is set again", when(func(r *historyRun) bool { return r.guarded != nil && len(r.guarded.set().Labels) == 0 }), func(r *historyRun, _ string) {
		r.guarded.edit(r.ctx, "the label", func(s *appsv1.StatefulSet) { s.Labels = map[string]string{v1alpha1.LabelPolicy: r.policy} })
	}},
	{"crash", "The operator crashes, misses the next step, and crashes again soon after its return", when(func(r *historyRun) bool {
		return r.operator != nil && r.isRested()
	}), func(r *historyRun, _ string) {
		r.handOver()
		r.operatorAway = true
	}},
}

var rebuildVerbs = []verb{
	{"rebuild", "A person runs rebuild --pod X", (*historyRun).rebuildablePods, func(r *historyRun, pod string) {
		r.requestRebuild(pod, map[string]any{"claimUIDs": r.pvcUIDs(pod)})
	}},
	{"restore", "A person restores the oldest kept PV of X", (*historyRun).podsWithKeptPV, func(r *historyRun, pod string) {
		r.requestRebuild(pod, map[string]any{"restore": map[string]any{"volumes": r.keptPVs(pod)[:1], "claimUIDs": r.pvcUIDs(pod)}})
	}},
	{"free", "A person frees the oldest kept PV of X", (*historyRun).podsWithKeptPV, func(r *historyRun, pod string) {
		r.requestRebuild("free", map[string]any{"volumes": r.keptPVs(pod)[:1]})
	}},
	{"wait", "A day passes", when(func(r *historyRun) bool { return len(r.keptPVs("")) > 0 && r.isRested() && !r.operatorAway }), func(r *historyRun, _ string) {
		r.Clock.Step(25 * time.Hour)
	}},
}

func when(condition func(*historyRun) bool) func(*historyRun) []string {
	return func(r *historyRun) []string {
		if condition(r) {
			return []string{""}
		}
		return nil
	}
}

// isRested is false right after a hasty event. A write then would be one that no fact can cover yet.
func (r *historyRun) isRested() bool {
	events := r.past.events
	return len(events) == 0 || events[len(events)-1].haste == 0
}

// nodesOfVolumes returns the names of the nodes that a PV is pinned to, also of deleted ones.
func (r *historyRun) nodesOfVolumes() (names []string) {
	for _, d := range r.oracle.disks {
		if r.nodes.volume(d.volume) != nil && d.node != "" {
			names = append(names, d.node)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// nodesWhere selects among the nodes that exist and have a PV.
func nodesWhere(condition func(*historyRun, *corev1.Node) bool) func(*historyRun) []string {
	return func(r *historyRun) []string {
		return slices.DeleteFunc(r.nodesOfVolumes(), func(name string) bool { return r.machine(name) == nil || !condition(r, r.machine(name)) })
	}
}

func nodesWithout(mark string) func(*historyRun) []string {
	return nodesWhere(func(_ *historyRun, n *corev1.Node) bool { return n.Annotations[v1alpha1.AnnotationMaintenance] != mark })
}

// markAnew follows the refusal of config/guards/marks.yaml: it first removes a Clear that an earlier mark of this mode has left.
func (r *historyRun) markAnew(node, mode string) {
	answer := r.machine(node).Annotations[v1alpha1.AnnotationMaintenanceStatus]
	if strings.Contains(answer, `"state":"Clear","mode":"`+mode) {
		r.machineEdit(r.ctx, node, "no answer", func(n *corev1.Node) { delete(n.Annotations, v1alpha1.AnnotationMaintenanceStatus) })
	}
	r.mark(r.ctx, node, mode)
}

// markTemporary also drains the pods that Assent does not guard.
func (r *historyRun) markTemporary(node string) {
	r.markAnew(node, "temporary")
	if r.guarded == nil || r.isGuarded() {
		return
	}
	for _, pod := range r.podsOn(node) {
		r.nodes.kill(r.ctx, r.pod(pod))
	}
}

func (r *historyRun) drain(node string) {
	r.machineEdit(r.ctx, node, "cordoned", func(n *corev1.Node) { n.Spec.Unschedulable = true })
	for _, pod := range r.podsOn(node) {
		r.guarded.evict(r.pod(pod), int(maxRest/evictEvery))
	}
}

func (r *historyRun) destroyNode(node string) {
	for _, d := range r.oracle.disks {
		if d.node == node {
			r.oracle.erase(d)
		}
	}
	r.nodes.must(r.user.Delete(r.ctx, r.machine(node)))
}

func (r *historyRun) collectPodsOf(node string) {
	delete(r.vanished, node)
	for _, pod := range r.podsOn(node) {
		r.nodes.must(r.API.Client("pod-collector").Delete(r.ctx, r.pod(pod), noGrace))
	}
}

// collectOrphans deletes the pods of the nodes that have been gone for a minute.
func (r *historyRun) collectOrphans() {
	for _, node := range slices.Sorted(maps.Keys(r.vanished)) {
		if r.Clock.Since(r.vanished[node]) > time.Minute {
			r.collectPodsOf(node)
		}
	}
}

// loseNode adds a node of another name, as a pool does.
func (r *historyRun) loseNode(node string) {
	r.destroyNode(node)
	r.vanished[node] = r.Clock.Now()
	r.lastNode++
	r.addMachine(r.ctx, fmt.Sprint("n", r.lastNode), "a")
	r.crowd(r.isCrowded)
}

func (r *historyRun) replaceNode(node string) {
	if r.machine(node) != nil {
		r.destroyNode(node)
	}
	r.collectPodsOf(node)
	r.addMachine(r.ctx, node, "a")
}

// cutPower also deletes the node's pods, as Kubernetes does for that taint.
func (r *historyRun) cutPower(node string) {
	r.power(r.ctx, node, false)
	r.machineEdit(r.ctx, node, "out of service", func(n *corev1.Node) {
		n.Spec.Taints = []corev1.Taint{{Key: corev1.TaintNodeOutOfService, Effect: corev1.TaintEffectNoExecute}}
	})
	r.collectPodsOf(node)
}

func (r *historyRun) crowd(isCrowded bool) {
	r.isCrowded = isCrowded
	for _, n := range objects[*corev1.Node](r.World, nodeKind) {
		switch {
		case isCrowded && len(n.Spec.Taints) == 0 && !slices.Contains(r.nodesOfVolumes(), n.Name):
			r.taint(r.ctx, n.Name, taintFull)
		case !isCrowded && len(n.Spec.Taints) > 0 && n.Spec.Taints[0].Key == taintFull:
			r.taint(r.ctx, n.Name, "")
		}
	}
}

func (r *historyRun) runningPods() (names []string) {
	r.db.follow()
	for _, s := range r.db.running {
		names = append(names, s.pod)
	}
	return names
}

func (r *historyRun) stoppedPods() (names []string) {
	for _, pod := range objects[*corev1.Pod](r.World, podKind) {
		if r.nodes.crashed[pod.UID].After(r.Clock.Now().Add(restartTakes)) {
			names = append(names, pod.Name)
		}
	}
	return names
}

// emptyDisk returns once the member runs again. Until then, nobody can know that its files are gone.
func (r *historyRun) emptyDisk(pod string) {
	r.oracle.wipe(r.db.diskOfPod(r.pod(pod)))
	r.nodes.crash(r.ctx, r.pod(pod), restartTakes)
	r.runUntil(restartTakes+2*collectEvery, func() bool { return false })
}

func (r *historyRun) boundPVCs() (names []string) {
	for _, pvc := range objects[*corev1.PersistentVolumeClaim](r.World, claimKind) {
		if pvc.Spec.VolumeName != "" && pvc.DeletionTimestamp == nil {
			names = append(names, pvc.Name)
		}
	}
	return names
}

func (r *historyRun) mountedPVCs() []string {
	return slices.DeleteFunc(r.boundPVCs(), func(pvc string) bool {
		pod := r.pod(podOfClaim(pvc))
		return pod == nil || pod.Spec.NodeName == ""
	})
}

func (r *historyRun) deletePVC(name string) {
	r.nodes.must(r.API.Client(dataOwner).Delete(r.ctx, r.claim(name)))
}

func (r *historyRun) discardPVC(name string) {
	r.deletePVC(name)
	r.nodes.kill(r.ctx, r.pod(podOfClaim(name)))
}

// sizes are zero, one less and one more. From zero, the set also returns to its first size.
func (r *historyRun) sizes() (sizes []string) {
	for size := range maxMembers + 1 {
		isNext := math.Abs(float64(size-r.replicas)) == 1
		if size != r.replicas && (isNext || size == 0 || (r.replicas == 0 && size == r.past.members)) {
			sizes = append(sizes, strconv.Itoa(size))
		}
	}
	return sizes
}

// scaleSet also gives the consent that whenScaled: Delete means. It covers pods that each have other keys, and a scale-in to zero.
func (r *historyRun) scaleSet(size string) {
	replicas, err := strconv.Atoi(size)
	r.nodes.must(err)
	r.replicas = replicas
	if r.past.has(deletesPVCs) && (r.db.model == distinctKeys || replicas == 0) {
		for _, d := range r.oracle.disks {
			d.isScaledIn = d.isScaledIn || (indexOfPVC(d.pvc) >= replicas && r.oracle.isInUse(d))
		}
	}
	if r.guarded != nil {
		r.guarded.scale(r.ctx, int32(replicas))
		return
	}
	r.scale(r.ctx, int32(replicas))
}

// endConsentsToScaleIn takes the consent back for a member that is wanted again, and has kept its volume.
func (r *historyRun) endConsentsToScaleIn() {
	for _, d := range r.oracle.disks {
		d.isScaledIn = d.isScaledIn && indexOfPVC(d.pvc) >= r.replicas
	}
}

// indexOfPVC returns the 1 of data-db-1 and of data-db-1-i2.
func indexOfPVC(name string) int {
	index, err := strconv.Atoi(strings.Split(name, "-")[2])
	if err != nil {
		panic(err)
	}
	return index
}

// recreateSet waits until the old pods are gone, since the model of Kubernetes adopts none.
func (r *historyRun) recreateSet(string) {
	if r.guarded != nil {
		r.nodes.must(r.user.Delete(r.ctx, r.guarded.set()))
	} else {
		r.nodes.must(r.user.Delete(r.ctx, r.set()))
	}
	r.runUntil(maxRest, func() bool { return len(r.API.Objects(podKind)) == 0 && !r.API.HasGarbage() })
	r.applySet()
}

func (r *historyRun) pauseSet(mode v1alpha1.PauseMode) {
	if r.guarded == nil {
		r.edit(r.ctx, fmt.Sprintf("paused %q", mode), func(s *v1alpha1.LiStatefulSetSpec) { s.Paused = mode })
		return
	}
	r.guarded.edit(r.ctx, fmt.Sprintf("paused %q", mode), func(s *appsv1.StatefulSet) {
		metav1.SetMetaDataAnnotation(&s.ObjectMeta, "assent.dev/paused", string(mode))
		if mode == "" {
			delete(s.Annotations, "assent.dev/paused")
		}
	})
}

// mayEndGuard is false where config/guards/unlabel.yaml and the command suspend refuse: Kubernetes would delete the PVCs of surplus pods.
func (r *historyRun) mayEndGuard() bool {
	isSurplus := func(pod *corev1.Pod) bool { return !kubernetes.Wants(r.guarded.set(), pod.Name) }
	return r.guarded == nil || !r.past.has(deletesPVCs) || !slices.ContainsFunc(r.guarded.pods(), isSurplus)
}

func (r *historyRun) setSuspended(isSuspended bool) {
	r.suspended = isSuspended
	if r.operator != nil {
		r.handOver()
	}
}

func (r *historyRun) rebuildablePods() (names []string) {
	if !r.isGuarded() || r.set() == nil {
		return nil
	}
	for _, s := range r.API.Objects(statefulPodKind) {
		if r.claim("data-"+s.GetName()) != nil {
			names = append(names, s.GetName())
		}
	}
	return names
}

func (r *historyRun) podsWithKeptPV() []string {
	return slices.DeleteFunc(r.rebuildablePods(), func(pod string) bool { return len(r.keptPVs(pod)) == 0 })
}

// keptPVs returns the retained PVs without a PVC, oldest first. They are the pod's, or all for an empty name.
func (r *historyRun) keptPVs(pod string) (names []string) {
	for _, d := range r.oracle.disks {
		if (pod == "" || podOfClaim(d.pvc) == pod) && r.oracle.lasts(d) && !r.oracle.isInUse(d) {
			names = append(names, d.volume)
		}
	}
	return names
}

func (r *historyRun) pvcUIDs(pod string) []string {
	uids := []string{string(r.claim("data-" + pod).UID)}
	if second := r.claim("wal-" + pod); second != nil {
		uids = append(uids, string(second.UID))
	}
	return uids
}

// requestRebuild writes what kubectl assent rebuild writes without --accept-data-loss. So it is no consent to a loss.
func (r *historyRun) requestRebuild(key string, request map[string]any) {
	request["id"] = fmt.Sprint("request-", len(r.past.events))
	text, err := json.Marshal(request)
	r.nodes.must(err)
	set := r.set().DeepCopy()
	metav1.SetMetaDataAnnotation(&set.ObjectMeta, v1alpha1.AnnotationRebuildPrefix+key, string(text))
	r.nodes.must(r.user.Update(r.ctx, set))
}
