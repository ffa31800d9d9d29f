package main

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"maps"
	"net"
	"net/http"
	"slices"
	"strconv"
	"time"

	"k8s.io/utils/clock"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/webhook"

	"assent.dev/assent/operator/internal/acm"
	admission "assent.dev/assent/operator/internal/webhook"
	"assent.dev/assent/operator/internal/webhook/certificate"
)

// addWebhooks serves them in every replica, leading or not. A replica is ready only when it can answer.
func addWebhooks(mgr ctrl.Manager, o *options, r reach, keeper *certificate.Keeper, acms acm.Connections) error {
	if o.webhookAddress == "0" {
		return nil
	}
	host, port, err := o.webhookListener()
	if err != nil {
		return err
	}
	server := webhook.NewServer(webhook.Options{Host: host, Port: port, TLSOpts: []func(*tls.Config){
		// The API server speaks HTTP/1.1 to a Service. It shall do the same on localhost, where stoppable would end shared connections.
		func(c *tls.Config) { c.GetCertificate, c.NextProtos = keeper.Certificate, []string{"http/1.1"} },
	}})
	policies := acm.Policies{Cluster: o.cluster, Connections: acms}
	admission.Register(stoppable{server}, admission.Options{
		Cached: mgr.GetCache(), Live: mgr.GetAPIReader(), Writer: mgr.GetClient(), Clock: clock.RealClock{},
		ACMs: slices.Sorted(maps.Keys(acms)), Nodes: r.nodes, Guarded: r.guarded, PolicyFault: policies.Fault, FindPolicy: policies.Find,
	})
	answers := func(probe *http.Request) error {
		if err := keeper.Ready(probe); err != nil {
			return err
		}
		return server.StartedChecker()(probe)
	}
	if err := errors.Join(mgr.Add(server), mgr.AddReadyzCheck("webhooks", answers)); err != nil {
		return fmt.Errorf("adding the webhooks: %w", err)
	}
	return nil
}

// callLimit ends a call for which the API server no longer waits. It is above every timeoutSeconds in config/webhook.
const callLimit = 10 * time.Second

// stoppable is a server that drops no call when it stops, provided that it has left its Service's endpoints.
type stoppable struct{ webhook.Server }

// Register serves a webhook.
func (s stoppable) Register(path string, hook http.Handler) {
	s.Server.Register(path, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		// A connection that is kept open stays with this replica whatever the endpoints say, and the API server does not repeat a
		// call that meets the connection's end.
		w.Header().Set("Connection", "close")
		// controller-runtime waits for calls in flight, but cancels their contexts first.
		ctx, cancel := context.WithTimeout(context.WithoutCancel(r.Context()), callLimit)
		defer cancel()
		hook.ServeHTTP(w, r.WithContext(ctx))
	}))
}

// webhookListener reads --webhook-bind-address.
func (o *options) webhookListener() (host string, port int, err error) {
	host, text, err := net.SplitHostPort(o.webhookAddress)
	if err == nil {
		port, err = strconv.Atoi(text)
	}
	if err != nil || port < 1 || port > 65535 {
		return "", 0, fmt.Errorf("--webhook-bind-address %q: want host:port or :port, for example :9443, or 0 for none", o.webhookAddress)
	}
	return host, port, nil
}
