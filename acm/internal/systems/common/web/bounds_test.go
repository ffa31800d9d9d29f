package web

import (
	"bufio"
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"assent.dev/assent/acm/internal/model/credentials"
	"assent.dev/assent/acm/internal/process/memory"
	"assent.dev/assent/acm/internal/systems/common/bound/boundtest"
)

func serving(t *testing.T, text string) string {
	t.Helper()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, text) }))
	t.Cleanup(server.Close)
	return server.URL
}

func TestBounds(t *testing.T) {
	c := New(credentials.Folder{}, "default")
	t.Cleanup(c.Close)
	get := func(text string) error { return c.Get(memory.Allow(t.Context()), serving(t, text), new(any)) }
	nested := func(depth int) string { return strings.Repeat("[", depth) + strings.Repeat("]", depth) }
	t.Run("nesting", func(t *testing.T) {
		require.NoError(t, get(nested(maxDepth)))
		require.ErrorContains(t, get(nested(maxDepth+1)), "nested more than 100 deep")
		require.NoError(t, get(`"\"`+nested(1000)+`"`), "brackets in a text are text")
	})
	t.Run("size", func(t *testing.T) {
		read := func(n int64, wanted func([]byte) bool) error {
			response := &http.Response{StatusCode: 200, ContentLength: -1, Body: io.NopCloser(io.LimitReader(zeros{}, n))}
			_, err := readBody(t.Context(), response, c.maxBody, wanted)
			return err
		}
		require.NoError(t, read(maxBody, nil))
		require.ErrorContains(t, read(maxBody+1, nil), "more than 64 MiB")
		require.NoError(t, read(maxFilteredBody, unwanted))
		require.ErrorContains(t, read(maxFilteredBody+1, unwanted), "more than 1024 MiB")
	})
	t.Run("headers", func(t *testing.T) {
		ask := func(n int) error {
			const begin, end = "HTTP/1.1 200 OK\r\nConnection: close\r\nContent-Length: 0\r\nX: ", "\r\n\r\n"
			address := boundtest.Serve(t, boundtest.Answers(begin+strings.Repeat("x", n-len(begin+end))+end))
			_, err := c.Text(t.Context(), "http://"+address, "text/plain")
			return err
		}
		require.NoError(t, ask(maxHeader))
		require.ErrorContains(t, ask(maxHeader+1), "exceeded 65536 bytes")
	})
	t.Run("labels", func(t *testing.T) {
		series := func(n int) []byte { return []byte("up{" + strings.Repeat(`a="=\"=",`, n) + "} 1\n") }
		require.NoError(t, spendOnMetrics(t.Context(), append(series(maxLabels), series(maxLabels)...)))
		require.ErrorContains(t, spendOnMetrics(t.Context(), series(maxLabels+1)), "more than 128 labels")
	})
	t.Run("a hundred exporters of a megabyte fit", func(t *testing.T) {
		url, ctx := serving(t, strings.Repeat(`other{text="`+strings.Repeat("x", 184)+`"} 1`+"\n", 5000)+"up 1\n"), memory.Allow(t.Context())
		for range 100 {
			_, err := c.Metrics(ctx, url, func(line []byte) bool { return bytes.HasPrefix(line, []byte("up ")) })
			require.NoError(t, err)
		}
	})
	t.Run("100,000 shards with two copies fit", func(t *testing.T) {
		const one = `{"state":"STARTED","primary":false,"node":"0123456789012345678901"}`
		text, ctx := []byte("{"+strings.Repeat(`"10":[`+one+","+one+"],", 100_000)+`"":0}`), memory.Allow(t.Context())
		require.NoError(t, memory.AllowanceOf(ctx).Spend(len(text)*costOfByte))
		require.NoError(t, spendOnJSON(ctx, text))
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

type zeros struct{}

func (zeros) Read(into []byte) (int, error) {
	clear(into)
	return len(into), nil
}

func unwanted([]byte) bool { return false }

func TestGetSmall(t *testing.T) {
	t.Run("size", func(t *testing.T) {
		get := func(n int) error {
			return GetSmall(t.Context(), serving(t, "1"+strings.Repeat(" ", n-1)), nil, new(any))
		}
		require.NoError(t, get(maxSmall))
		require.ErrorContains(t, get(maxSmall+1), "more than 64 KiB")
	})
	t.Run("a redirect is not followed", func(t *testing.T) {
		server := httptest.NewServer(http.RedirectHandler(serving(t, "1"), http.StatusFound))
		t.Cleanup(server.Close)
		require.ErrorContains(t, GetSmall(t.Context(), server.URL, nil, new(any)), "answers 302")
	})
}

// The depth that is counted is the decoder's.
func FuzzJSON(f *testing.F) {
	for _, seed := range []string{`{"a":[1,{"b":"\"]"}],"c":null}`, `]]}`, `"\\"`, `[[],[[]]]`} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		depth, deepest, decoder := 0, 0, json.NewDecoder(strings.NewReader(text))
		decoder.UseNumber()
		for token, err := decoder.Token(); err == nil; token, err = decoder.Token() {
			switch token {
			case json.Delim('['), json.Delim('{'):
				depth++
			case json.Delim(']'), json.Delim('}'):
				depth--
			}
			deepest = max(deepest, depth)
		}
		for _, around := range []int{maxDepth - 2, maxDepth} {
			err := spendOnJSON(t.Context(), []byte(strings.Repeat("[", around)+text))
			if json.Valid([]byte(text)) {
				require.Equal(t, around+deepest > maxDepth, err != nil)
			}
		}
	})
}

// Lines longer than the buffer are kept or left out whole.
func FuzzLines(f *testing.F) {
	f.Add("up 1\nother 2\n\nup{a=\"" + strings.Repeat("u", 40) + "\"} 3\n" + strings.Repeat("o", 16) + "up 4\nup 5")
	f.Fuzz(func(t *testing.T, page string) {
		wanted, want := func(line []byte) bool { return bytes.HasPrefix(line, []byte("u")) }, ""
		for line := range strings.Lines(page) {
			if wanted([]byte(line)) {
				want += line
			} else if strings.HasSuffix(line, "\n") {
				want += "\n"
			}
		}
		got, err := io.ReadAll(&lineFilter{from: bufio.NewReaderSize(strings.NewReader(page), 16), wanted: wanted})
		require.NoError(t, err)
		require.Equal(t, want, string(got))
		if err := spendOnMetrics(t.Context(), got); err != nil {
			require.Greater(t, strings.Count(page, "="), maxLabels)
		}
	})
}
