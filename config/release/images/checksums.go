package main

import (
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"
)

const checksumFile = "SHA256SUMS"

// writeChecksums lists all other files below dir, as sha256sum does.
func writeChecksums(dir string) error {
	var list []byte
	err := eachFile(dir, func(name string, content []byte) error {
		if name != checksumFile {
			list = fmt.Appendf(list, "%x  %s\n", sha256.Sum256(content), name)
		}
		return nil
	})
	if err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(dir, checksumFile), list, 0o644)
}
