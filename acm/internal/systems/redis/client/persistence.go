package client

import (
	"context"
	"strconv"
	"strings"
	"time"

	"assent.dev/assent/acm/internal/model/facts"
	"assent.dev/assent/operator/api/connection"
)

// askSnapshots reads the setting save, and sets Volatile from it.
func (s *Server) askSnapshots(ctx context.Context, c *Client) error {
	settings, err := c.ConfigGet(ctx, "save").Result()
	if err != nil {
		return err
	}
	s.noSnapshots = settings["save"] == ""
	s.Volatile = s.writesNothing(settings["save"])
	if s.Volatile || !s.hasNoLog() {
		return nil
	}
	// With nosave, each write since the last snapshot is lost at a stop (redis.conf, shutdown-on-sigterm).
	settings, err = c.ConfigGet(ctx, "shutdown-on-sigterm").Result()
	s.Volatile = strings.Contains(settings["shutdown-on-sigterm"], "nosave")
	return err
}

// writesNothing reports whether there is neither a log nor, by the setting save, snapshots.
func (s *Server) writesNothing(save string) bool { return s.hasNoLog() && save == "" }

// askReplicaSnapshots is askSnapshots for a replica. It asks only where the answer matters.
func (s *Server) askReplicaSnapshots(ctx context.Context, c *Client) error {
	if !s.hasNoLog() && !s.snapshotFailed() {
		return nil
	}
	err := s.askSnapshots(ctx, c)
	if IsServerError(err) {
		s.assumeSnapshotsByInfo()
		return nil
	}
	return err
}

// assumeSnapshotsByInfo sets Volatile where CONFIG is refused. Only the log counts then, unless a failed snapshot shows that there are some.
func (s *Server) assumeSnapshotsByInfo() { s.Volatile = s.hasNoLog() && !s.snapshotFailed() }

// hasNoLog reports whether appendonly is off. INFO denies the log while the server still reads it.
func (s *Server) hasNoLog() bool { return s.Info["aof_enabled"] == "0" && !s.Loading }

func (s *Server) snapshotFailed() bool { return s.Info["rdb_last_bgsave_status"] == "err" }

// DiskError returns the field of INFO that shows a failed write to disk, or "" (the documentation of INFO, section persistence).
// A status stays until the next try, so it counts only where the server tries again by itself (server.c, serverCron).
func (s *Server) DiskError() string {
	switch {
	case s.Volatile:
	case s.Info["aof_last_write_status"] == "err":
		return "INFO says aof_last_write_status:err"
	case s.Info["aof_last_bgrewrite_status"] == "err" && s.rewritesLog():
		return "INFO says aof_last_bgrewrite_status:err"
	case s.snapshotFailed() && !s.noSnapshots:
		return "INFO says rdb_last_bgsave_status:err"
	}
	return ""
}

// rewritesLog reports whether a rewrite of the append-only file runs or is scheduled.
func (s *Server) rewritesLog() bool {
	return s.Info["aof_rewrite_scheduled"] == "1" || s.Info["aof_rewrite_in_progress"] == "1"
}

// maxEmptyLog bounds the size in bytes of an append-only file without keys. That of Redis 7.0 has about 90.
const maxEmptyLog = 1024

// WritesFirstLog reports whether a replica still writes the first append-only file with data on its volume, which may be too small for it.
// A replica starts that rewrite only after a full copy, with its link already up (replication.c, restartAOFAfterSYNC).
// A failed one is scheduled again, and DiskError reports it from then on (aof.c, backgroundRewriteDoneHandler).
//
// INFO does not tell that rewrite from a routine one, so this goes by what the server has done before.
func (s *Server) WritesFirstLog() bool {
	if s.Master || s.Volatile || !s.rewritesLog() {
		return false
	}
	neverRewritten := s.Info["aof_last_rewrite_time_sec"] == "-1"
	baseSize, err := strconv.ParseInt(s.Info["aof_base_size"], 10, 64)
	startedEmpty := err == nil && baseSize <= maxEmptyLog
	// A former master has logged each write since it was empty. It keeps this offset until a full copy (replication.c, clearReplicationId2).
	keptItsData := s.Info["second_repl_offset"] != "-1"
	return neverRewritten && startedEmpty && !keptItsData
}

// snapshotProvesFor is how long a snapshot shows that the next one will fit on the disk too.
const snapshotProvesFor = time.Minute

// Unsaved reports whether the server has writes in no file, and has not just written a snapshot of about this size.
// Without a log, the server saves them only when it stops (server.c, finishShutdown). If that fails it keeps running, and the kubelet kills it.
func (s *Server) Unsaved() bool {
	return !s.Volatile && s.hasNoLog() && s.HasChanges() && (s.Outgrown || !s.savedRecently())
}

// HasChanges reports whether the server has taken writes since its last snapshot began.
func (s *Server) HasChanges() bool { return s.number("rdb_changes_since_last_save") > 0 }

// IsSaving reports whether the server is writing a snapshot.
func (s *Server) IsSaving() bool { return s.Info["rdb_bgsave_in_progress"] == "1" }

// savedRecently goes by the server's own clock. Before the first snapshot, rdb_last_save_time is when the server started.
func (s *Server) savedRecently() bool {
	hasSaved := s.Info["rdb_last_bgsave_time_sec"] != "-1" && !s.snapshotFailed() && !s.IsSaving()
	// lru_clock has the lowest 24 bits of the time in seconds (evict.c, getLRUClock). Unlike server_time_usec, every version reports it.
	const lruClockMask = 1<<24 - 1
	// The server updates that clock only some times a second, so it may be behind the end of the snapshot.
	age := (s.number("lru_clock") + 1 - s.number("rdb_last_save_time")) & lruClockMask
	return hasSaved && time.Duration(age)*time.Second <= snapshotProvesFor
}

func (s *Server) number(field string) int64 {
	n, _ := strconv.ParseInt(s.Info[field], 10, 64) //nolint:errcheck // 0 for a field that the server lacks
	return n
}

// EmptiedByRestart reports whether the server's pod has a lasting volume in vain. If its files are elsewhere, dir is their directory.
// Where CONFIG is refused, the pod's spec counts.
func EmptiedByRestart(ctx context.Context, c *Client, p *facts.Pod) (isEmptied bool, dir string, _ error) {
	if !p.Storage.Has(connection.Lasting) {
		return false, "", nil
	}
	settings, err := c.ConfigGet(ctx, "dir").Result()
	if err != nil && !IsServerError(err) {
		return false, "", err
	}
	dir, _ = p.Storage.LostDir([]string{settings["dir"]})
	if dir != "" || !p.Storage.IgnoresLog {
		return dir != "", dir, nil
	}
	// Such a server loads only a snapshot (server.c, loadDataFromDisk), and writes none at its stop without save points.
	settings, err = c.ConfigGet(ctx, "save").Result()
	if IsServerError(err) {
		return true, "", nil // Nothing shows that there are save points.
	}
	return err == nil && settings["save"] == "", "", err
}

// SetEmptied notes that a restart empties the server, whatever its settings are. dir is that of EmptiedByRestart.
func (s *Server) SetEmptied(dir string) {
	s.Volatile = true
	s.LostDir = dir
}
