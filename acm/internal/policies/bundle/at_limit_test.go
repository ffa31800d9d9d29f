package bundle_test

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/open-policy-agent/opa/v1/ast"
	"github.com/open-policy-agent/opa/v1/topdown"
	"github.com/stretchr/testify/require"

	"assent.dev/assent/acm/internal/policies/bundle/bundletest"
)

func TestAtLimit(t *testing.T) {
	const most = 16 << 20
	t.Run("folder", func(t *testing.T) {
		dir := t.TempDir()
		read := func(bytes int) error {
			require.NoError(t, os.WriteFile(filepath.Join(dir, ".manifest"), []byte("{}"), 0o600))
			require.NoError(t, os.WriteFile(filepath.Join(dir, "data.json"), make([]byte, bytes-len("{}")), 0o600))
			_, err := readOne(t, dir)
			return err
		}
		require.NoError(t, read(most))
		require.ErrorContains(t, read(most+1), "larger than 16 MiB")
	})
	t.Run("tarball", func(t *testing.T) {
		at := filepath.Join(t.TempDir(), "redis.tar.gz")
		read := func(bytes int) error {
			const headerAndEnd = 3 * 512
			entry := file("data.json", "")
			entry.Size = int64(bytes - headerAndEnd)
			require.NoError(t, os.WriteFile(at, archive(t, entry), 0o600))
			_, err := readOne(t, at)
			return err
		}
		require.NoError(t, read(most))
		require.ErrorContains(t, read(most+1), "unpacks to more than 16 MiB")
	})
	t.Run("deadline of a load", func(t *testing.T) {
		content, err := readOne(t, bundletest.Write(t, t.TempDir(), "redis", bundletest.Bundle("redis")))
		require.NoError(t, err)
		var deadline time.Time
		g, begun := before(t, func(ctx context.Context, _ string) { deadline, _ = ctx.Deadline() }), time.Now()
		_, _, err = g.Load(t.Context(), content)
		require.NoError(t, err)
		require.WithinRange(t, deadline, begun.Add(10*time.Minute), time.Now().Add(10*time.Minute))
	})
	t.Run("result of a built-in", func(t *testing.T) {
		format := func(bytes int) error {
			operands := []*ast.Term{ast.StringTerm(strings.Repeat("x", bytes)), ast.ArrayTerm()}
			return topdown.GetBuiltin(ast.Sprintf.Name)(topdown.BuiltinContext{}, operands, func(*ast.Term) error { return nil })
		}
		require.NoError(t, format(most))
		require.ErrorContains(t, format(most+1), "larger than 16 MiB")
	})
}
