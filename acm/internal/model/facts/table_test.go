package facts

import (
	"maps"
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestATableKeepsItsRowsAndTellsEachChangeWhileItSplitsAndEmpties(t *testing.T) {
	var table *Table[int]
	rows := map[string]*int{}
	set := func(name string, row *int) {
		e := editTable(table)
		e.setRow(name, row)
		require.Equal(t, rows, maps.Collect(table.All()), "a published table stays as it is")
		require.Equal(t, map[string][2]*int{name: {rows[name], row}}, maps.Collect(changedRows(table, e.buildTable())))
		if table, rows[name] = e.buildTable(), row; row == nil {
			delete(rows, name)
		}
		require.Len(t, rows, table.Len())
		for name, row := range rows {
			require.Same(t, row, table.Get(name))
		}
	}
	for range 2 {
		for i := range 2 * maxInOnePart {
			set(strconv.Itoa(i), &i)
		}
		for i := range 2 * maxInOnePart {
			set(strconv.Itoa(i), nil)
		}
	}
}
