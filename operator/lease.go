package main

import (
	"context"
	"fmt"
	"os"
	"time"

	"github.com/go-logr/logr"
	coordination "k8s.io/client-go/kubernetes/typed/coordination/v1"
	"k8s.io/client-go/rest"
	"k8s.io/utils/clock"

	"assent.dev/assent/operator/internal/leader"
)

// +kubebuilder:rbac:groups=coordination.k8s.io,resources=leases,verbs=get;create;update,namespace=assent-system

const (
	// leaseName is the Lease that the leader holds.
	leaseName = "assent-operator"
	// leaseTimeout is half the time that a renewal may take, so that one call that hangs does not cost the leadership.
	leaseTimeout = 5 * time.Second
)

// newLease is nil without leader election.
func newLease(config *rest.Config, o *options) (*leader.Lease, error) {
	if !o.leaderElect {
		return nil, nil
	}
	host, err := os.Hostname()
	if err != nil {
		return nil, fmt.Errorf("naming this replica: %w", err)
	}
	id, err := sessionID()
	if err != nil {
		return nil, err
	}
	config = rest.AddUserAgent(rest.CopyConfig(config), "leader-election")
	config.Timeout = leaseTimeout
	client, err := coordination.NewForConfig(config)
	if err != nil {
		return nil, fmt.Errorf("creating the client of the Lease: %w", err)
	}
	return leader.New(client, o.leaderNamespace, leaseName, host+"_"+id, clock.RealClock{}), nil
}

// handOver is for after all controllers have ended. A failure costs the next leader time and nothing else.
func handOver(ctx context.Context, log logr.Logger, lease *leader.Lease) {
	if err := lease.HandOver(context.WithoutCancel(ctx)); err != nil {
		log.Error(err, "leadership not handed over: the next leader waits for the Lease and for approvals to run out")
	}
}
