package rabbitmq

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"

	"assent.dev/assent/acm/internal/model/credentials"
	"assent.dev/assent/acm/internal/process/recovery"
	"assent.dev/assent/acm/internal/systems/common/bound"
	"assent.dev/assent/acm/internal/systems/common/web"
)

// guest is RabbitMQ's first user, and its password.
const guest = "guest"

// api is the management API of any node.
type api struct {
	*web.Client
	secrets credentials.Folder
}

// getJSON reads a path below /api/ from the node at the address. Without a configured user it logs in as guest.
func (a api) getJSON(ctx context.Context, address, path string, into any) error {
	user, err := a.secrets.To(address).Text("username")
	if err != nil {
		return err
	}
	url := a.URL(address, "/api/"+path)
	if user == "" {
		user = guest
		url = strings.Replace(url, "://", "://"+guest+":"+guest+"@", 1)
	}
	err = a.Get(ctx, url, into)
	if web.Refusal(err, http.StatusUnauthorized, http.StatusForbidden) != nil {
		return fmt.Errorf("the management API refuses user %s; it needs the tag monitoring: %w", user, err)
	}
	return err
}

// listedNode is an entry of /api/nodes.
type listedNode struct {
	Name       string   `json:"name"`
	Running    bool     `json:"running"`
	Partitions []string `json:"partitions"`
	MemAlarm   bool     `json:"mem_alarm"`
	DiskAlarm  bool     `json:"disk_free_alarm"`
}

// node is what one node reports.
type node struct {
	name string
	// clusterNodes are all nodes of the cluster.
	clusterNodes []listedNode
	// critical is true if queues would lose their majority without this node; nil if it does not report that. The list of queues shows
	// members without a vote as online. This check does not count them (rabbit_quorum_queue:filter_quorum_critical), and it covers
	// Khepri (rabbit_upgrade_preparation:endangered_critical_components).
	critical *bool
	// If indexes is nil, indexesErr has the reason.
	indexes    *logIndexes
	indexesErr error
	// omitsOldCopies is true if the metrics leave out copies of quorum queues that are older than RabbitMQ 4.2.
	omitsOldCopies bool
}

// queryNode reads a node's name and its view of the cluster from the management API at address, and its log indexes from metrics.
func (a api) queryNode(ctx context.Context, address, metrics string) (*node, error) {
	var overview struct {
		Node    string `json:"node"`
		Version string `json:"rabbitmq_version"`
	}
	n := &node{}
	var asked recovery.Group
	var overviewErr, nodesErr error
	asked.Go(func() { overviewErr = a.getJSON(ctx, address, "overview?columns=node,rabbitmq_version", &overview) })
	asked.Go(func() {
		nodesErr = a.getJSON(ctx, address, "nodes?columns=name,running,partitions,mem_alarm,disk_free_alarm", &n.clusterNodes)
	})
	asked.Go(func() { // if this check fails, the other answers still count
		err := a.getJSON(ctx, address, "health/checks/node-is-quorum-critical", &struct{}{})
		var status *web.Status
		switch {
		case err == nil:
			n.critical = new(false)
		case errors.As(err, &status) && status.Code == http.StatusServiceUnavailable:
			n.critical = new(true)
		}
	})
	asked.Go(func() {
		n.indexes, n.indexesErr = a.readLogIndexes(ctx, metrics)
		if n.indexesErr != nil {
			n.indexesErr = errors.New(bound.Reason(n.indexesErr))
		}
	})
	asked.Wait()
	n.name = overview.Node
	n.omitsOldCopies = versionOmitsOldCopies(overview.Version)
	return n, cmp.Or(overviewErr, nodesErr, bound.Members(len(n.clusterNodes)), bound.Names(n.name))
}
