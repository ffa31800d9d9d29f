package main

import (
	"errors"

	"k8s.io/apimachinery/pkg/types"
	"k8s.io/utils/clock"
	ctrl "sigs.k8s.io/controller-runtime"

	"assent.dev/assent/operator/internal/acm"
	"assent.dev/assent/operator/internal/controller/policy"
)

// addPolicies adds the controllers of Policies, which run in the leader. They disrupt nothing, so they are no links of the chain.
func addPolicies(mgr ctrl.Manager, o *options, r access, acms acm.Connections) error {
	ask := acm.Policies{Cluster: o.cluster, Connections: acms}
	status := &policy.Status{
		Client: mgr.GetClient(), Live: mgr.GetAPIReader(), Clock: clock.RealClock{}, Report: ask.Report,
	}
	grants := &policy.Grants{
		Client: mgr.GetClient(), Live: mgr.GetAPIReader(), Suspension: r.suspension, Rights: r.rights, Namespaces: r.namespaces,
		Account: types.NamespacedName{Namespace: o.leaderNamespace, Name: o.acmAccount},
	}
	members := &policy.Members{
		Client: mgr.GetClient(), Cached: r.view, Targets: r.targets, Clock: clock.RealClock{},
		Events: mgr.GetEventRecorder(leaseName), Rights: r.rights, See: ask.See,
	}
	return errors.Join(status.SetupWithManager(mgr), members.SetupWithManager(mgr), grants.SetupWithManager(mgr))
}
