package certificate

import (
	"crypto/subtle"
	"encoding/hex"
	"fmt"
	"io"
	"maps"
	"net/url"
	"regexp"
	"slices"

	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// KeyToken of the Secret holds what the API server shows in each call: a webhook's path is /<token>/<its name>.
const KeyToken = "token"

// A token is in hex, since each segment of a webhook's path must be a DNS subdomain (ValidateWebhookService in k8s.io/apiserver).
const tokenBytes = 24

var tokenInPath = regexp.MustCompile(fmt.Sprintf(`^/([0-9a-f]{%d})/`, 2*tokenBytes))

func tokenOf(path string) string {
	if match := tokenInPath.FindStringSubmatch(path); match != nil {
		return match[1]
	}
	return ""
}

// withToken adds a token to a renewal if the Secret lacks one.
func withToken(renew renewal, random io.Reader) renewal {
	return func(have map[string][]byte) (map[string][]byte, error) {
		next, err := renew(have)
		if token := string(have[KeyToken]); err != nil || token != "" && tokenOf("/"+token+"/") == token {
			return next, err
		}
		if next == nil {
			next = maps.Clone(have)
		}
		token := make([]byte, tokenBytes)
		if _, err := io.ReadFull(random, token); err != nil {
			return nil, fmt.Errorf("creating a token: %w", err)
		}
		next[KeyToken] = hex.AppendEncode(nil, token)
		return next, nil
	}
}

// accept notes the tokens that the API server may show. Until a rotation has settled, those are also the earlier ones.
func (k *Keeper) accept(token string, configurations []client.Object) {
	tokens := []string{token}
	if k.rotation.phase != settled {
		tokens = append(tokens, ptr.Deref(k.tokens.Load(), nil)...)
		for _, o := range configurations {
			for _, h := range hooks(o) {
				tokens = append(tokens, tokenOf(h.path()))
			}
		}
	}
	slices.Sort(tokens)
	k.tokens.Store(ptr.To(slices.DeleteFunc(slices.Compact(tokens), func(t string) bool { return t == "" })))
}

// Knows says whether a caller's token is the API server's. If not, the configurations are checked soon: somebody may have applied
// manifests that state a path.
func (k *Keeper) Knows(token string) bool {
	for _, known := range ptr.Deref(k.tokens.Load(), nil) {
		if subtle.ConstantTimeCompare([]byte(token), []byte(known)) == 1 {
			return true
		}
	}
	select {
	case k.doubts() <- struct{}{}:
	default:
	}
	return false
}

func (k *Keeper) doubts() chan struct{} {
	k.doubted.Do(func() { k.doubted.calls = make(chan struct{}, 1) })
	return k.doubted.calls
}

// path is empty for a URL that cannot be read, which the API server does not store.
func (h hook) path() string {
	if h.Service != nil {
		return ptr.Deref(h.Service.Path, "")
	}
	if u, err := url.Parse(ptr.Deref(h.URL, "")); err == nil {
		return u.Path
	}
	return ""
}

func (h hook) setPath(path string) {
	if h.Service != nil {
		h.Service.Path = &path
	} else if u, err := url.Parse(ptr.Deref(h.URL, "")); err == nil {
		u.Path = path
		h.URL = ptr.To(u.String())
	}
}
