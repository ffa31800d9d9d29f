package main

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"

	"github.com/google/go-containerregistry/pkg/authn"
	"github.com/google/go-containerregistry/pkg/name"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/partial"
	"github.com/google/go-containerregistry/pkg/v1/remote"
	"github.com/google/go-containerregistry/pkg/v1/static"
	"github.com/google/go-containerregistry/pkg/v1/types"
	"go.yaml.in/yaml/v3"
)

// Helm knows a chart in a registry by these media types: pkg/registry/constants.go in helm/helm.
const (
	chartConfigType  = "application/vnd.cncf.helm.config.v1+json"
	chartContentType = "application/vnd.cncf.helm.chart.content.v1.tar+gzip"
)

// chart is the Helm chart as an OCI artifact. helm package and helm push would both record the time.
type chart struct {
	ref  name.Tag
	file string
	// config is Chart.yaml as JSON, and content the archive.
	config, content v1.Layer
	manifest        []byte
	digest          v1.Hash
}

// writeChart packs the folder chart into NAME-VERSION.tgz.
func writeChart(o options) (*chart, error) {
	folder := filepath.Join(o.dir, "chart")
	text, err := os.ReadFile(filepath.Join(folder, "Chart.yaml"))
	if err != nil {
		return nil, err
	}
	var metadata map[string]any
	if err := yaml.Unmarshal(text, &metadata); err != nil {
		return nil, err
	}
	if metadata["version"] != o.version {
		return nil, fmt.Errorf("it has the version %v, not %s; write the packages again", metadata["version"], o.version)
	}
	config, err := json.Marshal(metadata)
	if err != nil {
		return nil, err
	}
	chartName := fmt.Sprint(metadata["name"])
	content, err := packFolder(folder, chartName)
	if err != nil {
		return nil, err
	}
	c := &chart{
		file:    fmt.Sprintf("%s-%s.tgz", chartName, o.version),
		config:  static.NewLayer(config, chartConfigType),
		content: static.NewLayer(content, chartContentType),
	}
	// Helm looks for a chart under its name, with its version as the tag.
	c.ref, err = name.NewTag(fmt.Sprintf("%s/charts/%s:%s", o.repository, chartName, o.version))
	if err != nil {
		return nil, err
	}
	if err := c.createManifest(); err != nil {
		return nil, err
	}
	return c, os.WriteFile(filepath.Join(o.dir, c.file), content, 0o644)
}

func (c *chart) createManifest() error {
	config, err := partial.Descriptor(c.config)
	if err != nil {
		return err
	}
	content, err := partial.Descriptor(c.content)
	if err != nil {
		return err
	}
	c.manifest, err = json.Marshal(v1.Manifest{SchemaVersion: 2, MediaType: types.OCIManifestSchema1, Config: *config, Layers: []v1.Descriptor{*content}})
	if err != nil {
		return err
	}
	c.digest, err = static.NewLayer(c.manifest, types.OCIManifestSchema1).Digest()
	return err
}

// RawManifest returns the manifest, for remote.Put.
func (c *chart) RawManifest() ([]byte, error) { return c.manifest, nil }

// MediaType returns the manifest's type, for remote.Put.
func (c *chart) MediaType() (types.MediaType, error) { return types.OCIManifestSchema1, nil }

func (c *chart) asArtifact() artifact {
	return artifact{ref: c.ref, digest: c.digest, upload: c.upload}
}

func (c *chart) upload() error {
	login := remote.WithAuthFromKeychain(authn.DefaultKeychain)
	for _, blob := range []v1.Layer{c.config, c.content} {
		if err := remote.WriteLayer(c.ref.Context(), blob, login); err != nil {
			return err
		}
	}
	return remote.Put(c.ref, c, login)
}
