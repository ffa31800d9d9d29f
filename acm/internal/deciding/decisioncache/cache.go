// Package decisioncache keeps recent decisions for `why` and the console. It is only a cache: no answer to an operator depends on it.
package decisioncache

import (
	"cmp"
	"container/list"
	"slices"
	"sync"

	"assent.dev/assent/acm/internal/model/contract"
	"assent.dev/assent/acm/internal/model/decision"
	"assent.dev/assent/acm/internal/model/decisionlog"
)

const (
	// MaxBytes is about how much memory all kept decisions take.
	MaxBytes = 32 << 20
	// maxOfPod keeps one flapping pod from filling the timeline.
	maxOfPod = 16
)

// key identifies an application; its policy may change.
type key struct{ cluster, namespace, name string }

func keyOf(a decision.ApplicationRef) key { return key{a.Cluster, a.Namespace, a.Name} }

// Decisions is a contract.Log that keeps recent decisions in memory. Safe for concurrent use.
//
// A denial, and a defer of the ACM itself, is logged once and may stay in force for days. So that other decisions do not
// evict it, there are three queues, each with its own share of the memory:
//
//	queue     holds                                            when it is full, the oldest
//	current   the policy's defers and denials in force         loses its input and moves to brief
//	brief     defers and denials in force, without an input    is dropped
//	past      approvals, and whatever was superseded           is dropped
type Decisions struct {
	mask decisionlog.Mask

	mu                   sync.Mutex
	current, brief, past queue
	// applications has the decisions of each pod, oldest first.
	applications map[key]map[string][]*slot
	serial       uint64
}

type queue struct {
	slots list.List
	// free is the number of bytes left. It is negative when the queue is too full.
	free int
}

// slot is the place of a decision in a queue.
type slot struct {
	*Decision
	queue   *queue
	element *list.Element
	bytes   int
}

// New returns a cache of about that many bytes. The cache never holds a fact that the mask covers.
func New(mask decisionlog.Mask, bytes int) *Decisions {
	c := &Decisions{mask: mask, applications: map[key]map[string][]*slot{}}
	c.current.free = bytes * 3 / 8
	c.brief.free = bytes * 3 / 8
	c.past.free = bytes / 4
	return c
}

// Decided stores a decision, unless it is a preview. A decision that repeats the last one of its step replaces that one.
func (c *Decisions) Decided(e contract.Entry) {
	if e.Preview {
		return
	}
	d := decisionOf(e, c.mask)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.serial++
	d.serial = c.serial
	k := keyOf(d.Application)
	last := c.newestSlot(k, d.Pod, d.Operation)
	if c.applications[k] == nil {
		c.applications[k] = map[string][]*slot{}
	}
	s := &slot{Decision: d}
	pods := c.applications[k]
	pods[d.Pod] = append(pods[d.Pod], s)
	if last != nil && d.hasSameOutcome(last.Decision) {
		d.FirstID = last.FirstID
		d.Since = last.Since
		d.Count = last.Count + 1
		d.serial = last.serial
		c.removeSlot(last) // after the append, so that the application's map is not dropped and recreated
	} else if last != nil && last.queue != &c.past {
		last.moveTo(&c.past)
	}
	switch {
	case d.Verdict == decision.Approve || d.Forced:
		s.moveTo(&c.past)
	case d.Input == nil:
		s.moveTo(&c.brief)
	default:
		s.moveTo(&c.current)
	}
	if len(pods[d.Pod]) > maxOfPod {
		c.removeSlot(pods[d.Pod][0])
	}
	c.shrinkQueues()
}

// moveTo appends the slot to a queue, and removes it from its previous one.
func (s *slot) moveTo(to *queue) {
	s.leaveQueue()
	s.queue = to
	s.element = to.slots.PushBack(s)
	s.bytes = s.estimatedBytes()
	to.free -= s.bytes
}

// leaveQueue removes the slot from its queue, if it is in one.
func (s *slot) leaveQueue() {
	if s.queue != nil {
		s.queue.slots.Remove(s.element)
		s.queue.free += s.bytes
	}
}

func (q *queue) oldestSlot() *slot { return q.slots.Front().Value.(*slot) }

// shrinkQueues demotes or drops the oldest decisions until no queue is too full.
func (c *Decisions) shrinkQueues() {
	for c.current.free < 0 {
		s := c.current.oldestSlot()
		brief := *s.Decision // readers may hold the old one
		brief.Input = nil
		brief.Facts = nil
		brief.Ages = nil
		s.Decision = &brief
		s.moveTo(&c.brief)
	}
	for _, q := range [...]*queue{&c.brief, &c.past} {
		for q.free < 0 {
			s := q.oldestSlot()
			// If the pod's newest decision goes, its older ones go too. Otherwise one of them would be shown as the newest.
			all := c.applications[keyOf(s.Application)][s.Pod]
			if all[len(all)-1] == s {
				c.removeAll(all)
			} else {
				c.removeSlot(s)
			}
		}
	}
}

func (c *Decisions) removeAll(slots []*slot) {
	for _, s := range slices.Clone(slots) {
		c.removeSlot(s)
	}
}

// removeSlot drops a decision from its queue and from its pod's list.
func (c *Decisions) removeSlot(s *slot) {
	s.leaveQueue()
	k := keyOf(s.Application)
	pods := c.applications[k]
	pods[s.Pod] = slices.DeleteFunc(pods[s.Pod], func(o *slot) bool { return o == s })
	if len(pods[s.Pod]) == 0 {
		delete(pods, s.Pod)
	}
	if len(pods) == 0 {
		delete(c.applications, k)
	}
}

// newestSlot is Newest for a caller that holds c.mu.
func (c *Decisions) newestSlot(k key, pod, operation string) *slot {
	for _, s := range slices.Backward(c.applications[k][pod]) {
		if operation == "" || s.Operation == operation {
			return s
		}
	}
	return nil
}

// Newest returns the last decision about a pod in an operation, or in any if operation is empty. It returns nil if none is kept.
func (c *Decisions) Newest(a decision.ApplicationRef, pod, operation string) *Decision {
	c.mu.Lock()
	defer c.mu.Unlock()
	if s := c.newestSlot(keyOf(a), pod, operation); s != nil {
		return s.Decision
	}
	return nil
}

// Timeline lists the decisions about a pod, or about all pods if pod is empty. The one that began last comes first.
func (c *Decisions) Timeline(a decision.ApplicationRef, pod string) []*Decision {
	var all []*Decision
	c.mu.Lock()
	pods := c.applications[keyOf(a)]
	if pod != "" {
		pods = map[string][]*slot{pod: pods[pod]}
	}
	for _, slots := range pods {
		for _, s := range slots {
			all = append(all, s.Decision)
		}
	}
	c.mu.Unlock()
	slices.SortFunc(all, func(a, b *Decision) int { return cmp.Compare(b.serial, a.serial) })
	return all
}

// Forget drops the decisions of an application.
func (c *Decisions) Forget(a decision.ApplicationRef) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, slots := range c.applications[keyOf(a)] {
		c.removeAll(slots)
	}
}
