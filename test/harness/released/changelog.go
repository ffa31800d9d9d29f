package released

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"assent.dev/assent/test/harness/inputs"
)

// Recorded returns the lines of the list that Commit has recorded under that name.
func Recorded(t testing.TB, name string) []string {
	t.Helper()
	text, err := os.ReadFile(testdataPath(t, Commit, name+".txt"))
	require.NoError(t, err)
	return strings.Split(strings.TrimSpace(string(text)), "\n")
}

// RequireKept requires that today has each line of the recorded list, unless CHANGELOG.md announces the loss. The lines are those of
// Names, Flags or Verdicts. While Recording, it stores today's lines instead.
func RequireKept(t testing.TB, name string, today []string) {
	t.Helper()
	if Recording() {
		writeRecording(t, name+".txt", []byte(strings.Join(today, "\n")+"\n"))
		return
	}
	lost := slices.DeleteFunc(Recorded(t, name), func(line string) bool { return slices.Contains(today, line) })
	if len(lost) == 0 {
		return
	}
	root, err := inputs.Root()
	require.NoError(t, err)
	changelog, err := os.ReadFile(filepath.Join(root, "CHANGELOG.md"))
	require.NoError(t, err)
	require.Empty(t, unannounced(lost, today, string(changelog)), "users of %s rely on these; keep each, or name it in CHANGELOG.md in backticks", Version)
}

var (
	versionHeading = regexp.MustCompile(`(?m)^#+ \[?v?` + regexp.QuoteMeta(Version) + `\b`)
	codeSpan       = regexp.MustCompile("`[^`\n]+`")
	spanWord       = regexp.MustCompile(`[\w.\[\]-]+`)
)

// unannounced returns the lost lines that the changelog's entries after Version do not name, each with what is missing there.
func unannounced(lost, today []string, changelog string) (missing []string) {
	spans := codeSpan.FindAllString(versionHeading.Split(changelog, 2)[0], -1)
	for _, line := range lost {
		for _, name := range namesToAnnounce(line, today) {
			if !slices.ContainsFunc(spans, func(span string) bool { return hasWords(span, name) }) {
				missing = append(missing, line+": write `"+name+"`")
			}
		}
	}
	return missing
}

// hasWords reports whether the span has each word of the name.
func hasWords(span, name string) bool {
	words := spanWord.FindAllString(span, -1)
	return !slices.ContainsFunc(strings.Fields(name), func(word string) bool { return !slices.Contains(words, word) })
}

// namesToAnnounce returns what a user would search the changelog for. The name of a lost metric or command stands for its labels or flags.
func namesToAnnounce(line string, today []string) []string {
	words := strings.Fields(line)
	switch words[0] {
	case "code", "reason":
		return words[1:2]
	case "field":
		_, path, _ := strings.Cut(words[2], ".")
		return []string{path}
	case "metric":
		if len(words) > 2 && slices.Contains(today, "metric "+words[1]) {
			return []string{words[1], words[3]}
		}
		return words[1:2]
	case "command":
		command, flag, hasFlag := strings.Cut(line, " -")
		name := strings.TrimPrefix(command, "command")
		if hasFlag && slices.Contains(today, command) {
			_, long, _ := strings.Cut("-"+flag, "--")
			name += " --" + strings.Fields(long)[0]
		}
		return []string{strings.TrimSpace(name)}
	}
	return changesOfVerdict(line, today)
}

var (
	// verdictLine has these groups: the question, the verdict, the step, the codes and needs, the parameters, and the time to a retry.
	verdictLine = regexp.MustCompile(`^(.*): (\w+) (\S+ of \S+), (reasons .*), parameters (.*), again in (\d+) s$`)
	listedCode  = regexp.MustCompile(`\{([^ }]+)`)
)

// changesOfVerdict returns the codes and needs that a decision has gained or lost. If there are none, it returns the field that differs.
func changesOfVerdict(line string, today []string) []string {
	was := verdictLine.FindStringSubmatch(line)
	var now []string
	for _, other := range today {
		if m := verdictLine.FindStringSubmatch(other); m[1] == was[1] && m[3] == was[3] {
			now = m
		}
	}
	if now == nil {
		return []string{"verdict"}
	}
	before, after := codesIn(was[4]), codesIn(now[4])
	names := slices.DeleteFunc(slices.Concat(before, after), func(code string) bool {
		return slices.Contains(before, code) && slices.Contains(after, code)
	})
	switch {
	case len(names) > 0:
		return names
	case was[5] != now[5]:
		return []string{"parameters"}
	case was[6] != now[6]:
		return []string{"retry_after_seconds"}
	}
	return []string{"verdict"}
}

func codesIn(lists string) (codes []string) {
	for _, m := range listedCode.FindAllStringSubmatch(lists, -1) {
		codes = append(codes, m[1])
	}
	return codes
}
