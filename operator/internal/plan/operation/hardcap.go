package operation

import (
	"cmp"
	"fmt"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/model/acmrequest"
	"assent.dev/assent/operator/internal/model/approval"
	"assent.dev/assent/operator/internal/model/workload"
	"assent.dev/assent/operator/internal/plan/statefulpod"
)

// indexKey is one index of one set.
type indexKey struct {
	set   string
	index int32
}

// hardCap is the operator's own limit of unavailable pods, for one set or for the whole application. It does not depend on policies.
type hardCap struct {
	// max is how many may be unavailable; at least 1.
	max int32
	// unavailable are the indices that have been available once and are not now, united with the removals in flight,
	// from whatever cause.
	unavailable map[indexKey]bool
}

func newHardCap(limit int32) *hardCap {
	return &hardCap{max: max(limit, 1), unavailable: map[indexKey]bool{}}
}

// allows says whether the index may be down too. One that counts already costs nothing more, as long as no more are down than may be.
func (b *hardCap) allows(i indexKey) bool {
	n := int32(len(b.unavailable))
	if !b.unavailable[i] {
		n++
	}
	return n <= b.max
}

// caps are the hard caps that a removal has to pass together.
type caps struct {
	sets        map[string]*hardCap
	application *hardCap
	// together maps each index that leaves a node with others, and counts as one with them, to the index that represents the group.
	together map[indexKey]indexKey
	// uncountedLoss is the latest time at which a pod may have gone down that waits for its scale-in. No cap counts such a pod,
	// yet it may vote.
	uncountedLoss time.Time
}

// unit is what an index counts as.
func (c *caps) unit(i indexKey) indexKey {
	if u, ok := c.together[i]; ok {
		return u
	}
	return i
}

// allows says whether the index may be taken down now, and if not, which cap stands against it. An index that is out of
// service as approved counts already.
func (c *caps) allows(i indexKey) (bool, string) {
	b := c.sets[i.set]
	if b == nil {
		return false, fmt.Sprintf("set %s is not known", i.set)
	}
	if !b.allows(c.unit(i)) {
		return false, fmt.Sprintf("%d of at most %d pods of set %s are unavailable or in flight; granted once one is available again",
			len(b.unavailable), b.max, i.set)
	}
	if !c.application.allows(c.unit(i)) {
		return false, fmt.Sprintf("%d of at most %d pods of the application are unavailable or in flight; granted once one is available again",
			len(c.application.unavailable), c.application.max)
	}
	return true, ""
}

// miss counts an index as unavailable: it has been available once, is wanted and is not available, or its removal is in flight.
func (c *caps) miss(i indexKey) {
	if b := c.sets[i.set]; b != nil {
		b.unavailable[c.unit(i)] = true
	}
	c.application.unavailable[c.unit(i)] = true
}

// countCaps counts what is unavailable and in flight now.
func (snap *snapshot) countCaps() *caps {
	c := &caps{sets: map[string]*hardCap{}, application: newHardCap(snap.applicationMaxUnavailable()), together: snap.together()}
	for _, n := range snap.names {
		c.sets[n] = newHardCap(snap.maxUnavailable(n))
		counted := snap.everAvailable(n, snap.wanted[n])
		snap.uncreated[n] = len(snap.wanted[n]) - len(counted)
		for _, i := range counted {
			if !snap.available(indexKey{n, i}) {
				c.miss(indexKey{n, i})
			}
		}
	}
	for place, list := range snap.byIndex {
		for _, s := range list {
			if statefulpod.Removing(s.Spec.Grant) && snap.inFlight(s) {
				c.miss(place)
			} else if at := snap.lossOfUnwanted(s); at.After(c.uncountedLoss) {
				c.uncountedLoss = at
			}
		}
	}
	// What the request reports in flight counts too, also where only the StatefulPod is left to delete.
	for _, i := range snap.instances {
		if i.status.state.InFlight() && costs(i.status.stage) {
			c.miss(i.indexKey())
		}
	}
	return c
}

// lossOfUnwanted is the latest time at which a pod that waits for its scale-in may have gone down; zero for any other pod.
func (snap *snapshot) lossOfUnwanted(s *v1alpha1.StatefulPod) time.Time {
	unwanted := snap.desired[indexKey{s.Spec.Set, s.Spec.Index}].Presence == v1alpha1.Absent
	if !unwanted || s.Spec.State != v1alpha1.Running || s.Status.Since == nil || !snap.down(s) {
		return time.Time{}
	}
	if s.Status.Available { // the status has not noticed yet
		return snap.in.Now.Add(time.Second)
	}
	return s.Status.Since.Add(time.Second) // it is stored in whole seconds
}

// predatesLoss says whether an approval to take a pod down was asked for before such a loss, so that the policy may not have seen it.
func (snap *snapshot) predatesLoss(h *approval.Held, down bool) bool {
	return h != nil && costs(h.Stage) && !down && h.At.Before(snap.caps.uncountedLoss)
}

