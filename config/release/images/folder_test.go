package main

import (
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"io"
	"log"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	cdx "github.com/CycloneDX/cyclonedx-go"
	"github.com/google/go-containerregistry/pkg/name"
	"github.com/google/go-containerregistry/pkg/registry"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/layout"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/remote"
	"github.com/google/go-containerregistry/pkg/v1/types"
	"github.com/google/go-containerregistry/pkg/v1/validate"
	"github.com/santhosh-tekuri/jsonschema/v6"
	"github.com/stretchr/testify/require"
	"go.yaml.in/yaml/v3"
)

const root = "../../.."

// This file reads a written folder back, for the tests with a tiny program and for those with the real ones.

// shell runs a script in dir, with further variables, and returns all that it printed.
func shell(t *testing.T, dir, script string, env ...string) string {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), "bash", "-euo", "pipefail", "-c", script)
	cmd.Dir, cmd.Env = dir, append(os.Environ(), env...)
	out, err := cmd.CombinedOutput()
	require.NoError(t, err, "%s\n%s", script, out)
	return string(out)
}

func read(t *testing.T, path ...string) []byte {
	t.Helper()
	content, err := os.ReadFile(filepath.Join(path...))
	require.NoError(t, err)
	return content
}

// sums has a line for each file below dir. It does not rely on the code under test.
func sums(t *testing.T, dir string) []string {
	t.Helper()
	return strings.Split(strings.TrimSpace(shell(t, dir, "find . -type f | cut -c3- | sort | xargs sha256sum")), "\n")
}

func requireChecksumsOfAllFiles(t *testing.T, dir string) {
	t.Helper()
	accepted := shell(t, dir, "sha256sum --strict -c SHA256SUMS", "LC_ALL=C")
	require.Equal(t, len(sums(t, dir))-1, strings.Count(accepted, ": OK\n"), accepted)
}

// startRegistry returns a registry and its address, and hides the developer's credentials.
func startRegistry(t *testing.T) (*httptest.Server, string) {
	t.Helper()
	config := t.TempDir()
	require.NoError(t, os.WriteFile(filepath.Join(config, "config.json"), []byte("{}"), 0o600))
	t.Setenv("DOCKER_CONFIG", config)
	server := httptest.NewServer(registry.New(registry.Logger(log.New(io.Discard, "", 0))))
	t.Cleanup(server.Close)
	return server, server.Listener.Addr().String()
}

// unpack returns the one entry of an archive's layout, and the image that the entry names.
func unpack(t *testing.T, dir, program string) (v1.Descriptor, v1.ImageIndex) {
	t.Helper()
	unpacked := t.TempDir()
	shell(t, dir, "tar -xf "+program+".tar -C "+unpacked)
	require.JSONEq(t, `{"imageLayoutVersion": "1.0.0"}`, string(read(t, unpacked, "oci-layout")))
	top, err := layout.ImageIndexFromPath(unpacked)
	require.NoError(t, err)
	entries, err := top.IndexManifest()
	require.NoError(t, err)
	require.Len(t, entries.Manifests, 1)
	index, err := top.ImageIndex(entries.Manifests[0].Digest)
	require.NoError(t, err)
	return entries.Manifests[0], index
}

// requireImage checks that the image runs the folder's program on both architectures, and holds nothing else.
func requireImage(t *testing.T, index v1.ImageIndex, dir, program string) {
	t.Helper()
	require.NoError(t, validate.Index(index))
	entries, err := index.IndexManifest()
	require.NoError(t, err)
	require.Equal(t, types.OCIImageIndex, entries.MediaType)
	var platforms []string
	for _, entry := range entries.Manifests {
		platforms = append(platforms, entry.Platform.String())
		require.Equal(t, types.OCIManifestSchema1, entry.MediaType)
		one, err := index.Image(entry.Digest)
		require.NoError(t, err)
		config, err := one.ConfigFile()
		require.NoError(t, err)
		require.Equal(t, entry.Platform, config.Platform())
		require.Equal(t, v1.Config{
			Entrypoint: []string{"/" + program}, User: "65532:65532", Labels: map[string]string{"org.opencontainers.image.version": "1.2.3"},
		}, config.Config)
		want := sha256.Sum256(read(t, dir, "linux-"+config.Architecture, program))
		require.Equal(t, []string{fmt.Sprintf("%x  %s", want, program)}, sums(t, filesOf(t, one)))
	}
	require.Equal(t, []string{"linux/amd64", "linux/arm64"}, platforms)
}

