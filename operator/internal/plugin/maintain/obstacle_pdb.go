package maintain

import (
	"fmt"
	"slices"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	"k8s.io/utils/ptr"

	"assent.dev/assent/operator/internal/model/pdb"
	"assent.dev/assent/operator/internal/model/workload"
	"assent.dev/assent/operator/internal/plan/upgrade"
)

// unhealthyAfter is how long a pod on a node may be not Ready before it counts as unhealthy instead of starting.
const unhealthyAfter = 5 * time.Minute

// isUnhealthy reports whether the pod is on a node, and has been not Ready for longer than unhealthyAfter.
func (s *survey) isUnhealthy(pod *corev1.Pod) bool {
	for _, c := range pod.Status.Conditions {
		if c.Type == corev1.PodReady && c.Status != corev1.ConditionTrue {
			return occupiesNode(pod) && s.Now.Sub(c.LastTransitionTime.Time) > unhealthyAfter
		}
	}
	return false
}

// pdbHold is a PDB that keeps pods on the node in some rehearsals.
type pdbHold struct {
	pdb  *policyv1.PodDisruptionBudget
	pods []*resident
	// rehearsals are those in which it does.
	rehearsals []*rehearsal
}

// pdbFindingsOn returns the PDBs that would keep an unguarded pod on the node, or may. The operator reports those of Assent's pods.
func (s *survey) pdbFindingsOn(node string, startingIsUp bool) (findings []finding) {
	d := s.newDrainModel(node, startingIsUp)
	failed, total := d.rehearseDrain()
	holds := holdsIn(failed)
	isCertain := func(h *pdbHold) bool { return len(h.rehearsals) == total }
	// Two workloads may compete for room that only one can get.
	oneOfThemBlocks := len(failed) == total && !slices.ContainsFunc(holds, func(h *pdbHold) bool { return isCertain(h) || h.wayOut() != nil })
	for _, h := range holds {
		if f := h.wayOut(); f != nil {
			if f.Blocks && !isCertain(h) {
				f = new(f.asUnknown())
			}
			findings = append(findings, f.about(node, h.pods...))
			continue
		}
		f := h.describeHold(isCertain(h))
		if oneOfThemBlocks {
			f.Message += " If the node gets past this, another of these PDBs blocks it."
		}
		f.Blocks = isCertain(h) || oneOfThemBlocks
		f.Unknown = !f.Blocks
		findings = append(findings, f.about(node, h.pods...))
	}
	return append(findings, d.passingHolds(holds)...)
}

// wayOut returns a finding if the hold ends, or may end, by something that no rehearsal plays, and otherwise nil.
func (h *pdbHold) wayOut() *finding {
	if f := h.rookFinding(); f != nil {
		return f
	}
	t := h.rehearsals[0]
	for _, b := range t.pdbsOf(h.pods[0]) {
		if owner, isUnknown := pdb.UnknownOperatorOf(b); isUnknown {
			f := unknownFinding("PDB %s would hold %s on node %s, unless the operator of %s changes it during the drain. "+
				"Assent does not know that operator, so maintain tries the node.", nameOf(b), listPods(h.pods), t.node, owner)
			f.Owners = []string{ownerName(owner.Kind, b.Namespace, owner.Name)}
			return &f
		}
	}
	if set := h.pods[0].statefulSet; set != nil && isStarting(set) {
		return new(unknownFinding("PDB %s holds %s for now, since StatefulSet %s has created only %d of its %d pods. Try again when it has all.",
			nameOf(h.pdb), listPods(h.pods), set.Name, set.Status.Replicas, *set.Spec.Replicas))
	}
	staysForGood := func(r *resident) bool { return !upgrade.RunsToCompletion(r.Pod) || len(t.pdbsOf(r)) > 1 }
	if slices.ContainsFunc(h.pods, staysForGood) {
		return nil
	}
	return new(unknownFinding("The drain of node %s ends when %s has finished, since PDB %s holds it until then. Give --deadline that time.",
		t.node, listPods(h.pods), nameOf(h.pdb)))
}

