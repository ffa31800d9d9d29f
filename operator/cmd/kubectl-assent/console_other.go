//go:build !windows

package main

import "os"

// enableEscapeSequences reports whether the terminal takes escape sequences. Only Windows has to be asked for them.
func enableEscapeSequences(*os.File) bool { return true }
