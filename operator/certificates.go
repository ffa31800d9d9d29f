package main

import (
	"fmt"

	"k8s.io/utils/clock"
	ctrl "sigs.k8s.io/controller-runtime"

	"assent.dev/assent/operator/internal/acm"
	"assent.dev/assent/operator/internal/webhook/certificate"
)

// addCertificates adds the Keeper that creates and renews the certificates of the webhooks and of the ACM, if any are needed.
// It runs in every replica.
func addCertificates(mgr ctrl.Manager, o *options) (*certificate.Keeper, acm.Security, error) {
	reachedAs := func(service string, more []string) []string {
		return append([]string{fmt.Sprintf("%s.%s.svc", service, o.leaderNamespace)}, more...)
	}
	keeper := &certificate.Keeper{
		Live: mgr.GetAPIReader(), Writer: mgr.GetClient(), Clock: clock.RealClock{}, Random: randomSource(),
		Log: mgr.GetLogger().WithName("certificates"), Namespace: o.leaderNamespace, Name: o.webhookName,
		Names: reachedAs(o.webhookName, o.webhookHosts), NoWebhooks: o.webhookAddress == "0",
	}
	if o.acmSecret != "" && o.acmTLS == (acm.Files{}) {
		keeper.ACM = certificate.ACM{Secret: o.acmSecret, Hosts: reachedAs(o.acmSecret, o.acmHosts), AskSecret: o.askSecret}
	}
	security := acm.Security{Files: o.acmTLS, Own: keeper.ToACM, OwnHosts: keeper.ACM.Hosts}
	if keeper.NoWebhooks && keeper.ACM.Secret == "" {
		return keeper, security, nil
	}
	return keeper, security, mgr.Add(keeper)
}
