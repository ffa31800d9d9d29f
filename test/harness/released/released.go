// Package released has the source of the last release, the names that its users rely on, and samples of what each release has stored.
package released

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
)

// The last release. The script record rewrites these lines.
const (
	Version = "0.1.0"
	Commit  = "3bfd623a"
)

// Source returns a folder with a commit of the repository at root. Nobody may write to it: all processes and all clones
// share it.
func Source(ctx context.Context, root, commit string) (string, error) {
	cache, err := cacheDir()
	if err != nil {
		return "", err
	}
	dir := filepath.Join(cache, commit)
	if _, err := os.Stat(dir); err == nil {
		return dir, nil
	}
	scratch, err := os.MkdirTemp(cache, "unpacking-")
	if err != nil {
		return "", fmt.Errorf("making a folder for commit %s: %w", commit, err)
	}
	defer os.RemoveAll(scratch)
	archive := filepath.Join(scratch, "source.tar")
	if out, err := exec.CommandContext(ctx, "git", "-C", root, "archive", "--prefix=source/", "--output", archive, commit).CombinedOutput(); err != nil {
		return "", fmt.Errorf("reading commit %s (a shallow clone needs git fetch --unshallow): %w\n%s", commit, err, out)
	}
	if out, err := exec.CommandContext(ctx, "tar", "-xf", archive, "-C", scratch).CombinedOutput(); err != nil {
		return "", fmt.Errorf("unpacking commit %s: %w\n%s", commit, err, out)
	}
	// The folder appears whole or not at all. If another process was first, its folder has the same files.
	if err := os.Rename(filepath.Join(scratch, "source"), dir); err != nil && !errors.Is(err, fs.ErrExist) {
		return "", fmt.Errorf("keeping commit %s: %w", commit, err)
	}
	return dir, nil
}

// Binaries returns a folder with the operator and the ACM of Commit. The flags are those of package binaries, so Go compiles only the
// packages that differ from today's, and links only once.
func Binaries(ctx context.Context, root string) (string, error) {
	source, err := Source(ctx, root, Commit)
	if err != nil {
		return "", err
	}
	dir := source + "-bin"
	cmd := exec.CommandContext(ctx, "go", "build", "-trimpath", "-buildvcs=false", "-ldflags=-w", "-o", dir+"/", "./operator", "./acm")
	cmd.Dir = source
	cmd.Env = append(os.Environ(), "CGO_ENABLED=0")
	if out, err := cmd.CombinedOutput(); err != nil {
		return "", fmt.Errorf("building commit %s: %w\n%s", Commit, err, out)
	}
	return dir, nil
}

// cacheDir is $ASSENT_CACHE/released, else assent/released in the user's cache folder.
func cacheDir() (string, error) {
	base := os.Getenv("ASSENT_CACHE")
	if base == "" {
		user, err := os.UserCacheDir()
		if err != nil {
			return "", fmt.Errorf("finding a cache folder (set ASSENT_CACHE to choose one): %w", err)
		}
		base = filepath.Join(user, "assent")
	}
	dir, err := filepath.Abs(filepath.Join(base, "released"))
	if err != nil {
		return "", err
	}
	return dir, os.MkdirAll(dir, 0o750)
}
