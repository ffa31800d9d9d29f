package system

import (
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// Every row of README.md ends with a test, [its name](its file), which is a function or the name of a case.
func TestWhatMisleadsHasATest(t *testing.T) {
	text, err := os.ReadFile("README.md")
	require.NoError(t, err)
	link, rows := regexp.MustCompile(`\| \[([^]]+)\]\(([^)]+_test\.go)\) \|$`), 0
	for line := range strings.Lines(string(text)) {
		line = strings.TrimSpace(line)
		if !strings.HasPrefix(line, "| ") || strings.HasSuffix(line, "| test |") {
			continue
		}
		rows++
		found := link.FindStringSubmatch(line)
		require.NotNil(t, found, "no test: %s", line)
		tests, err := os.ReadFile(found[2])
		require.NoError(t, err)
		require.True(t, strings.Contains(string(tests), "func "+found[1]+"(") || strings.Contains(string(tests), `"`+found[1]+`"`), "%s is not in %s", found[1], found[2])
	}
	require.NotZero(t, rows)
}
