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

// get asks the node at the address.
func (a api) get(ctx context.Context, address, path string, into any) error {
	user, err := a.secrets.To(address).Text("username")
	if err != nil {
		return err
	}
	url := a.URL(address, "/api/"+path)
	if user == "" {
		user, url = guest, strings.Replace(url, "://", "://"+guest+":"+guest+"@", 1)
	}
	err = a.Get(ctx, url, into)
	if web.Refusal(err, http.StatusUnauthorized, http.StatusForbidden) != nil {
		return fmt.Errorf("the management API refuses user %s; it needs the tag monitoring: %w", user, err)
	}
	return err
}

// listed is a node as any node sees it.
type listed struct {
	Name       string   `json:"name"`
	Running    bool     `json:"running"`
	Partitions []string `json:"partitions"`
	MemAlarm   bool     `json:"mem_alarm"`
	DiskAlarm  bool     `json:"disk_free_alarm"`
}

// node is what one node says.
type node struct {
	name string
	// sees are all nodes of the cluster.
	sees []listed
	// critical: queues would lose their majority without it; nil when it does not tell. The list of queues calls members
	// without a vote online. This check does not count them (rabbit_quorum_queue:filter_quorum_critical), and it covers
	// Khepri (rabbit_upgrade_preparation:endangered_critical_components).
	critical *bool
	// entries are nil when it does not tell, for the reason untold.
	entries *entries
	failure error
	// omits says that metrics leave out copies of quorum queues that are older than RabbitMQ 4.2.
	omits bool
}

// node asks the one at the address for itself and the others, and at the other address how far its queues are.
func (a api) node(ctx context.Context, address, metrics string) (*node, error) {
	var overview struct {
		Node    string `json:"node"`
		Version string `json:"rabbitmq_version"`
	}
	n := &node{}
	var asked recovery.Group
	var err1, err2 error
	asked.Go(func() { err1 = a.get(ctx, address, "overview?columns=node,rabbitmq_version", &overview) })
	asked.Go(func() {
		err2 = a.get(ctx, address, "nodes?columns=name,running,partitions,mem_alarm,disk_free_alarm", &n.sees)
	})
	asked.Go(func() { // whoever does not tell this may tell the rest
		err := a.get(ctx, address, "health/checks/node-is-quorum-critical", &struct{}{})
		var no *web.Status
		switch {
		case err == nil:
			n.critical = new(false)
		case errors.As(err, &no) && no.Code == http.StatusServiceUnavailable:
			n.critical = new(true)
		}
	})
	asked.Go(func() {
		if n.entries, n.failure = a.entries(ctx, metrics); n.failure != nil {
			n.failure = errors.New(bound.Reason(n.failure))
		}
	})
	asked.Wait()
	n.name, n.omits = overview.Node, omitsOld(overview.Version)
	return n, cmp.Or(err1, err2, bound.Members(len(n.sees)), bound.Names(n.name))
}
