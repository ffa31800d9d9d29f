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
	"assent.dev/assent/operator/internal/acm/inspect"
	"assent.dev/assent/operator/internal/model/draining"
	admission "assent.dev/assent/operator/internal/webhook"
	"assent.dev/assent/operator/internal/webhook/certificate"
	"assent.dev/assent/operator/internal/wouldhold"
)

// addWebhooks serves the webhooks in every replica, leading or not. A replica is ready only when it can answer.
func addWebhooks(mgr ctrl.Manager, o *options, r access, keeper *certificate.Keeper, acms acm.Connections) error {
	if o.webhookAddress == "0" {
		return nil
	}
	host, port, err := o.webhookListener()
	if err != nil {
		return err
	}
	callers := admission.Callers{Knows: keeper.Knows, ClientCA: o.webhookClientCA, ClientName: o.webhookClientName}
	clientAuth := tls.NoClientCert
	if callers.ClientCA != "" {
		if _, err := callers.Roots(); err != nil {
			return err
		}
		clientAuth = tls.RequestClientCert // the gate verifies it; the check for readiness has none
	}
	drainers, err := draining.ParseDrainers(o.drainers)
	if err != nil {
		return err
	}
	policies := acm.Policies{Cluster: o.cluster, Connections: acms}
	mux := http.NewServeMux()
	mux.Handle("/", withGracefulStop(admission.Gate(webhook.NewServer(webhook.Options{}), admission.Options{
		CheckPolicy: policies.Check, Cached: r.view, Live: mgr.GetAPIReader(), Writer: mgr.GetClient(), Clock: clock.RealClock{},
		Inspect: inspect.Relay{Cluster: o.cluster, Connections: acms}.Answer,
		Targets: r.targets, WouldHold: policies.WouldHold, Foresee: policies.Foresee, Drainers: drainers,
		Recorder: wouldhold.Recorder{Live: mgr.GetAPIReader(), Writer: mgr.GetClient(), Events: mgr.GetEventRecorder(leaseName)},
		ACMs:     slices.Sorted(maps.Keys(acms)), Guarded: r.guarded, PolicyFault: policies.Fault, FindPolicy: policies.Find,
		ReviewPods: policies.ReviewPods, Suspension: r.suspension, Installation: r.installation, Rights: r.rights,
	}, callers)))
	server := webhook.NewServer(webhook.Options{Host: host, Port: port, WebhookMux: mux, TLSOpts: []func(*tls.Config){
		// The API server speaks HTTP/1.1 to a Service. It shall do the same on localhost, where withGracefulStop would end shared connections.
		func(c *tls.Config) {
			c.GetCertificate = keeper.Certificate
			c.NextProtos = []string{"http/1.1"}
			c.ClientAuth = clientAuth
		},
	}})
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

// withGracefulStop wraps the handler so that no call is dropped when the server stops, provided that it has left its Service's endpoints.
func withGracefulStop(hook http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		// A connection that is kept open stays with this replica whatever the endpoints say, and the API server does not repeat a
		// call that meets the connection's end.
		w.Header().Set("Connection", "close")
		// controller-runtime waits for calls in flight, but cancels their contexts first.
		ctx, cancel := context.WithTimeout(context.WithoutCancel(r.Context()), callLimit)
		defer cancel()
		deadline, _ := ctx.Deadline()
		if http.NewResponseController(w).SetReadDeadline(deadline) == nil { // a body that never ends would hold its memory
			hook.ServeHTTP(w, r.WithContext(ctx))
		}
	})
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
