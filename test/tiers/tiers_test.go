// Package tiers holds the Makefile and the scripts of CI to what the documents say of them.
package tiers

import (
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"assent.dev/assent/test/inputs"
)

const root = "../.."

func output(t *testing.T, name string, args ...string) string {
	t.Helper()
	require.NoError(t, inputs.Files("."))
	cmd := exec.CommandContext(t.Context(), name, args...)
	cmd.Dir, cmd.Env = root, append(os.Environ(), "MAKEFLAGS=", "CHARTS=given")
	out, err := cmd.Output()
	require.NoError(t, err, "%s %v", name, args)
	return string(out)
}

// cited are the make targets in the documents' code, each with one document that has it.
func cited(t *testing.T) map[string]string {
	command, found := regexp.MustCompile("(?m)(?:^|`)make ([a-z][a-z0-9-]+)"), map[string]string{}
	require.NoError(t, filepath.WalkDir(root, func(path string, entry fs.DirEntry, err error) error {
		if err == nil && entry.IsDir() && path != root && strings.HasPrefix(entry.Name(), ".") {
			return filepath.SkipDir
		}
		if err != nil || filepath.Ext(path) != ".md" {
			return err
		}
		text, err := os.ReadFile(path)
		for _, match := range command.FindAllStringSubmatch(string(text), -1) {
			found[match[1]] = path
		}
		return err
	}))
	return found
}

func TestMakefile(t *testing.T) {
	all := strings.Fields(output(t, "make", "--silent", "--eval", "print-all: ; @echo $(ALL)", "print-all"))
	// These prove nothing by themselves, or run only tests that a target of test-all runs too.
	others := strings.Fields(`help build images packages release pictures generate generate-reference controlplane servers format lint policy-check
		test-all test-unit test-rego test-policy test-controllers test-config test-e2e test-nodes test-tagged test-race test-stuck test-servers test-scenario`)
	help, targets := output(t, "make", "help"), cited(t)
	require.Contains(t, targets, "demo")
	for target, document := range targets {
		require.Contains(t, help, "  "+target+" ", "%s cites a target that make help lacks", document)
		require.Contains(t, slices.Concat(all, others), target, "%s cites a target that make test-all does not run", document)
	}
}

// recipes are the commands of each target, as the Makefile has them.
func recipes(t *testing.T) map[string]string {
	text, err := os.ReadFile(filepath.Join(root, "Makefile"))
	require.NoError(t, err)
	all := map[string]string{}
	for _, match := range regexp.MustCompile(`(?m)^([a-z][a-z0-9 -]*):.*\n((?:\t.*\n)+)`).FindAllStringSubmatch(string(text), -1) {
		all[match[1]] = match[2]
	}
	return all
}

func TestTestsAndBenchmarksRunOffline(t *testing.T) {
	runs := regexp.MustCompile(`(\S+ )?go (test |run \./test/(bench|cmd/gotest|e2e/cmd))`)
	all := recipes(t)
	require.Contains(t, all, "bench-rollout")
	// The first downloads modules as a user would. The second only writes pages.
	delete(all, "test-release")
	delete(all, "generate-reference")
	for target, recipe := range all {
		for _, match := range runs.FindAllStringSubmatch(recipe, -1) {
			require.Contains(t, match[1], "$(OFFLINE)", target)
		}
	}
	require.Contains(t, output(t, "make", "--dry-run", "test"), "go run ./test/cmd/offline go run ./test/cmd/gotest")
}

func TestOnlyRealNodesNeedCgroups(t *testing.T) {
	printed := func(args ...string) string {
		return output(t, "make", append(args, "--dry-run", "--eval", "print-all: ; @echo $(ALL)", "print-all", "test-integration")...)
	}
	with, without := printed("REAL_NODES="), printed("REAL_NODES=off")
	for _, text := range []string{" chaos ", " test-power-cuts ", " test-maintain ", " test-cloudnative-pg ", "./test/realnode"} {
		require.Contains(t, with, text)
		require.NotContains(t, without, text)
	}
}

// Go's test cache does not see what a child process reads.
func TestQuickTestsThatStartProgramsNoteTheirInputs(t *testing.T) {
	// These start only themselves, or programs and files from outside the repository.
	harmless := strings.Fields(`acm/internal/cli operator operator/internal/plan/cause operator/internal/webhook test/child test/cmd/offline
		test/controlplane test/e2e/scenario test/inputs test/localnode test/localnode/internal/process test/released`)
	for line := range strings.Lines(output(t, "go", "list", "-f", `{{.ImportPath}} {{join .TestImports " "}} {{join .XTestImports " "}}`, "./...")) {
		imports := strings.Fields(strings.ReplaceAll(line, "assent.dev/assent/", ""))
		if slices.Contains(imports, "os/exec") && !slices.Contains(harmless, imports[0]) {
			require.True(t, slices.Contains(imports[1:], "test/inputs") || slices.Contains(imports[1:], "test/binaries"),
				"%s starts programs: note what they read with test/inputs, or add it to the harmless ones", imports[0])
		}
	}
}
