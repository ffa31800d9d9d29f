package web

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"assent.dev/assent/acm/internal/memory"
)

func serving(t *testing.T, text string) string {
	t.Helper()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, text) }))
	t.Cleanup(server.Close)
	return server.URL
}

func TestBounds(t *testing.T) {
	c := New("", "default")
	t.Cleanup(c.Close)
	get := func(text string) error { return c.Get(memory.Allow(t.Context()), serving(t, text), new(any)) }
	nested := func(depth int) string { return strings.Repeat("[", depth) + strings.Repeat("]", depth) }
	t.Run("nesting", func(t *testing.T) {
		require.NoError(t, get(nested(mostDepth)))
		require.ErrorContains(t, get(nested(mostDepth+1)), "nested more than 100 deep")
		require.NoError(t, get(`"\"`+nested(1000)+`"`), "brackets in a text are text")
	})
	t.Run("small values that take much memory", func(t *testing.T) {
		require.ErrorContains(t, get("["+strings.Repeat("{},", 2<<20)+"{}]"), "more than 256 MiB of memory")
	})
	t.Run("the answers of one collection add up", func(t *testing.T) {
		url, ctx := serving(t, strings.Repeat(" ", 30<<20)), memory.Allow(t.Context())
		for range 2 {
			_, err := c.Text(ctx, url, "text/plain")
			require.NoError(t, err)
		}
		_, err := c.Text(ctx, url, "text/plain")
		require.ErrorContains(t, err, "more than 256 MiB of memory in one collection")
		_, err = c.Text(memory.Allow(t.Context()), url, "text/plain")
		require.NoError(t, err, "the next collection begins anew")
	})
}
