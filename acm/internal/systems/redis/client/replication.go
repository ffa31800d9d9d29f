package client

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"assent.dev/assent/acm/internal/systems/common/ask"
	"assent.dev/assent/acm/internal/systems/common/bound"
)

// Replication is what one server says of plain replication.
type Replication struct {
	// Info are some fields of INFO, and Replicas its lines slave0, slave1 and so on.
	Info     map[string]string `json:"info"`
	Replicas []string          `json:"replicas"`
	// MinReplicas and Volatile are as in Server.
	MinReplicas int  `json:"min_replicas"`
	Volatile    bool `json:"volatile"`
	// DiskError is that of Server.
	DiskError string `json:"disk_error,omitempty"`
	// Reached is how the collector got in. It is only compared.
	Reached any `json:"-"`
}

var replicationFields = []string{
	"role", "loading", "master_replid", "master_repl_offset", "master_host", "master_link_status", "master_sync_in_progress",
	"slave_repl_offset", "instantaneous_ops_per_sec", "connected_clients", "dragonfly_version",
}

// AskReplication is AskServer for servers without Sentinels. These often have no CONFIG, so it does without.
func AskReplication(ctx context.Context, c *Client) (*Replication, error) {
	text, err := textOf(ctx, c.Info(ctx))
	if err != nil {
		return nil, withGreeting(ctx, c, err)
	}
	if strings.Contains(text, "\ndragonfly_version:") {
		return askDragonfly(ctx, c, ask.Fields(text, ":"))
	}
	s, err := completeServer(ctx, c, text)
	if s != nil && err != nil && (strings.Contains(err.Error(), "unknown command") || strings.HasPrefix(err.Error(), "NOPERM")) {
		// INFO tells neither of snapshots nor how many replicas are needed.
		s.assumeSnapshotsByInfo()
		s.MinReplicas, err = 1, nil
	}
	if err != nil {
		return nil, err
	}
	if s.Info["cluster_enabled"] == "1" {
		return nil, errors.New("is part of a Redis Cluster; use the policy redis_cluster")
	}
	// It serves no replica yet (server.c, processCommand: PSYNC is refused while loading), so they would all look broken.
	if s.Master && s.Loading {
		return nil, errors.New("is still loading its data")
	}
	r := &Replication{Volatile: s.Volatile, DiskError: s.DiskError()}
	// This field is there only if neither min-replicas-to-write nor min-replicas-max-lag is 0 (server.c, genRedisInfoString).
	if _, enforced := s.Info["min_slaves_good_slaves"]; enforced {
		r.MinReplicas = min(s.MinReplicas, bound.MaxMembers)
	}
	return withInfo(r, s.Info)
}

// withInfo copies what counts of INFO into the answer.
func withInfo(r *Replication, info map[string]string) (_ *Replication, err error) {
	r.Info = map[string]string{}
	for _, field := range replicationFields {
		if value, told := info[field]; told {
			r.Info[field], err = strings.Clone(value), errors.Join(err, bound.Names(value))
		}
	}
	for i := 0; err == nil; i++ {
		line, listed := info[fmt.Sprint("slave", i)]
		if !listed {
			return r, bound.Members(i)
		}
		r.Replicas, err = append(r.Replicas, strings.Clone(line)), bound.Names(strings.Split(line, ",")...)
	}
	return nil, err
}
