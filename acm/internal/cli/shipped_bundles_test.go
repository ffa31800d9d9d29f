//go:build integration

package cli

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

// A scenario has a team forbid deployments of etcd: a rule more, and its own tests in place of those of the thresholds. Whatever else
// the bundle tests must still hold, or the team's edit is refused.
func TestATeamMayFreezeDeploymentsOfTheShippedEtcdBundle(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "etcd")
	require.NoError(t, os.CopyFS(dir, os.DirFS(filepath.Join(bundles, "etcd"))))
	require.NoError(t, os.Remove(filepath.Join(dir, "policy_test.rego")))
	policy, err := os.OpenFile(filepath.Join(dir, "policy.rego"), os.O_APPEND|os.O_WRONLY, 0)
	require.NoError(t, err)
	_, err = policy.WriteString("\ndeny contains {\"code\": \"etcd.freeze\", \"message\": \"frozen\"} if input.operation.type == \"deployment\"\n")
	require.NoError(t, errors.Join(err, policy.Close()))
	code, out := acm("test", dir)
	require.Zero(t, code, out)
}
