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

func (a *preparer) connect(endpoints []string) (*clientv3.Client, error) {
	secure, err1 := cmp.Or(a.o.TLS, a.o.Secrets.TLS()).Config()
	user, password, err2 := a.o.Secrets.To(cmp.Or(endpoints...)).Login("") // all members have the same users
	if err := errors.Join(err1, err2); err != nil {
		return nil, err
	}
	options := []grpc.DialOption{grpc.WithMaxHeaderListSize(bound.MaxGRPC)}
	if a.dial != nil {
		secure, options, endpoints = nil, append(options, grpc.WithContextDialer(a.dial)), slices.Clone(endpoints)
		for i := range endpoints {
			endpoints[i] = a.endpoint(endpoints[i])
		}
	}
	return clientv3.New(clientv3.Config{
		Endpoints: endpoints, TLS: secure, Username: user, Password: password, DialTimeout: callTimeout, Logger: zap.NewNop(),
		MaxCallRecvMsgSize: bound.MaxGRPC, DialOptions: options,
	})
}

// endpoint drops the scheme where the dialer does TLS: with https the client would do it a second time.
func (a *preparer) endpoint(url string) string {
	if _, address, has := strings.Cut(url, "://"); has && a.dial != nil {
		return address
	}
	return url
}

// observe asks the cluster for its members, as agreed by a majority, and each of them for its status.
func (a *preparer) observe(ctx context.Context, c *clientv3.Client) ([]member, error) {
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
		m.answers, m.leads, m.applied = true, status.Leader == m.id, status.RaftAppliedIndex
		if pod := a.pods[endpoints[i]]; pod != "" { // charts name members as they like; policies know them by their pods
			m.name, m.clientURLs = pod, endpoints[i:i+1]
		}
	}
	return members, nil
}

// endpointsOf are where members are looked for. The ACM asks each pod who it is, as the collector does: what a member advertises
// may be a Service, or by now another pod.
func (a *preparer) endpointsOf(members []member) (endpoints []string) {
	if a.pods != nil {
		return a.o.Endpoints[:min(len(a.o.Endpoints), maxMembers)]
	}
	for i := range members {
		if members[i].started() {
			endpoints = append(endpoints, members[i].clientURLs[0])
		}
	}
	return endpoints
}

// statusAt is nil if nobody answers in time.
func statusAt(ctx context.Context, c *clientv3.Client, endpoint string) *clientv3.StatusResponse {
	ctx, cancel := context.WithTimeout(ctx, statusTimeout)
	defer cancel()
	status, err := c.Status(ctx, endpoint)
	if err != nil {
		return nil
	}
	return status
}

// votersAt are the client URLs of all voters.
func votersAt(members []member) []string {
	var urls []string
	for i := range members {
		if !members[i].learner {
			urls = append(urls, members[i].clientURLs...)
		}
	}
	return urls
}
