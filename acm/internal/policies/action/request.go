package action

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"

	"golang.org/x/net/http/httpguts"
	"k8s.io/apimachinery/pkg/util/validation"

	"assent.dev/assent/acm/internal/facts/httpjson"
	"assent.dev/assent/acm/internal/model/decision"
	"assent.dev/assent/acm/internal/systems/common/web"
	"assent.dev/assent/operator/api/v1alpha1"
)

// maxCallBytes bounds a call as JSON. The Policy's status has a copy of the undo for each pod that prepares.
const maxCallBytes = 4 << 10

// urlParts splits a URL into its origin, which may have no login, and its path with the query.
var urlParts = regexp.MustCompile(`^(https?://[^/?#@]+)([/?].*)?$`)

// unescaped matches a character that a path or a query may not have (RFC 3986, 3.3).
var unescaped = regexp.MustCompile(`[^A-Za-z0-9._~!$&'()*+,;=:@/?%\[\]-]`)

// Check validates a call of a namespace's Policy. It returns the HOST:PORT of the call's url, unless the call has none or the host
// depends on a parameter.
func Check(c *v1alpha1.Call, namespace string) (address string, err error) {
	if c.SuccessWhen != "" {
		if err := httpjson.CheckCondition(c.SuccessWhen); err != nil {
			return "", fmt.Errorf("successWhen: %w", err)
		}
	}
	v := placeholderValues{application: decision.ApplicationRef{Namespace: namespace, Name: "application"}, subject: "pod", sample: "1"}
	request, err := newRequest(context.Background(), c, v, dummyOrigin)
	if err != nil || c.URL == "" {
		return "", err
	}
	origin := urlParts.FindStringSubmatch(c.URL)[1]
	if strings.Contains(origin, "{"+parameterPrefix) {
		return "", nil
	}
	return web.Address(request.URL), nil
}

// dummyOrigin returns the origin for a request that is built but never sent.
func dummyOrigin() (string, error) { return "http://pod", nil }

// newRequest builds the HTTP request of a call. podOrigin returns scheme, address and port for a call without a url.
func newRequest(ctx context.Context, c *v1alpha1.Call, v placeholderValues, podOrigin func() (string, error)) (*http.Request, error) {
	raw, err := json.Marshal(c)
	if err != nil {
		return nil, err
	}
	if len(raw) > maxCallBytes {
		return nil, fmt.Errorf("has %d bytes as JSON, want at most %d", len(raw), maxCallBytes)
	}
	target, err := urlOf(c, v, podOrigin)
	if err != nil {
		return nil, err
	}
	body, err := bodyOf(c, v)
	if err != nil {
		return nil, fmt.Errorf("body: %w", err)
	}
	request, err := http.NewRequestWithContext(ctx, cmp.Or(c.Method, http.MethodPost), target, bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	if body != nil {
		request.Header.Set("Content-Type", "application/json")
	}
	for _, name := range slices.Sorted(maps.Keys(c.Headers)) {
		value, err := v.fillText(c.Headers[name], noEscape)
		// The client fills in secrets. Parameters are not replaced in such a header, since a parameter's value could name a secret too.
		if web.HasSecret(c.Headers[name]) {
			value = c.Headers[name]
			err = nil
		}
		switch {
		case err != nil:
			return nil, fmt.Errorf("headers: %w", err)
		case !httpguts.ValidHeaderFieldName(name) || !httpguts.ValidHeaderFieldValue(value):
			return nil, fmt.Errorf("headers: %.80q is not a valid header; want one line such as X-Tenant: shop", name)
		case web.HasSecret(c.Headers[name]): // sendCall passes this header to the client
		case strings.EqualFold(name, "Authorization"):
			return nil, errors.New("headers: every viewer reads a Policy; put the token or the password into spec.connection.secretRef")
		default:
			request.Header.Set(name, value)
		}
	}
	return request, nil
}

// urlOf validates the call's url, or its port and path, and returns the URL with its placeholders replaced.
func urlOf(c *v1alpha1.Call, v placeholderValues, podOrigin func() (string, error)) (_ string, err error) {
	origin := ""
	path := c.Path
	parts := urlParts.FindStringSubmatch(c.URL)
	hasURL := c.URL != ""
	hasPort := c.Port != nil
	switch {
	case hasURL == hasPort, hasURL && path != "":
		return "", errors.New("write either url, or port and path")
	case hasURL && parts == nil:
		return "", errors.New("url: want http:// or https://, a host without a login, and a path")
	case hasURL:
		path = parts[2]
		origin, err = v.fillText(parts[1], checkHostLabel)
	case !strings.HasPrefix(path, "/"):
		return "", fmt.Errorf("path: %.80q, want one that begins with /", path)
	case validation.IsValidPortNum(c.Port.IntValue()) != nil && validation.IsValidPortName(c.Port.StrVal) != nil:
		return "", fmt.Errorf("port: %.80q, want 1 to 65535, or the name of a container's port", c.Port.String())
	default:
		origin, err = podOrigin()
	}
	path, pathErr := v.fillText(path, escapeForPath)
	if err := cmp.Or(err, pathErr); err != nil {
		return "", err
	}
	// With such a character net/url would escape the path again, and a value's %2F would become a slash (URL.EscapedPath).
	if odd := unescaped.FindString(path); odd != "" {
		return "", fmt.Errorf("a URL cannot contain %q; write %s", odd, url.PathEscape(odd))
	}
	return origin + path, nil
}

func bodyOf(c *v1alpha1.Call, v placeholderValues) ([]byte, error) {
	if c.Body == nil {
		return nil, nil
	}
	var doc any
	if err := decodeJSON(c.Body.Raw, &doc); err != nil {
		return nil, err
	}
	doc, err := v.fillJSON(doc)
	if err != nil {
		return nil, err
	}
	return json.Marshal(doc)
}
