package kafka

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"sync/atomic"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"assent.dev/assent/acm/internal/model/credentials"
	"assent.dev/assent/acm/internal/process/memory"
	"assent.dev/assent/acm/internal/systems/common/ask"
	"assent.dev/assent/acm/internal/systems/common/bound"
)

const (
	minInSync = "min.insync.replicas"
	// controllerEndpoint is the EndpointType of a request to a controller (KIP-919).
	controllerEndpoint = 2
)

// client talks to the process at one address, whatever addresses the cluster advertises.
type client struct {
	*kgo.Client
	// send sends one request. It always fails if the library's client could not be created.
	send func(context.Context, kmsg.Request) (kmsg.Response, error)
	// supportedKeys has the API keys that the process supports; nil before loadAPIVersions.
	supportedKeys map[int16]bool
	// stuck is true after a request has failed or was abandoned. The next request on this connection might wait behind it.
	stuck atomic.Bool
	// allowance is that of the latest collection: connections outlive it.
	allowance atomic.Pointer[memory.Allowance]
}

// newClient returns a client for one listener. If the settings or credentials are invalid, each request returns that error.
func newClient(l listener, namespace string, secrets credentials.Folder) *client {
	c := &client{}
	encrypted, login, err := l.securityNeeds(secrets)
	options := []kgo.Opt{
		kgo.SeedBrokers(l.address), kgo.DisableClientMetrics(), kgo.ClientID("assent"),
		kgo.BrokerMaxReadBytes(maxReply), kgo.FetchMaxBytes(maxReply), // the library wants the second to fit into the first
		kgo.Dialer(func(ctx context.Context, network, _ string) (conn net.Conn, err error) {
			if encrypted {
				conn, err = secrets.DialTLS(ctx, network, l.address, namespace)
			} else {
				conn, err = (&net.Dialer{}).DialContext(ctx, network, l.address)
			}
			if err != nil {
				return nil, err
			}
			return c.chargeReplies(conn), nil
		}),
	}
	user, userErr := secrets.Text("username")
	mechanism, mechanismErr := secrets.Text("mechanism")
	if login && user != "" {
		options = append(options, kgo.SASL(saslMechanisms(secrets, mechanism, encrypted)...))
	}
	err = errors.Join(err, userErr, mechanismErr)
	if err == nil {
		c.Client, err = kgo.NewClient(options...)
	}
	c.send = func(ctx context.Context, r kmsg.Request) (kmsg.Response, error) {
		if err != nil {
			return nil, err
		}
		return c.SeedBrokers()[0].Request(ctx, r)
	}
	return c
}

// saslMechanisms returns the configured SASL mechanism, or all that are tried in turn. PLAIN is used only over TLS.
func saslMechanisms(secrets credentials.Folder, wanted string, encrypted bool) []sasl.Mechanism {
	login := func(context.Context) (scram.Auth, error) {
		user, password, err := secrets.Login("")
		return scram.Auth{User: user, Pass: password}, err
	}
	all := []sasl.Mechanism{scram.Sha512(login), scram.Sha256(login)}
	if encrypted {
		all = append(all, plain.Plain(func(ctx context.Context) (plain.Auth, error) {
			a, err := login(ctx)
			return plain.Auth{User: a.User, Pass: a.Pass}, err
		}))
	}
	return slices.DeleteFunc(all, func(m sasl.Mechanism) bool { return wanted != "" && m.Name() != wanted })
}

// Request sends a request to this client's own process, without retries.
func (c *client) Request(ctx context.Context, r kmsg.Request) (kmsg.Response, error) {
	c.allowance.Store(memory.AllowanceOf(ctx))
	response, err := c.send(ctx, r)
	if err != nil {
		c.stuck.Store(true)
	}
	return response, err
}

// Close frees the connection.
func (c *client) Close() {
	if c.Client != nil {
		c.Client.Close()
	}
}

