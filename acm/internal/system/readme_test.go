package system

import (
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

const sixQuestions = "## The six questions"

// Every row of misleading answers in README.md ends with a test, [its name](its file), which is a function or the name of a case.
func TestWhatMisleadsHasATest(t *testing.T) {
	text, err := os.ReadFile("README.md")
	require.NoError(t, err)
	misleading, _, _ := strings.Cut(string(text), sixQuestions)
	link, rows := regexp.MustCompile(`\| \[([^]]+)\]\(([^)]+_test\.go)\) \|$`), 0
	for line := range strings.Lines(misleading) {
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

func TestSixQuestions(t *testing.T) {
	text, err := os.ReadFile("README.md")
	require.NoError(t, err)
	_, table, _ := strings.Cut(string(text), sixQuestions)
	links := regexp.MustCompile(`\((\S+_test\.go) "([^"]+)"\)`).FindAllStringSubmatch(table, -1)
	require.NotEmpty(t, links)
	require.Len(t, links, strings.Count(table, "_test.go"), "a link has no title")
	for _, link := range links {
		tests, err := os.ReadFile(link[1])
		require.NoError(t, err)
		require.True(t, strings.HasPrefix(string(tests), "//go:build systems"), "%s runs no real server", link[1])
		require.True(t, strings.Contains(string(tests), "func "+link[2]+"(") || strings.Contains(string(tests), `"`+link[2]+`"`), "%s is not in %s", link[2], link[1])
	}
}