// inFlight says whether the StatefulPod's grant counts: it is not finished, and its instance neither waits for another
// stage nor has ended otherwise. Of an Operation that somebody deleted the ACM hears nothing anymore, so its grant
// counts only until the Pod is gone that it was for. What comes after shows in who is available, to both alike.
func (snap *snapshot) inFlight(s *v1alpha1.StatefulPod) bool {
	if !statefulpod.Open(s) {
		return false
	}
	g, pod := s.Spec.Grant, snap.pods[s.Name]
	if i := snap.instanceOf(g.Operation, s.Name); i != nil {
		return i.status.state.InFlight()
	}
	return !snap.in.OperationsGone[g.Operation] || statefulpod.EvidenceOf(s, pod) == statefulpod.NotActed || pod != nil && string(pod.UID) == g.PodUID
}

// lostFor is how long a pod must have been unavailable before it is repaired although more are down than may be. A probe that fails
// everywhere for a moment is no reason to restart everything.
const lostFor = 30 * time.Second

// hasNothingToLose says whether a pod that is down is missing, or has been down for lostFor.
func (snap *snapshot) hasNothingToLose(s *v1alpha1.StatefulPod) bool {
	if s == nil || snap.pods[s.Name] == nil || snap.pods[s.Name].DeletionTimestamp != nil {
		return true
	}
	seen := meta.FindStatusCondition(s.Status.Conditions, v1alpha1.ConditionAvailable)
	return seen == nil || seen.Status != metav1.ConditionTrue && snap.in.Now.Sub(seen.LastTransitionTime.Time) >= lostFor
}

// exempt says whether the instance may go on although the caps are full. Repairing pods that are down costs no availability, however
// many they are, and members that need each other can only come up together. Removing an unwanted pod that is down costs none either,
// so it must not wait for another pod that may never come up.
func (snap *snapshot) exempt(i *instance, down bool) bool {
	if i.op.Spec.Type == v1alpha1.ScaleIn {
		return down || snap.makesRoom(i)
	}
	return down && snap.hasNothingToLose(i.statefulPod())
}

// makesRoom says whether all other pods that are down wait for quota. They cannot come back before this scale-in frees some.
func (snap *snapshot) makesRoom(i *instance) bool {
	found := false
	for place := range snap.caps.application.unavailable {
		if place == i.indexKey() {
			continue
		}
		list := snap.byIndex[place]
		if len(list) != 1 || snap.pods[list[0].Name] != nil || list[0].Spec.State != v1alpha1.Running ||
			!statefulpod.OverQuota(cmp.Or(statefulpod.Refused(list[0]), workload.FactsOf(snap.sets[place.set]).Refused)) {
			return false
		}
		found = true
	}
	return found
}

// full says why the caps do not allow a stage of the instance now; empty when they do.
func (snap *snapshot) full(i *instance, stage v1alpha1.Stage, down bool) string {
	if !costs(stage) || snap.exempt(i, down) {
		return ""
	}
	_, why := snap.caps.allows(snap.counts(i))
	return why
}

// capsFull says whether steps are asked about, the caps allow none of them, and no approval waits to be recorded.
func (snap *snapshot) capsFull(p *Plan) bool {
	for _, i := range snap.instances {
		if !i.asks {
			continue
		}
		unit := snap.caps.unit(snap.counts(i))
		if !costs(i.status.stage) || snap.down(i.statefulPod()) || snap.caps.sets[unit.set].allows(unit) && snap.caps.application.allows(unit) {
			return false
		}
	}
	unused, _ := snap.unused(p)
	return len(p.About) > 0 && len(unused) <= len(p.Grants)
}

// overtaken says why the instance's grant, which is not acted on, may not be acted on anymore: others have gone down since. Empty when it may.
func (snap *snapshot) overtaken(i *instance) string {
	if why := snap.overtakesRebuildGrant(i); why != "" {
		return why
	}
	g := grantOf(i.statefulPod())
	if i.status.state != v1alpha1.Granted || i.status.todo != todoNothing || g == nil || g.Operation != i.op.Name || i.set == nil {
		return ""
	}
	if snap.predatesLoss(i.side().approval, g.Repair) {
		return texts[acmrequest.CodeCapFull]
	}
	return snap.full(i, g.Stage, g.Repair)
}

// revertOvertaken reverts one grant that the caps no longer allow. If that was not enough, the next reconcile finds another.
func (snap *snapshot) revertOvertaken() {
	for _, i := range snap.instances {
		if a := i.side().approval; a != nil && a.Revocable() && snap.overtaken(i) != "" {
			i.status.todo, i.status.code = todoReturn, acmrequest.CodeCapFull
			return
		}
	}
}

// Overtaken are the decisions whose grants the caps do not allow anymore.
func Overtaken(in Input) map[string]bool { return newSnapshot(in).allOvertaken() }

func (snap *snapshot) allOvertaken() map[string]bool {
	decisions := map[string]bool{}
	for _, i := range snap.instances {
		if snap.overtaken(i) != "" {
			decisions[i.statefulPod().Spec.Grant.Decision] = true
		}
	}
	return decisions
}
