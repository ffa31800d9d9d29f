package agent

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestNeedsAreReadFromTheDownwardAPI(t *testing.T) {
	file := filepath.Join(t.TempDir(), "annotations")
	_, err := Needs[map[string]string](file)
	require.Error(t, err, "no file is no cancel")
	write := func(text string) {
		t.Helper()
		require.NoError(t, os.WriteFile(file, []byte(text), 0o600))
	}
	write("a=\"1\"\nassent.dev/other=\"x\"")
	needs, err := Needs[map[string]string](file)
	require.NoError(t, err)
	require.Empty(t, needs)
	write("assent.dev/needs=\"[{\\\"operation\\\":\\\"o\\\",\\\"action\\\":\\\"member.add\\\",\\\"subject\\\":\\\"etcd-3\\\",\\\"parameters\\\":{\\\"peer_url\\\":\\\"http://x:1\\\"}}]\"\nz=\"\"\n")
	needs, err = Needs[map[string]string](file)
	require.NoError(t, err)
	require.Equal(t, []Need[map[string]string]{
		{Operation: "o", Action: "member.add", Subject: "etcd-3", Parameters: map[string]string{"peer_url": "http://x:1"}},
	}, needs)
	for _, broken := range []string{"assent.dev/needs=\"{\"", "assent.dev/needs=unquoted"} {
		write(broken)
		_, err = Needs[map[string]string](file)
		require.ErrorContains(t, err, "assent.dev/needs")
	}
}
