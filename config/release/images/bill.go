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

// bill is a bill of materials: the release holds images and programs, an image holds programs, a program holds modules.
type bill struct {
	components map[string]cdx.Component
	holds      map[string][]string
}

// writeBill lists what the linker recorded in the programs, so modules that only tests use are left out.
// The bill has no time and no serial number: both are optional, and would differ in each build.
func writeBill(dir, version string, programs []program, images []image) error {
	release := cdx.Component{BOMRef: "release", Type: cdx.ComponentTypeApplication, Name: programs[0].info.Main.Path, Version: version}
	b := bill{components: map[string]cdx.Component{}, holds: map[string][]string{}}
	for _, p := range programs {
		content, err := os.ReadFile(filepath.Join(dir, p.path))
		if err != nil {
			return err
		}
		sum := fmt.Sprintf("%x", sha256.Sum256(content))
		b.add(release.BOMRef, cdx.Component{BOMRef: p.path, Type: cdx.ComponentTypeApplication, Name: p.path, Version: version, Hashes: hashes(sum)})
		// Go's vulnerability database calls the standard library stdlib.
		b.add(p.path, library("stdlib", "v"+strings.TrimPrefix(p.info.GoVersion, "go")))
		for _, module := range p.info.Deps {
			module = cmp.Or(module.Replace, module)
			b.add(p.path, library(module.Path, module.Version))
		}
	}
	for _, i := range images {
		ref := i.ref.String()
		b.add(release.BOMRef, cdx.Component{BOMRef: ref, Type: cdx.ComponentTypeContainer, Name: ref, Version: version, Hashes: hashes(i.digest.Hex)})
		for _, p := range i.programs {
			b.add(ref, b.components[p.path])
		}
	}
	text := &bytes.Buffer{}
	// The version is named, so that an update of the library does not change what scanners must read.
	if err := cdx.NewBOMEncoder(text, cdx.BOMFileFormatJSON).SetPretty(true).EncodeVersion(b.document(release), cdx.SpecVersion1_6); err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(dir, billFile), text.Bytes(), 0o644)
}

func (b bill) add(holder string, c cdx.Component) {
	b.components[c.BOMRef] = c
	b.holds[holder] = append(b.holds[holder], c.BOMRef)
}

func (b bill) document(release cdx.Component) *cdx.BOM {
	components := slices.SortedFunc(maps.Values(b.components), func(x, y cdx.Component) int { return cmp.Compare(x.BOMRef, y.BOMRef) })
	var dependencies []cdx.Dependency
	for _, holder := range slices.Sorted(maps.Keys(b.holds)) {
		dependencies = append(dependencies, cdx.Dependency{Ref: holder, Dependencies: new(b.holds[holder])})
	}
	bom := cdx.NewBOM()
	bom.Metadata, bom.Components, bom.Dependencies = &cdx.Metadata{Component: &release}, &components, &dependencies
	return bom
}

func library(module, version string) cdx.Component {
	// A package URL's version is percent-encoded, which matters for +incompatible.
	purl := "pkg:golang/" + module + "@" + url.QueryEscape(version)
	return cdx.Component{BOMRef: purl, Type: cdx.ComponentTypeLibrary, Name: module, Version: version, PackageURL: purl}
}

func hashes(sha256Hex string) *[]cdx.Hash {
	return &[]cdx.Hash{{Algorithm: cdx.HashAlgoSHA256, Value: sha256Hex}}
}
