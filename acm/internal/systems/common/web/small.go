package web

import (
	"context"
	"crypto/tls"
	"net/http"
)

// mostSmall is how many bytes an answer to GetSmall may have.
const mostSmall = 64 << 10

// GetSmall reads a short JSON document on a connection of its own, and shows no password or token. Secure may be nil.
func GetSmall(ctx context.Context, url string, secure *tls.Config, into any) error {
	c := &Client{mostBody: mostSmall, http: http.Client{
		Transport:     &http.Transport{TLSClientConfig: secure, DisableKeepAlives: true, MaxResponseHeaderBytes: mostHeader},
		CheckRedirect: stay,
	}}
	return c.Get(ctx, url, into)
}
