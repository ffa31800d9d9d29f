//go:build integration

package main

import (
	"regexp"
	"testing"

	"github.com/stretchr/testify/require"
)

// OpenShift gives each namespace a range of IDs, and refuses a pod that names one outside it.
func TestThePodsNameNoUserOrGroup(t *testing.T) {
	objects, err := overlay{Options: release, layer: "all"}.buildObjects(root)
	require.NoError(t, err)
	text, err := marshalDocuments(objects...)
	require.NoError(t, err)
	require.Contains(t, text, "runAsNonRoot: true")
	require.Empty(t, regexp.MustCompile(`(runAsUser|runAsGroup|fsGroup): \d+`).FindAllString(text, -1))
}

// An image holds only its program.
func TestBothProgramsCarryThePublicCAs(t *testing.T) {
	for _, program := range []string{"./operator", "./acm"} {
		require.Contains(t, newShell(t).must("go list -f '{{.Imports}}' "+program), "golang.org/x/crypto/x509roots/fallback", program)
	}
}
