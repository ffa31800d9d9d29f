package httpjson

import (
	"context"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// No collector is between the test and the mapping, since a slow machine would meet its timeout before this limit.
func TestMappedAnswerAtLimit(t *testing.T) {
	var m Mapping
	require.NoError(t, m.UnmarshalJSON([]byte(`"length"`)))
	ctx, longest := context.WithValue(t.Context(), teamKey{}, "shop"), strings.Repeat("x", 4<<20-len(`""`))

	length, err := m.applyTo(ctx, longest, variables{})
	require.NoError(t, err)
	require.EqualValues(t, len(longest), length)

	_, err = m.applyTo(ctx, longest+"x", variables{})
	require.ErrorContains(t, err, "more than 4 MiB")
}
