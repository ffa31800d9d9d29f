package testbed

import (
	"fmt"
	"slices"
	"strings"
)

// Table is Markdown with aligned columns. The first row has the titles.
func Table(rows [][]string) string {
	rows = slices.Insert(slices.Clone(rows), 1, slices.Repeat([]string{"---"}, len(rows[0])))
	var text strings.Builder
	for _, row := range rows {
		for i, cell := range row {
			width := 0
			for _, other := range rows {
				width = max(width, len(other[i]))
			}
			fmt.Fprintf(&text, "| %-*s ", width, cell)
		}
		text.WriteString("|\n")
	}
	return text.String()
}

// Median sorts the values, of which there must be at least one.
func Median(values []float64) float64 {
	slices.Sort(values)
	return (values[(len(values)-1)/2] + values[len(values)/2]) / 2
}

// Spread is a median with the least and the greatest.
func Spread(form string, values []float64) string {
	switch len(values) {
	case 0:
		return "-"
	case 1:
		return fmt.Sprintf(form, values[0])
	}
	return fmt.Sprintf(form+" ("+form+"-"+form+")", Median(values), slices.Min(values), slices.Max(values))
}
