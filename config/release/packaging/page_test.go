//go:build integration

package main

import (
	"cmp"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// installPages has the page of each heading that is not in docs/install/kustomize.md.
var installPages = map[string]string{
	"Install and upgrade": "install/helm.md", "Helm values": "install/helm.md", "With OLM": "advanced/olm.md",
}

// page gives the commands below a heading of the pages on installation. The caller says how many blocks it runs.
func page(t *testing.T, heading string, blocks int) []string {
	return commandsIn(t, cmp.Or(installPages[heading], "install/kustomize.md"), heading, blocks)
}

// commandsIn is page for any file in docs/. A section ends at the next heading of any level.
func commandsIn(t *testing.T, file, heading string, blocks int) []string {
	text, err := os.ReadFile(filepath.Join(root, "docs", file))
	require.NoError(t, err)
	_, section, _ := strings.Cut(string(text), "## "+heading+"\n")
	section, _, _ = strings.Cut(section, "\n##")
	var commands []string
	for _, block := range regexp.MustCompile("(?s)```sh\n(.*?)```").FindAllStringSubmatch(section, -1) {
		commands = append(commands, block[1])
	}
	require.Len(t, commands, blocks, "blocks of commands below %q", heading)
	return commands
}
