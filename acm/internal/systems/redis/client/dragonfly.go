package client

import (
	"context"
	"errors"
)

// IsDragonfly reports whether the server is Dragonfly, which speaks Redis' protocol and replicates in its own way.
func (r *Replication) IsDragonfly() bool { return r.Info["dragonfly_version"] != "" }

// askDragonfly completes the answer to INFO of a Dragonfly server (its server_family.cc). Its cluster_enabled is ignored, since a
// single primary sets it too, to emulate a cluster.
func askDragonfly(ctx context.Context, c *Client, info map[string]string) (*Replication, error) {
	if info["role"] == "master" && info["master_replid"] == "" {
		return nil, errors.New("INFO lacks master_replid; may the user see it?")
	}
	// It has no log. It writes a snapshot when it stops, unless the snapshot has no name.
	settings, err := c.ConfigGet(ctx, "dbfilename").Result()
	if err != nil && !IsServerError(err) {
		return nil, err
	}
	return withInfo(&Replication{Volatile: settings["dbfilename"] == ""}, info)
}
