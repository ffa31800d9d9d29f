package controlplane

import (
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
)

// KruiseVersion is that of OpenKruise, which only the rollout benchmark runs.
const KruiseVersion = "v1.8.3"

// Kruise returns the program in binaries/kruise, built when it is missing, and the folder of OpenKruise's Go module,
// which has its manifests. Ensure never builds it.
func Kruise(ctx context.Context, out io.Writer) (path, source string, err error) {
	const module = "github.com/openkruise/kruise"
	p := program{"kruise", "kruise", ".", KruiseVersion}
	dir, err := cacheFor(p.name+"-"+p.version, []string{p.module}, "go.mod", "go.sum", "main.go")
	if err != nil {
		return "", "", err
	}
	if err := buildMissing(ctx, out, &downloader{}, dir, []program{p}); err != nil {
		return "", "", err
	}
	modules, err := modulesDir()
	if err != nil {
		return "", "", err
	}
	// Asking for a package, not for the module, downloads the module when it is missing.
	list := exec.CommandContext(ctx, "go", "list", "-find", "-f", "{{.Module.Dir}}", module+"/apis")
	list.Dir, list.Env, list.Stderr = filepath.Join(modules, p.module), append(os.Environ(), "GOWORK=off"), out
	found, err := list.Output()
	if err != nil {
		return "", "", fmt.Errorf("finding the module %s: %w", module, err)
	}
	return filepath.Join(dir, p.name), strings.TrimSpace(string(found)), nil
}
