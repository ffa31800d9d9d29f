package released

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestEveryReleasedMetricCodeAndFieldIsStillDeclared(t *testing.T) {
	today, err := Names("../../..")
	require.NoError(t, err)
	RequireKept(t, "names", today) // if a name is only declared in another way now, add that way to declarations
}
