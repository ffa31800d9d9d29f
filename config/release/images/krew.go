package main

import (
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"strings"
)

// krewFile has the plugin's name, as krew demands.
const krewFile = "assent.yaml"

// The fields are those that ValidatePlugin of kubernetes-sigs/krew asks for. Its versions begin with a v.
const (
	krewHead = `apiVersion: krew.googlecontainertools.github.com/v1alpha2
kind: Plugin
metadata:
  name: assent
spec:
  version: %q
  shortDescription: Guard stateful pods, and see why a step waits
  description: |
    Finds the databases of a cluster, puts them under Assent's protection,
    and explains why a rollout, a scale-in or a drain waits.
  platforms:
`
	krewPlatform = `    - selector:
        matchLabels: {os: %s, arch: %s}
      uri: %q
      sha256: %q
      bin: %s
`
)

// checkDownloadURL accepts an empty text, or the address of a folder.
func checkDownloadURL(text string) error {
	if text == "" {
		return nil
	}
	address, err := url.Parse(text)
	isWeb := err == nil && address.Host != "" && (address.Scheme == "https" || address.Scheme == "http")
	if !isWeb || strings.ContainsAny(text, "?# ") {
		return fmt.Errorf("download URL %q: want the address of the folder with the release's files, such as https://downloads.example.com/assent/1.2.3", text)
	}
	return nil
}

// writeKrewManifest lists the plugin's archives. Without a URL it has only their names, which serves krew install --archive.
func writeKrewManifest(o options, downloads []download) error {
	var platforms []byte
	for _, d := range downloads {
		if !strings.HasPrefix(d.file, pluginName) {
			continue
		}
		uri := d.file
		if o.downloadURL != "" {
			uri = strings.TrimSuffix(o.downloadURL, "/") + "/" + d.file
		}
		platforms = fmt.Appendf(platforms, krewPlatform, d.binary.goOS(), d.binary.goArch(), uri, d.sum, d.binary.name())
	}
	if len(platforms) == 0 {
		return fmt.Errorf("there is no %s: build it first", filepath.Join(o.dir, "*", pluginName))
	}
	manifest := append(fmt.Appendf(nil, krewHead, "v"+o.version), platforms...)
	return os.WriteFile(filepath.Join(o.dir, krewFile), manifest, 0o644)
}
