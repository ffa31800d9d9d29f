package names

import (
	"os"
	"path/filepath"
	"regexp"
	"testing"

	"github.com/stretchr/testify/require"
)

// Go that knows a bundle's code treats a team's rule of the same meaning differently, and `opa test` cannot see it.
func TestGoNamesNoCodeOfABundle(t *testing.T) {
	rules, err := filepath.Glob(filepath.Join(root, "bundles", "*", "*.rego"))
	require.NoError(t, err)
	ofBundles := declaredCodes(t, rules)
	require.Contains(t, ofBundles, "etcd.not_member")
	library, err := filepath.Glob(filepath.Join(root, "policies", "*", "*.rego"))
	require.NoError(t, err)
	for code := range declaredCodes(t, library) {
		delete(ofBundles, code)
	}
	quoted := regexp.MustCompile(`"([a-z_]+\.[a-z_]+)"`)
	for _, path := range productFiles(t) {
		source, err := os.ReadFile(path)
		require.NoError(t, err)
		for _, match := range quoted.FindAllSubmatch(source, -1) {
			require.False(t, ofBundles[string(match[1])], "%s names %s; read the reason's meaning instead", path, match[1])
		}
	}
}

// declaredCodes returns the codes in the METADATA of the files.
func declaredCodes(t *testing.T, paths []string) map[string]bool {
	declaration := regexp.MustCompile(`(?m)^#\s+codes: \[([^\]]+)\]`)
	code := regexp.MustCompile(`[a-z_]+\.[a-z_]+`)
	codes := map[string]bool{}
	for _, path := range paths {
		source, err := os.ReadFile(path)
		require.NoError(t, err)
		for _, match := range declaration.FindAllStringSubmatch(string(source), -1) {
			for _, name := range code.FindAllString(match[1], -1) {
				codes[name] = true
			}
		}
	}
	return codes
}
