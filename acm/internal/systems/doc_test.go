package systems

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// citation names a test function, or a case of one, and its file.
var citation = regexp.MustCompile(`\((\S+_test\.go) "([^"]+)"\)`)

func systemDocs(t *testing.T) []string {
	t.Helper()
	docs, err := filepath.Glob("*/doc*.go")
	require.NoError(t, err)
	require.NotEmpty(t, docs)
	return docs
}

// listItems returns the list of the comment that starts with the title, each item on one line.
func listItems(t *testing.T, doc, title string) []string {
	t.Helper()
	text, err := os.ReadFile(doc)
	require.NoError(t, err)
	_, comment, _ := strings.Cut(string(text), "\n\n// "+title)
	comment, _, _ = strings.Cut(comment, "\n\n")
	items := strings.Split(strings.ReplaceAll(comment, "\n//     ", " "), "\n//   - ")[1:]
	require.NotEmpty(t, items, "%s has no list %q", doc, title)
	return items
}

// citedFiles checks that the item's tests exist, and returns the text of their files.
func citedFiles(t *testing.T, doc, item string) (files []string) {
	t.Helper()
	for _, cited := range citation.FindAllStringSubmatch(item, -1) {
		text, err := os.ReadFile(filepath.Join(filepath.Dir(doc), cited[1]))
		require.NoError(t, err, doc)
		tests := string(text)
		require.True(t, strings.Contains(tests, "func "+cited[2]+"(") || strings.Contains(tests, `"`+cited[2]+`"`), "%s: %s is not in %s", doc, cited[2], cited[1])
		files = append(files, tests)
	}
	require.Len(t, files, strings.Count(item, "_test.go"), "%s names a file without a test: %s", doc, item)
	return files
}

func TestWhatMisleadsHasATest(t *testing.T) {
	for _, doc := range append(systemDocs(t), "doc.go") {
		for _, item := range listItems(t, doc, "Misleading answers") {
			require.NotEmpty(t, citedFiles(t, doc, item), "%s names no test: %s", doc, item)
		}
	}
}

func TestSixQuestions(t *testing.T) {
	for _, doc := range systemDocs(t) {
		items := listItems(t, doc, "The six questions")
		require.Len(t, items, 6, doc)
		for _, item := range items {
			files := citedFiles(t, doc, item)
			if len(files) == 0 {
				require.Regexp(t, "does not apply|recordings only", item, doc)
			}
			for _, tests := range files {
				require.True(t, strings.HasPrefix(tests, "//go:build systems"), "%s names a test without a real server: %s", doc, item)
			}
		}
	}
}
