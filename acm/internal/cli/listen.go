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

// httpServer is a small HTTP server with its listener, and the flag that gave its address.
type httpServer struct {
	*http.Server
	flag     string
	listener net.Listener
}

// openListeners listens on the gRPC address and the HTTP addresses. If one fails, it closes all others.
func (p *process) openListeners(o serveOptions, console http.Handler) (err error) {
	p.listener, err = listenAt("listen", o.listen)
	if err != nil {
		return err
	}
	for _, endpoint := range []struct {
		flag, address string
		handler       http.Handler
	}{
		{"metrics", o.metrics, server.MetricsHandler(p.metricsRegistry())},
		{"health", o.health, server.HealthHandler(p.isReady, p.listProblems)},
		{"pprof", o.pprof, pprofHandler()},
		{"console", o.console, console},
	} {
		if endpoint.address == "" {
			continue
		}
		l, err := listenAt(endpoint.flag, endpoint.address)
		if err != nil {
			_ = p.listener.Close()
			for _, earlier := range p.httpServers {
				_ = earlier.listener.Close()
			}
			return err
		}
		httpd := &http.Server{Addr: endpoint.address, Handler: endpoint.handler, ReadHeaderTimeout: headerTimeout}
		p.httpServers = append(p.httpServers, httpServer{httpd, endpoint.flag, l})
	}
	return nil
}

// listenAt listens on a TCP address. Its error names the flag.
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

// pprofHandler serves Go's profiles at the paths that go tool pprof expects.
func pprofHandler() http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("/debug/pprof/", pprof.Index)
	mux.HandleFunc("/debug/pprof/profile", pprof.Profile)
	mux.HandleFunc("/debug/pprof/trace", pprof.Trace)
	return mux
}
