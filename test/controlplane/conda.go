package controlplane

import (
	"context"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
)

// borrow links to the program in the active conda environment, if that has this very version.
func borrow(ctx context.Context, out io.Writer, p program, to string) bool {
	environment := os.Getenv("CONDA_PREFIX")
	given, args := filepath.Join(environment, "bin", p.name), []string{"--version"}
	if environment == "" || !exists(given) {
		return false
	}
	if p.name == "kubectl" {
		args = []string{"version", "--client"}
	}
	said, err := exec.CommandContext(ctx, given, args...).Output()
	fits := func(word string) bool { return "v"+strings.TrimPrefix(word, "v") == p.version }
	if err != nil || !slices.ContainsFunc(strings.Fields(string(said)), fits) {
		report(out, "%s is not %s, so it is not used", given, p.version)
		return false
	}
	report(out, "using %s", given)
	return os.Symlink(given, to) == nil
}
