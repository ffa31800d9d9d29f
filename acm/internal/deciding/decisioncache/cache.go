// Package decisioncache keeps the last decisions for people who ask why. It is a cache: no answer to an operator depends on it.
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

// Decisions is an contract.Log that remembers. Safe for concurrent use.
//
// A denial, and a defer of the ACM itself, is logged once and may stand for days. So that other decisions do not push it
// out, there are three queues, each with its own share of the memory:
//
//	queue     holds                                            when it is full, the oldest
//	current   the policy's defers and denials that stand       loses its question and moves to brief
//	brief     defers and denials that stand, with no question  is forgotten
//	past      approvals, and whatever was superseded           is forgotten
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
	// free is negative when the queue is too full.
	free int
}

// slot is the place of a decision in a queue.
type slot struct {
	*Decision
	in    *queue
	at    *list.Element
	bytes int
}

// New makes a cache of about that many bytes, which never holds a fact that the mask covers.
func New(mask decisionlog.Mask, bytes int) *Decisions {
	c := &Decisions{mask: mask, applications: map[key]map[string][]*slot{}}
	c.current.free, c.brief.free, c.past.free = bytes*3/8, bytes*3/8, bytes/4
	return c
}

// Decided keeps a decision. A decision that repeats the last one of its step takes that one's place.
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
	last := c.newest(k, d.Pod, d.Operation)
	if c.applications[k] == nil {
		c.applications[k] = map[string][]*slot{}
	}
	s, pods := &slot{Decision: d}, c.applications[k]
	pods[d.Pod] = append(pods[d.Pod], s)
	if last != nil && d.repeats(last.Decision) {
		d.FirstID, d.Since, d.Count, d.serial = last.FirstID, last.Since, last.Count+1, last.serial
		c.remove(last) // only now, so that the application's map is not dropped and made again
	} else if last != nil && last.in != &c.past {
		last.move(&c.past)
	}
	switch {
	case d.Verdict == decision.Approve || d.Forced:
		s.move(&c.past)
	case d.Question == nil:
		s.move(&c.brief)
	default:
		s.move(&c.current)
	}
	if len(pods[d.Pod]) > maxOfPod {
		c.remove(pods[d.Pod][0])
	}
	c.shrink()
}

func (s *slot) move(to *queue) {
	s.leave()
	s.in, s.at, s.bytes = to, to.slots.PushBack(s), s.size()
	to.free -= s.bytes
}

func (s *slot) leave() {
	if s.in != nil {
		s.in.slots.Remove(s.at)
		s.in.free += s.bytes
	}
}

func (q *queue) oldest() *slot { return q.slots.Front().Value.(*slot) }

func (c *Decisions) shrink() {
	for c.current.free < 0 {
		s := c.current.oldest()
		brief := *s.Decision // readers may hold the old one
		brief.Question, brief.Facts, brief.Ages = nil, nil, nil
		s.Decision = &brief
		s.move(&c.brief)
	}
	for _, q := range [...]*queue{&c.brief, &c.past} {
		for q.free < 0 {
			s := q.oldest()
			// Without the pod's newest decision, an older one would pass for the newest.
			if all := c.applications[keyOf(s.Application)][s.Pod]; all[len(all)-1] == s {
				c.removeAll(all)
			} else {
				c.remove(s)
			}
		}
	}
}

func (c *Decisions) removeAll(slots []*slot) {
	for _, s := range slices.Clone(slots) {
		c.remove(s)
	}
}

func (c *Decisions) remove(s *slot) {
	s.leave()
	k := keyOf(s.Application)
	pods := c.applications[k]
	if pods[s.Pod] = slices.DeleteFunc(pods[s.Pod], func(o *slot) bool { return o == s }); len(pods[s.Pod]) == 0 {
		delete(pods, s.Pod)
	}
	if len(pods) == 0 {
		delete(c.applications, k)
	}
}

func (c *Decisions) newest(k key, pod, operation string) *slot {
	for _, s := range slices.Backward(c.applications[k][pod]) {
		if operation == "" || s.Operation == operation {
			return s
		}
	}
	return nil
}

// Newest is the last decision about a pod in an operation, or in any if operation is empty; nil when none is kept.
func (c *Decisions) Newest(a decision.ApplicationRef, pod, operation string) *Decision {
	c.mu.Lock()
	defer c.mu.Unlock()
	if s := c.newest(keyOf(a), pod, operation); s != nil {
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