// report is what one process reports about the cluster.
type report struct {
	// cluster is the ID of its cluster; empty if it does not report one.
	cluster string
	// brokers are those that it knows; nil when it is a controller only.
	brokers []kmsg.MetadataResponseBroker
	// If quorum is nil, whyNoQuorum has the reason.
	quorum      *quorum
	whyNoQuorum string
	// topics are those with partitions on its disks, if it was asked for them.
	topics []string
}

// readReport reads the cluster ID, the brokers and the quorum from the process. With withDisks it also lists the topics on a broker's
// disks, including those that the user may not describe.
func (c *client) readReport(ctx context.Context, withDisks bool) (*report, error) {
	if err := c.loadAPIVersions(ctx); err != nil {
		return nil, err
	}
	s := &report{}
	if c.supportedKeys[kmsg.Metadata.Int16()] {
		r := kmsg.NewPtrMetadataRequest()
		r.Topics = []kmsg.MetadataRequestTopic{} // none: nil would be all
		response, err := r.RequestWith(ctx, c)
		if err != nil {
			return nil, err
		}
		if err := bound.Members(len(response.Brokers)); err != nil {
			return nil, err
		}
		s.brokers = response.Brokers
		if response.ClusterID != nil {
			s.cluster = *response.ClusterID
		}
		if withDisks {
			s.topics, err = c.topicsOnDisk(ctx)
			if err != nil {
				return nil, err
			}
		}
	} else if c.supportedKeys[kmsg.DescribeCluster.Int16()] {
		r := kmsg.NewPtrDescribeClusterRequest()
		r.EndpointType = controllerEndpoint
		// A controller answers this only for users who may alter the cluster. Others get an error code, and no ID.
		response, err := r.RequestWith(ctx, c)
		if err != nil {
			return nil, err
		}
		s.cluster = response.ClusterID
	}
	if err := bound.Names(s.cluster); err != nil {
		return nil, err
	}
	// A broker passes this on to the controller that leads, and waits for one while there is none.
	q, err := c.describeQuorum(ctx)
	if err != nil {
		s.whyNoQuorum = bound.Reason(err)
	}
	s.quorum = q
	return s, nil
}

// topicsOnDisk returns the topics in the broker's log directories.
func (c *client) topicsOnDisk(ctx context.Context) ([]string, error) {
	r := kmsg.NewPtrDescribeLogDirsRequest()
	r.Topics = nil
	response, err := r.RequestWith(ctx, c)
	if err == nil {
		err = kerr.ErrorForCode(response.ErrorCode)
	}
	if err != nil {
		return nil, fmt.Errorf("listing its log directories: %w", err)
	}
	var topics []string
	for _, dir := range response.Dirs {
		for _, topic := range dir.Topics {
			if err := bound.Names(topic.Topic); err != nil {
				return nil, err
			}
			topics = append(topics, topic.Topic)
		}
	}
	return topics, nil
}

// loadAPIVersions reads, once, which requests the process supports. Brokers and controllers differ in that.
func (c *client) loadAPIVersions(ctx context.Context) error {
	if c.supportedKeys != nil {
		return nil
	}
	r := kmsg.NewPtrApiVersionsRequest()
	r.ClientSoftwareName = "assent"
	r.ClientSoftwareVersion = "v1"
	response, err := r.RequestWith(ctx, c)
	if err != nil {
		return err
	}
	c.supportedKeys = map[int16]bool{}
	for _, key := range response.ApiKeys {
		c.supportedKeys[key.ApiKey] = true
	}
	return nil
}

// describeQuorum returns the state of the controllers' quorum, as its leader reports it.
func (c *client) describeQuorum(ctx context.Context) (*quorum, error) {
	if !c.supportedKeys[kmsg.DescribeQuorum.Int16()] {
		return nil, errors.New("the cluster has no quorum of controllers: Kafka before 3.3, or with ZooKeeper")
	}
	topic := kmsg.NewDescribeQuorumRequestTopic()
	topic.Topic = "__cluster_metadata"
	topic.Partitions = []kmsg.DescribeQuorumRequestTopicPartition{{}}
	r := kmsg.NewPtrDescribeQuorumRequest()
	r.Topics = append(r.Topics, topic)
	response, err := r.RequestWith(ctx, c)
	switch {
	case errors.Is(err, context.DeadlineExceeded):
		return nil, errors.New("no active controller answers")
	case err != nil:
		return nil, err
	}
	if err := kerr.ErrorForCode(response.ErrorCode); err != nil {
		return nil, fmt.Errorf("asking for the quorum of controllers: %w", err)
	}
	return quorumOf(response)
}

