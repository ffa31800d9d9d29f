package main

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"fmt"
	"maps"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"

	cdx "github.com/CycloneDX/cyclonedx-go"
)

const billFile = "bom.cdx.json"

// bill is a bill of materials: the release contains images and binaries, an image contains binaries, and a binary contains modules.
type bill struct {
	components map[string]cdx.Component
	contents   map[string][]string
}

// writeBill writes the bill of materials from what the linker recorded in the binaries, so modules that only tests use are left out. The bill
// has no time and no serial number: both are optional, and would differ in each build.
func writeBill(dir, version string, binaries []binary, images []image) error {
	release := cdx.Component{BOMRef: "release", Type: cdx.ComponentTypeApplication, Name: binaries[0].info.Main.Path, Version: version}
	b := bill{components: map[string]cdx.Component{}, contents: map[string][]string{}}
	for _, p := range binaries {
		content, err := os.ReadFile(filepath.Join(dir, p.path))
		if err != nil {
			return err
		}
		sum := fmt.Sprintf("%x", sha256.Sum256(content))
		b.addComponent(release.BOMRef, cdx.Component{BOMRef: p.path, Type: cdx.ComponentTypeApplication, Name: p.path, Version: version, Hashes: sha256Hashes(sum)})
		// Go's vulnerability database calls the standard library stdlib.
		b.addComponent(p.path, libraryComponent("stdlib", "v"+strings.TrimPrefix(p.info.GoVersion, "go")))
		for _, module := range p.info.Deps {
			module = cmp.Or(module.Replace, module)
			b.addComponent(p.path, libraryComponent(module.Path, module.Version))
		}
	}
	for _, i := range images {
		ref := i.ref.String()
		b.addComponent(release.BOMRef, cdx.Component{BOMRef: ref, Type: cdx.ComponentTypeContainer, Name: ref, Version: version, Hashes: sha256Hashes(i.digest.Hex)})
		for _, p := range i.binaries {
			b.addComponent(ref, b.components[p.path])
		}
	}
	text := &bytes.Buffer{}
	// The version is named, so that an update of the library does not change what scanners must read.
	if err := cdx.NewBOMEncoder(text, cdx.BOMFileFormatJSON).SetPretty(true).EncodeVersion(b.toBOM(release), cdx.SpecVersion1_6); err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(dir, billFile), text.Bytes(), 0o644)
}

func (b bill) addComponent(parent string, c cdx.Component) {
	b.components[c.BOMRef] = c
	b.contents[parent] = append(b.contents[parent], c.BOMRef)
}

func (b bill) toBOM(release cdx.Component) *cdx.BOM {
	components := slices.SortedFunc(maps.Values(b.components), func(x, y cdx.Component) int { return cmp.Compare(x.BOMRef, y.BOMRef) })
	var dependencies []cdx.Dependency
	for _, parent := range slices.Sorted(maps.Keys(b.contents)) {
		dependencies = append(dependencies, cdx.Dependency{Ref: parent, Dependencies: new(b.contents[parent])})
	}
	bom := cdx.NewBOM()
	bom.Metadata = &cdx.Metadata{Component: &release}
	bom.Components = &components
	bom.Dependencies = &dependencies
	return bom
}

func libraryComponent(module, version string) cdx.Component {
	// A package URL's version is percent-encoded, which matters for +incompatible.
	purl := "pkg:golang/" + module + "@" + url.QueryEscape(version)
	return cdx.Component{BOMRef: purl, Type: cdx.ComponentTypeLibrary, Name: module, Version: version, PackageURL: purl}
}

func sha256Hashes(sha256Hex string) *[]cdx.Hash {
	return &[]cdx.Hash{{Algorithm: cdx.HashAlgoSHA256, Value: sha256Hex}}
}
