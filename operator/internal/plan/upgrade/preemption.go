package upgrade

import (
	"cmp"
	"fmt"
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
// It fails the run if that pod had no controller.
func (p *planner) notePreemptedPods(m *member) {
	now := p.Memory.census
	for i := 0; i < len(m.Moved); i++ { // the list grows, and a preempted pod's successor may preempt too
		for _, pod := range now.byWorkload[m.Moved[i].Workload] {
			for _, victim := range m.before.victimsOf(pod, now) {
				if victim.Owner == "" && victim.Workload == (Workload{}) {
					p.failRun(m, fmt.Sprintf("pod %s is gone, probably preempted for %s, and no controller creates it again", victim.Name, pod.Name))
					return
				}
				isNoted := slices.ContainsFunc(m.Moved, func(moved MovedWorkload) bool { return moved.Workload == victim.Workload })
				if !isNoted {
					m.Moved = append(m.Moved, MovedWorkload{Workload: victim.Workload, Ready: m.before.counts[victim.Workload].ready})
				}
			}
		}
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
