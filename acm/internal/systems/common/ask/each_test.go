package ask

import (
	"math"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"assent.dev/assent/acm/internal/model/facts"
)

func TestEach(t *testing.T) {
	t.Run("an infinite lag is unknown", func(t *testing.T) {
		each := &Each[int]{Facts: func(*facts.Snapshot, map[string]Answer[int], time.Time) *facts.Facts {
			return &facts.Facts{Members: map[string]*facts.Member{"db-0": {Lag: new(math.Inf(1)), Unknown: map[string]string{}}}}
		}}
		f, err := each.Collect(t.Context(), facts.NewStore(nil).Snapshot(), time.Time{})
		require.NoError(t, err)
		require.Equal(t, &facts.Member{Unknown: map[string]string{"lag": "its lag is no finite number"}}, f.Members["db-0"])
	})
}

func FuzzNumber(f *testing.F) {
	for _, seed := range []string{"a: 1.5", "a:NaN", "a: -Inf\r\n", "a:1e999999999"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		for _, value := range Fields(text, ":") {
			if n := Number(value); n != nil {
				require.LessOrEqual(t, math.Abs(*n), math.MaxFloat64)
			}
		}
	})
}
