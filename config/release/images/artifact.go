package main

import (
	"fmt"
	"io"
	"os"
	"path/filepath"

	"github.com/google/go-containerregistry/pkg/name"
	v1 "github.com/google/go-containerregistry/pkg/v1"
)

// digestFile lists what belongs in the registry. ../sign signs each of its lines.
const digestFile = "digests.txt"

// artifact is an image or the chart.
type artifact struct {
	ref    name.Tag
	digest v1.Hash
	upload func() error
}

func writeDigests(dir string, artifacts []artifact) error {
	var list []byte
	for _, a := range artifacts {
		list = fmt.Appendf(list, "%s@%s\n", a.ref, a.digest)
	}
	return os.WriteFile(filepath.Join(dir, digestFile), list, 0o644)
}

func pushArtifacts(artifacts []artifact, out io.Writer) error {
	for _, a := range artifacts {
		if err := a.upload(); err != nil {
			return fmt.Errorf("sending %s: %w; check the repository, and that docker login lets you write there", a.ref, err)
		}
		fmt.Fprintf(out, "sent %s\n", a.ref)
	}
	return nil
}
