//go:build !windows

package main

import "os"

// enableEscapeSequences reports whether the terminal supports escape sequences. Only on Windows do they have to be enabled.
func enableEscapeSequences(*os.File) bool { return true }
