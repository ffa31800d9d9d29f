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
)

const root = "../.."

func output(t *testing.T, name string, args ...string) string {
	t.Helper()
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
		test-all test-unit test-rego test-policy test-controllers test-config test-e2e test-nodes test-tagged test-race test-stuck`)
	help, targets := output(t, "make", "help"), cited(t)
	require.Contains(t, targets, "demo")
	for target, document := range targets {
		require.Contains(t, help, "  "+target+" ", "%s cites a target that make help lacks", document)
		require.Contains(t, slices.Concat(all, others), target, "%s cites a target that make test-all does not run", document)
	}
}

func TestSystemsOfACommit(t *testing.T) {
	// This git takes any hash for a commit.
	dir := t.TempDir()
	t.Setenv("PATH", dir+string(os.PathListSeparator)+os.Getenv("PATH"))
	require.NoError(t, os.WriteFile(filepath.Join(dir, "git"), []byte("#!/bin/sh\necho \"$3\"\n"), 0o755))
	lives, err := os.ReadFile(filepath.Join(root, "test/e2e/scenario/alone_systems.go"))
	require.NoError(t, err)
	var known, picked []string
	for _, match := range regexp.MustCompile(`Name: "([a-z-]+)", app: `).FindAllStringSubmatch(string(lives), -1) {
		known = append(known, match[1])
	}
	for _, digit := range "0123456789abcdef" {
		two := strings.Fields(output(t, ".ci/systems", "pick", "00000"+string(digit)+"0000f"+string(digit)))
		require.Len(t, two, 2)
		require.NotEqual(t, two[0], two[1])
		picked = append(picked, two...)
	}
	slices.Sort(picked)
	require.ElementsMatch(t, known, slices.Compact(picked), "each system has its turn")
}

func TestRaceQuarters(t *testing.T) {
	var turns []string
	for _, quarter := range []string{"0", "1", "2", "3"} {
		packages := strings.Fields(output(t, ".ci/packages", "race", quarter))
		require.NotEmpty(t, packages)
		turns = append(turns, packages...)
	}
	require.ElementsMatch(t, strings.Fields(output(t, ".ci/packages", "race")), turns, "each package has one turn")
}
