package httpjson

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"assent.dev/assent/acm/internal/systems/common/ask"
	"assent.dev/assent/acm/internal/systems/common/bound"
)

const (
	// maxItemRequests bounds the lists for "each" of all pods together, and eachTimeout the time for all their items.
	maxItemRequests = 1000
	eachTimeout     = 2 * time.Second
	// maxShardRequests applies instead to a request that gives only shards. It has the time and the pauses of a listing.
	maxShardRequests = 10_000
)

// checkEach validates the setting "each" of one request, and its use of {item}.
func (m More) checkEach(name string) error {
	q := m[name]
	earlier, known := m[q.Each]
	origin := urlParts.FindStringSubmatch(q.URL)
	usesItem := strings.Contains(q.Path+q.URL+string(q.Body), "{item}")
	switch {
	case (q.Each != "") != usesItem:
		return fmt.Errorf(`more.%s: want "each" together with {item} in the path or url, or in the body`, name)
	case q.Each == "":
	case !known || earlier.Each != "" || earlier.Raw.code == nil:
		return fmt.Errorf(`more.%s.each: %q, want the name of another request in "more" that has "raw" and no "each"`, name, q.Each)
	case origin != nil && strings.Contains(origin[1], "{item}"):
		return fmt.Errorf("more.%s.url: an answer may not choose the host; put {item} into the path or the query", name)
	case (q.Path == "") != (earlier.Path == "") || q.isPerPod() != earlier.isPerPod():
		return fmt.Errorf(`more.%s: want the same kind of address as %s has: both a "path", or both a "url", with or without {pod}`, name, q.Each)
	}
	return nil
}

// itemRequest is one item of a pod's list. text is the item as it appears in a URL.
type itemRequest struct {
	pod, text string
	item      any
}

// queryEachItem sends a request once for each item of the lists, which are keyed by pod like the earlier answers.
// A pod's result has all its items or none, so that a rule over every item misses no bad one.
func (c *collection) queryEachItem(ctx context.Context, name string, lists map[string]ask.Answer[any], maxRequests int) {
	q := c.settings.More[name]
	requests, failed := itemRequestsOf(lists, q.Each, maxRequests)
	values, errs := make([]any, len(requests)), make([]error, len(requests))
	inParallel(len(requests), func(i int) {
		r := requests[i]
		a, err := c.sendRequest(ctx, q, r.pod, r.item, r.text)
		if err != nil {
			errs[i] = err
			return
		}
		c.shards.addAnswer(ctx, q.Shards, r.pod, ask.Answer[answer]{Value: &a})
		values[i], errs[i] = a.applyMapping(ctx, q.Raw)
	})
	for i, r := range requests {
		if _, has := failed[r.pod]; errs[i] != nil && !has {
			failed[r.pod] = ask.Answer[answer]{Failure: bound.Reason(errs[i])}
		}
	}
	for pod := range lists {
		if a, has := failed[pod]; has {
			c.shards.addAnswer(ctx, q.Shards, pod, a)
			c.more.storeResult(nil, errors.New(a.Refused+a.Failure), name, pod)
		} else if q.Raw.code != nil {
			c.more.storeResult(map[string]any{}, nil, name, pod)
		}
	}
	for i, r := range requests {
		if _, has := failed[r.pod]; !has {
			c.more.storeResult(values[i], nil, name, r.pod, r.text)
		}
	}
}

// itemRequestsOf returns the items of all lists, and the failure of each pod without a usable list. source names the request that
// gave the lists. If there are more than maxRequests items, all pods fail.
func itemRequestsOf(lists map[string]ask.Answer[any], source string, maxRequests int) (requests []itemRequest, failed map[string]ask.Answer[answer]) {
	failed = map[string]ask.Answer[answer]{}
	for pod, list := range lists {
		if list.Value == nil {
			failed[pod] = ask.Answer[answer]{Refused: list.Refused, Failure: list.Failure}
			continue
		}
		items, err := itemsOf(*list.Value, pod)
		if err != nil {
			failed[pod] = ask.Answer[answer]{Failure: fmt.Sprintf("more.%s.raw %v", source, err)}
			continue
		}
		requests = append(requests, items...)
	}
	if len(requests) <= maxRequests {
		return requests, failed
	}
	tooMany := fmt.Sprintf("more.%s.raw gives %d items for all pods, want at most %d", source, len(requests), maxRequests)
	for pod := range lists {
		failed[pod] = ask.Answer[answer]{Failure: tooMany}
	}
	return nil, failed
}

// itemsOf returns the items of one pod's list. It fails unless each is a text or a number that can be part of a URL.
func itemsOf(value any, pod string) ([]itemRequest, error) {
	list, is := value.([]any)
	if !is {
		return nil, errors.New("gives no list; want one such as [.items[].name]")
	}
	requests := make([]itemRequest, len(list))
	for i, item := range list {
		text := fmt.Sprint(item)
		switch item := item.(type) {
		case float64:
			text = strconv.FormatFloat(item, 'f', -1, 64)
		case nil, bool, []any, map[string]any:
			return nil, fmt.Errorf("gives %.80v as an item, want a text or a number", item)
		}
		// Servers resolve dot segments even when they are escaped (RFC 3986, 6.2.2).
		if strings.Trim(text, ".") == "" || len(text) > bound.MaxName {
			return nil, fmt.Errorf("gives the item %.80q, which cannot be part of a URL", text)
		}
		requests[i] = itemRequest{pod, text, item}
	}
	return requests, nil
}
