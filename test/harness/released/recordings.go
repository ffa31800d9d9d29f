package released

import (
	"encoding/json"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"assent.dev/assent/test/harness/inputs"
)

// Recording reports whether the script record runs the tests. They then write the recordings of Commit, and check nothing.
func Recording() bool { return os.Getenv("ASSENT_RECORD") != "" }

// testdataPath returns the path of a file below testdata.
func testdataPath(t testing.TB, elements ...string) string {
	t.Helper()
	root, err := inputs.Root()
	require.NoError(t, err)
	return filepath.Join(root, "test/harness/released/testdata", filepath.Join(elements...))
}

// writeRecording creates a file in the folder of Commit. It never replaces one, since users have stored what that file shows.
func writeRecording(t testing.TB, name string, content []byte) {
	t.Helper()
	path := testdataPath(t, Commit, name)
	require.NoFileExists(t, path)
	require.NoError(t, os.MkdirAll(filepath.Dir(path), 0o750))
	require.NoError(t, os.WriteFile(path, content, 0o600))
}

// commitsWith returns the commits whose folder has that file or folder. It fails the test if there is none.
func commitsWith(t testing.TB, name string) (commits []string) {
	t.Helper()
	folders, err := os.ReadDir(testdataPath(t))
	require.NoError(t, err)
	for _, folder := range folders {
		if _, err := os.Stat(testdataPath(t, folder.Name(), name)); err == nil {
			commits = append(commits, folder.Name())
		}
	}
	require.NotEmpty(t, commits, "no release has recorded %s", name)
	return commits
}

// EachSample calls check with each release's sample of that name. While Recording, it stores the result of record instead.
// record is nil if another test records the sample.
func EachSample[T any](t *testing.T, name string, record func(*testing.T) T, check func(*testing.T, T)) {
	file := filepath.Join("samples", name+".json")
	if Recording() && record != nil {
		text, err := json.MarshalIndent(record(t), "", " ")
		require.NoError(t, err)
		writeRecording(t, file, append(text, '\n'))
		return
	}
	for _, commit := range commitsWith(t, file) {
		t.Run(commit, func(t *testing.T) { check(t, Sample[T](t, commit, name)) })
	}
}

// Sample returns one commit's sample, and requires that T holds all of it.
func Sample[T any](t testing.TB, commit, name string) T {
	t.Helper()
	text, err := os.ReadFile(testdataPath(t, commit, "samples", name+".json"))
	require.NoError(t, err)
	var sample T
	require.NoError(t, json.Unmarshal(text, &sample))
	RequireWhole(t, text, sample)
	return sample
}

// RequireWhole requires that what today's code has decoded from the stored JSON has each value of that JSON.
func RequireWhole(t testing.TB, stored []byte, decoded any) {
	t.Helper()
	require.Empty(t, Lost("", Plain(t, json.RawMessage(stored)), Plain(t, decoded)), "today's %T loses stored values", decoded)
}

// Plain returns the value as decoded JSON, which is what Lost compares.
func Plain(t testing.TB, value any) (plain any) {
	t.Helper()
	text, err := json.Marshal(value)
	require.NoError(t, err)
	require.NoError(t, json.Unmarshal(text, &plain))
	return plain
}
