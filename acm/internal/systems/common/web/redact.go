package web

import (
	"bytes"
	"encoding/json"
	"errors"
	"net/http"
	"strings"
)

// shortestRedacted is the minimum length of a credential that is redacted in facts. Shorter ones occur in ordinary words, which rules compare.
const shortestRedacted = 8

// Redact replaces a Policy's credentials in decoded JSON, for servers that echo their configuration or the request.
func (c *Client) Redact(value any) any {
	if c.secrets.Given == nil {
		return value
	}
	hide, err := c.secretReplacer(shortestRedacted)
	if err != nil || hide == nil { // nothing was sent
		return value
	}
	return redactValue(value, hide)
}

// redactText is Redact for a whole answer. It decodes JSON first, because a credential may appear in it with escapes.
func (c *Client) redactText(text []byte) []byte {
	hide, err := c.secretReplacer(shortestRedacted)
	if err != nil || hide == nil {
		return text
	}
	var value any
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.UseNumber()
	if json.Valid(text) && decoder.Decode(&value) == nil {
		if clean, err := json.Marshal(redactValue(value, hide)); err == nil {
			text = clean
		}
	}
	return []byte(hide.Replace(string(text)))
}

// redactValue applies hide to every string in a decoded JSON value. It changes lists and objects in place.
func redactValue(value any, hide *strings.Replacer) any {
	switch v := value.(type) {
	case string:
		return hide.Replace(v)
	case []any:
		for i := range v {
			v[i] = redactValue(v[i], hide)
		}
	case map[string]any:
		for key := range v {
			v[key] = redactValue(v[key], hide)
		}
	}
	return value
}

// redactedExcerpt returns the first 200 bytes of an answer, without the credentials.
func (c *Client) redactedExcerpt(text []byte) string {
	said := string(text[:min(len(text), 10_000)])
	hide, err := c.secretReplacer(1)
	if err != nil {
		return ""
	}
	if hide != nil {
		said = hide.Replace(said)
	}
	return strings.ToValidUTF8(strings.TrimSpace(said[:min(len(said), 200)]), "")
}

// secretReplacer returns a replacer that hides each credential of at least shortest bytes, or nil if there is none.
func (c *Client) secretReplacer(shortest int) (*strings.Replacer, error) {
	var pairs []string
	for _, folder := range c.secrets.Each() {
		sent := http.Request{Header: http.Header{}}
		if err := SetAuthorization(&sent, folder); err != nil {
			return nil, err
		}
		_, header, _ := strings.Cut(sent.Header.Get("Authorization"), " ")
		password, passwordErr := folder.Text("password")
		token, tokenErr := folder.Text("token")
		if err := errors.Join(passwordErr, tokenErr); err != nil {
			return nil, err
		}
		for _, secret := range []string{header, password, token} {
			if len(secret) >= shortest {
				pairs = append(pairs, secret, "***")
			}
		}
	}
	if pairs == nil {
		return nil, nil
	}
	return strings.NewReplacer(pairs...), nil
}
