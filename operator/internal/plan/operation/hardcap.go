package operation

import (
	"cmp"
	"fmt"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/plan/approval"
	"assent.dev/assent/operator/internal/plan/question"
	"assent.dev/assent/operator/internal/plan/statefulpod"
	"assent.dev/assent/operator/internal/plan/workload"
)

// indexKey is one index of one set.
type indexKey struct {
	set   string
	index int32
}

// budget is the operator's own hard cap, over one set or over the whole application. It does not know of policies.
type budget struct {
	// max is how many may be unavailable; at least 1.
	max int32
	// unavailable are the indices that have been available once and are not now, united with the removals in flight,
	// from whatever cause.
	unavailable map[indexKey]bool
}

func newBudget(limit int32) *budget {
	return &budget{max: max(limit, 1), unavailable: map[indexKey]bool{}}
}

// allows says whether the index may be down too. One that counts already costs nothing more, as long as no more are down than may be.
func (b *budget) allows(i indexKey) bool {
	n := int32(len(b.unavailable))
	if !b.unavailable[i] {
		n++
	}
	return n <= b.max
}

// caps are the budgets that a removal has to pass together.
type caps struct {
	sets        map[string]*budget
	application *budget
	// together stands, for an index that leaves a node with others and counts as one with them, for all of them.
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
func (w *world) countCaps() *caps {
	c := &caps{sets: map[string]*budget{}, application: newBudget(w.applicationMaxUnavailable()), together: w.together()}
	for _, n := range w.names {
		c.sets[n] = newBudget(w.maxUnavailable(n))
		counted := w.everAvailable(n, w.wanted[n])
		w.uncreated[n] = len(w.wanted[n]) - len(counted)
		for _, i := range counted {
			if !w.available(indexKey{n, i}) {
				c.miss(indexKey{n, i})
			}
		}
	}
	for place, list := range w.byIndex {
		for _, s := range list {
			if statefulpod.Removing(s.Spec.Grant) && w.inFlight(s) {
				c.miss(place)
			} else if at := w.lossOfUnwanted(s); at.After(c.uncountedLoss) {
				c.uncountedLoss = at
			}
		}
	}
	// What the question reports in flight counts too, also where only the StatefulPod is left to delete.
	for _, i := range w.instances {
		if i.status.state.InFlight() && costs(i.status.stage) {
			c.miss(i.indexKey())
		}
	}
	return c
}

// lossOfUnwanted is the latest time at which a pod that waits for its scale-in may have gone down; zero for any other pod.
func (w *world) lossOfUnwanted(s *v1alpha1.StatefulPod) time.Time {
	unwanted := w.desired[indexKey{s.Spec.Set, s.Spec.Index}].Presence == v1alpha1.Absent
	if !unwanted || s.Spec.State != v1alpha1.Running || s.Status.Since == nil || !w.down(s) {
		return time.Time{}
	}
	if s.Status.Available { // the status has not noticed yet
		return w.in.Now.Add(time.Second)
	}
	return s.Status.Since.Add(time.Second) // it is stored in whole seconds
}

// predatesLoss says whether an approval to take a pod down was asked for before such a loss, so that the policy may not have seen it.
func (w *world) predatesLoss(h *approval.Held, down bool) bool {
	return h != nil && costs(h.Stage) && !down && h.At.Before(w.caps.uncountedLoss)
}

// inFlight says whether the StatefulPod's grant counts: it is not finished, and its instance neither waits for another
// stage nor has ended otherwise. Of an Operation that somebody deleted the ACM hears nothing anymore, so its grant
// counts only until the Pod is gone that it was for. What comes after shows in who is available, to both alike.
func (w *world) inFlight(s *v1alpha1.StatefulPod) bool {
	if !statefulpod.Open(s) {
		return false
	}
	g, pod := s.Spec.Grant, w.pods[s.Name]
	if i := w.instanceOf(g.Operation, s.Name); i != nil {
		return i.status.state.InFlight()
	}
	return !w.in.OperationsGone[g.Operation] || statefulpod.EvidenceOf(s, pod) == statefulpod.NotActed || pod != nil && string(pod.UID) == g.PodUID
}

// lostFor is how long a pod must have been unavailable before it is repaired although more are down than may be. A probe that fails
// everywhere for a moment is no reason to restart everything.
const lostFor = 30 * time.Second

// hasNothingToLose says that of a pod that is down: it is not there, or has been down for a while.
func (w *world) hasNothingToLose(s *v1alpha1.StatefulPod) bool {
	if s == nil || w.pods[s.Name] == nil || w.pods[s.Name].DeletionTimestamp != nil {
		return true
	}
	seen := meta.FindStatusCondition(s.Status.Conditions, v1alpha1.ConditionAvailable)
	return seen == nil || seen.Status != metav1.ConditionTrue && w.in.Now.Sub(seen.LastTransitionTime.Time) >= lostFor
}

// exempt says whether the instance may go on though the caps are full. What is down costs nobody anything when it is
// repaired, however many are: members that need each other come up together or not at all. Nor does anybody lose a pod that is down and
// not wanted: it must not wait for another that will never be up.
func (w *world) exempt(i *instance, down bool) bool {
	if i.op.Spec.Type == v1alpha1.ScaleIn {
		return down || w.makesRoom(i)
	}
	return down && w.hasNothingToLose(i.statefulPod())
}

// makesRoom says whether all other pods that are down wait for quota. They cannot come back before this scale-in frees some.
func (w *world) makesRoom(i *instance) bool {
	found := false
	for place := range w.caps.application.unavailable {
		if place == i.indexKey() {
			continue
		}
		list := w.byIndex[place]
		if len(list) != 1 || w.pods[list[0].Name] != nil || list[0].Spec.State != v1alpha1.Running ||
			!statefulpod.OverQuota(cmp.Or(statefulpod.Refused(list[0]), workload.FactsOf(w.sets[place.set]).Refused)) {
			return false
		}
		found = true
	}
	return found
}

// full says why the caps do not allow a stage of the instance now; empty when they do.
func (w *world) full(i *instance, stage v1alpha1.Stage, down bool) string {
	if !costs(stage) || w.exempt(i, down) {
		return ""
	}
	_, why := w.caps.allows(w.counts(i))
	return why
}

// capsFull says whether steps are asked about, the caps allow none of them, and no approval waits to be recorded.
func (w *world) capsFull(p *Plan) bool {
	for _, i := range w.instances {
		if !i.asks {
			continue
		}
		unit := w.caps.unit(w.counts(i))
		if !costs(i.status.stage) || w.down(i.statefulPod()) || w.caps.sets[unit.set].allows(unit) && w.caps.application.allows(unit) {
			return false
		}
	}
	unused, _ := w.unused(p)
	return len(p.About) > 0 && len(unused) <= len(p.Grants)
}

// overtaken says why the instance's grant, which is not acted on, may not be acted on anymore: others have gone down since. Empty when it may.
func (w *world) overtaken(i *instance) string {
	g := grantOf(i.statefulPod())
	if i.status.state != v1alpha1.Granted || i.status.todo != todoNothing || g == nil || g.Operation != i.op.Name || i.set == nil {
		return ""
	}
	if w.predatesLoss(i.side().approval, g.Repair) {
		return texts[question.CodeCapFull]
	}
	return w.full(i, g.Stage, g.Repair)
}

// callBack takes one grant back that the caps do not allow anymore. If that was not enough, the next look finds another.
func (w *world) callBack() {
	for _, i := range w.instances {
		if a := i.side().approval; a != nil && a.Revocable() && w.overtaken(i) != "" {
			i.status.todo, i.status.code = todoReturn, question.CodeCapFull
			return
		}
	}
}

// Overtaken are the decisions whose grants the caps do not allow anymore.
func Overtaken(in Input) map[string]bool { return newWorld(in).allOvertaken() }

func (w *world) allOvertaken() map[string]bool {
	decisions := map[string]bool{}
	for _, i := range w.instances {
		if w.overtaken(i) != "" {
			decisions[i.statefulPod().Spec.Grant.Decision] = true
		}
	}
	return decisions
}
