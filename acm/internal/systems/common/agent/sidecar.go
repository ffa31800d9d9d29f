package agent

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"slices"
	"time"

	"assent.dev/assent/acm/internal/model/credentials"
)

// Sidecar is what every agent knows that runs in a container beside its server.
type Sidecar struct {
	Loop
	// Pod is this one's name.
	Pod string
	// Server is the address of the server in this pod.
	Server string
	// Secrets has what the servers want to see.
	Secrets credentials.Folder
	// Namespace is the pod's. A server that is reached by IP address may show a certificate for any Service there.
	Namespace string
}

// Resolve returns the addresses behind HOST:PORT pairs, without the own one. A headless Service stands for all its
// pods. A name that does not exist stands for none. Any other failure is an error, since a member may be hidden by it.
func Resolve(ctx context.Context, peers []string, own string) ([]string, error) {
	var all []string
	for _, peer := range peers {
		host, port, err := net.SplitHostPort(peer)
		if err != nil {
			return nil, err
		}
		found, err := net.DefaultResolver.LookupHost(ctx, host)
		if unknown, ok := errors.AsType[*net.DNSError](err); err != nil && !(ok && unknown.IsNotFound) {
			return nil, err
		}
		for _, ip := range found {
			if address := net.JoinHostPort(ip, port); address != own {
				all = append(all, address)
			}
		}
	}
	slices.Sort(all)
	return slices.Compact(all), nil
}

// probeTimeout bounds a readiness probe, and keeps a silent client from holding a connection.
const probeTimeout = 5 * time.Second

// ServeReadiness answers the pod's readiness probe until it is stopped: 200, or 503 with the reason. An empty address
// serves nothing.
func ServeReadiness(address string, ready func(context.Context) error) (stop func(), err error) {
	if address == "" {
		return func() {}, nil
	}
	listener, err := net.Listen("tcp", address)
	if err != nil {
		return nil, fmt.Errorf("listening for the readiness probe: %w", err)
	}
	server := &http.Server{ReadHeaderTimeout: probeTimeout, Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		ctx, cancel := context.WithTimeout(r.Context(), probeTimeout)
		defer cancel()
		if err := ready(ctx); err != nil {
			http.Error(w, err.Error(), http.StatusServiceUnavailable)
		}
	})}
	go func() { _ = server.Serve(listener) }() //nolint:errcheck // the probe fails then, which says it
	return func() { _ = server.Close() }, nil
}
