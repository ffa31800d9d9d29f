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
	a := c.ensureApplication(application)
	if a.followed == (watchTarget{policy, acm}) && a.unfollow != nil {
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
	a.followed = watchTarget{policy, acm}
	a.unfollow = cancel
	request := &acmv1.WatchRequest{ReportsForPreview: true, Application: &acmv1.Application{
		Cluster: c.o.Cluster, Namespace: application.Namespace, Name: application.Name, Policy: policy,
	}}
	go c.keepWatching(ctx, application, acmv1.NewClusterManagerServiceClient(conn), request)
}

// Unfollow stops listening and forgets the application, and cancels any request under way.
func (c *Client) Unfollow(name types.NamespacedName) {
	c.ifKnown(name, func(a *applicationState) {
		if a.unfollow != nil {
			a.unfollow()
		}
		if a.cancel != nil {
			a.cancel()
		}
		delete(c.applications, name)
	})
}

// Notified reports whether the ACM has asked for a new request since the last call.
func (c *Client) Notified(name types.NamespacedName) (notified bool) {
	c.ifKnown(name, func(a *applicationState) {
		notified = a.notified
		a.notified = false
	})
	return notified
}

// StateWanted reports whether the ACM has asked for the application's state, for a preview, since the last call.
func (c *Client) StateWanted(name types.NamespacedName) (wanted bool) {
	c.ifKnown(name, func(a *applicationState) {
		wanted = a.stateWanted
		a.stateWanted = false
	})
	return wanted
}

// PolicyStatus returns the status of the application's policy, if the ACM has sent one since the last call.
func (c *Client) PolicyStatus(name types.NamespacedName) (status acmrequest.PolicyStatus, told bool) {
	c.ifKnown(name, func(a *applicationState) {
		status = a.policyStatus
		told = a.hasPolicyStatus
		a.policyStatus = acmrequest.PolicyStatus{}
		a.hasPolicyStatus = false
	})
	return status, told
}

// keepWatching keeps a stream of notifications open.
func (c *Client) keepWatching(ctx context.Context, application types.NamespacedName, client acmv1.ClusterManagerServiceClient, request *acmv1.WatchRequest) {
	wait := firstWait
	route := c.routeToReplica(ctx, application)
	for {
		heard, err := c.receiveNotifications(route, application, client, request)
		if heard {
			// That replica was responsible for the application. A new route tries it first again.
			wait = firstWait
			route = c.routeToReplica(ctx, application)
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

// routeToReplica returns a context whose calls go to the ACM replica that is responsible for the application.
func (c *Client) routeToReplica(ctx context.Context, application types.NamespacedName) context.Context {
	return transport.ForApplication(ctx, c.o.Cluster, application.Namespace, application.Name)
}

// receiveNotifications handles notifications until the stream breaks. It returns whether any came, and the stream's error.
func (c *Client) receiveNotifications(ctx context.Context, application types.NamespacedName, client acmv1.ClusterManagerServiceClient, request *acmv1.WatchRequest) (bool, error) {
	// The stream opens the moment that an ACM is back, which ends the back-off of the requests.
	stream, err := client.Watch(ctx, request, grpc.WaitForReady(true))
	if err != nil {
		return false, err
	}
	for heard := false; ; heard = true {
		notification, err := stream.Recv()
		if err != nil {
			return heard, err
		}
		c.handleNotification(application, request.GetApplication().GetPolicy(), notification)
	}
}

// handleNotification records a message of the stream: a reason to send a new request, the policy's status, or both.
func (c *Client) handleNotification(name types.NamespacedName, policy string, r *acmv1.WatchResponse) {
	c.ifKnown(name, func(a *applicationState) {
		if r.BundleError != nil {
			a.policyStatus = acmrequest.PolicyStatus{Policy: policy, Problem: acmv1.CutBundleError(r.GetBundleError())}
			a.hasPolicyStatus = true
		}
		if r.GetCause() == acmv1.CausePreview {
			a.stateWanted = true
		}
		onlyPolicyStatus := r.GetCause() == "" && r.BundleError != nil
		if a.unreachable || !onlyPolicyStatus {
			a.notified = true
		}
		c.signalChange(name)
	})
}