// isStarting reports whether the StatefulSet waits only for minReadySeconds before it creates its next pod.
func isStarting(set *appsv1.StatefulSet) bool {
	status := &set.Status
	return status.Replicas < ptr.Deref(set.Spec.Replicas, 0) && status.ReadyReplicas == status.Replicas && status.AvailableReplicas < status.ReadyReplicas
}

// passingHolds returns a finding for each further pod whose PDB is closed at first, and is not known to stay so.
func (d *drainModel) passingHolds(holds []*pdbHold) (findings []finding) {
	for _, r := range d.leaving {
		v, isJudged := d.verdicts[r]
		if r.member != nil {
			cluster := d.clusterFor(r)
			cluster.PDBs = workload.WithoutOwnPDB(r.member.Set.Name, cluster.PDBs)
			cluster.ByKubectl = false // Assent's operator evicts the pod, and retries
			v = pdb.Judge(r.Pod, cluster)
			isJudged = true
		}
		isHeld := slices.ContainsFunc(holds, func(h *pdbHold) bool { return slices.Contains(h.pods, r) })
		if isJudged && !isHeld && v.Outcome != pdb.Allows && !v.Blocks() {
			findings = append(findings, closedPDB(d.node, v, []*resident{r}).about(d.node, r))
		}
	}
	return findings
}

func holdsIn(rehearsals []*rehearsal) (holds []*pdbHold) {
	byPDB := map[*policyv1.PodDisruptionBudget]*pdbHold{}
	for _, t := range rehearsals {
		for _, r := range t.stayingPods() {
			b := t.pdbsOf(r)[0]
			if byPDB[b] == nil {
				byPDB[b] = &pdbHold{pdb: b}
				holds = append(holds, byPDB[b])
			}
			h := byPDB[b]
			if !slices.Contains(h.pods, r) {
				h.pods = append(h.pods, r)
			}
			if !slices.Contains(h.rehearsals, t) {
				h.rehearsals = append(h.rehearsals, t)
			}
		}
	}
	return holds
}

// describeHold returns the cause and the fix, as the first of the rehearsals has them.
func (h *pdbHold) describeHold(isCertain bool) finding {
	t := h.rehearsals[0]
	held := h.pods[0]
	v := t.verdicts[held]
	isClosedAtFirst := v.Blocks() || v.Outcome == pdb.Unknown
	rule := fmt.Sprintf("PDB %s lets only %d be down", nameOf(h.pdb), pdb.AllowsNow(t.countedPDB(h.pdb)))
	if pdb.MovesOnCordon(held.Pod) && !isClosedAtFirst {
		v = t.judgePrimary(held)
		rule = fmt.Sprintf("PDB %s keeps the primary %s until then", nameOf(h.pdb), held.Name)
	}
	down := t.podsDownFor(held)
	switch {
	case v.Outcome == pdb.Allows && len(down) == 0:
		return noteFinding("The drain of node %s may not end, because %s. Repair its pods that are not Ready.", t.node, rule)
	case isClosedAtFirst || len(down) == 0:
		f := closedPDB(t.node, v, h.pods)
		if v.Blocks() && !isCertain {
			f.Message += " The drain may also end by itself, if the pods that it moves become Ready."
		}
		return f
	}
	cause := t.whyDown[down[0]]
	if cause == awaitsAutoscaler {
		return autoscalerFinding(t.node, down)
	}
	if isCertain && !pdb.MovesOnCordon(held.Pod) {
		down = withoutRepeats(slices.Concat(down, h.pods)) // it makes no difference which goes first
	}
	clause, fix := explainDown(cause, down, h.pdb)
	if isCertain {
		return noteFinding("Node %s never becomes empty, because %s, and %s. %s", t.node, clause, rule, fix)
	}
	if cause == hasNoNode {
		fix = "That depends on where the scheduler puts other pods. " + fix
	}
	return noteFinding("Node %s may never become empty: it is possible that %s, and %s. %s", t.node, clause, rule, fix)
}

