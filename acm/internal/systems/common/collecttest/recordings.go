package collecttest

import (
	"context"
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"regexp"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"assent.dev/assent/test/wait"
)

// settled is how long the answers must stay the same before they are recorded.
const settled = 2 * time.Second

// Recordings are what the real servers of one system have answered: one file testdata/<Folder>/<case>.json for each
// case, with one entry for each pod. Quick tests run the collector on them, and systems tests hold the servers to them.
//
// Two answers are the same if they have the same fields, with the same types, booleans and words. Numbers, ids, the
// order and length of lists, and which pod gives which answer differ from run to run, and do not count.
type Recordings struct {
	Folder string
	// Exact names the fields whose numbers do count, such as error codes.
	Exact []string
	// NonZero names the fields in which 0 differs from other numbers: a decoder leaves 0 for a field that is missing.
	NonZero []string
	// Ignored names the fields that timing decides.
	Ignored []string
	// Random matches the parts of texts and keys that look like words, but differ from run to run.
	Random *regexp.Regexp
}

func (r Recordings) file(name string) string {
	return filepath.Join("testdata", r.Folder, name+".json")
}

// Read decodes the answers of a case.
func (r Recordings) Read(t testing.TB, name string, into any) {
	t.Helper()
	text, err := os.ReadFile(r.file(name))
	require.NoError(t, err, "the systems test writes it with -record")
	require.NoError(t, json.Unmarshal(text, into))
}

// Check fails the test unless the servers come to answer as recorded for the case. Servers learn of a change one after
// the other, so it asks again. With -record it writes the answers instead, once they have settled.
// The answers are a map by pod.
func (r Recordings) Check(t testing.TB, name string, answers func() any) {
	t.Helper()
	if *record {
		r.record(t, name, answers)
		return
	}
	if err := r.compare(t.Context(), t, name, answers); err != nil {
		t.Errorf("%v\nIf the server has changed, run this test with -record, and then the quick tests.", err)
	}
}

func (r Recordings) compare(ctx context.Context, t testing.TB, name string, answers func() any) error {
	t.Helper()
	var recorded map[string]any
	r.Read(t, name, &recorded)
	t.Logf("comparing the answers with %s", r.file(name))
	logged := ""
	return wait.Until(ctx, "the answers of "+r.file(name), func(context.Context) error {
		err := r.differences(recorded, decoded(t, answers()))
		if err != nil && err.Error() != logged {
			logged = err.Error()
			t.Log("not yet:", logged)
		}
		return err
	})
}

func (r Recordings) record(t testing.TB, name string, answers func() any) {
	t.Helper()
	t.Logf("recording %s", r.file(name))
	last, since := answers(), time.Now()
	wait.NoError(t, "answers that stay the same", func() error {
		before := decoded(t, last)
		last = answers()
		if err := r.differences(before, decoded(t, last)); err != nil {
			since = time.Now()
			return err
		}
		if time.Since(since) < settled {
			return errors.New("they have changed a moment ago")
		}
		return nil
	})
	text, err := json.MarshalIndent(last, "", "  ")
	require.NoError(t, err)
	write(t, r.file(name), text)
}

// decoded gives the answers as they would be read from a file.
func decoded(t testing.TB, answers any) (byPod map[string]any) {
	text, err := json.Marshal(answers)
	require.NoError(t, err)
	require.NoError(t, json.Unmarshal(text, &byPod))
	return byPod
}
