package released

import (
	"bytes"
	"compress/gzip"
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

const (
	livesFolder = "lives"
	lifeSuffix  = ".jsonl.gz"
)

// Change is one write in a released commit's simulator.
type Change struct {
	At time.Time
	// Edits counts what the user has done since the set was first idle.
	Edits int `json:",omitempty"`
	// Deletions counts the running Pods that the operator has deleted so far.
	Deletions int `json:",omitempty"`
	// Operator says whether the operator wrote.
	Operator bool `json:",omitempty"`
	// Deleted says whether the object is gone.
	Deleted bool `json:",omitempty"`
	Object  json.RawMessage
}

// CommitsWithLives returns the commits that have recorded scenarios of the simulator.
func CommitsWithLives(t testing.TB) []string { return commitsWith(t, livesFolder) }

// Lives returns the names of a commit's recorded scenarios.
func Lives(t testing.TB, commit string) (names []string) {
	t.Helper()
	files, err := os.ReadDir(testdataPath(t, commit, livesFolder))
	require.NoError(t, err)
	for _, f := range files {
		names = append(names, strings.TrimSuffix(f.Name(), lifeSuffix))
	}
	return names
}

// Life returns every write of one scenario, from the creation of the set to the end of the operation.
func Life(t testing.TB, commit, name string) (changes []Change) {
	t.Helper()
	packed, err := os.ReadFile(testdataPath(t, commit, livesFolder, name+lifeSuffix))
	require.NoError(t, err)
	text, err := gzip.NewReader(bytes.NewReader(packed))
	require.NoError(t, err)
	for d := json.NewDecoder(text); d.More(); {
		var c Change
		require.NoError(t, d.Decode(&c))
		changes = append(changes, c)
	}
	return changes
}

// RecordLife stores the writes of one scenario for Commit.
func RecordLife(t testing.TB, name string, changes []Change) {
	t.Helper()
	var packed bytes.Buffer
	text := gzip.NewWriter(&packed)
	for _, c := range changes {
		require.NoError(t, json.NewEncoder(text).Encode(c))
	}
	require.NoError(t, text.Close())
	writeRecording(t, filepath.Join(livesFolder, name+lifeSuffix), packed.Bytes())
}
