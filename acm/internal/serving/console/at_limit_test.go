package console

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"assent.dev/assent/acm/internal/serving/server/servertest"
)

func TestAtLimit(t *testing.T) {
	s := serve(t, servertest.Options{})
	// try sends so many bytes between two texts. A trial that is taken ends in 404, since it names no policy.
	try := func(before string, bytes int, after string) *httptest.ResponseRecorder {
		answer := httptest.NewRecorder()
		s.console.Handler().ServeHTTP(answer, httptest.NewRequest("POST", "http://localhost/api/try", strings.NewReader(before+strings.Repeat(" ", bytes)+after)))
		return answer
	}
	const begin = `{"policy": "x", "input": "{}", "facts": "{}"`
	t.Run("file", func(t *testing.T) {
		require.Equal(t, http.StatusNotFound, try(begin+`, "files": {"a": "`, maxFileBytes, `"}}`).Code)
		require.Contains(t, try(begin+`, "files": {"a": "`, maxFileBytes+1, `"}}`).Body.String(), "a is larger than 256 KiB")
	})
	t.Run("trial", func(t *testing.T) {
		require.Equal(t, http.StatusNotFound, try(begin, maxTrialBytes-len(begin)-1, "}").Code)
		require.Contains(t, try(begin, maxTrialBytes-len(begin), "}").Body.String(), "larger than 1024 KiB together")
	})
	t.Run("views", func(t *testing.T) {
		follow := func(views int) error {
			_, err := queriesOf(httptest.NewRequest("GET", "/api/events?"+strings.Repeat("view=applications&", views), nil))
			return err
		}
		require.NoError(t, follow(maxViews))
		require.ErrorContains(t, follow(maxViews+1), "want 1 to 3")
	})
}
