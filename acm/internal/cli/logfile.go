package cli

import (
	"fmt"
	"os"

	"gopkg.in/natefinch/lumberjack.v2"
)

// logFile is a file that is put aside when it is large, and recreated when somebody moved or deleted it.
type logFile struct {
	lumberjack.Logger
	is os.FileInfo
}

const logMode = 0o640

// Write appends a line.
func (f *logFile) Write(line []byte) (int, error) {
	if now, err := os.Stat(f.Filename); err != nil || !os.SameFile(f.is, now) {
		if err := f.renew(); err != nil {
			return 0, err
		}
	}
	return f.Logger.Write(line)
}

// renew has the next line written to the file that has the name now.
func (f *logFile) renew() error {
	if err := f.Close(); err != nil {
		return fmt.Errorf("closing the decision log: %w", err)
	}
	made, err := os.OpenFile(f.Filename, os.O_APPEND|os.O_CREATE|os.O_WRONLY, logMode)
	if err != nil {
		return fmt.Errorf("opening the decision log: %w", err)
	}
	f.is, err = made.Stat()
	if closed := made.Close(); err == nil {
		err = closed
	}
	if err != nil {
		return fmt.Errorf("opening the decision log: %w", err)
	}
	return nil
}
