package cli

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestHelp(t *testing.T) {
	t.Run("groups the commands by task", func(t *testing.T) {
		code, out := acm("--help")
		require.Zero(t, code, out)
		var groups []string
		for section := range strings.SplitSeq(out, "\n\n") {
			title, body, _ := strings.Cut(section, "\n")
			if !strings.HasSuffix(title, ":") || title == "Usage:" || title == "Flags:" {
				continue
			}
			group := title
			for line := range strings.Lines(body) {
				group += " " + strings.Fields(line)[0]
			}
			groups = append(groups, group)
		}
		require.Equal(t, []string{
			"Write a policy: check collect eval export new test",
			"Ship a policy: bundle policy",
			"Understand decisions: explain inspect preview replay",
			"Run in a cluster: agent serve",
			"Additional Commands: completion help version",
		}, groups)
	})
}
