package client

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"assent.dev/assent/acm/internal/systems/common/bound"
)

// Position is a set of transactions: sorted ranges that do not touch, by source. A source is a UUID, perhaps with a tag.
type Position map[string][]span

// span has the numbers from first to last.
type span struct{ first, last uint64 }

// ParsePosition reads a GTID set, such as UUID:1-5:9,UUID:tag:1-3. Ranges may overlap, so two sets joined by a comma
// are their union. A tag counts for the ranges after it (MySQL's manual, "GTID Format and Storage").
func ParsePosition(text string) (Position, error) {
	p := Position{}
	for part := range strings.SplitSeq(strings.ToLower(text), ",") {
		fields := strings.Split(strings.TrimSpace(part), ":")
		source := fields[0]
		if err := bound.Names(source); err != nil {
			return nil, err
		}
		if len(fields) == 1 && source != "" {
			return nil, fmt.Errorf("want a GTID set such as UUID:1-5, have %q", part)
		}
		for _, field := range fields[1:] {
			isTag := field != "" && (field[0] < '0' || field[0] > '9')
			if isTag {
				source = fields[0] + ":" + field
				if len(source) > bound.MaxName {
					return nil, bound.Names(source)
				}
				continue
			}
			from, to, _ := strings.Cut(field, "-")
			first, firstErr := strconv.ParseUint(from, 10, 63)
			last, lastErr := strconv.ParseUint(cmp.Or(to, from), 10, 63)
			if firstErr != nil || lastErr != nil || last < first {
				return nil, fmt.Errorf("want a range of transactions such as 1-5, have %q", field)
			}
			p[source] = append(p[source], span{first, last})
		}
	}
	for source, spans := range p {
		p[source] = mergeSpans(spans)
	}
	return p, nil
}

// mergeSpans sorts the spans in place, and joins those that overlap or touch. There must be at least one.
func mergeSpans(spans []span) []span {
	slices.SortFunc(spans, func(a, b span) int { return cmp.Compare(a.first, b.first) })
	all := spans[:1]
	for _, s := range spans[1:] {
		previous := &all[len(all)-1]
		if s.first <= previous.last+1 {
			previous.last = max(previous.last, s.last)
		} else {
			all = append(all, s)
		}
	}
	return all
}

// Contains reports whether p has every transaction of the other position. A higher count proves nothing: each of two
// members may have transactions that the other lacks.
func (p Position) Contains(other Position) bool {
	for source, spans := range other {
		for _, s := range spans {
			own := p[source]
			i, _ := slices.BinarySearchFunc(own, s.last, func(o span, last uint64) int { return cmp.Compare(o.last, last) })
			if i == len(own) || own[i].first > s.first {
				return false
			}
		}
	}
	return true
}

// NoData is the name of the position without any transaction.
const NoData = "new"

// Name returns the number of transactions and a digest of the set. That fits in an annotation, however long the set is.
func (p Position) Name() string {
	if len(p) == 0 {
		return NoData
	}
	var text []byte
	for _, source := range slices.Sorted(maps.Keys(p)) {
		for _, s := range p[source] {
			text = fmt.Appendf(text, "%s:%d-%d,", source, s.first, s.last)
		}
	}
	digest := sha256.Sum256(text)
	return fmt.Sprintf("%d-%x", p.Count(), digest[:4])
}

// Count returns the number of transactions in the set.
func (p Position) Count() (n int64) {
	for _, spans := range p {
		for _, s := range spans {
			n += int64(s.last-s.first) + 1
		}
	}
	return n
}
