package cli

import (
	"fmt"
	"io"
	"strings"
	"unicode"
)

// terminalWriter is a writer for output that quotes policies and pods. It escapes all control characters but line breaks and tabs,
// because they could move the cursor, hide a line, or reverse it.
type terminalWriter struct{ to io.Writer }

// Write writes the escaped text. p must not end in the middle of a UTF-8 character.
func (t terminalWriter) Write(p []byte) (int, error) {
	var text strings.Builder
	for _, r := range strings.ReplaceAll(string(p), "\r\n", "\n") { // as in a file from Windows
		if needsEscape(r) {
			fmt.Fprintf(&text, `\u%04x`, r) // as JSON writes it, so JSON stays JSON
		} else {
			text.WriteRune(r)
		}
	}
	_, err := io.WriteString(t.to, text.String())
	return len(p), err
}

func needsEscape(r rune) bool {
	if r == '\n' || r == '\t' {
		return false
	}
	return unicode.IsControl(r) || unicode.Is(unicode.Bidi_Control, r)
}