// podsDownFor returns the removed pods whose successors the held pod waits for.
func (t *rehearsal) podsDownFor(held *resident) (down []*resident) {
	for r := range t.whyDown {
		isReplica := pdb.MovesOnCordon(held.Pod) && slices.Contains(t.replicasOf(held), r)
		if t.removed[r] && (isReplica || t.haveCommonPDB(r, held)) {
			down = append(down, r)
		}
	}
	slices.SortFunc(down, compareNames)
	return down
}

func withoutRepeats(pods []*resident) (distinct []*resident) {
	for _, r := range pods {
		if !slices.Contains(distinct, r) {
			distinct = append(distinct, r)
		}
	}
	return distinct
}

// explainDown returns a clause that says why the pods stay down, and the fix.
func explainDown(cause downCause, down []*resident, b *policyv1.PodDisruptionBudget) (clause, fix string) {
	pods := listPods(down)
	relax := pdb.HowToRelax(b)
	switch cause {
	case isPinned:
		return "volumes keep " + pods + " there", relax + " Or move such a pod and its data to another node first."
	case nodesAreUnknown:
		return "no other node can take " + pods, "To find out, ask for the ClusterRole assent-forecast, which may list Nodes."
	case volumesAreUnknown:
		return "volumes keep " + pods + " there", "To find out, ask for the ClusterRole assent-forecast, which may list PersistentVolumes."
	case hasNoSuccessor:
		return "no controller recreates " + pods, relax
	case awaitsLowerOrdinal:
		return "the StatefulSet does not recreate " + pods + " while an earlier pod is not Ready", "Repair that pod, or make room for it."
	case staysUnready:
		return "the successors of " + pods + " do not become Ready", "Repair the pods that are not Ready."
	case awaitsVolume:
		return pods + " cannot start elsewhere while their ReadWriteOnce volume is in use on this node", relax
	case jobHasFailed:
		return "the Job does not recreate " + pods, "Wait until the Job has ended."
	}
	return fmt.Sprintf("no other node can take %s (%s)", pods, down[0].whyNoNode), "Add a node, or make room on another."
}

// awaitsRepairText is the cause of a finding that ends once a pod is Ready.
const awaitsRepairText = "The drain of node %s cannot evict %s, because PDB %s allows no eviction now: %s. %s"

// closedPDB returns the finding for a PDB that holds the pods. The run tries a node unless the PDB is known to stay closed.
func closedPDB(node string, v pdb.Verdict, pods []*resident) (f finding) {
	fix := v.Fix
	if v.OffersSetting() && v.Owner.Target() != "" {
		off := v.Owner.Operator.Off
		fix += fmt.Sprintf(" The command for that is: kubectl -n %s patch %s --type=%s -p '%s'", v.PDB.Namespace, v.Owner.Target(), off.PatchType, off.Patch)
	}
	switch {
	case v.Other != nil:
		f = blockingFinding("The drain of node %s fails, because PDBs %s and %s both select %s, and Kubernetes evicts no such pod. %s",
			node, v.Other.Name, v.PDB.Name, listPods(pods), fix)
	case v.Outcome == pdb.NeverOpens:
		f = blockingFinding("The drain of node %s cannot evict %s, because PDB %s never allows an eviction: %s. %s", node, listPods(pods), nameOf(v.PDB), v.Why, fix)
	case v.Outcome == pdb.OpensAfterRepair:
		f = blockingFinding(awaitsRepairText, node, listPods(pods), nameOf(v.PDB), v.Why, fix)
	case v.Outcome == pdb.OpensAfterCordon:
		f = noteFinding("On node %s, PDB %s holds %s at first: %s.", node, nameOf(v.PDB), listPods(pods), v.Why)
	default:
		f = unknownFinding("It is unknown whether the drain of node %s ends, so maintain tries it. PDB %s holds %s: %s. %s",
			node, nameOf(v.PDB), listPods(pods), v.Why, fix)
	}
	if v.Owner.Kind != "" {
		f.Owners = []string{ownerName(v.Owner.Kind, v.PDB.Namespace, v.Owner.Name)}
	}
	return f
}
