// Package e2e runs whole scenarios on the whole product: a real control plane, real nodes' worth of processes, a
// real stateful system under load, and operator and ACM as programs with their own service accounts.
package e2e

import (
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"assent.dev/assent/test/e2e/scenario"
	"assent.dev/assent/test/e2e/stack"
	"assent.dev/assent/test/localnode"
	"assent.dev/assent/test/wait"
)

// live runs the parts on one cluster. Each leaves a whole one to the next, and after each every acknowledged write is read back.
func live(t *testing.T, a scenario.Application, nodes []localnode.Node, lives func(*scenario.Run) []scenario.Life) {
	t.Helper()
	ctx, r := start(t, scenario.Options{Nodes: nodes, Application: a})
	if a.StatefulSet == "" { // a StatefulSet is no application before its first part has labeled it
		require.NoError(t, r.Collected(ctx))
		require.NoError(t, r.ShowFacts(ctx))
	}
	for _, life := range lives(r) {
		require.True(t, t.Run(life.Name, func(t *testing.T) { require.NoError(t, noted(t, r.Live(ctx, life))) }))
	}
	result, err := r.Finish(ctx)
	require.NoError(t, err)
	require.NoError(t, r.PrintLife(t.Output(), result))
	require.Empty(t, result.Load.Lost)
}

// failures are told once more after all runs. A run's own output is long, and of a long output CI keeps the end.
var failures sync.Map

func noted(t *testing.T, err error) error {
	if err != nil {
		first, _, _ := strings.Cut(err.Error(), "\n$ ")
		failures.Store(t.Name(), first)
	}
	return err
}

// programs is the folder into which the first run builds them all. A build within a run would count as its standstill.
var (
	programs string
	built    = sync.OnceValue(func() error {
		return stack.Build(context.Background(), "../..", programs, stack.Operator, stack.ACM, stack.Plugin)
	})
)

func TestMain(m *testing.M) {
	var err error
	if programs, err = os.MkdirTemp("", "assent-programs"); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	defer func() { _ = os.RemoveAll(programs) }() // a temporary folder
	m.Run()
	for name, why := range failures.Range {
		fmt.Printf("%s: %s\n", name, why)
	}
}

// start begins a run that ends with the test.
func start(t *testing.T, o scenario.Options) (context.Context, *scenario.Run) {
	t.Helper()
	require.NoError(t, built())
	root, err := filepath.Abs("../..")
	require.NoError(t, err)
	ctx, cancel := context.WithCancelCause(t.Context())
	out := &timeline{Writer: t.Output(), still: time.AfterFunc(wait.Limit, func() { cancel(fmt.Errorf("nothing has happened for %s", wait.Limit)) })}
	t.Cleanup(func() { out.still.Stop() })
	out.still.Stop() // the first line begins the count: until then, binaries are compiled
	o.Dir, o.Root, o.Out, o.Programs = t.ArtifactDir(), root, out, programs
	r, err := scenario.Start(ctx, o)
	require.NoError(t, err)
	t.Cleanup(r.Close)
	return ctx, r
}

// timeline ends a run that stands still. The run then tells what it waited for, and the state of the cluster.
type timeline struct {
	io.Writer
	still *time.Timer
}

func (l *timeline) Write(line []byte) (int, error) {
	l.still.Reset(wait.Limit)
	return l.Writer.Write(line)
}
