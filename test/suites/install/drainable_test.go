//go:build integration

package install_test

import (
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"strings"
	"time"

	"github.com/stretchr/testify/require"
)

const (
	drainableIs    = `get lss db -o jsonpath={.status.conditions[?(@.type=="Drainable")]['status','reason','message']}`
	drainableSince = `get lss db -o jsonpath={.status.conditions[?(@.type=="Drainable")].lastTransitionTime}`
	pdbAllows      = `get pdb db-eviction-guard -o jsonpath=allows={.spec.maxUnavailable}`
)

// The only replica is Ready and cannot catch up. It could go itself, but the primary's drain would wait for it.
func warnsBeforeADrain(u *tenant) {
	const port = 6388
	u.redisWithPassword(port, "redis")
	u.kubectl("scale statefulset db --replicas=2")
	u.awaits("2 pods")
	u.redisCommands(2, port, "REPLICAOF NO ONE")
	u.redisCommands(1, port, "CONFIG SET masterauth outdated", "CLIENT KILL TYPE master")
	u.ships("extends: redis_replication")
	u.kubectl("label statefulset db assent.dev/policy=orders")

	u.prints(drainableIs, "False Held db-0: caught_up.lagging: not caught up: db-1")
	u.awaits("set db 2 Stable")
	require.Contains(u, u.assentStatus(), "a drain would wait: db-0: caught_up.lagging")
	require.Contains(u, u.assentStatus("-o", "json"), `"code": "caught_up.lagging"`)
	require.Empty(u, u.kubectl("get op -o name"), "nobody has requested a drain")

	u.redisCommands(1, port, fmt.Sprintf("CONFIG SET masterauth %q", podPassword))
	u.ships(`extends: redis_replication, checks: {window: {freeze: [{from: "2020-01-01T00:00:00Z", to: "2200-01-01T00:00:00Z", reason: audit}]}}`)
	u.prints(drainableIs, "False PlannedHold db-0: window.freeze")
	u.prints(pdbAllows, "allows=0")

	// The PDB follows the clock, without a further edit.
	thaw := time.Now().Add(8 * time.Second).UTC().Format(time.RFC3339)
	u.ships(`extends: redis_replication, checks: {window: {freeze: [{from: "2020-01-01T00:00:00Z", to: "` + thaw + `", reason: audit}]}}`)
	u.prints(pdbAllows, "allows=1")
	u.prints(drainableIs, "True Approved")
	since := u.kubectl(drainableSince)
	u.kubectl("set image statefulset db main=v2")
	u.awaits(`(?m)(^pod db-\d v2 ready\n){2}`, "set db 2 Stable")
	require.Equal(u, since, u.kubectl(drainableSince), "the rollout has changed the condition")

	u.ships("extends: redis_replication, mode: Observe")
	u.prints(drainableIs, "True NotHeld")
	u.prints(strings.Replace(drainableIs, "Drainable", "DrainableIfEnforced", 1), "True Approved")
}

// redisCommands runs commands on one of the servers of redisWithPassword.
func (u *tenant) redisCommands(index, port int, commands ...string) {
	u.Helper()
	conn, err := (&net.Dialer{}).DialContext(u.Context(), "tcp", fmt.Sprintf("%s%d:%d", u.memberNet(), index, port))
	require.NoError(u, err)
	defer func() { require.NoError(u, conn.Close()) }()
	_, err = fmt.Fprintf(conn, "AUTH %q\r\n%s\r\nQUIT\r\n", podPassword, strings.Join(commands, "\r\n"))
	require.NoError(u, err)
	replies, err := io.ReadAll(conn)
	require.NoError(u, err)
	require.NotRegexp(u, `(?m)^-`, string(replies))
}

func (u *tenant) assentStatus(flags ...string) string {
	u.Helper()
	args := append([]string{"status", "db", "-n", u.ns}, flags...)
	cmd := exec.CommandContext(u.Context(), binary(u.T, "operator/cmd/kubectl-assent"), args...)
	cmd.Env = append(os.Environ(), "KUBECONFIG="+u.cp.Kubeconfig(), "KUBECACHEDIR="+u.TempDir())
	out, err := cmd.CombinedOutput()
	require.NoError(u, err, "%s", out)
	return string(out)
}
