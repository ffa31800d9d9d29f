package main

import (
	"fmt"
	"io"
)

// writeRelease writes what a release has beside its images. It returns the images and the chart, for the registry.
func writeRelease(o options, binaries []binary, images []image, out io.Writer) ([]artifact, error) {
	c, err := writeChart(o)
	if err != nil {
		return nil, fmt.Errorf("packing the chart: %w", err)
	}
	fmt.Fprintf(out, "%s: chart %s@%s\n", c.file, c.ref, c.digest)
	if err := writeOLMBundle(o.dir, out); err != nil {
		return nil, err
	}
	downloads, err := writeDownloads(o.dir, binaries, out)
	if err != nil {
		return nil, err
	}
	if err := writeKrewManifest(o, downloads); err != nil {
		return nil, fmt.Errorf("writing %s: %w", krewFile, err)
	}
	artifacts := append(artifactsOf(images), c.asArtifact())
	if err := writeDigests(o.dir, artifacts); err != nil {
		return nil, fmt.Errorf("writing %s: %w", digestFile, err)
	}
	if err := writeBill(o.dir, o.version, binaries, images); err != nil {
		return nil, fmt.Errorf("writing %s: %w", billFile, err)
	}
	if err := writeChecksums(o.dir); err != nil {
		return nil, fmt.Errorf("writing %s: %w", checksumFile, err)
	}
	fmt.Fprintf(out, "wrote %s, %s, %s and %s\n", krewFile, digestFile, billFile, checksumFile)
	return artifacts, nil
}
