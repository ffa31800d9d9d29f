package web

import (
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
		_, password, _ := sent.BasicAuth()
		for _, secret := range []string{header, password} {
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
