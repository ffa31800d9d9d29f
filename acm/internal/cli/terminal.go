package cli

import (
	"fmt"
	"io"
	"strings"
	"unicode"
)

// asText is a writer for output that quotes policies and pods. Only line breaks and tabs pass as control characters: any other could
// move the cursor, hide a line, or turn it around.
type asText struct{ to io.Writer }

// Write takes whole characters.
func (t asText) Write(p []byte) (int, error) {
	var text strings.Builder
	for _, r := range strings.ReplaceAll(string(p), "\r\n", "\n") { // as in a file from Windows
		if unicode.IsControl(r) && r != '\n' && r != '\t' || unicode.Is(unicode.Bidi_Control, r) {
			fmt.Fprintf(&text, `\u%04x`, r) // as JSON writes it, so JSON stays JSON
		} else {
			text.WriteRune(r)
		}
	}
	_, err := io.WriteString(t.to, text.String())
	return len(p), err
}
