//go:build unix

package agent

import (
	"io/fs"
	"os"
	"syscall"
)

// copyOwner gives the file the owner of the model. Only root may do that.
func copyOwner(file *os.File, model fs.FileInfo) error {
	owner, known := model.Sys().(*syscall.Stat_t)
	if !known || os.Geteuid() != 0 {
		return nil
	}
	return file.Chown(int(owner.Uid), int(owner.Gid))
}
