package httpjson

import (
	"context"
	"errors"
	"slices"

	"assent.dev/assent/acm/internal/collect/ask"
	"assent.dev/assent/acm/internal/collect/bound"
	"assent.dev/assent/acm/internal/facts"
)

// askPods returns the members, or nil without a mapping for them. It puts raw values into raw, and the reasons for
// missing ones into unknown.
func (c *Collector) askPods(ctx context.Context, q *PodQuestion, s *facts.Snapshot, raw, unknown map[string]any) map[string]*facts.Member {
	answers := c.getOfPods(ctx, s, q.Path, q.Headers, q.Status)
	ctx, cancel := context.WithTimeout(ctx, ask.Timeout)
	defer cancel()
	members := map[string]*facts.Member{}
	for pod, a := range answers {
		if a.Value == nil {
			if q.Member.code == nil { // else the member says why
				unknown[pod] = a.Refused + a.Failure
			}
			continue
		}
		if value, err := q.Raw.run(ctx, *a.Value, pod); err != nil {
			unknown[pod] = bound.Reason(err)
		} else if value != nil {
			raw[pod] = value
		}
		m, err := c.member(ctx, q, *a.Value, pod)
		if err != nil {
			a.Value, a.Failure = nil, bound.Reason(err)
			answers[pod] = a
			continue
		}
		members[pod] = m
	}
	if q.Member.code == nil {
		return nil
	}
	for pod, a := range answers {
		if a.Value == nil {
			members[pod] = c.silent(a)
		}
	}
	return members
}

func (c *Collector) getOfPods(ctx context.Context, s *facts.Snapshot, path string, headers Headers, means Meanings) map[string]ask.Answer[any] {
	return ask.Pods(ctx, s, func(ctx context.Context, p *facts.Pod) (*any, error) {
		answer, err := get(ctx, c.web.With(headers), c.web.URL(ask.Address(p, portAnnotation, c.port), path), means)
		return &answer, err
	})
}

// member maps one answer and remembers which fields it has.
func (c *Collector) member(ctx context.Context, q *PodQuestion, answer any, pod string) (*facts.Member, error) {
	value, err := q.Member.runFields(ctx, answer, pod)
	if err != nil {
		return nil, err
	}
	if value == nil {
		return nil, errors.New("the mapping gives nothing for this answer")
	}
	m, err := memberOf(value)
	if err != nil {
		return nil, err
	}
	if m.Healthy == nil && m.Unknown["healthy"] == "" {
		m.Healthy = new(true)
	}
	for field := range value.(map[string]any) { //nolint:forcetypeassert // memberOf has seen that it is one
		if slices.Contains(memberFields, field) { // an answer may bring new keys every second
			c.fields[field] = true
		}
	}
	return m, nil
}

// silent returns the member of a pod that does not answer. Every field that other pods report is unknown.
func (c *Collector) silent(a ask.Answer[any]) *facts.Member {
	m := &facts.Member{Unknown: map[string]string{}}
	for field := range c.fields {
		m.Unknown[field] = a.Refused + a.Failure
	}
	if a.Refused == "" {
		m.Unknown["healthy"] = a.Failure
		return m
	}
	m.Healthy, m.CaughtUp = new(bool), new(bool)
	delete(m.Unknown, "healthy")
	delete(m.Unknown, "caught_up")
	return m
}
