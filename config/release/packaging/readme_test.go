package main

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestReadmeListsEachValueWithItsComment(t *testing.T) {
	text, err := renderReadme(Options{Version: "v1.2.3", Repository: "registry.example.com/assent"}, `# Two lines,
# with <NAME> | *.
first: []
second: "a|b"

# The parent.
outer:
  plain: 1
  # Its own.
  special: {}
  last: null
`)
	require.NoError(t, err)
	require.Contains(t, text, "oci://registry.example.com/assent/charts/assent --version 1.2.3 ")
	_, table, _ := strings.Cut(text, "|---|---|---|\n")
	require.Equal(t, `| 'first' | '[]' | Two lines, with \<NAME> \| \*. |
| 'second' | '"a\|b"' | Two lines, with \<NAME> \| \*. |
| 'outer.plain' | '1' | The parent. |
| 'outer.special' | '{}' | Its own. |
| 'outer.last' | 'null' | The parent. |
`, strings.ReplaceAll(table, "`", "'"))
}
