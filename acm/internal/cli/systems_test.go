package cli

import (
	"maps"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"assent.dev/assent/acm/internal/model/facts"
	"assent.dev/assent/acm/internal/policies/bundle"
)

func TestWhatAManifestMayDeclareIsWhatThisProgramCollects(t *testing.T) {
	require.ElementsMatch(t, bundle.Collectors(), append(slices.Collect(maps.Keys(allCollectorKinds("", ""))), facts.Kubernetes))
}
