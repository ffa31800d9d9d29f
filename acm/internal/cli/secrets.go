package cli

import (
	"fmt"
	"os"
)

// checkSecrets refuses a --secrets that is no directory. Every login would be empty otherwise.
func checkSecrets(dir string) error {
	if dir == "" {
		return nil
	}
	info, err := os.Stat(dir)
	if err != nil {
		return fmt.Errorf("--secrets wants a directory: %w", err)
	}
	if !info.IsDir() {
		return fmt.Errorf("--secrets is %s, which is a file; want the directory with a folder <namespace>/<application>", dir)
	}
	return nil
}
