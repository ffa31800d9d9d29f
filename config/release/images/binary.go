package main

import (
	"debug/buildinfo"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
)

// binary is a static Go binary.
type binary struct {
	// path within the folder, such as linux-arm64/acm.
	path string
	info *buildinfo.BuildInfo
}

func (p binary) name() string { return path.Base(p.path) }

func (p binary) goOS() string { return p.buildSetting("GOOS") }

func (p binary) goArch() string { return p.buildSetting("GOARCH") }

func (p binary) buildSetting(key string) string {
	for _, s := range p.info.Settings {
		if s.Key == key {
			return s.Value
		}
	}
	return ""
}

// readBinaries reads dir/SYSTEM-ARCHITECTURE/*, sorted by path.
func readBinaries(dir string) ([]binary, error) {
	var paths []string
	for _, system := range []string{"darwin", "linux", "windows"} {
		found, err := fs.Glob(os.DirFS(dir), system+"-*/*")
		if err != nil {
			return nil, err
		}
		paths = append(paths, found...)
	}
	var binaries []binary
	for _, found := range paths {
		file := filepath.Join(dir, found)
		info, err := buildinfo.ReadFile(file)
		if err != nil {
			return nil, fmt.Errorf("%w; keep only Go binaries in %s", err, filepath.Dir(file))
		}
		p := binary{path: found, info: info}
		if platform := p.goOS() + "-" + p.goArch(); platform != path.Dir(found) {
			return nil, fmt.Errorf("%s is built for %s: set GOOS and GOARCH as its folder says", file, platform)
		}
		if p.buildSetting("CGO_ENABLED") != "0" {
			return nil, fmt.Errorf("%s may need a C library, and an image has none: build it with CGO_ENABLED=0", file)
		}
		binaries = append(binaries, p)
	}
	return binaries, nil
}
