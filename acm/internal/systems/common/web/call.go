package web

import (
	"errors"
	"net/http"
	"net/url"
	"slices"
)

// maxCallBody is how many bytes the answer to a Call may have.
const maxCallBody = 1 << 20

// Call sends a request for its effect, and returns the answer. It succeeds with a status of 2xx, or with an accepted one.
// The Status is the result then, and the error for any other status.
func (c *Client) Call(request *http.Request, accepted []int32) (*Status, error) {
	small := *c
	small.maxBody = maxCallBody
	body, err := small.fetchBody(request, nil)
	if err == nil {
		return &Status{Code: http.StatusOK, Excerpt: c.redactedExcerpt(body), Body: body}, nil
	}
	if s, answered := errors.AsType[*Status](err); answered {
		if s.Code/100 == 2 || slices.Contains(accepted, int32(s.Code)) {
			return s, nil
		}
		return nil, s
	}
	if failed, ok := errors.AsType[*url.Error](err); ok {
		return nil, errors.New(c.redactedExcerpt([]byte(failed.Err.Error()))) // net/http quotes an answer that is no HTTP
	}
	return nil, err
}
