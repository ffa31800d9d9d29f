package cli

import (
	"bytes"
	"compress/gzip"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/go-logr/logr"
	"github.com/stretchr/testify/require"

	"assent.dev/assent/acm/internal/model/decisionlog"
	"assent.dev/assent/acm/internal/policies/bundle/bundletest"
)

// asked is one question to the real evaluator.
type asked struct{ facts, operation string }

// decided has the real evaluator answer, and gives its decision log.
func decided(t *testing.T, dir string, mask decisionlog.Mask, questions ...asked) string {
	t.Helper()
	policy, name, err := loadPolicy(t.Context(), dir, time.Minute)
	require.NoError(t, err)
	var out bytes.Buffer
	log := decisionlog.New(&out, mask, logr.Discard())
	for _, q := range questions {
		seen, now, err := readFacts(write(t, "facts.json", q.facts), "")
		require.NoError(t, err)
		file, err := readOperation(write(t, "operation.yaml", q.operation))
		require.NoError(t, err)
		state := file.toState(name, seen, now)
		for _, e := range evaluateOnce(t.Context(), policy, seen, state, now) {
			log.Decided(e)
		}
	}
	require.NoError(t, log.Close(t.Context()))
	return out.String()
}

// everything asks about each type of step on each pod of each recorded cluster.
func everything(t *testing.T) []asked {
	t.Helper()
	files, err := filepath.Glob(bundles + "/etcd/apps/etcd_test/*/data.json")
	require.NoError(t, err)
	require.NotEmpty(t, files)
	var all []asked
	for _, file := range files {
		text, err := os.ReadFile(file)
		require.NoError(t, err)
		for kind := range firstStage {
			for pod := range 4 {
				all = append(all, asked{string(text), fmt.Sprintf("type: %s\npod: etcd-%d\n", kind, pod)})
			}
		}
	}
	return all
}

func TestTheSameRevisionReplayedDecidesTheSame(t *testing.T) {
	log := decided(t, bundles+"/etcd", nil, everything(t)...)
	require.Contains(t, log, `"path":"/raw/etcd/registered"`)
	code, out := acm("replay", "--bundle", bundles+"/etcd", "--fail-on-difference", write(t, "log", log))
	require.Zero(t, code, out)
	require.Regexp(t, `^(\d+) decisions: \d+ the same, 0 different, 0 not known\n`, out)
	require.Greater(t, strings.Count(log, `"verdict":"approve"`), 3)
	require.Greater(t, strings.Count(log, `"verdict":"defer"`), 3)
	require.Contains(t, log, `"verdict":"deny"`)
}

// looking is a bundle whose own rule reads a fact.
func looking(rule string) bundletest.Files {
	files := bundletest.Bundle("app")
	return files.With(bundletest.Files{"policy.rego": files["policy.rego"] + "\n" + rule + "\n"})
}

const (
	operations = "type: deployment\npod: app-%d\nsets: {app: {replicas: 2, max_unavailable: 2}}\napplication: {max_unavailable: 2}\n"
	appFacts   = `{"pods": {
  "app-0": {"set": "app", "index": 0, "node": "n-0", "phase": "Running", "ready": true, "available": true, "since": 1764540000},
  "app-1": {"set": "app", "index": 1, "node": "n-1", "phase": "Running", "ready": true, "available": true, "since": 1764540000}
}, "nodes": {}, "collectors": {"kubernetes": {"ok": true, "as_of": 1764547199}}, "raw": {}}`
	busyNode = `defer contains {"code": "own.node", "message": "a busy node"} if data.facts.pods[input.operation.pod].node == "n-1"`
)

func appLog(t *testing.T, files bundletest.Files, mask ...string) string {
	t.Helper()
	return decided(t, bundletest.Write(t, t.TempDir(), "app", files), decisionlog.MaskOf(mask),
		asked{appFacts, fmt.Sprintf(operations, 0)}, asked{appFacts, fmt.Sprintf(operations, 1)})
}

func TestReplayShowsWhatWouldHaveBeenDifferent(t *testing.T) {
	log := appLog(t, looking(busyNode))
	relaxed := bundletest.Write(t, t.TempDir(), "app", bundletest.Bundle("app"))
	code, out := acm("replay", "--bundle", relaxed, write(t, "log", log))
	require.Zero(t, code, out)
	require.Equal(t, `TIME                  OPERATION         TYPE/STAGE         POD    THEN                NOW
2025-11-30T23:59:59Z  deployment-app-1  deployment/remove  app-1  defer own.node  ->  approve
2 decisions: 1 the same, 1 different, 0 not known
`, out)
	code, _ = acm("replay", "--bundle", relaxed, "--fail-on-difference", write(t, "log", log))
	require.Equal(t, 1, code)
}

