package console

import (
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"strings"
)

// contentPolicy lets the page load from and connect to the console only, and lets no other page embed it.
const contentPolicy = "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; " +
	"base-uri 'none'; form-action 'none'; frame-ancestors 'none'"

// CheckAddress refuses an address that other machines could reach.
func CheckAddress(address string) error {
	if host, _, err := net.SplitHostPort(address); err != nil || !isLoopback(host) {
		return fmt.Errorf("%q is no loopback address with a port, and the console has no login; write 127.0.0.1:8082, and reach it with kubectl port-forward", address)
	}
	return nil
}

func isLoopback(host string) bool {
	if strings.EqualFold(host, "localhost") {
		return true
	}
	ip, err := netip.ParseAddr(host)
	return err == nil && ip.IsLoopback()
}

// checkHostAndOrigin sets the security headers, and refuses requests from other pages in the same browser.
//
//	header          refused when                       because
//	Host            it is no loopback name             a foreign name can be made to resolve to 127.0.0.1
//	Origin          it is another one                  browsers send it with every POST, and with requests across origins
//	Sec-Fetch-Site  another site asks for /api/        browsers send no Origin for images and scripts (W3C Fetch Metadata)
//
// Any port will do in Host: a port-forward chooses its own.
func checkHostAndOrigin(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		h := w.Header()
		h.Set("Content-Security-Policy", contentPolicy)
		h.Set("X-Content-Type-Options", "nosniff")
		h.Set("Cross-Origin-Resource-Policy", "same-origin")
		h.Set("Cache-Control", "no-store")
		origin := r.Header.Get("Origin")
		otherOrigin := origin != "" && origin != "http://"+r.Host
		site := r.Header.Get("Sec-Fetch-Site")
		otherSite := site == "cross-site" || site == "same-site"
		otherSiteCallsAPI := otherSite && strings.HasPrefix(r.URL.Path, "/api/")
		hostname := (&url.URL{Host: r.Host}).Hostname()
		switch {
		case !isLoopback(hostname):
			http.Error(w, "the console answers only as localhost or a loopback address; reach it with kubectl port-forward", http.StatusForbidden)
		case otherOrigin || otherSiteCallsAPI:
			http.Error(w, "the console answers only its own page", http.StatusForbidden)
		default:
			next.ServeHTTP(w, r)
		}
	})
}
