package collecttest

import (
	"context"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"k8s.io/utils/clock"

	"assent.dev/assent/acm/internal/model/credentials"
	"assent.dev/assent/acm/internal/systems/common/agent"
)

// Sidecar returns the options of an agent beside the server with the index. Its pod has no needs yet.
func (c *Cluster) Sidecar(index, port int) agent.Sidecar {
	o := agent.Sidecar{Pod: c.Pod(index), Server: fmt.Sprintf("%s:%d", c.Address(index), port), Loop: agent.Loop{
		PodInfo: filepath.Join(c.T.TempDir(), "annotations"), Interval: 200 * time.Millisecond, Clock: clock.RealClock{},
		Log: slog.New(slog.NewTextHandler(c.T.Output(), nil)).With("pod", c.Pod(index)),
	}}
	Annotate(c.T, o, "needs", "")
	return o
}

// Annotate replaces the pod's annotations with this one, atomically as the kubelet does.
func Annotate(t *testing.T, o agent.Sidecar, key, value string) {
	t.Helper()
	require.NoError(t, os.WriteFile(o.PodInfo+".new", fmt.Appendf(nil, "%s%s=%q\n", agent.Prefix, key, value), 0o600))
	require.NoError(t, os.Rename(o.PodInfo+".new", o.PodInfo))
}

// Tell annotates the pod with one need whose subject is the pod itself.
func Tell(t *testing.T, o agent.Sidecar, action string) {
	t.Helper()
	Annotate(t, o, "needs", fmt.Sprintf(`[{"action": %q, "subject": %q}]`, action, o.Pod))
}

// Beside runs an agent until it is stopped, or the test ends.
func Beside(t *testing.T, run func(context.Context) error) (stop func()) {
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan error, 1)
	go func() { ended <- run(ctx) }()
	stop = sync.OnceFunc(func() {
		cancel()
		require.NoError(t, <-ended)
	})
	t.Cleanup(stop)
	return stop
}

// Login writes a user and a password as the Secret of Application. It returns the ACM's --secrets directory, and an agent's folder.
func Login(t *testing.T, user, password string) (string, credentials.Folder) {
	t.Helper()
	dir := t.TempDir()
	folder := credentials.Of(dir, Application)
	require.NoError(t, os.MkdirAll(folder.Dir, 0o755))
	for key, value := range map[string]string{"username": user, "password": password} {
		require.NoError(t, os.WriteFile(filepath.Join(folder.Dir, key), []byte(value), 0o600))
	}
	return dir, folder
}
