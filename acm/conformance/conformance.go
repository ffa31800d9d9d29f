// Package conformance tells whether an Application Cluster Manager, of whatever team and in whatever language, keeps the rules
// of the protocol (proto/acm/v1) that Assent's operator relies on. A Go test runs it:
//
//	func TestOurACM(t *testing.T) {
//		conformance.Run(t, conformance.Target{Address: "localhost:50051", Decide: tellPolicy})
//	}
//
// Most rules take milliseconds; two wait until an approval has expired.
package conformance

import (
	"cmp"
	"context"
	"fmt"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"
	"k8s.io/utils/clock"

	"assent.dev/assent/proto/acm/transport"
	acmv1 "assent.dev/assent/proto/acm/v1"
)

// Pods is how many an application of the suite has.
const Pods = 9

// Target is the ACM under test.
type Target struct {
	// Address of its gRPC, such as "localhost:50051".
	Address string
	// Credentials of an operator that may ask about every application; nil: a plain connection.
	Credentials credentials.TransportCredentials
	// Decide lets the policy of an application give this verdict, VERDICT_APPROVE, VERDICT_DEFER or VERDICT_DENY, to every
	// question from now on, and returns once it does. It is first called before anything is asked about the application, which has
	// one set of its own name and nine pods, NAME-0 to NAME-8, all available for long.
	Decide func(*acmv1.Application, acmv1.Verdict) error
	// Restart ends the ACM at once, as a crash does, and starts it again. Without it that rule is not tried.
	Restart func() error
}

// rule is one promise of an ACM.
type rule struct {
	name string
	// why an operator relies on it.
	why string
	// policy is the verdict that the policy of the rule's application gives.
	policy acmv1.Verdict
	// check speaks for an operator of a new application.
	check func(context.Context, *operator) error
}

func (r rule) try(ctx context.Context, s *suite) error {
	o, err := s.begin(r.policy)
	if err != nil {
		return err
	}
	return r.check(ctx, o)
}

// suite is one run.
type suite struct {
	Target
	acm   acmv1.ClusterManagerServiceClient
	clock clock.Clock
	// run is new in each run: an ACM may remember the applications of the last one.
	run          int64
	applications int
}

// Run tries every rule in a subtest of its name.
func Run(t *testing.T, target Target) {
	t.Helper()
	s, closeAll, err := open(target)
	if err != nil {
		t.Fatal(err)
	}
	defer closeAll()
	for _, r := range retired {
		t.Logf("%s is no longer needed: %s", r.name, r.why)
	}
	for _, r := range s.rules() {
		t.Run(r.name, func(t *testing.T) {
			if err := r.try(t.Context(), s); err != nil {
				t.Errorf("%v\nwhy it matters: %s", err, r.why)
			}
		})
	}
}

func open(target Target) (*suite, func(), error) {
	shown := cmp.Or(target.Credentials, insecure.NewCredentials())
	conn, err := grpc.NewClient(target.Address, append(transport.DialOptions(), grpc.WithTransportCredentials(shown))...)
	if err != nil {
		return nil, nil, fmt.Errorf("Target.Address is %q, want HOST:PORT: %w", target.Address, err)
	}
	system := clock.RealClock{}
	s := &suite{Target: target, acm: acmv1.NewClusterManagerServiceClient(conn), clock: system, run: system.Now().UnixNano()}
	return s, func() { _ = conn.Close() }, nil
}
