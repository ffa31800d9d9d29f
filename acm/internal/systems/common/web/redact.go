package web

import (
	"bytes"
	"encoding/json"
	"errors"
	"net/http"
	"strings"
)

// shortestRedacted leaves short passwords in facts alone: they are parts of ordinary words, which rules compare.
const shortestRedacted = 8

// Redact replaces a Policy's credentials in decoded JSON, for servers that echo their configuration or the request.
func (c *Client) Redact(value any) any {
	if c.secrets.Given == nil {
		return value
	}
	hide, err := c.hider(shortestRedacted)
	if err != nil || hide == nil { // nothing was sent
		return value
	}
	return redacted(value, hide)
}

// redactText is Redact for a whole answer. JSON may have a credential with escapes.
func (c *Client) redactText(text []byte) []byte {
	hide, err := c.hider(shortestRedacted)
	if err != nil || hide == nil {
		return text
	}
	var value any
	decoder := json.NewDecoder(bytes.NewReader(text))
	if decoder.UseNumber(); json.Valid(text) && decoder.Decode(&value) == nil {
		if clean, err := json.Marshal(redacted(value, hide)); err == nil {
			text = clean
		}
	}
	return []byte(hide.Replace(string(text)))
}

func redacted(value any, hide *strings.Replacer) any {
	switch v := value.(type) {
	case string:
		return hide.Replace(v)
	case []any:
		for i := range v {
			v[i] = redacted(v[i], hide)
		}
	case map[string]any:
		for key := range v {
			v[key] = redacted(v[key], hide)
		}
	}
	return value
}

// beginning returns the start of an answer without the credentials.
func (c *Client) beginning(text []byte) string {
	said := string(text[:min(len(text), 10_000)])
	hide, err := c.hider(1)
	if err != nil {
		return ""
	}
	if hide != nil {
		said = hide.Replace(said)
	}
	return strings.ToValidUTF8(strings.TrimSpace(said[:min(len(said), 200)]), "")
}

// hider is nil when there is nothing to hide.
func (c *Client) hider(shortest int) (*strings.Replacer, error) {
	var pairs []string
	for _, folder := range c.secrets.Each() {
		sent := http.Request{Header: http.Header{}}
		if err := Identify(&sent, folder); err != nil {
			return nil, err
		}
		_, header, _ := strings.Cut(sent.Header.Get("Authorization"), " ")
		password, err1 := folder.Text("password")
		token, err2 := folder.Text("token")
		if err := errors.Join(err1, err2); err != nil {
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
