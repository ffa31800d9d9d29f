// Package indexrange writes sets of pod indices as people read them: "0-2,5".
package indexrange

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// Range is the closed range First..Last; both at least 0.
type Range struct {
	First, Last int32
}

// Of returns the shortest ascending list of ranges with exactly these indices. The indices may be in any order, and may repeat.
func Of(indices []int32) []Range {
	sorted := slices.Sorted(slices.Values(indices))
	var ranges []Range
	for _, i := range sorted {
		if n := len(ranges); n > 0 && i <= ranges[n-1].Last+1 {
			ranges[n-1].Last = i
			continue
		}
		ranges = append(ranges, Range{i, i})
	}
	return ranges
}

// Join returns the union of the lists, as the shortest ascending list of ranges.
func Join(lists ...[]Range) []Range {
	all := slices.Concat(lists...)
	slices.SortFunc(all, func(a, b Range) int { return cmp.Compare(a.First, b.First) })
	var ranges []Range
	for _, r := range all {
		if n := len(ranges); n > 0 && r.First-1 <= ranges[n-1].Last {
			ranges[n-1].Last = max(ranges[n-1].Last, r.Last)
			continue
		}
		ranges = append(ranges, r)
	}
	return ranges
}

// Indices returns every index in the ranges.
func Indices(ranges []Range) []int32 {
	var out []int32
	for _, r := range ranges {
		for i := int64(r.First); i <= int64(r.Last); i++ { // an int32 would overflow at the highest index
			out = append(out, int32(i))
		}
	}
	return out
}

// Format returns the ranges as "0-2,5", or "" if there are none.
func Format(ranges []Range) string {
	parts := make([]string, len(ranges))
	for i, r := range ranges {
		if r.First == r.Last {
			parts[i] = strconv.Itoa(int(r.First))
		} else {
			parts[i] = fmt.Sprintf("%d-%d", r.First, r.Last)
		}
	}
	return strings.Join(parts, ",")
}

// Parse reads what Format wrote. For any other text it returns an error that names the invalid part.
func Parse(text string) ([]Range, error) {
	if text == "" {
		return nil, nil
	}
	var ranges []Range
	for part := range strings.SplitSeq(text, ",") {
		first, last, isRange := strings.Cut(part, "-")
		if !isRange {
			last = first
		}
		a, errA := strconv.ParseUint(first, 10, 31)
		b, errB := strconv.ParseUint(last, 10, 31)
		if errA != nil || errB != nil || a > b {
			return nil, fmt.Errorf("reading indices %q: %q is neither an index nor a range", text, part)
		}
		ranges = append(ranges, Range{int32(a), int32(b)})
	}
	return ranges, nil
}
