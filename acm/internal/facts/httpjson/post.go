package httpjson

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"net/http"
	"strings"

	"assent.dev/assent/acm/internal/model/decision"
	"assent.dev/assent/acm/internal/systems/common/web"
)

// maxBodyBytes bounds the body of a request as it is written.
const maxBodyBytes = 4 << 10

// Method is a request's HTTP method; empty means GET.
type Method string

func (m Method) String() string { return cmp.Or(string(m), http.MethodGet) }

// validateWithBody checks the method and the body. It allows POST beside GET, since some servers take queries no other way.
// The other methods only serve to change something.
func (m Method) validateWithBody(at string, body Body) error {
	switch {
	case m.String() != http.MethodGet && m != http.MethodPost:
		return fmt.Errorf("%s.method: %.20q, want GET or POST; a collector only reads, and a Policy's actions make changes", at, string(m))
	case body != "" && m != http.MethodPost:
		return fmt.Errorf(`%s.body: only a POST has one; add "method": "POST"`, at)
	case len(body) > maxBodyBytes:
		return fmt.Errorf("%s.body: %d bytes as JSON, want at most %d", at, len(body), maxBodyBytes)
	case web.HasSecret(string(body)):
		return fmt.Errorf("%s.body: {token} and {password} are filled into headers only; move the credential to a header", at)
	}
	return nil
}

// Body is the JSON text of a request's body; empty for none.
type Body string

// UnmarshalJSON keeps any value but null, with which a Policy removes its bundle's body.
func (b *Body) UnmarshalJSON(text []byte) error {
	if !bytes.Equal(text, []byte("null")) {
		*b = Body(text)
	}
	return nil
}

// withPlaceholdersFilled returns the body with the placeholders of its texts replaced, or nil without a body.
func (b Body) withPlaceholdersFilled(a decision.ApplicationRef, pod string, item any, itemText string) ([]byte, error) {
	if b == "" {
		return nil, nil
	}
	decoder := json.NewDecoder(strings.NewReader(string(b)))
	decoder.UseNumber()
	var value any
	if err := decoder.Decode(&value); err != nil {
		return nil, err
	}
	placeholders := strings.NewReplacer("{application}", a.Name, "{namespace}", a.Namespace, "{pod}", pod, "{item}", itemText)
	return json.Marshal(fillValue(value, placeholders, item))
}

// fillValue replaces the placeholders in the strings of decoded JSON, in place. So an item cannot add a field.
// A string that is only {item} gets the item's own type, as in an action's body.
func fillValue(value any, placeholders *strings.Replacer, item any) any {
	switch value := value.(type) {
	case string:
		if value == "{item}" {
			return item
		}
		return placeholders.Replace(value)
	case []any:
		for i := range value {
			value[i] = fillValue(value[i], placeholders, item)
		}
	case map[string]any:
		for key := range value {
			value[key] = fillValue(value[key], placeholders, item)
		}
	}
	return value
}
