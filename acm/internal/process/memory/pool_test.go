package memory

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestPool(t *testing.T) {
	begin := func(p *Pool, namespace string) (*Allowance, func()) {
		ctx, end := p.Allow(t.Context(), namespace)
		return AllowanceOf(ctx), end
	}
	t.Run("namespace", func(t *testing.T) {
		p := &Pool{}
		first, end := begin(p, "a")
		second, _ := begin(p, "a")
		require.NoError(t, first.Spend(maxOfNamespace-1))
		require.NoError(t, second.Spend(1))
		require.ErrorIs(t, second.Spend(1), errNamespace)
		other, _ := begin(p, "b")
		require.NoError(t, other.Spend(MaxBytes), "another team has its whole allowance")
		end()
		require.NoError(t, second.Spend(MaxBytes-1))
	})
	t.Run("all", func(t *testing.T) {
		p := &Pool{}
		first, end := begin(p, "a")
		second, _ := begin(p, "b")
		third, _ := begin(p, "c")
		require.NoError(t, first.Spend(maxOfNamespace))
		require.NoError(t, second.Spend(maxOfAll-maxOfNamespace))
		require.NoError(t, third.Spend(small))
		require.ErrorIs(t, third.Spend(1), errAll)
		end()
		require.NoError(t, third.Spend(1))
	})
	t.Run("new facts count in place of the old", func(t *testing.T) {
		p := &Pool{}
		first, second := p.Kept("a"), p.Kept("a")
		require.NoError(t, first.Replace(maxKept))
		require.NoError(t, first.Replace(maxKept/2))
		require.NoError(t, second.Replace(maxKept/2))
		require.ErrorIs(t, first.Replace(maxKept/2+1), errKept)
		require.ErrorIs(t, second.Replace(maxKept/2+1), errKept, "the old facts of a refused collection stay")
		first.Drop()
		second.Drop()
		require.NoError(t, p.kept.Take("a", 0, 0, 0), "nothing is held")
	})
	t.Run("a client that reads on after its collection takes nothing", func(t *testing.T) {
		p := &Pool{}
		late, end := begin(p, "a")
		require.NoError(t, late.Spend(1))
		end()
		require.NoError(t, late.Spend(MaxBytes-1))
		require.ErrorIs(t, late.Spend(1), errSpent)
		require.NoError(t, p.running.Take("a", 0, 0, 0), "nothing is held")
	})
}
