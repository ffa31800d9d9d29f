package maintain

import (
	"cmp"

	"assent.dev/assent/operator/internal/plan/upgrade"
)

// This file has the migrations: it reads what versions before 0.1.0 have stored.

// stageOf returns how far the upgrade has come with a node. Those versions kept no State, and only a record on the Node.
func stageOf(m upgrade.Member, r upgrade.Record) upgrade.Stage { return cmp.Or(m.Stage, r.Stage) }
