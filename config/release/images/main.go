// Command images packs binaries into container images, without a container engine. For a release it also packs the chart and
// the command-line tools, and writes the krew manifest, the bill of materials and the checksums. The same binaries give the same bytes.
package main

import (
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"path/filepath"
)

const usage = `usage: images [flags] NAME...
packs DIR/linux-*/NAME into DIR/NAME.tar, one image for all architectures, and writes the overlay DIR/install`

type options struct {
	dir, repository, tag, version string
	downloadURL                   string
	release, push                 bool
	// names are the binaries that get an image.
	names []string
}

func main() {
	var o options
	flag.StringVar(&o.dir, "dir", ".", "DIR, with a folder of binaries for each architecture, such as linux-arm64")
	flag.StringVar(&o.repository, "repository", "assent", "where the images belong: REPOSITORY/NAME:TAG")
	flag.StringVar(&o.tag, "tag", "dev", "tag of the images")
	flag.StringVar(&o.version, "version", "", "version of the binaries, for the images' label and the bill of materials")
	flag.BoolVar(&o.release, "release", false, "also pack DIR/chart, DIR/olm and the command-line tools, and write DIR/"+billFile+" and DIR/"+checksumFile)
	flag.StringVar(&o.downloadURL, "download-url", "", "where the release's files will be, for the krew manifest")
	flag.BoolVar(&o.push, "push", false, "also send the images, and a release's chart, to the repository's registry, with the credentials that docker login left")
	flag.Usage = func() {
		fmt.Fprintln(flag.CommandLine.Output(), usage)
		flag.PrintDefaults()
	}
	flag.Parse()
	o.names = flag.Args()
	if err := run(o, os.Stdout); err != nil {
		fmt.Fprintln(os.Stderr, "images:", err)
		os.Exit(1)
	}
}

func run(o options, out io.Writer) error {
	if len(o.names) == 0 {
		return errors.New("name the binaries to pack, as in: images --dir bin operator acm")
	}
	if o.release && o.version == "" {
		return errors.New("--release needs a version, as in --version 1.2.3")
	}
	if o.push && o.repository == unownedRepository {
		return errors.New("name the registry to push to, as in REPOSITORY=registry.example.com/assent")
	}
	if err := checkDownloadURL(o.downloadURL); err != nil {
		return err
	}
	binaries, err := readBinaries(o.dir)
	if err != nil {
		return err
	}
	var images []image
	for _, name := range o.names {
		i, err := newImage(o, name, binaries)
		if err != nil {
			return err
		}
		file := filepath.Join(o.dir, name+".tar")
		if err := writeArchive(file, i); err != nil {
			return fmt.Errorf("writing %s: %w", file, err)
		}
		fmt.Fprintf(out, "%s.tar: image %s@%s\n", name, i.ref, i.digest)
		images = append(images, i)
	}
	artifacts := artifactsOf(images)
	if o.release {
		artifacts, err = writeRelease(o, binaries, images, out)
		if err != nil {
			return err
		}
	}
	if o.push { // only now, so that nothing is published of a release that could not be written
		if err := pushArtifacts(artifacts, out); err != nil {
			return err
		}
	}
	if o.release { // it has install.yaml
		return nil
	}
	return writeOverlay(o, images)
}
