package cli

import (
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/http/pprof"
	"syscall"
	"time"

	"assent.dev/assent/acm/internal/serving/server"
)

// headerTimeout keeps a silent client from holding a connection of the small HTTP servers.
const headerTimeout = 5 * time.Second

// page is a small HTTP server with its listener, and the flag that gave its address.
type page struct {
	*http.Server
	flag     string
	listener net.Listener
}

// listen takes all addresses, or none.
func (p *process) listen(o serveOptions, console http.Handler) (err error) {
	if p.listener, err = listenAt("listen", o.listen); err != nil {
		return err
	}
	for _, w := range []struct {
		flag, address string
		handler       http.Handler
	}{
		{"metrics", o.metrics, server.MetricsHandler(p.registry())},
		{"health", o.health, server.HealthHandler(p.ready, p.problems)},
		{"pprof", o.pprof, profiles()},
		{"console", o.console, console},
	} {
		if w.address == "" {
			continue
		}
		l, err := listenAt(w.flag, w.address)
		if err != nil {
			_ = p.listener.Close()
			for _, earlier := range p.web {
				_ = earlier.listener.Close()
			}
			return err
		}
		p.web = append(p.web, page{&http.Server{Addr: w.address, Handler: w.handler, ReadHeaderTimeout: headerTimeout}, w.flag, l})
	}
	return nil
}

func listenAt(flag, address string) (net.Listener, error) {
	l, err := net.Listen("tcp", address)
	if errors.Is(err, syscall.EADDRINUSE) {
		return nil, fmt.Errorf("--%s: %w; give it another port", flag, err)
	}
	if err != nil {
		return nil, fmt.Errorf("--%s: %w", flag, err)
	}
	return l, nil
}

// profiles are Go's own, under the paths that its tools know.
func profiles() http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("/debug/pprof/", pprof.Index)
	mux.HandleFunc("/debug/pprof/profile", pprof.Profile)
	mux.HandleFunc("/debug/pprof/trace", pprof.Trace)
	return mux
}
