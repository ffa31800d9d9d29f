package agent

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"google.golang.org/grpc"

	"assent.dev/assent/acm/internal/systems/common/bound"
)

// statusTimeout is how long a member may take to answer before it counts as down.
const statusTimeout = time.Second

// maxMembers bounds the connections that one member list makes the agent open. etcd's FAQ advises no more than seven members.
const maxMembers = 100

// newClient returns an etcd client for the endpoints, with the agent's credentials.
func (a *preparer) newClient(endpoints []string) (*clientv3.Client, error) {
	secure, tlsErr := cmp.Or(a.o.TLS, a.o.Secrets.TLS()).Config()
	user, password, loginErr := a.o.Secrets.To(cmp.Or(endpoints...)).Login("") // all members have the same users
	if err := errors.Join(tlsErr, loginErr); err != nil {
		return nil, err
	}
	options := []grpc.DialOption{grpc.WithMaxHeaderListSize(bound.MaxGRPC)}
	if a.dial != nil {
		secure = nil // the dialer does TLS
		options = append(options, grpc.WithContextDialer(a.dial))
		endpoints = slices.Clone(endpoints)
		for i := range endpoints {
			endpoints[i] = a.endpointFor(endpoints[i])
		}
	}
	return clientv3.New(clientv3.Config{
		Endpoints: endpoints, TLS: secure, Username: user, Password: password, DialTimeout: callTimeout, Logger: zap.NewNop(),
		MaxCallRecvMsgSize: bound.MaxGRPC, DialOptions: options,
	})
}

// endpointFor returns the URL, without its scheme if the dialer does TLS. With https the client would do TLS a second time.
func (a *preparer) endpointFor(url string) string {
	_, address, hasScheme := strings.Cut(url, "://")
	if hasScheme && a.dial != nil {
		return address
	}
	return url
}

// listMembers returns the member list, as agreed by a majority, with the status of each member that answers.
func (a *preparer) listMembers(ctx context.Context, c *clientv3.Client) ([]member, error) {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	list, err := c.MemberList(ctx)
	if err != nil {
		return nil, fmt.Errorf("listing the members: %w", err)
	}
	if len(list.Members) > maxMembers {
		return nil, fmt.Errorf("the cluster lists more than %d members", maxMembers)
	}
	members := make([]member, len(list.Members))
	for i, m := range list.Members {
		members[i] = member{id: m.ID, name: m.Name, peerURLs: m.PeerURLs, clientURLs: m.ClientURLs, learner: m.IsLearner}
	}
	endpoints := a.endpointsOf(members)
	statuses := make([]*clientv3.StatusResponse, len(endpoints))
	var asked sync.WaitGroup
	for i, endpoint := range endpoints {
		asked.Go(func() { statuses[i] = statusAt(ctx, c, endpoint) })
	}
	asked.Wait()
	for i, status := range statuses {
		at := slices.IndexFunc(members, func(m member) bool { return status != nil && m.id == status.Header.GetMemberId() })
		if at < 0 {
			continue
		}
		m := &members[at]
		m.answers = true
		m.leads = status.Leader == m.id
		m.applied = status.RaftAppliedIndex
		if pod := a.pods[endpoints[i]]; pod != "" { // charts name members as they like; policies know them by their pods
			m.name = pod
			m.clientURLs = endpoints[i : i+1]
		}
	}
	return members, nil
}

// endpointsOf returns the endpoints to ask for a status. A sidecar uses the members' client URLs. The ACM uses the pods' addresses, as the
// collector does, because a URL that a member advertises may lead to a Service, or by now to another pod.
func (a *preparer) endpointsOf(members []member) (endpoints []string) {
	if a.pods != nil {
		return a.o.Endpoints[:min(len(a.o.Endpoints), maxMembers)]
	}
	for i := range members {
		if members[i].hasStarted() {
			endpoints = append(endpoints, members[i].clientURLs[0])
		}
	}
	return endpoints
}

// statusAt returns the status at the endpoint, or nil if the call fails or takes longer than statusTimeout.
func statusAt(ctx context.Context, c *clientv3.Client, endpoint string) *clientv3.StatusResponse {
	ctx, cancel := context.WithTimeout(ctx, statusTimeout)
	defer cancel()
	status, err := c.Status(ctx, endpoint)
	if err != nil {
		return nil
	}
	return status
}

// voterURLs returns the client URLs of all voters.
func voterURLs(members []member) []string {
	var urls []string
	for i := range members {
		if !members[i].learner {
			urls = append(urls, members[i].clientURLs...)
		}
	}
	return urls
}