// partitionTable has every partition of the cluster.
type partitionTable struct {
	topics []kmsg.MetadataResponseTopic
	// minInSync by topic.
	minInSync map[string]int
	// complete counts, by node, the last complete copies of partitions with no replica in sync.
	complete map[int32]int
	// failedDisks are the nodes with a log directory that has failed.
	failedDisks map[int32]bool
}

// failedDisks finds the brokers that serve and have replicas offline. A replica is offline if its broker is fenced or unregistered,
// and such a broker is not listed, or else if its log directory has failed (KRaftMetadataCache.isReplicaOffline).
func failedDisks(response *kmsg.MetadataResponse) map[int32]bool {
	listed, failed := map[int32]bool{}, map[int32]bool{}
	for _, broker := range response.Brokers {
		listed[broker.NodeID] = true
	}
	for _, topic := range response.Topics {
		for _, p := range topic.Partitions {
			for _, node := range p.OfflineReplicas {
				if listed[node] {
					failed[node] = true
				}
			}
		}
	}
	return failed
}

// listPartitions reads all partitions from a broker, with the min.insync.replicas of each topic.
func (c *client) listPartitions(ctx context.Context) (*partitionTable, error) {
	ctx, cancel := context.WithTimeout(ctx, ask.TimeLimit(ctx, tableTimeout))
	defer cancel()
	all := kmsg.NewPtrMetadataRequest()
	all.Topics = nil
	response, err := all.RequestWith(ctx, c)
	if err != nil {
		return nil, fmt.Errorf("listing the partitions: %w", err)
	}
	t := &partitionTable{minInSync: map[string]int{}, failedDisks: failedDisks(response)}
	settings := kmsg.NewPtrDescribeConfigsRequest()
	for _, topic := range response.Topics {
		if err := kerr.ErrorForCode(topic.ErrorCode); err != nil {
			return nil, fmt.Errorf("listing the partitions of a topic: %w", err)
		}
		if topic.Topic == nil {
			return nil, errors.New("listing the partitions: the broker returned a topic without a name")
		}
		if err := checkTopic(topic); err != nil {
			return nil, fmt.Errorf("listing the partitions: %w", err)
		}
		t.topics = append(t.topics, topic)
		r := kmsg.NewDescribeConfigsRequestResource()
		r.ResourceType = kmsg.ConfigResourceTypeTopic
		r.ResourceName = *topic.Topic
		r.ConfigNames = []string{minInSync}
		settings.Resources = append(settings.Resources, r)
	}
	if len(t.topics) == 0 {
		return t, nil
	}
	t.complete, err = c.countLastCopies(ctx, t.topics)
	if err != nil {
		return nil, err
	}
	found, err := settings.RequestWith(ctx, c)
	if err != nil {
		return nil, fmt.Errorf("reading %s: %w", minInSync, err)
	}
	return t, t.setMinInSync(found)
}

// setMinInSync stores each topic's min.insync.replicas. It fails if the setting of one topic is missing, since it is then unknown what
// that topic's partitions need.
func (t *partitionTable) setMinInSync(found *kmsg.DescribeConfigsResponse) error {
	for _, r := range found.Resources {
		err := kerr.ErrorForCode(r.ErrorCode)
		if errors.Is(err, kerr.UnknownTopicOrPartition) {
			continue // deleted meanwhile
		}
		if err == nil && (len(r.Configs) != 1 || r.Configs[0].Value == nil) {
			err = errors.New("the broker returned no value")
		}
		if err == nil {
			t.minInSync[r.ResourceName], err = strconv.Atoi(*r.Configs[0].Value)
		}
		if err != nil {
			return fmt.Errorf("reading %s of topic %s: %w", minInSync, r.ResourceName, err)
		}
	}
	return nil
}
