package main

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"os"
	"path"
	"path/filepath"
	"strings"
)

const (
	pluginName  = "kubectl-assent"
	licenseFile = "LICENSE"
)

// download is an archive with one command-line tool for one platform.
type download struct {
	binary binary
	// file is its name in the release's folder, and sum its SHA-256 in hex.
	file, sum string
}

// writeDownloads packs each command-line tool with the license. A release page has no folders, so the name has the platform.
func writeDownloads(dir string, binaries []binary, out io.Writer) ([]download, error) {
	var downloads []download
	for _, p := range binaries {
		tool := strings.TrimSuffix(p.name(), ".exe")
		if tool != pluginName && tool != "acm" {
			continue
		}
		packed, err := packBinary(dir, p)
		if err != nil {
			return nil, fmt.Errorf("packing %s: %w", p.path, err)
		}
		file := fmt.Sprintf("%s-%s-%s.tar.gz", tool, p.goOS(), p.goArch())
		if err := os.WriteFile(filepath.Join(dir, file), packed, 0o644); err != nil {
			return nil, err
		}
		fmt.Fprintf(out, "%s: %s\n", file, p.path)
		downloads = append(downloads, download{binary: p, file: file, sum: fmt.Sprintf("%x", sha256.Sum256(packed))})
	}
	return downloads, nil
}

func packBinary(dir string, p binary) ([]byte, error) {
	content, err := os.ReadFile(filepath.Join(dir, p.path))
	if err != nil {
		return nil, err
	}
	license, err := os.ReadFile(filepath.Join(dir, licenseFile))
	if err != nil {
		return nil, err
	}
	return compressedTar(func(w *tar.Writer) error {
		return errors.Join(addFile(w, p.name(), 0o755, content), addFile(w, licenseFile, 0o644, license))
	})
}

// packFolder returns an archive in which the folder has the name top.
func packFolder(folder, top string) ([]byte, error) {
	return compressedTar(func(w *tar.Writer) error {
		return eachFile(folder, func(name string, content []byte) error {
			return addFile(w, path.Join(top, name), 0o644, content)
		})
	})
}

// writeOLMBundle packs the folder olm, since a release page has no folders.
func writeOLMBundle(dir string, out io.Writer) error {
	const file = "olm.tar.gz"
	packed, err := packFolder(filepath.Join(dir, "olm"), "olm")
	if err != nil {
		return fmt.Errorf("packing the folder olm: %w", err)
	}
	fmt.Fprintf(out, "%s: olm\n", file)
	return os.WriteFile(filepath.Join(dir, file), packed, 0o644)
}

func compressedTar(fill func(*tar.Writer) error) ([]byte, error) {
	packed := &bytes.Buffer{}
	compressor := gzip.NewWriter(packed)
	w := tar.NewWriter(compressor)
	err := errors.Join(fill(w), w.Close(), compressor.Close())
	return packed.Bytes(), err
}
