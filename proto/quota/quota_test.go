package quota

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestTable(t *testing.T) {
	var table Table[int]
	count := func(namespace string, after time.Duration) (got int) {
		table.Update(namespace, time.Unix(0, 0).Add(after), func(n *int) { *n++; got = *n })
		return got
	}
	require.Equal(t, []int{1, 2, 1}, []int{count("a", 0), count("a", 0), count("b", Retention)})
	require.Len(t, table.entries, 2)
	count("c", Retention+1)
	require.NotContains(t, table.entries, "a", "an idle namespace is forgotten")
	require.Equal(t, 2, count("b", Retention+1))
}

func TestRates(t *testing.T) {
	var rates Rates
	now := time.Unix(0, 0)
	allow := func(namespace string) bool { return rates.Of(namespace, now, 1, 2).AllowN(now, 1) }
	require.Equal(t, []bool{true, true, false, true}, []bool{allow("a"), allow("a"), allow("a"), allow("b")})
	now = now.Add(time.Second)
	require.Equal(t, []bool{true, false}, []bool{allow("a"), allow("a")})
}

func TestUsage(t *testing.T) {
	var u Usage
	require.NoError(t, u.Take("a", 2, 2, 3))
	require.ErrorIs(t, u.Take("a", 1, 2, 3), ErrNamespace)
	require.ErrorIs(t, u.Take("b", 2, 2, 3), ErrTotal)
	require.NoError(t, u.Take("b", 1, 2, 3), "what was refused is not counted")
	u.Release("a", 2)
	u.Release("b", 1)
	require.Zero(t, u.total)
	require.Empty(t, u.byNamespace, "an idle namespace is forgotten")
}
