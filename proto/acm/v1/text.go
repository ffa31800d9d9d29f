package acmv1

import (
	"strings"
	"unicode"
)

// PlainText returns a text of a team or a database as one line of valid UTF-8. It replaces by a space each character that could begin
// another line, command a terminal, or reverse the text around it.
func PlainText(text string) string {
	if isPrintableASCII(text) {
		return text
	}
	return strings.Map(func(r rune) rune {
		if unicode.In(r, unicode.Cc, unicode.Bidi_Control, unicode.Zl, unicode.Zp) {
			return ' '
		}
		return r
	}, strings.ToValidUTF8(text, "\uFFFD"))
}

func isPrintableASCII(text string) bool {
	for i := range len(text) {
		if text[i] < ' ' || text[i] > '~' {
			return false
		}
	}
	return true
}
