package web

import (
	"context"
	"crypto/tls"
	"net/http"
)

// maxSmall is how many bytes an answer to GetSmall may have.
const maxSmall = 64 << 10

// GetSmall reads a short JSON document on a connection of its own, and sends no password or token. secure may be nil.
func GetSmall(ctx context.Context, url string, secure *tls.Config, into any) error {
	c := &Client{maxBody: maxSmall, http: http.Client{
		Transport:     &http.Transport{TLSClientConfig: secure, DisableKeepAlives: true, MaxResponseHeaderBytes: maxHeader},
		CheckRedirect: refuseRedirect,
	}}
	return c.Get(ctx, url, into)
}
