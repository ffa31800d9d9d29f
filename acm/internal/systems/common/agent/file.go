package agent

import (
	"errors"
	"fmt"
	"os"
)

// ReplaceFile writes a server's file whole or not at all: os.WriteFile leaves it empty if the disk is full or the agent dies.
// The file keeps its mode, and under root its owner, since the server may run as another user. A new one is private.
func ReplaceFile(file, text string) error {
	next := file + ".new"
	err := writeLike(next, file, text)
	if err == nil {
		err = os.Rename(next, file)
	}
	if err != nil {
		return fmt.Errorf("writing %s: %w", file, err)
	}
	return nil
}

func writeLike(file, model, text string) error {
	f, err := os.OpenFile(file, os.O_CREATE|os.O_TRUNC|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	_, err = f.WriteString(text)
	if was, missing := os.Stat(model); missing == nil {
		err = errors.Join(err, f.Chmod(was.Mode()), copyOwner(f, was))
	}
	return errors.Join(err, f.Sync(), f.Close())
}
