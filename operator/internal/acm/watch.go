package acm

import (
	"context"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"k8s.io/apimachinery/pkg/types"

	"assent.dev/assent/operator/internal/model/acmrequest"
	"assent.dev/assent/proto/acm/transport"
	acmv1 "assent.dev/assent/proto/acm/v1"
)

const (
	// firstWait and longestWait bound the pause before a broken stream of notifications is opened again. Losing one
	// costs latency only, since the operator asks at least every few seconds anyway.
	firstWait   = 100 * time.Millisecond
	longestWait = time.Second
	// refusedWait is the pause after an ACM that gives this operator no notifications: only a person changes that.
	refusedWait = time.Minute
)

// Follow listens for notifications about an application until Unfollow. Repeating it changes nothing.
func (c *Client) Follow(application types.NamespacedName, policy, acm string) {
	conn := c.o.Connections[acm]
	c.mu.Lock()
	defer c.mu.Unlock()
	a := c.application(application)
	if a.followed == (follow{policy, acm}) && a.unfollow != nil {
		return
	}
	if a.unfollow != nil {
		a.unfollow()
		a.unfollow = nil
	}
	if conn == nil {
		return
	}
	ctx, cancel := context.WithCancel(c.ctx)
	a.followed, a.unfollow = follow{policy, acm}, cancel
	request := &acmv1.WatchRequest{ReportsForPreview: true, Application: &acmv1.Application{
		Cluster: c.o.Cluster, Namespace: application.Namespace, Name: application.Name, Policy: policy,
	}}
	go c.follow(ctx, application, acmv1.NewClusterManagerServiceClient(conn), request)
}

// Unfollow stops listening and forgets the application, with any question under way.
func (c *Client) Unfollow(name types.NamespacedName) {
	c.ifKnown(name, func(a *application) {
		if a.unfollow != nil {
			a.unfollow()
		}
		if a.cancel != nil {
			a.cancel()
		}
		delete(c.applications, name)
	})
}

// Notified takes whether "ask again" has come since it was last taken.
func (c *Client) Notified(name types.NamespacedName) (notified bool) {
	c.ifKnown(name, func(a *application) { notified, a.notified = a.notified, false })
	return notified
}

// StateWanted takes whether the ACM has asked for the state, for a preview, since it was last taken.
func (c *Client) StateWanted(name types.NamespacedName) (wanted bool) {
	c.ifKnown(name, func(a *application) { wanted, a.stateWanted = a.stateWanted, false })
	return wanted
}

// PolicyStatus takes what the ACM told of the application's policy by itself since it was last taken.
func (c *Client) PolicyStatus(name types.NamespacedName) (status acmrequest.PolicyStatus, told bool) {
	c.ifKnown(name, func(a *application) {
		status, told = a.policyStatus, a.told
		a.policyStatus, a.told = acmrequest.PolicyStatus{}, false
	})
	return status, told
}

// follow keeps a stream of notifications open.
func (c *Client) follow(ctx context.Context, application types.NamespacedName, client acmv1.ClusterManagerServiceClient, request *acmv1.WatchRequest) {
	wait, route := firstWait, c.route(ctx, application)
	for {
		heard, err := c.listen(route, application, client, request)
		if heard {
			// It was the right replica, and is again once it is back.
			wait, route = firstWait, c.route(ctx, application)
		}
		if code := status.Code(err); code == codes.PermissionDenied || code == codes.Unimplemented {
			wait = refusedWait
		}
		pause := c.o.Clock.NewTimer(wait)
		select {
		case <-ctx.Done():
			pause.Stop()
			return
		case <-pause.C():
		}
		wait = min(2*wait, longestWait)
	}
}

func (c *Client) route(ctx context.Context, application types.NamespacedName) context.Context {
	return transport.ForApplication(ctx, c.o.Cluster, application.Namespace, application.Name)
}

// listen takes notifications until the stream breaks, and tells whether any came and why it broke.
func (c *Client) listen(ctx context.Context, application types.NamespacedName, client acmv1.ClusterManagerServiceClient, request *acmv1.WatchRequest) (bool, error) {
	// The stream opens the moment that an ACM is back, which ends the back-off of the questions.
	stream, err := client.Watch(ctx, request, grpc.WaitForReady(true))
	if err != nil {
		return false, err
	}
	for heard := false; ; heard = true {
		told, err := stream.Recv()
		if err != nil {
			return heard, err
		}
		c.hear(application, request.GetApplication().GetPolicy(), told)
	}
}

// hear takes a notification, or how the policy stands, or both.
func (c *Client) hear(name types.NamespacedName, policy string, r *acmv1.WatchResponse) {
	c.ifKnown(name, func(a *application) {
		if r.BundleError != nil {
			a.policyStatus, a.told = acmrequest.PolicyStatus{Policy: policy, Problem: acmv1.CutBundleError(r.GetBundleError())}, true
		}
		a.stateWanted = a.stateWanted || r.GetCause() == acmv1.CausePreview
		a.notified = a.notified || a.unreachable || r.GetCause() != "" || r.BundleError == nil
		c.signal(name)
	})
}