// filesOf unpacks an image's file system into a new folder.
func filesOf(t *testing.T, one v1.Image) string {
	t.Helper()
	files := mutate.Extract(one)
	defer files.Close()
	cmd := exec.CommandContext(t.Context(), "tar", "-xpf", "-")
	cmd.Dir, cmd.Stdin = t.TempDir(), files
	out, err := cmd.CombinedOutput()
	require.NoError(t, err, "%s", out)
	return cmd.Dir
}

// requirePushed checks that the registry has the archive's image under ref.
func requirePushed(t *testing.T, ref, dir, program string) {
	t.Helper()
	tag, err := name.NewTag(ref)
	require.NoError(t, err)
	index, err := remote.Index(tag)
	require.NoError(t, err)
	requireImage(t, index, dir, program)
	digest, err := index.Digest()
	require.NoError(t, err)
	entry, _ := unpack(t, dir, program)
	require.Equal(t, entry.Digest, digest)
}

// requireDigestsPushed checks that digests.txt lists these tags, each with the digest that the registry has for it.
func requireDigestsPushed(t *testing.T, dir string, refs ...string) {
	t.Helper()
	want := ""
	for _, ref := range refs {
		tag, err := name.NewTag(ref)
		require.NoError(t, err)
		pushed, err := remote.Head(tag)
		require.NoError(t, err)
		want += fmt.Sprintf("%s@%s\n", ref, pushed.Digest)
	}
	require.Equal(t, want, string(read(t, dir, "digests.txt")))
}

// requireKrewManifest takes krew's steps for each platform: check the archive's sum, unpack it, and look for the binary.
func requireKrewManifest(t *testing.T, dir, urlPrefix string, platforms ...string) {
	t.Helper()
	var manifest struct {
		Metadata struct{ Name string }
		Spec     struct {
			Version   string
			Platforms []struct {
				Selector struct {
					Labels struct{ OS, Arch string } `yaml:"matchLabels"`
				}
				URI, SHA256, Bin string
			}
		}
	}
	require.NoError(t, yaml.Unmarshal(read(t, dir, "assent.yaml"), &manifest))
	require.Equal(t, "assent", manifest.Metadata.Name)
	require.Equal(t, "v1.2.3", manifest.Spec.Version)
	var listed []string
	for _, p := range manifest.Spec.Platforms {
		platform := p.Selector.Labels.OS + "-" + p.Selector.Labels.Arch
		listed = append(listed, platform)
		file := "kubectl-assent-" + platform + ".tar.gz"
		require.Equal(t, urlPrefix+file, p.URI)
		require.Equal(t, fmt.Sprintf("%x", sha256.Sum256(read(t, dir, file))), p.SHA256)
		shell(t, t.TempDir(), `tar -xzf "$DIR/$FILE"; test -x "$BIN"; cmp "$BIN" "$DIR/$PLATFORM/$BIN"; cmp LICENSE "$DIR/LICENSE"`,
			"DIR="+dir, "FILE="+file, "BIN="+p.Bin, "PLATFORM="+platform)
	}
	require.Equal(t, platforms, listed)
}

// readBill checks the bill of materials against CycloneDX's own schema, and returns its components and what each holds.
func readBill(t *testing.T, dir string) (components map[string]cdx.Component, holds map[string][]string) {
	t.Helper()
	parse := func(text []byte) any {
		document, err := jsonschema.UnmarshalJSON(bytes.NewReader(text))
		require.NoError(t, err)
		return document
	}
	library := strings.TrimSpace(shell(t, ".", "go list -m -f '{{.Dir}}' github.com/CycloneDX/cyclonedx-go"))
	compiler := jsonschema.NewCompiler()
	for _, file := range []string{"bom-1.6.schema.json", "spdx.schema.json", "jsf-0.82.schemax.json"} {
		schema := parse(read(t, library, "schema", file))
		require.NoError(t, compiler.AddResource(schema.(map[string]any)["$id"].(string), schema))
	}
	schema, err := compiler.Compile("http://cyclonedx.org/schema/bom-1.6.schema.json")
	require.NoError(t, err)
	text := read(t, dir, "bom.cdx.json")
	require.NoError(t, schema.Validate(parse(text)))

	var bom cdx.BOM
	require.NoError(t, json.Unmarshal(text, &bom))
	require.Equal(t, cdx.SpecVersion1_6, bom.SpecVersion)
	components, holds = map[string]cdx.Component{}, map[string][]string{}
	for _, c := range append(*bom.Components, *bom.Metadata.Component) {
		components[c.BOMRef] = c
	}
	for _, d := range *bom.Dependencies {
		holds[d.Ref] = *d.Dependencies
		for _, ref := range append(*d.Dependencies, d.Ref) {
			require.Contains(t, components, ref)
		}
	}
	return components, holds
}
