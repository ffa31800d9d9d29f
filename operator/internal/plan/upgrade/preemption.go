package upgrade

import (
	"cmp"
	"math"
	"slices"

	"k8s.io/apimachinery/pkg/types"
)

// census indexes the pods of one Survey that are not terminating. It is never changed, so that members can share it.
type census struct {
	counts     map[Workload]podCount
	exists     map[types.UID]bool
	byNode     map[string][]Pod
	byWorkload map[Workload][]Pod
	// terminating are the other pods.
	terminating []Pod
}

func newCensus(pods []Pod) census {
	c := census{counts: countPods(pods), exists: map[types.UID]bool{}, byNode: map[string][]Pod{}, byWorkload: map[Workload][]Pod{}}
	for _, pod := range pods {
		if pod.Terminating {
			c.terminating = append(c.terminating, pod)
			continue
		}
		c.exists[pod.UID] = true
		c.byNode[pod.Node] = append(c.byNode[pod.Node], pod)
		c.byWorkload[pod.Workload] = append(c.byWorkload[pod.Workload], pod)
	}
	return c
}

// notePreemptedPods counts a workload as moved by the member's drain if a successor from that drain has preempted one of its pods.
func (p *planner) notePreemptedPods(m *member) {
	now := p.Memory.census
	for i := 0; i < len(m.Moved); i++ { // the list grows, and a preempted pod's successor may preempt too
		for _, pod := range now.byWorkload[m.Moved[i].Workload] {
			if pod.Node == m.Name { // the drain has removed the earlier pods there
				continue
			}
			for _, victim := range m.before.victimsOf(pod, now) {
				m.addVictim(MovedWorkload{Workload: victim.countedAs(), Ready: m.before.counts[victim.countedAs()].ready})
			}
		}
	}
}

func (m *Member) addVictim(victim MovedWorkload) {
	if m.indexOfMoved(victim.Workload) < 0 {
		m.Moved = append(m.Moved, victim)
	}
}

// victimsOf returns the Ready pods of this census that a newer pod may have preempted. Those are deleted, so only their absence shows it.
// As in Kubernetes' page "Pod Priority and Preemption", they were on the node that the pod gets, and had a lower priority.
func (c census) victimsOf(pod Pod, now census) (victims []Pod) {
	if c.exists[pod.UID] {
		return nil
	}
	for _, other := range c.byNode[cmp.Or(pod.Node, pod.NominatedNode)] {
		if other.Ready && other.Priority < pod.Priority && !now.exists[other.UID] {
			victims = append(victims, other)
		}
	}
	return victims
}

// ExposedWorkload is a workload that a moved pod may preempt. A resumed run uses it in place of a census, which is too large for the State.
type ExposedWorkload struct {
	MovedWorkload
	Priority int32 `json:"priority,omitempty"`
	// Node is set only for a task, which has an entry for each of its nodes. Most tasks that are gone have just ended.
	Node string `json:"node,omitempty"`
}

// movedPodsOf returns the pods of the member's moved workloads.
func (c census) movedPodsOf(m *member) (pods []Pod) {
	for _, moved := range m.Moved {
		pods = append(pods, c.byWorkload[moved.Workload]...)
	}
	return pods
}

// noteExposedWorkloads stores the workloads of a lower priority than a pod that is on its way, unless those have moved themselves.
func (p *planner) noteExposedWorkloads() {
	now := p.Memory.census
	highest := int32(math.MinInt32)
	isMoved := map[Workload]bool{}
	for _, m := range p.members {
		for _, moved := range m.Moved {
			isMoved[moved.Workload] = true
		}
		if m.before.counts == nil {
			continue
		}
		for _, pod := range now.movedPodsOf(m) {
			highest = max(highest, pod.Priority)
		}
	}
	taken := p.State.TakenNodes()
	isNoted := map[ExposedWorkload]bool{}
	p.State.Exposed = nil
	for _, pod := range p.in.Survey.Pods {
		w := pod.countedAs()
		exposed := ExposedWorkload{MovedWorkload: MovedWorkload{Workload: w, Ready: now.counts[w].ready}, Priority: pod.Priority}
		if w.EndsByItself() {
			exposed.Node = pod.Node
		}
		if pod.Ready && pod.Priority < highest && !isMoved[w] && !isNoted[exposed] && !slices.Contains(taken, pod.Node) {
			isNoted[exposed] = true
			p.State.Exposed = append(p.State.Exposed, exposed)
		}
	}
}

// resumePreemptions goes on with the drains of an earlier run. An exposed workload that has lost a pod since counts as preempted.
func (p *planner) resumePreemptions() {
	now := p.Memory.census
	lost := slices.DeleteFunc(slices.Clone(p.State.Exposed), func(w ExposedWorkload) bool { return now.counts[w.Workload].ready >= w.Ready })
	for _, m := range p.members {
		if len(m.Owners) == 0 { // its pods are back, or it is skipped
			continue
		}
		m.before = now
		for _, pod := range now.movedPodsOf(m) {
			for _, w := range lost {
				if w.Priority < pod.Priority && (w.Node == "" || w.Node == cmp.Or(pod.Node, pod.NominatedNode)) {
					m.addVictim(w.MovedWorkload)
				}
			}
		}
	}
}
