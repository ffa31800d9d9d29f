package operation

import (
	"slices"
	"strconv"
	"time"

	"google.golang.org/protobuf/types/known/timestamppb"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/model/indexrange"
	acmv1 "assent.dev/assent/proto/acm/v1"
)

func wireType(t v1alpha1.OperationType) acmv1.OperationType { return acmv1.OperationTypeOf(string(t)) }

func wireStage(s v1alpha1.Stage) acmv1.Stage { return acmv1.StageOf(string(s)) }

// wireTime converts a time for the protocol. A zero time becomes nil.
func wireTime(t time.Time) *timestamppb.Timestamp {
	if t.IsZero() {
		return nil
	}
	return timestamppb.New(t)
}

// wireRanges merges the indices and further ranges into the protocol's ranges.
func wireRanges(indices []int32, more ...indexrange.Range) []*acmv1.IndexRange {
	var ranges []*acmv1.IndexRange
	for _, r := range indexrange.Join(indexrange.Of(indices), more) {
		ranges = append(ranges, &acmv1.IndexRange{First: r.First, Last: r.Last})
	}
	return ranges
}

// wireUnit returns the protocol's name for what a cap counts: "set/index".
func wireUnit(unit indexKey) string { return unit.set + "/" + strconv.Itoa(int(unit.index)) }

func wireCap(set string, from *hardCap) *acmv1.Cap {
	c := &acmv1.Cap{Set: set, Limit: from.max}
	for unit := range from.unavailable {
		c.Taken = append(c.Taken, wireUnit(unit))
	}
	slices.Sort(c.Taken)
	return c
}
