package main

import (
	"debug/buildinfo"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
)

// program is a Go program that needs no other file.
type program struct {
	// path within the folder, such as linux-arm64/acm.
	path string
	info *buildinfo.BuildInfo
}

func (p program) name() string { return path.Base(p.path) }

func (p program) system() string { return p.setting("GOOS") }

func (p program) architecture() string { return p.setting("GOARCH") }

func (p program) setting(key string) string {
	for _, s := range p.info.Settings {
		if s.Key == key {
			return s.Value
		}
	}
	return ""
}

// readPrograms reads dir/SYSTEM-ARCHITECTURE/*, sorted by path.
func readPrograms(dir string) ([]program, error) {
	var paths []string
	for _, system := range []string{"darwin", "linux", "windows"} {
		found, err := fs.Glob(os.DirFS(dir), system+"-*/*")
		if err != nil {
			return nil, err
		}
		paths = append(paths, found...)
	}
	var programs []program
	for _, found := range paths {
		file := filepath.Join(dir, found)
		info, err := buildinfo.ReadFile(file)
		if err != nil {
			return nil, fmt.Errorf("%w; keep only Go binaries in %s", err, filepath.Dir(file))
		}
		p := program{path: found, info: info}
		if platform := p.system() + "-" + p.architecture(); platform != path.Dir(found) {
			return nil, fmt.Errorf("%s is built for %s: set GOOS and GOARCH as its folder says", file, platform)
		}
		if p.setting("CGO_ENABLED") != "0" {
			return nil, fmt.Errorf("%s may need a C library, and an image has none: build it with CGO_ENABLED=0", file)
		}
		programs = append(programs, p)
	}
	return programs, nil
}
