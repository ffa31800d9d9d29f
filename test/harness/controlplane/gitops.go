package controlplane

import (
	"context"
	"io"
	"path/filepath"
)

// GitOpsEngineVersion is that of Argo CD's library for diff, sync and health.
const GitOpsEngineVersion = "v0.0.0-20260914071520-c9c369efcc5b"

// GitOps returns the program in binaries/gitops, built when it is missing. Ensure never builds it.
func GitOps(ctx context.Context, out io.Writer) (string, error) {
	p := program{"gitops", "gitops", ".", GitOpsEngineVersion}
	dir, err := cacheFor(p.name, []string{p.module}, "go.mod", "go.sum", "main.go")
	if err != nil {
		return "", err
	}
	return filepath.Join(dir, p.name), buildMissing(ctx, out, &downloader{}, dir, []program{p})
}
