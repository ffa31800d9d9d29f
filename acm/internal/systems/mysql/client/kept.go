package client

import (
	"context"
	"database/sql"

	"assent.dev/assent/acm/internal/model/credentials"
	"assent.dev/assent/acm/internal/model/facts"
	"assent.dev/assent/acm/internal/process/memory"
	"assent.dev/assent/acm/internal/systems/common/ask"
)

// Servers has a collector's connections to the servers of one application.
type Servers struct {
	Secrets   credentials.Folder
	Namespace string

	kept ask.Connections[*DB]
}

// Read calls read on the connection to a pod's server, and keeps that for the next collection.
func Read[T any](ctx context.Context, s *Servers, p *facts.Pod, address string, read func(context.Context, *sql.DB) (T, error)) (found T, _ error) {
	open := func() (*DB, error) { return Open(address, s.Secrets, s.Namespace) }
	err := s.kept.Use(ctx, p, address, open, func(db *DB) (err error) {
		db.connector.refused.Store(nil)
		if checker := db.connector.checker.Load(); checker != nil {
			checker.begin(memory.AllowanceOf(ctx))
		}
		found, err = read(ctx, db.DB)
		return db.Cause(err)
	})
	return found, err
}

// Close frees the connections.
func (s *Servers) Close() { s.kept.Close() }
