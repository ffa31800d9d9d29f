package agent

import (
	"errors"
	"fmt"
	"os"
)

// ReplaceFile replaces a server's file atomically. os.WriteFile would leave it empty if the disk is full or the agent dies.
// The file keeps its mode. Under root it also keeps its owner, since the server may run as another user. A new file gets mode 0600.
func ReplaceFile(file, text string) error {
	next := file + ".new"
	err := writeWithModeOf(next, file, text)
	if err == nil {
		err = os.Rename(next, file)
	}
	if err != nil {
		return fmt.Errorf("writing %s: %w", file, err)
	}
	return nil
}

// writeWithModeOf writes and syncs file. If the file model exists, file gets its mode and owner.
func writeWithModeOf(file, model, text string) error {
	f, err := os.OpenFile(file, os.O_CREATE|os.O_TRUNC|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	_, err = f.WriteString(text)
	if info, statErr := os.Stat(model); statErr == nil {
		err = errors.Join(err, f.Chmod(info.Mode()), copyOwner(f, info))
	}
	return errors.Join(err, f.Sync(), f.Close())
}
