package scenario

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"syscall"

	appsv1 "k8s.io/api/apps/v1"

	"assent.dev/assent/test/harness/load"
)

// postgreSQLTroubles are the Troubles of PostgreSQL's samples.
func postgreSQLTroubles() []Trouble {
	return []Trouble{
		{"not_streaming", labeledSample("patroni").asPair(), func(r *Run) []Life {
			return []Life{{"the label", r.labelForTeam, 0}, {"a leader that shuts its replica out is restarted at a price", r.letsReplicaIn, 0}}
		}},
		{"setting_too_low", labeledSample("postgresql").withConnectionsFromEnv(), func(r *Run) []Life {
			return []Life{{"the label", r.labelForTeam, 0}, {"standbys that a setting has paused are not resumed", r.raisesConnections, 0}}
		}},
	}
}

// asPair is Patroni with two pods, whose leader goes on alone without its standby.
func (l Labeled) asPair() Labeled {
	return l.withChange("replicas: 3", "replicas: 2").withChange("synchronous_mode_strict: true", "synchronous_mode_strict: false")
}

// runOnPostgreSQL runs statements as the superuser, who has that password.
func (r *Run) runOnPostgreSQL(ctx context.Context, pod, password string, statements ...string) error {
	db, err := load.Login{User: "postgres", Password: password}.OpenPostgreSQL(r.rec.Addresses(r.app.Port)[pod])
	if err != nil {
		return err
	}
	r.rec.Say("-- on %s: %s", pod, statements)
	return errors.Join(execAll(ctx, db, statements...), db.Close())
}

// letsReplicaIn takes replication out of the leader's pg_hba.conf. Patroni writes that file again when it starts PostgreSQL, as if the
// release had corrected it.
func (r *Run) letsReplicaIn(ctx context.Context) error {
	r.outage = true // writes pause while the leader restarts
	leader := r.leader()
	pods := r.Pods()
	replica := pods[1-slices.Index(pods, leader)]
	volume, err := r.volumeOf(ctx, leader)
	if err != nil {
		return err
	}
	if err := os.WriteFile(filepath.Join(volume, "data", "pg_hba.conf"), []byte("host all all all scram-sha-256\n"), 0o600); err != nil {
		return err
	}
	err = r.runOnPostgreSQL(ctx, leader, "change-me-too", "SELECT pg_reload_conf()", "SELECT pg_terminate_backend(pid) FROM pg_stat_replication")
	if err := errors.Join(err, r.kubectl(ctx, "set env statefulset patroni RELEASE=cure")); err != nil {
		return err
	}
	if err := r.takeRisk(ctx, replica+" does not stream", "delete pod "+leader, "writes would pause until "+leader+" is back"); err != nil {
		return err
	}
	return errors.Join(r.finishesRollout(ctx), r.servesWith(ctx, 2))
}

// withConnectionsFromEnv is PostgreSQL whose release may set max_connections.
func (l Labeled) withConnectionsFromEnv() Labeled {
	l.tune = func(set *appsv1.StatefulSet) {
		server := &set.Spec.Template.Spec.Containers[0]
		server.Args[0] = server.Args[0][:len(server.Args[0])-len("\n")] + " ${CONNECTIONS:+-c max_connections=$CONNECTIONS}\n"
	}
	return l
}

// raisesConnections raises max_connections on the primary alone, and sets it back. Resuming a standby's replay would then shut it down.
func (r *Run) raisesConnections(ctx context.Context) error {
	const primary = "postgresql-0"
	r.outage = true // the primary restarts
	for _, value := range []string{"150", "100"} {
		if err := r.restartWithConnections(ctx, primary, value); err != nil {
			return err
		}
	}
	told, err := r.awaitFinding(ctx, "was higher on the primary")
	if err != nil {
		return err
	}
	if told.wayWith("pg_wal_replay_resume") >= 0 || told.wayWith(" edit ") != 0 {
		return fmt.Errorf("the ways out are %+v, want an edit first, and no command that resumes the replay", told.WaysOut)
	}
	if err := r.kubectl(ctx, "set env statefulset postgresql CONNECTIONS=150"); err != nil {
		return err
	}
	return errors.Join(r.finishesRollout(ctx), r.checkStops(3, primary), r.servesWith(ctx, 3))
}

// restartWithConnections sets max_connections on one server, and restarts its container.
func (r *Run) restartWithConnections(ctx context.Context, pod, value string) error {
	if err := r.runOnPostgreSQL(ctx, pod, password, "ALTER SYSTEM SET max_connections = "+value); err != nil {
		return err
	}
	if err := r.s.Nodes.Signal("default", pod, "postgresql", syscall.SIGINT); err != nil {
		return err
	}
	// The division fails until the new value is in effect.
	check := fmt.Sprintf("SELECT 1 / (current_setting('max_connections') = '%s')::int", value)
	return until(ctx, "the restart of "+pod, func(ctx context.Context) error { return r.runOnPostgreSQL(ctx, pod, password, check) })
}
