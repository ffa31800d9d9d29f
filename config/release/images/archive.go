package main

import (
	"archive/tar"
	"bytes"
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"path"

	"github.com/google/go-containerregistry/pkg/name"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/empty"
	"github.com/google/go-containerregistry/pkg/v1/layout"
	"github.com/google/go-containerregistry/pkg/v1/tarball"
)

// writeArchive writes the image as a tar file of an OCI image layout.
func writeArchive(file string, i image) error {
	dir, err := os.MkdirTemp("", "layout")
	if err != nil {
		return err
	}
	defer func() { _ = os.RemoveAll(dir) }()
	if err := writeLayout(dir, i); err != nil {
		return err
	}
	packed := &bytes.Buffer{}
	w := tar.NewWriter(packed)
	addToArchive := func(name string, content []byte) error { return addFile(w, name, 0o644, content) }
	if err := errors.Join(eachFile(dir, addToArchive), w.Close()); err != nil {
		return err
	}
	return os.WriteFile(file, packed.Bytes(), 0o644)
}

func writeLayout(dir string, i image) error {
	folder, err := layout.Write(dir, empty.Index)
	if err != nil {
		return err
	}
	// containerd, and so kind, takes the first annotation as the image's name, as it stands (imageName in its import.go).
	names := map[string]string{"io.containerd.image.name": fullName(i.ref), "org.opencontainers.image.ref.name": i.ref.TagStr()}
	if err := folder.AppendIndex(i.index, layout.WithAnnotations(names)); err != nil {
		return err
	}
	manifest, err := dockerManifest(i)
	if err != nil {
		return err
	}
	return folder.WriteFile("manifest.json", manifest, 0o644)
}

// fullName returns the name under which a node looks for the image. The library calls Docker Hub index.docker.io.
func fullName(ref name.Tag) string {
	if ref.RegistryStr() == name.DefaultRegistry {
		return "docker.io/" + ref.RepositoryStr() + ":" + ref.TagStr()
	}
	return ref.Name()
}

// dockerManifest returns manifest.json for Docker's classic image store, which reads only that file (tarexport.Load in Moby) and keeps one
// image for a tag. It names the first architecture. containerd prefers the layout (archive.ImportIndex), and gets all.
func dockerManifest(i image) ([]byte, error) {
	index, err := i.index.IndexManifest()
	if err != nil {
		return nil, err
	}
	first, err := i.index.Image(index.Manifests[0].Digest)
	if err != nil {
		return nil, err
	}
	manifest, err := first.Manifest()
	if err != nil {
		return nil, err
	}
	blob := func(d v1.Descriptor) string { return path.Join("blobs", d.Digest.Algorithm, d.Digest.Hex) }
	return json.Marshal(tarball.Manifest{{Config: blob(manifest.Config), RepoTags: []string{i.ref.String()}, Layers: []string{blob(manifest.Layers[0])}}})
}

// addFile adds a file to the archive without time or owner, so that equal files give equal archives.
func addFile(w *tar.Writer, name string, mode int64, content []byte) error {
	if err := w.WriteHeader(&tar.Header{Name: name, Mode: mode, Size: int64(len(content)), Typeflag: tar.TypeReg}); err != nil {
		return err
	}
	_, err := w.Write(content)
	return err
}

// eachFile visits all files below dir, always in the same order.
func eachFile(dir string, visit func(name string, content []byte) error) error {
	files := os.DirFS(dir)
	return fs.WalkDir(files, ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		content, err := fs.ReadFile(files, name)
		if err != nil {
			return err
		}
		return visit(name, content)
	})
}
