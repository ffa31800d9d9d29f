package httpjson

import (
	"context"
	"errors"
	"net"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"assent.dev/assent/acm/internal/model/facts"
	"assent.dev/assent/acm/internal/systems/common/ask"
	"assent.dev/assent/acm/internal/systems/common/bound"
	"assent.dev/assent/acm/internal/systems/common/web"
)

// queryPods sends the request pod to every pod, and returns the members, or nil without a mapping for them.
// It puts raw values into raw, and the reasons for missing ones into unknown.
func (c *collection) queryPods(ctx context.Context, q *PodRequest, raw, unknown map[string]any) map[string]*facts.Member {
	answers := c.sendToPods(ctx, Request{Path: q.Path, Headers: q.Headers, Method: q.Method, Body: q.Body, Status: q.Status})
	ctx, cancel := ask.Within(ctx, ask.Timeout)
	defer cancel()
	members := map[string]*facts.Member{}
	for pod, a := range answers {
		c.shards.addAnswerLater(q.Shards, pod, a)
		if a.Value == nil {
			if q.Member.code == nil { // otherwise the member's Unknown has the reason
				unknown[pod] = a.Refused + a.Failure
			}
			continue
		}
		value, err := a.Value.applyMapping(ctx, q.Raw)
		if err != nil {
			unknown[pod] = bound.Reason(err)
		} else if value != nil {
			raw[pod] = value
		}
		m, err := c.mapMember(ctx, q, *a.Value)
		if err != nil {
			answers[pod] = ask.Answer[answer]{Failure: bound.Reason(a.Value.wrapError(err))}
			continue
		}
		members[pod] = m
	}
	if q.Member.code == nil {
		return nil
	}
	for pod, a := range answers {
		if a.Value == nil {
			members[pod] = c.memberWithoutAnswer(a)
			c.unanswered = append(c.unanswered, pod)
		}
	}
	return members
}

// sendToPods sends a request to every pod, and returns the answers by pod.
func (c *collection) sendToPods(ctx context.Context, q Request) map[string]ask.Answer[answer] {
	names := map[*facts.Pod]string{}
	for name, p := range c.pods.Pods().All() {
		names[p] = name
	}
	answers := ask.Pods(ctx, c.pods, func(ctx context.Context, p *facts.Pod) (*answer, error) {
		a, err := c.sendRequest(ctx, q, names[p], nil, "")
		return &a, err
	})
	for pod, a := range answers {
		if strings.HasPrefix(a.Failure, "no answer within") { // package ask writes this text, without the URL
			a.Failure = web.FailedWith(q.Method.String(), c.urlOf(q, pod, ""), errors.New(a.Failure)).Error()
			answers[pod] = a
		}
	}
	return answers
}

// urlOf returns the URL of a request, with its placeholders replaced. For a Path, the host is the pod.
func (c *collection) urlOf(q Request, pod, item string) string {
	p := c.pods.Pods().Get(pod)
	switch {
	case q.Path == "":
		return c.fillPlaceholders(q.URL, pod, item)
	case q.Port != 0:
		return c.web.URL(net.JoinHostPort(p.IP, strconv.Itoa(q.Port)), c.fillPlaceholders(q.Path, pod, item))
	default:
		return c.web.URL(ask.Address(p, portAnnotation, c.port), c.fillPlaceholders(q.Path, pod, item))
	}
}

// sendRequest sends a request for one pod and item. Pods get the application's credentials, and a URL only if Credentials is set.
func (c *collection) sendRequest(ctx context.Context, q Request, pod string, item any, itemText string) (answer, error) {
	client := c.web
	if q.Path == "" && !q.Credentials {
		client = c.anonymous
	}
	if q.Method == http.MethodPost {
		body, err := q.Body.withPlaceholdersFilled(c.application, pod, item, itemText)
		if err != nil {
			return answer{}, err
		}
		client = client.Posting(body)
	}
	return fetchAnswer(ctx, client.With(q.Headers), c.urlOf(q, pod, itemText), q.Status, variables{Pod: pod, Item: item, Pods: c.addresses})
}

// mapMember returns the member from a pod's answer, and records which fields the mapping gave.
// The member is healthy unless the mapping says otherwise.
func (c *Collector) mapMember(ctx context.Context, q *PodRequest, a answer) (*facts.Member, error) {
	value, err := q.Member.applyByField(ctx, a.value, a.vars)
	if err != nil {
		return nil, err
	}
	if value == nil {
		return nil, errors.New("the mapping gives nothing for this answer")
	}
	m, err := memberOf(value, c.settings.Conditions)
	if err != nil {
		return nil, err
	}
	q.Member.forgetGuesses(m, a)
	if m.Healthy == nil && m.Unknown["healthy"] == "" {
		m.Healthy = new(true)
	}
	for field := range value.(map[string]any) { //nolint:forcetypeassert // memberOf has seen that it is one
		usuallyAbsent := field == "disk_error" || field == "condition"
		if slices.Contains(memberFields, field) && !usuallyAbsent { // an answer may bring new keys every second
			c.fields[field] = true
		}
	}
	return m, nil
}

// memberWithoutAnswer returns the member of a pod that did not answer. Every field that other pods report is unknown.
// If the pod does not run, or is not Ready and refuses the connection, the member is known to be unhealthy and behind.
func (c *Collector) memberWithoutAnswer(a ask.Answer[answer]) *facts.Member {
	m := &facts.Member{Unknown: map[string]string{}}
	for field := range c.fields {
		m.Unknown[field] = a.Refused + a.Failure
	}
	if a.Refused == "" {
		a.FillUnanswered(m)
		if !c.fields["caught_up"] {
			delete(m.Unknown, "caught_up")
		}
		return m
	}
	m.Healthy, m.CaughtUp = new(bool), new(bool)
	delete(m.Unknown, "healthy")
	delete(m.Unknown, "caught_up")
	return m
}
