package server

import (
	"context"
	"maps"

	"google.golang.org/grpc"

	"assent.dev/assent/acm/internal/serving/peers"
	acmv1 "assent.dev/assent/proto/acm/v1"
)

// location is the replica that evaluates an application.
type location struct {
	// peer is nil for this replica.
	peer   *grpc.ClientConn
	status *acmv1.ApplicationStatus
}

// covers reports whether the other application has this key's namespace and name, in any cluster. A key without a name covers all.
func (k applicationKey) covers(other applicationKey) bool {
	return k.name == "" || (other.namespace == k.namespace && other.name == k.name)
}

// locateApplications returns the applications of all replicas that the key covers, and that the caller may read. If several replicas know
// an application, the one with the operator's newest request wins: only that replica knows the steps in flight. An application that an
// operator only watches is included, because that replica knows its policy.
//
// The operator's hash cannot identify the replica. An operator switches to another replica after a timeout, may reach the replicas at
// other addresses, or may not hash at all.
func (s *Server) locateApplications(ctx context.Context, wanted applicationKey) map[applicationKey]location {
	found := map[applicationKey]location{}
	for _, seen := range s.seenOf(wanted) {
		found[keyOf(seen.Application)] = location{status: s.statusOf(seen.Application, seen.LastRequest)}
	}
	request := &acmv1.ListApplicationsRequest{Application: &acmv1.Application{Namespace: wanted.namespace, Name: wanted.name}}
	lists := peers.Ask(ctx, s.o.Peers, func(ctx context.Context, peer *grpc.ClientConn) (*acmv1.ListApplicationsResponse, error) {
		return acmv1.NewInspectServiceClient(peer).ListApplications(ctx, request)
	})
	for peer, list := range lists {
		for _, theirs := range list.GetApplications() {
			k := keyOf(applicationOf(theirs.GetApplication()))
			best, known := found[k]
			if !known || theirs.GetLastEvaluate().AsTime().After(best.status.GetLastEvaluate().AsTime()) {
				found[k] = location{peer: peer, status: theirs}
			}
		}
	}
	// Peers answer by this replica's rights, which may be wider than the caller's.
	names := clientNames(ctx)
	maps.DeleteFunc(found, func(k applicationKey, _ location) bool {
		return !wanted.covers(k) || s.checkAccess(names, k.cluster, k.namespace, false) != nil
	})
	return found
}

// admitPeer refuses a peer that may not read every application. A shortened list would look complete to that peer.
func (s *Server) admitPeer(ctx context.Context) error {
	if !peers.Forwarded(ctx) {
		return nil
	}
	return s.AdmitReplica(ctx)
}

// notificationsOfPeers merges the peers' streams about one application.
func (s *Server) notificationsOfPeers(ctx context.Context, r *acmv1.WatchRequest) <-chan *acmv1.WatchResponse {
	return peers.Follow(ctx, s.o.Peers, func(ctx context.Context, peer *grpc.ClientConn) (acmv1.ClusterManagerService_WatchClient, error) {
		return acmv1.NewClusterManagerServiceClient(peer).Watch(ctx, r)
	})
}

// decisionsOfPeers merges the peers' decisions. They are not yet filtered by the caller's rights.
func (s *Server) decisionsOfPeers(ctx context.Context, r *acmv1.WatchDecisionsRequest) <-chan *acmv1.WatchDecisionsResponse {
	return peers.Follow(ctx, s.o.Peers, func(ctx context.Context, peer *grpc.ClientConn) (acmv1.InspectService_WatchDecisionsClient, error) {
		return acmv1.NewInspectServiceClient(peer).WatchDecisions(ctx, r)
	})
}
