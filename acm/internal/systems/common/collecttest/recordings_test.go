package collecttest

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

const steady = `{
	"db-0": {"role": "leader", "term": 3, "code": 200, "id": "7bfccd0b-00b4-11f2", "node": "xYz", "load": 1, "paused": false,
		"peers": [{"at": "127.0.1.2:80", "state": "STARTUP2", "offset": 12}, {"at": "127.0.1.3:80", "state": "ONLINE", "offset": 14}]},
	"db-1": {"role": "follower", "since": "2026-01-02T03:04:05Z"},
	"db-2": null
}`

var rules = Recordings{Exact: []string{"code"}, NonZero: []string{"term"}, Ignored: []string{"load"}, Random: regexp.MustCompile(`^x..$`)}

// changed is steady with each text replaced by the next one.
func changed(t *testing.T, texts ...string) (answers map[string]any) {
	text := strings.NewReplacer(texts...).Replace(steady)
	require.True(t, len(texts) == 0 || text != steady, "nothing is replaced")
	require.NoError(t, json.Unmarshal([]byte(text), &answers))
	return answers
}

func TestDifferences(t *testing.T) {
	for name, c := range map[string]struct {
		change []string
		want   string
	}{
		"other numbers":       {change: []string{"12", "0", `"term": 3`, `"term": 9`}},
		"another id":          {change: []string{"7bfccd0b-00b4-11f2", "abcdefab-f00d-e1a2", "xYz", "xAb"}},
		"another time":        {change: []string{"2026-01-02T03", "2031-11-30T23"}},
		"another leader":      {change: []string{"db-0", "db-1", "db-1", "db-2", "db-2", "db-0"}},
		"another order":       {change: []string{"STARTUP2", "ONLINE", "ONLINE", "STARTUP2"}},
		"what timing decides": {change: []string{`"load": 1,`, ""}},

		"a missing field":   {[]string{`, "paused": false`, ""}, "db-0 no longer answers .paused: false"},
		"a renamed field":   {[]string{"offset", "position"}, "db-0 now answers .peers[].position: a number"},
		"another type":      {[]string{"14", `"14"`}, `db-0 now answers .peers[].offset: "#"`},
		"another boolean":   {[]string{"false", "true"}, "db-0 now answers .paused: true"},
		"another role":      {[]string{"follower", "replica"}, `db-1 now answers .role: "replica"`},
		"another state":     {[]string{"STARTUP2", "STARTUP3"}, `db-0 no longer answers .peers[].state: "STARTUP2"`},
		"another code":      {[]string{"200", "503"}, "db-0 now answers .code: 503"},
		"a decoder's zero":  {[]string{`"term": 3`, `"term": 0`}, "db-0 now answers .term: 0"},
		"a second follower": {[]string{"null", `{"role": "follower", "since": "2026-01-02T03:04:05Z"}`}, `db-2 now answers .role: "follower"`},
		"a pod less":        {[]string{",\n\t\"db-2\": null", ""}, "answers of 2 pods, and 3 are recorded"},
	} {
		t.Run(name, func(t *testing.T) {
			err := rules.diffAnswers(changed(t), changed(t, c.change...))
			if c.want == "" {
				require.NoError(t, err)
			} else {
				require.ErrorContains(t, err, c.want)
			}
		})
	}
}

// failing notes the failures of a test.
type failing struct {
	testing.TB
	ctx    context.Context
	failed string
}

func (f *failing) Context() context.Context          { return f.ctx }
func (f *failing) Errorf(format string, args ...any) { f.failed += fmt.Sprintf(format, args...) }
func (*failing) FailNow()                            {}

func TestRecordings(t *testing.T) {
	t.Chdir(t.TempDir())
	writeFile(t, rules.casePath("steady"), []byte(steady))
	// check gives the answers in turn, and ends the wait after the last one.
	check := func(t *testing.T, answers ...map[string]any) string {
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		f := &failing{TB: t, ctx: ctx}
		rules.Check(f, "steady", func() any {
			next := answers[0]
			if answers = answers[1:]; len(answers) == 0 {
				cancel()
			}
			return next
		})
		return f.failed
	}
	other := changed(t, "leader", "primary")
	t.Run("fails on a changed answer", func(t *testing.T) {
		require.Contains(t, check(t, other, other), `db-0 now answers .role: "primary"`)
	})
	t.Run("waits for a server that learns late", func(t *testing.T) {
		require.Empty(t, check(t, other, changed(t)))
	})
	t.Run("records the answers that stay", func(t *testing.T) {
		*record = true
		defer func() { *record = false }()
		next := changed(t, "leader", "candidate")
		rules.Check(t, "steady", func() any {
			answers := next
			next = other
			return answers
		})
		var recorded map[string]any
		rules.Read(t, "steady", &recorded)
		require.Equal(t, other, recorded)
	})
}

func TestFactsOfABundle(t *testing.T) {
	file := t.TempDir() + "/data.json"
	require.NoError(t, os.WriteFile(file, []byte(`{"healthy": true}`), 0o600))
	f := &failing{TB: t}
	compareFacts(f, file, []byte(`{"healthy":true}`))
	require.Empty(t, f.failed)
	compareFacts(f, file, []byte(`{"healthy":false}`))
	require.Contains(t, f.failed, "what the collector finds has changed")
}