func TestReplayDoesNotGuess(t *testing.T) {
	for name, c := range map[string]struct {
		log  func(string) string
		mask []string
		then bundletest.Files
		now  bundletest.Files
		want string
	}{
		"a fact that no rule read then": {
			then: bundletest.Bundle("app"), now: looking(busyNode),
			want: "0 the same, 0 different, 2 not known\nnot known (1): rules read facts that the record does not hold: /pods/app-0/node\n",
		},
		"a masked fact": {
			then: looking(busyNode), now: looking(busyNode), mask: []string{"/pods/*/node"},
			want: "2 not known\nnot known (1): rules read facts that the record does not hold: /pods/app-0/node (masked)\n",
		},
		"a record from before facts were recorded": {
			then: looking(busyNode), now: looking(busyNode), log: func(text string) string {
				return strings.NewReplacer(`"facts":`, `"was":`, `"collected":`, `"had":`).Replace(text)
			},
			want: "2 not known\nnot known (1): rules read facts that the record does not hold: /pods/app-0/node\n",
		},
		"a question that another version asked": {
			then: bundletest.Bundle("app"), now: bundletest.Bundle("app"), log: func(text string) string {
				return strings.ReplaceAll(text, `"goes_down":true,`, "")
			},
			want: "0 the same, 0 different, 2 not known\nnot known (2): the recorded request has no input.target.goes_down: another version of the ACM wrote it\n",
		},
		"another collector": {
			then: bundletest.Bundle("app"),
			now:  bundletest.Bundle("app").With(bundletest.Files{".manifest": strings.Replace(bundletest.Manifest("app"), `"kubernetes"`, `"etcd": {"max_age_seconds": 5}, "kubernetes"`, 1)}),
			want: "2 not known\nnot known (2): the decision was made with the collectors kubernetes, and this bundle needs etcd, kubernetes\n",
		},
		"other groups": {
			then: bundletest.Bundle("app"),
			now:  bundletest.Bundle("app").With(bundletest.Files{".manifest": strings.Replace(bundletest.Manifest("app"), `"collectors"`, `"groups": {"tier": {"labels": ["tier"]}}, "collectors"`, 1)}),
			want: "2 not known\nnot known (2): the decision was made with other groups than this bundle's manifest declares\n",
		},
	} {
		t.Run(name, func(t *testing.T) {
			log := appLog(t, c.then, c.mask...)
			if c.log != nil {
				log = c.log(log)
			}
			code, out := acm("replay", "--fail-on-difference", "--bundle", bundletest.Write(t, t.TempDir(), "app", c.now), write(t, "log", log))
			require.Zero(t, code, out)
			require.Contains(t, out, c.want)
		})
	}
}

func TestReplayReadsGzipAndStandardInputAndPassesOverWhatIsNoDecision(t *testing.T) {
	log := `{"level":"info","msg":"serving"}` + "\nE1201 klog\n" + appLog(t, bundletest.Bundle("app"))
	dir := bundletest.Write(t, t.TempDir(), "app", bundletest.Bundle("app"))
	var packed, out bytes.Buffer
	w := gzip.NewWriter(&packed)
	_, err := w.Write([]byte(log))
	require.NoError(t, err)
	require.NoError(t, w.Close())
	code := Main([]string{"replay", "--bundle", dir, "-", write(t, "log.gz", packed.String())}, Env{Stdin: strings.NewReader(log), Stdout: &out, Stderr: &out})
	require.Zero(t, code, out.String())
	require.Equal(t, "4 decisions: 4 the same, 0 different, 0 not known\n", out.String())
}

func TestReplayTellsWhatItCouldNotReadAndReplaysTheRest(t *testing.T) {
	dir := bundletest.Write(t, t.TempDir(), "app", bundletest.Bundle("app"))
	log := appLog(t, bundletest.Bundle("app"))
	first, second, _ := strings.Cut(log, "\n")
	for name, c := range map[string]struct{ log, want, why string }{
		"a cut line":              {first[:len(first)/2] + "\n" + second, "1 decisions: 1 the same", "log:1: this and 0 other lines are incomplete, so their decisions are not known: unexpected end of JSON input"},
		"a cut end":               {"serving\n" + log + first[:40], "2 decisions: 2 the same", "log:4: this and 0 other lines"},
		"only cut lines":          {first[:99] + "\n" + first[:100] + "\n", "0 decisions: 0 the same", "log:1: this and 1 other lines"},
		"fields of another type":  {strings.Replace(log, `"request":2`, `"request":"2"`, 1), "1 decisions: 1 the same", "log:1: this and 0 other lines"},
		"another policy contract": {strings.Replace(log, `"contract":"v1"`, `"contract":"v2"`, 1), "1 decisions: 1 the same", `1 decisions are not replayed: recorded under policy contract "v2", and this acm knows "v1"`},
	} {
		t.Run(name, func(t *testing.T) {
			code, out := acm("replay", "--bundle", dir, write(t, "log", c.log))
			require.Equal(t, 1, code)
			require.Contains(t, out, c.want)
			require.Contains(t, out, c.why)
		})
	}
	code, out := acm("replay", "--bundle", dir, write(t, "log", strings.ReplaceAll(log, `"contract":"v1",`, "")))
	require.Zero(t, code, "so it was written before the contract was recorded")
	require.Contains(t, out, "2 decisions: 2 the same")
}

func TestReplaySaysWhatIsWrongWithALog(t *testing.T) {
	dir := bundletest.Write(t, t.TempDir(), "app", bundletest.Bundle("app"))
	other := strings.ReplaceAll(appLog(t, bundletest.Bundle("app")), `"policy":"app"`, `"policy":"redis"`)
	for name, c := range map[string]struct {
		args []string
		want string
	}{
		"no file":        {[]string{"/nowhere"}, "acm: reading the decision log: open /nowhere: no such file"},
		"no gzip":        {[]string{write(t, "log.gz", "plain, and long enough")}, "log.gz: gzip: invalid header"},
		"no log":         {[]string{write(t, "log", "{}\nx\n")}, "log: none of its 2 lines is a decision; want what acm serve --decision-log writes, as plain text or in a file named *.gz"},
		"another policy": {[]string{write(t, "log", other)}, "acm: no decision is of policy app, only of: redis"},
		"no argument":    {nil, "acm: want at least one decision log, as in: acm replay --bundle DIR LOG..."},
	} {
		t.Run(name, func(t *testing.T) {
			code, out := acm(append([]string{"replay", "--bundle", dir}, c.args...)...)
			require.Equal(t, 1, code)
			require.Contains(t, out, c.want)
		})
	}
	code, out := acm("replay", write(t, "log", ""))
	require.Equal(t, 1, code)
	require.Contains(t, out, `required flag(s) "bundle" not set`)
}
