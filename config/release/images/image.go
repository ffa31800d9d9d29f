package main

import (
	"archive/tar"
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"github.com/google/go-containerregistry/pkg/authn"
	"github.com/google/go-containerregistry/pkg/name"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/empty"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/remote"
	"github.com/google/go-containerregistry/pkg/v1/tarball"
	"github.com/google/go-containerregistry/pkg/v1/types"
)

// nobody is the user and group that the Deployments in config/ run as, unless the cluster gives others. runAsNonRoot needs a number.
const nobody = "65532:65532"

// image contains one binary and nothing else, for each architecture.
type image struct {
	ref      name.Tag
	index    v1.ImageIndex
	digest   v1.Hash
	binaries []binary
}

func newImage(o options, binaryName string, binaries []binary) (image, error) {
	ref, err := name.NewTag(fmt.Sprintf("%s/%s:%s", o.repository, binaryName, o.tag))
	if o.repository == "" {
		err = errors.New("the repository is empty")
	}
	if err != nil {
		return image{}, fmt.Errorf("repository %q and tag %q: %w; write them as registry.example.com/assent and 1.2.3", o.repository, o.tag, err)
	}
	i := image{ref: ref, index: empty.Index}
	for _, p := range binaries {
		if p.name() != binaryName || p.goOS() != "linux" {
			continue
		}
		one, err := imageOf(o, p)
		if err != nil {
			return image{}, fmt.Errorf("packing %s: %w", p.path, err)
		}
		platform := &v1.Platform{OS: "linux", Architecture: p.goArch()}
		i.index = mutate.AppendManifests(i.index, mutate.IndexAddendum{Add: one, Descriptor: v1.Descriptor{Platform: platform}})
		i.binaries = append(i.binaries, p)
	}
	if len(i.binaries) == 0 {
		return image{}, fmt.Errorf("there is no %s: build it first", filepath.Join(o.dir, "linux-*", binaryName))
	}
	i.digest, err = i.index.Digest()
	return i, err
}

// imageOf returns an image that runs the binary, at /<its name>.
func imageOf(o options, p binary) (v1.Image, error) {
	layer, err := layerOf(filepath.Join(o.dir, p.path))
	if err != nil {
		return nil, err
	}
	config := v1.Config{Entrypoint: []string{"/" + p.name()}, User: nobody}
	if o.version != "" {
		config.Labels = map[string]string{"org.opencontainers.image.version": o.version}
	}
	base := mutate.ConfigMediaType(mutate.MediaType(empty.Image, types.OCIManifestSchema1), types.OCIConfigJSON)
	base, err = mutate.ConfigFile(base, &v1.ConfigFile{OS: "linux", Architecture: p.goArch(), Config: config, RootFS: v1.RootFS{Type: "layers"}})
	if err != nil {
		return nil, err
	}
	return mutate.AppendLayers(base, layer)
}

func layerOf(file string) (v1.Layer, error) {
	content, err := os.ReadFile(file)
	if err != nil {
		return nil, err
	}
	packed := &bytes.Buffer{}
	w := tar.NewWriter(packed)
	if err := errors.Join(addFile(w, filepath.Base(file), 0o755, content), w.Close()); err != nil {
		return nil, err
	}
	open := func() (io.ReadCloser, error) { return io.NopCloser(bytes.NewReader(packed.Bytes())), nil }
	return tarball.LayerFromOpener(open, tarball.WithMediaType(types.OCILayer), tarball.WithCompressedCaching)
}

func (i image) upload() error {
	return remote.WriteIndex(i.ref, i.index, remote.WithAuthFromKeychain(authn.DefaultKeychain))
}

func artifactsOf(images []image) []artifact {
	var artifacts []artifact
	for _, i := range images {
		artifacts = append(artifacts, artifact{ref: i.ref, digest: i.digest, upload: i.upload})
	}
	return artifacts
}
