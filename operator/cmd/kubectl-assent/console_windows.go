package main

import (
	"os"

	"golang.org/x/sys/windows"
)

// enableEscapeSequences reports whether the terminal supports escape sequences. A Windows console prints them as text unless a process enables
// them: see ENABLE_VIRTUAL_TERMINAL_PROCESSING in the documentation of SetConsoleMode.
func enableEscapeSequences(terminal *os.File) bool {
	console := windows.Handle(terminal.Fd())
	var mode uint32
	if err := windows.GetConsoleMode(console, &mode); err != nil {
		return false
	}
	return windows.SetConsoleMode(console, mode|windows.ENABLE_PROCESSED_OUTPUT|windows.ENABLE_VIRTUAL_TERMINAL_PROCESSING) == nil
}
