package cli

import (
	"fmt"
	"os"

	"gopkg.in/natefinch/lumberjack.v2"
)

// logFile is a file that is rotated when it is large, and recreated when somebody has moved or deleted it.
type logFile struct {
	lumberjack.Logger
	// current identifies the file that is being written.
	current os.FileInfo
}

const logMode = 0o640

// Write appends a line.
func (f *logFile) Write(line []byte) (int, error) {
	onDisk, err := os.Stat(f.Filename)
	if err != nil || !os.SameFile(f.current, onDisk) {
		if err := f.reopenFile(); err != nil {
			return 0, err
		}
	}
	return f.Logger.Write(line)
}

// reopenFile closes the file, so that the next write opens the path again. It creates the file if it is missing.
func (f *logFile) reopenFile() error {
	if err := f.Close(); err != nil {
		return fmt.Errorf("closing the decision log: %w", err)
	}
	file, err := os.OpenFile(f.Filename, os.O_APPEND|os.O_CREATE|os.O_WRONLY, logMode)
	if err != nil {
		return fmt.Errorf("opening the decision log: %w", err)
	}
	f.current, err = file.Stat()
	closeErr := file.Close()
	if err == nil {
		err = closeErr
	}
	if err != nil {
		return fmt.Errorf("opening the decision log: %w", err)
	}
	return nil
}
