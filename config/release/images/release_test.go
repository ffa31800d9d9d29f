//go:build release

package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestMakeReleaseGivesTheSameBytesTwice(t *testing.T) {
	t.Setenv("MAKEFLAGS", "") // it holds the variables of the make that runs this test
	_, address := startRegistry(t)
	repository := address + "/assent"
	first, second := copyOfTheTree(t), copyOfTheTree(t)
	t.Log(shell(t, first, "umask 022\n"+commands(t, "Make a release", repository)))
	// Go's cache is shared, so packages are compiled once. The programs are linked and packed anew.
	t.Log(shell(t, second, `umask 077
		chmod -R go= . && find . -exec touch -t 200102030405 {} +
		git init -q && mkdir -p bin/release && touch bin/release/left-over
		`+commands(t, "Publish images and chart", repository), "TZ=Asia/Tokyo", "GOAMD64=v3", "GOFLAGS=-tags=other", "CGO_ENABLED=1"))
	dir := filepath.Join(first, "bin", "release")
	require.Equal(t, sums(t, dir), sums(t, filepath.Join(second, "bin", "release")))
	requireChecksumsOfAllFiles(t, dir)

	// Equal builds could still both hold a path of this machine.
	modules := strings.TrimSpace(shell(t, ".", "go env GOMODCACHE"))
	require.Empty(t, shell(t, dir, `grep -rlF "$MODULES" . || [[ $? == 1 ]]`, "MODULES="+modules))

	programs := filepath.Join(dir, "linux-"+runtime.GOARCH)
	require.Regexp(t, `^operator version 1\.2\.3\nacm 1\.2\.3, .*\nkubectl-assent 1\.2\.3\n$`,
		shell(t, programs, "./operator --version; ./acm version; ./kubectl-assent version"))

	_, holds := readBill(t, dir)
	opa := "pkg:golang/" + strings.TrimSpace(shell(t, root, "go list -m -f '{{.Path}}@{{.Version}}' github.com/open-policy-agent/opa"))
	require.Contains(t, holds["linux-arm64/acm"], opa)
	require.NotContains(t, holds["linux-arm64/operator"], opa)
	require.NotEmpty(t, holds["linux-arm64/kubectl-assent"])

	for _, program := range []string{"operator", "acm"} {
		ref := repository + "/" + program + ":1.2.3"
		requirePushed(t, ref, dir, program)
		require.Contains(t, holds, ref)
		require.Contains(t, string(read(t, dir, "install.yaml")), "image: "+ref+"\n")
	}
	requireDigestsPushed(t, dir, repository+"/operator:1.2.3", repository+"/acm:1.2.3", repository+"/charts/assent:1.2.3")
	platforms := []string{"darwin-amd64", "darwin-arm64", "linux-amd64", "linux-arm64", "windows-amd64", "windows-arm64"}
	requireKrewManifest(t, dir, "", platforms...)
	for _, platform := range platforms {
		require.FileExists(t, filepath.Join(dir, "acm-"+platform+".tar.gz"))
	}
	require.FileExists(t, filepath.Join(dir, "chart", "Chart.yaml"))
	require.DirExists(t, filepath.Join(dir, "olm"))
}

func TestMakeReleaseRefusesAVersionBeforeItRemovesAnything(t *testing.T) {
	t.Setenv("MAKEFLAGS", "")
	dir := copyOfTheTree(t)
	earlier := filepath.Join(dir, "bin", "release")
	require.NoError(t, os.MkdirAll(earlier, 0o750))
	for _, version := range []string{"v1.2.3", "1.2", "1.2.3+build", ""} {
		out, err := exec.CommandContext(t.Context(), "make", "-C", dir, "release", "VERSION="+version).CombinedOutput()
		require.Error(t, err, version)
		require.Contains(t, string(out), "VERSION="+version+": write it as 1.2.3")
		require.DirExists(t, earlier)
	}
}

// copyOfTheTree has the uncommitted changes too, and no git repository.
func copyOfTheTree(t *testing.T) string {
	t.Helper()
	dir := t.TempDir()
	shell(t, root, `git ls-files --cached --others --exclude-standard --deduplicate | grep -vxFf <(git ls-files --deleted) | tar -cf - -T - | tar -xf - -C "$COPY"`, "COPY="+dir)
	return dir
}

// commands is the first block of commands below a heading of docs/contributing/release.md, for another repository.
func commands(t *testing.T, heading, repository string) string {
	t.Helper()
	found := regexp.MustCompile("(?s)## " + regexp.QuoteMeta(heading) + "\n\n```sh\n(.*?)```").FindSubmatch(read(t, root, "docs", "contributing", "release.md"))
	require.NotNil(t, found, "docs/contributing/release.md has no commands below %q", heading)
	const example = "REPOSITORY=registry.example.com/assent"
	require.Contains(t, string(found[1]), example)
	return strings.ReplaceAll(string(found[1]), example, "REPOSITORY="+repository)
}
