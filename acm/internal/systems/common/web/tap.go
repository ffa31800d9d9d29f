package web

import (
	"context"
	"net/url"
)

// Tap intercepts a client's requests, to record answers or to replay them. The body that send returns has its credentials redacted.
type Tap func(address *url.URL, requestBody []byte, send func() (status int, body []byte, err error)) (status int, body []byte, err error)

type tapKey struct{}

// Through returns a context whose requests all go through the tap.
func Through(ctx context.Context, tap Tap) context.Context {
	return context.WithValue(ctx, tapKey{}, tap)
}
