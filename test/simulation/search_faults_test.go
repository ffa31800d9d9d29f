package simulation

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"assent.dev/assent/operator/api/v1alpha1"
)

// taintConsolidated is on a node that Karpenter drains and then deletes.
const taintConsolidated = "karpenter.sh/disrupted"

var outageVerbs = []verb{
	{"operator-down", "The operator stops", when(func(r *historyRun) bool { return r.operator != nil && r.isRested() }), func(r *historyRun, _ string) {
		r.handOver()
		r.operatorAway = true
		r.isOperatorOff = true
	}},
	{"operator-up", "The operator starts again", when(func(r *historyRun) bool { return r.isOperatorOff }), func(r *historyRun, _ string) {
		r.operatorAway = false
		r.isOperatorOff = false
	}},
	{"acm-down", "The ACM stops", when(func(r *historyRun) bool { return !r.acmAway }), func(r *historyRun, _ string) {
		r.acmAway = true
		r.acmUp = false
	}},
	{"acm-up", "A new ACM starts", when(func(r *historyRun) bool { return r.acmAway }), func(r *historyRun, _ string) {
		r.restartACM()
		r.acmAway = false
	}},
}

var dataVerbs = []verb{
	{"wipe", "The files of the stopped X are deleted", (*historyRun).stoppedPods, func(r *historyRun, pod string) {
		r.oracle.wipe(r.db.diskOfPod(r.pod(pod)))
	}},
	{"revert", "The files of the stopped X are restored from a backup without its newest key", (*historyRun).stoppedPods, func(r *historyRun, pod string) {
		r.oracle.revert(r.db.diskOfPod(r.pod(pod)))
	}},
	{"lag", "X runs, but misses a new key and all later ones", (*historyRun).podsThatMayLag, (*historyRun).beginLag},
	{"slip", "X misses a new key, and its leader's process stops at once", (*historyRun).followers, (*historyRun).crashAheadOf},
	{"unlag", "The lagging member gets keys again", when(func(r *historyRun) bool { return r.db.lagging != nil }), func(r *historyRun, _ string) { r.db.lagging = nil }},
	{"move", "The first shard moves between X", func(r *historyRun) []string { return r.db.moves() }, func(r *historyRun, pods string) {
		from, to, _ := strings.Cut(pods, " ")
		r.db.moveFirstShard(from, to)
	}},
	{"idle", "A minute passes", when((*historyRun).isRested), func(r *historyRun, _ string) { r.runUntil(time.Minute, func() bool { return false }) }},
}

var stepVerbs = []verb{
	{"roll", "The set gets a new image", when(func(r *historyRun) bool { return r.guarded == nil || r.isGuarded() }), (*historyRun).rollSet},
	{"consolidate", "Karpenter drains the node X, to delete it", nodesWhere(func(r *historyRun, n *corev1.Node) bool {
		return r.past.has(isAutoscaled) && r.isGuarded() && len(n.Spec.Taints) == 0 && len(r.podsOn(n.Name)) > 0
	}), (*historyRun).consolidate},
	{"force", "An override forces the step of X", (*historyRun).heldPods, (*historyRun).forceStep},
}

func (r *historyRun) podsThatMayLag() []string {
	if r.db.model != withFacts || r.db.lagging != nil || r.operatorAway {
		return nil
	}
	return r.runningPods()
}

// beginLag returns once the operator can know of the lag. It asks the ACM every 30 seconds, and trusts its last answer for two minutes.
func (r *historyRun) beginLag(pod string) {
	r.db.lagging = r.db.diskOfPod(r.pod(pod))
	r.db.write()
	delay := 30 * time.Second
	if r.acmAway {
		delay += 2 * time.Minute
	}
	r.runUntil(delay, func() bool { return false })
}

// followers are the members that may lag behind a leader which the operator can know of.
func (r *historyRun) followers() []string {
	if r.acmAway || r.db.shards != nil {
		return nil
	}
	return slices.DeleteFunc(r.podsThatMayLag(), func(pod string) bool { return r.db.leaderOf(pod) == "" || r.db.leaderOf(pod) == pod })
}

func (r *historyRun) crashAheadOf(pod string) {
	leader := r.db.leaderOf(pod)
	r.db.lagging = r.db.diskOfPod(r.pod(pod))
	r.db.write()
	r.nodes.crash(r.ctx, r.pod(leader), 1000*time.Hour)
}

func (r *historyRun) rollSet(string) {
	version := fmt.Sprint("v1-", len(r.past.events))
	if r.guarded != nil {
		r.guarded.roll(r.ctx, version)
		return
	}
	r.edit(r.ctx, "version "+version, func(s *v1alpha1.LiStatefulSetSpec) {
		s.Template.Raw = bytes.Replace(s.Template.Raw, []byte(`"db:`), []byte(`"db:`+version), 1)
	})
}

func isConsolidated(node *corev1.Node) bool {
	return node != nil && slices.ContainsFunc(node.Spec.Taints, func(t corev1.Taint) bool { return t.Key == taintConsolidated })
}

func (r *historyRun) consolidate(node string) {
	r.taint(r.ctx, node, taintConsolidated)
	for _, pod := range r.podsOn(node) {
		r.guarded.evict(r.pod(pod), int(maxRest/evictEvery))
	}
}

// holder returns the Operation in which the pod's step waits, or nil.
func (r *historyRun) holder(pod string) *v1alpha1.Operation {
	for _, op := range objects[*v1alpha1.Operation](r.World, operationKind) {
		for _, i := range op.Status.Instances {
			if i.Pod == pod && (i.State == v1alpha1.Waiting || i.State == v1alpha1.Denied) {
				return op
			}
		}
	}
	return nil
}

func (r *historyRun) heldPods() []string {
	return slices.DeleteFunc(r.runningPods(), func(pod string) bool { return r.holder(pod) == nil })
}

// forceStep is a consent to the loss of the pod's disk only in a swap, in a scale-in, or on a node that goes for good.
func (r *historyRun) forceStep(pod string) {
	d := r.db.diskOfPod(r.pod(pod))
	node := r.machine(r.pod(pod).Spec.NodeName)
	op := r.holder(pod)
	nodeGoes := node == nil || node.Annotations[v1alpha1.AnnotationMaintenance] == "permanent" || isConsolidated(node)
	d.isForced = nodeGoes || op.Spec.Type == v1alpha1.SwapPods || op.Spec.Type == v1alpha1.ScaleIn
	until := r.Clock.Now().Add(time.Minute).Format(time.RFC3339)
	set := r.set().DeepCopy()
	metav1.SetMetaDataAnnotation(&set.ObjectMeta, v1alpha1.AnnotationBreakGlass, fmt.Sprintf(`{"force":%q,"reason":"an emergency","until":%q}`, op.Name, until))
	metav1.SetMetaDataAnnotation(&set.ObjectMeta, v1alpha1.AnnotationBreakGlassBy, onCall)
	r.nodes.must(r.API.Client(onCall).Update(r.ctx, set))
}

// endOverrides takes the consent back for a member that serves again on a node without a mark, and has no step left.
func (r *historyRun) endOverrides() {
	for _, s := range r.db.running {
		if node := r.machine(s.node); node != nil && !node.Spec.Unschedulable && !isConsolidated(node) && r.holder(s.pod) == nil {
			s.isForced = false
		}
	}
}
