//go:build systems

package agent

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"assent.dev/assent/acm/internal/model/credentials"
)

// Since 3.5.28 and 3.6 only users are told who the members are and how they do; to change them takes the role root.
func TestWithAuthenticationOnTheAgentLogsIn(t *testing.T) {
	c := newCluster(t)
	c.start(0, initialCluster(0), "new")
	admin := c.client(0)
	_, err := admin.UserAdd(t.Context(), "root", "secret")
	require.NoError(t, err)
	_, err = admin.UserGrantRole(t.Context(), "root", "root")
	require.NoError(t, err)
	_, err = admin.AuthEnable(t.Context())
	require.NoError(t, err)

	secrets := t.TempDir()
	agent := &preparer{o: Options{Secrets: credentials.Folder{Dir: secrets}}}
	anonymous, err := agent.newClient([]string{at(0, 2379)})
	require.NoError(t, err)
	defer func() { require.NoError(t, anonymous.Close()) }()
	_, err = new(preparer).listMembers(t.Context(), anonymous)
	require.ErrorContains(t, err, "user name is empty")

	for key, text := range map[string]string{"username": "root\n", "password": "secret\n"} {
		require.NoError(t, os.WriteFile(filepath.Join(secrets, key), []byte(text), 0o600))
	}
	user, err := agent.newClient([]string{at(0, 2379)})
	require.NoError(t, err)
	defer func() { require.NoError(t, user.Close()) }()
	members, err := new(preparer).listMembers(t.Context(), user)
	require.NoError(t, err)
	require.Len(t, members, 1)
	require.True(t, members[0].answers)
	_, err = user.MemberAddAsLearner(t.Context(), []string{at(1, 2380)})
	require.NoError(t, err)
}
