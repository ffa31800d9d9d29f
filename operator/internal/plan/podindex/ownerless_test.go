package podindex

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// A backup brings back Operations without their status, and the ledger without its reservations.
func TestOperationsThatNobodyOwnsAreRemovedAndNotTakenForOurs(t *testing.T) {
	old := block("db", 0).present("a", 0, 1)
	restored := Make(old.Input).Reserved
	require.Len(t, restored, 1)
	restored[0].OwnerReferences = nil

	w := block("db", 0).present("a", 0, 1).pods("a", 0, 1)
	w.Ownerless = restored
	p := Make(w.Input)
	require.Equal(t, restored, p.Ownerless)
	require.Empty(t, p.Reserved)
	require.Empty(t, p.Status.Claims)
}
