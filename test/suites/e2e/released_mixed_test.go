//go:build released

package e2e

import (
	"context"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"assent.dev/assent/test/harness/localnode"
	"assent.dev/assent/test/harness/stack"
	"assent.dev/assent/test/suites/e2e/scenario"
)

func TestReleasedOperatorWorksWithTodaysACM(t *testing.T) { mixed(t, stack.Operator) }

func TestReleasedACMWorksWithTodaysOperator(t *testing.T) { mixed(t, stack.ACM) }

// mixed takes a real etcd under load through a rollout, a denial and its undoing, a scale-out and a scale-in.
func mixed(t *testing.T, old stack.Program) {
	t.Parallel()
	root, err := filepath.Abs(repository)
	require.NoError(t, err)
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Minute)
	defer cancel()
	nodes := append(scenario.Nodes(), localnode.Node{Name: "n-a2", Zone: "a"}, localnode.Node{Name: "n-b2", Zone: "b"})
	r, err := scenario.Start(ctx, scenario.Options{Dir: t.ArtifactDir(), Root: root, Out: t.Output(), Nodes: nodes, Released: old})
	require.NoError(t, err)
	defer r.Close()
	require.NoError(t, r.RollingUpdate(ctx))
	require.NoError(t, r.PolicyEdit(ctx))
	require.NoError(t, r.Scale(ctx, 5))
	require.NoError(t, r.Scale(ctx, 3))
	require.Equal(t, []string{"etcd-0", "etcd-1", "etcd-2"}, r.Pods())
	result, err := r.Finish(ctx)
	require.NoError(t, err)
	result.Print(t.Output())
	require.NoError(t, result.Err())
}
