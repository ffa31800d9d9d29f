package scenario

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"

	"github.com/redis/go-redis/v9"
	appsv1 "k8s.io/api/apps/v1"

	"assent.dev/assent/test/harness/load"
	"assent.dev/assent/test/harness/servers"
)

// redisClusterMishaps are healthy clusters in shapes that are not the sample's.
func redisClusterMishaps() []Mishap {
	sample := labeledSample("redis-cluster")
	return []Mishap{
		{"empty-node", sample, func(r *Run) []Life {
			return []Life{{"a node without slots holds no drain", r.drainsBesideEmptyNode, 0}}
		}},
		{"no-replicas", sample.withMasters(0, 5461, 10922), func(r *Run) []Life {
			return []Life{{"masters without replicas go one at a time, with a warning", r.rollsMastersWithWarning, 3}}
		}},
		{"shrinks", sample.withMasters(0, 5461, 10922, slots-2*fewSlots, slots-fewSlots).withReplicaMigration(), func(r *Run) []Life {
			return []Life{{"five masters without replicas become three", r.shedsEmptiedMasters, 0}}
		}},
	}
}

// A cluster has so many slots, and a master that is about to be emptied has few.
const slots, fewSlots = 16384, 10

// withMasters is the sample without replicas, and with a master for each first slot.
func (l Labeled) withMasters(firstSlots ...int) Labeled {
	l.app.Store = load.Login{Password: password}.RedisMasters
	l.app.AnyLeads = true // no master has a replica to hand over to
	l.tune = func(set *appsv1.StatefulSet) { set.Spec.Replicas = new(int32(len(firstSlots))) }
	l.setUp = func(ctx context.Context, members []string) error {
		bounds := slices.Concat(firstSlots, []int{slots})
		var errs []error
		for i, member := range members {
			_, err := askRedis(ctx, member, "CLUSTER", "ADDSLOTSRANGE", bounds[i], bounds[i+1]-1)
			if err != nil && !strings.Contains(err.Error(), "already busy") {
				errs = append(errs, err)
			}
			errs = append(errs, joinCluster(ctx, member, members[0]))
		}
		return errors.Join(errs...)
	}
	return l
}

// withReplicaMigration has the default of Redis, with which an emptied master becomes a replica.
func (l Labeled) withReplicaMigration() Labeled {
	return l.withChange(" --cluster-allow-replica-migration no", "")
}

func askRedis(ctx context.Context, address string, command ...any) (string, error) {
	c := redis.NewClient(&redis.Options{Addr: address, Password: password})
	defer c.Close()
	return c.Do(ctx, command...).Text()
}

// joinCluster introduces a node to another one. It errs until the node takes requests.
func joinCluster(ctx context.Context, node, other string) error {
	host, port, err := net.SplitHostPort(other)
	if err != nil {
		return err
	}
	if _, err := askRedis(ctx, node, "CLUSTER", "MEET", host, port); err != nil {
		return err
	}
	info, err := askRedis(ctx, node, "CLUSTER", "INFO")
	if err == nil && !strings.Contains(info, "cluster_state:ok") {
		return fmt.Errorf("%s says %s", node, info)
	}
	return err
}

func (r *Run) drainsBesideEmptyNode(ctx context.Context) error {
	if err := r.kubectl(ctx, "scale statefulset redis-cluster --replicas=7"); err != nil {
		return err
	}
	err := until(ctx, "the seventh node to join", func(ctx context.Context) error {
		addresses := r.memberAddresses()
		if len(addresses) < 7 {
			return fmt.Errorf("the nodes are %v", addresses)
		}
		return joinCluster(ctx, addresses[6], addresses[0])
	})
	if err != nil {
		return err
	}
	members, err := r.members(ctx)
	if err != nil {
		return err
	}
	const replica = "redis-cluster-4"
	node := members[replica].node
	if err := r.kubectl(ctx, "drain "+node+" --timeout="+longestPart.String()); err != nil {
		return errors.Join(err, r.showWhy(ctx, ""))
	}
	if err := r.settles(ctx, "uncordon "+node); err != nil {
		return err
	}
	return errors.Join(r.checkStops(1, replica), r.servesWith(ctx, 7), r.showWhy(ctx, ""))
}

func (r *Run) rollsMastersWithWarning(ctx context.Context) error {
	r.outage = true // the slots of each master are away with it
	if err := r.kubectl(ctx, "rollout restart statefulset redis-cluster"); err != nil {
		return err
	}
	if err := r.hasRolledMasters(ctx); err != nil {
		return err
	}
	return r.shows(ctx, []string{"get", "events", "--field-selector=reason=PolicyWarning"}, "have no replica")
}

func (r *Run) hasRolledMasters(ctx context.Context) error {
	if err := r.settles(ctx, "rollout status statefulset redis-cluster --timeout="+longestPart.String()); err != nil {
		return errors.Join(err, r.showWhy(ctx, ""))
	}
	return errors.Join(r.checkStops(3, ""), r.servesWith(ctx, 3))
}

func (r *Run) shedsEmptiedMasters(ctx context.Context) error {
	r.outage = true // the recorder counts the masters that were scaled in as voters
	if err := r.kubectl(ctx, "scale statefulset redis-cluster --replicas=3"); err != nil {
		return err
	}
	if _, err := r.awaitFinding(ctx, "redis-cli --cluster reshard"); err != nil {
		return err
	}
	nodes := r.memberAddresses()
	if err := errors.Join(r.reshard(ctx, nodes[3], nodes[0]), r.reshard(ctx, nodes[4], nodes[1])); err != nil {
		return err
	}
	if err := r.followWhy(ctx, "redis_cluster.still_member", `"remove_members":true`); err != nil {
		return err
	}
	if err := errors.Join(r.servesWith(ctx, 3), r.checkStops(2, "redis-cluster-3")); err != nil {
		return err
	}
	info, err := askRedis(ctx, nodes[0], "CLUSTER", "INFO")
	if err != nil || !strings.Contains(info, "cluster_known_nodes:3") {
		return errors.Join(err, fmt.Errorf("redis-cluster-0 says %s", info))
	}
	members, err := r.members(ctx)
	if err != nil {
		return err
	}
	node := members["redis-cluster-0"].node
	return errors.Join(r.endsDrain(ctx, node), r.writesOn(ctx))
}

// reshard moves a master's few slots to another one.
func (r *Run) reshard(ctx context.Context, from, to string) error {
	dir, err := servers.Dir("redis")
	if err != nil {
		return err
	}
	const line = `export REDISCLI_AUTH=%s PATH=%s/bin; id() { redis-cli -h ${1%%:*} cluster myid; }
redis-cli --cluster reshard %[3]s --cluster-from $(id %[3]s) --cluster-to $(id %s) --cluster-slots %d --cluster-yes`
	// redis-cli refuses to begin until all nodes agree on the slots.
	return until(ctx, "the slots to move", func(ctx context.Context) error {
		return r.shell(ctx, fmt.Sprintf(line, password, dir, from, to, fewSlots))
	})
}
