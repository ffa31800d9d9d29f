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

// Sidecar has the options of every agent that runs in a container beside its server.
type Sidecar struct {
	Loop
	// Pod is the name of the agent's own pod.
	Pod string
	// Server is the address of the server in this pod.
	Server string
	// Secrets has the credentials for the servers.
	Secrets credentials.Folder
	// Namespace is the pod's namespace. A server that is reached by IP address may present a certificate for any Service in it.
	Namespace string
}

// Resolve returns the sorted IP addresses, with ports, of the HOST:PORT pairs in peers. It omits the address own. A headless Service
// resolves to all its pods, and a name that does not exist resolves to none. Any other failure is an error, since it may hide a member.
func Resolve(ctx context.Context, peers []string, own string) ([]string, error) {
	var all []string
	for _, peer := range peers {
		host, port, err := net.SplitHostPort(peer)
		if err != nil {
			return nil, err
		}
		found, err := net.DefaultResolver.LookupHost(ctx, host)
		dnsErr, isDNSErr := errors.AsType[*net.DNSError](err)
		notFound := isDNSErr && dnsErr.IsNotFound
		if err != nil && !notFound {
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

// ServeReadiness serves the pod's readiness probe until stop is called. It answers 200 if ready returns nil, and otherwise 503 with
// the error. With an empty address it serves nothing.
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
	go func() { _ = server.Serve(listener) }() //nolint:errcheck // an error shows as a failing probe
	return func() { _ = server.Close() }, nil
}
