package httpjson

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"golang.org/x/net/http/httpguts"

	"assent.dev/assent/acm/internal/systems/common/web"
)

// Headers are sent with a request.
type Headers map[string]string

// validate rejects a malformed header, and an Authorization header with a literal credential.
func (h Headers) validate(at string) error {
	for _, name := range slices.Sorted(maps.Keys(h)) {
		switch {
		case !httpguts.ValidHeaderFieldName(name) || !httpguts.ValidHeaderFieldValue(h[name]):
			return fmt.Errorf(`%s.headers: %q is no header; want one line such as "X-Tenant": "shop"`, at, name)
		case strings.EqualFold(name, "Authorization") && !web.HasSecret(h[name]):
			return fmt.Errorf("%s.headers.%s: everybody may read a bundle; give the ACM a token or a password with --secrets or a Policy's connection, and write {token} or {password}", at, name)
		}
	}
	return nil
}

var wordInBraces = regexp.MustCompile(`\{\w+\}`)

// placeholderWarnings returns a warning for each word in braces that is not replaced in a header.
func (h Headers) placeholderWarnings(at string) (doubts []string) {
	for _, name := range slices.Sorted(maps.Keys(h)) {
		for _, found := range wordInBraces.FindAllString(h[name], -1) {
			if !web.HasSecret(found) {
				doubts = append(doubts, fmt.Sprintf("%s.headers.%s: %s stays as it is; only {token} and {password} are replaced in a header", at, name, found))
			}
		}
	}
	return doubts
}
