//go:build !unix

package agent

import (
	"io/fs"
	"os"
)

// copyOwner does nothing, since no agent runs on Windows.
func copyOwner(*os.File, fs.FileInfo) error { return nil }
