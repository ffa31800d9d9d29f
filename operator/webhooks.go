package main

import (
	"crypto/tls"
	"errors"
	"fmt"
	"maps"
	"net"
	"net/http"
	"slices"
	"strconv"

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
		func(c *tls.Config) { c.GetCertificate = keeper.Certificate },
	}})
	policies := acm.Policies{Cluster: o.cluster, Connections: acms}
	admission.Register(server, admission.Options{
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
