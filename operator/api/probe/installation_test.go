package probe

import (
	"context"
	"errors"
	"testing"

	"github.com/stretchr/testify/require"

	"assent.dev/assent/operator/api/v1alpha1"
)

func TestInstallation(t *testing.T) {
	read := func(answer error) (Installation, error) {
		return DryRun(func(context.Context, *v1alpha1.Inspection) error { return answer }).Installation(t.Context(), "shop")
	}
	t.Run("a list of namespaces", func(t *testing.T) {
		i, err := read(errors.New("denied request: this installation has size=guard namespaces=shop,billing excludedNamespaces= unanswered=PDB"))
		require.NoError(t, err)
		require.Equal(t, Installation{Size: Guard, Namespaces: []string{"shop", "billing"}, Unanswered: v1alpha1.UnansweredPDB}, i)
		require.NoError(t, i.CheckNamespace("billing"))
		require.ErrorContains(t, i.CheckNamespace("bill"), "does not serve namespace bill,")
		require.NoError(t, i.CheckSize("mode Enforce", Guard, ""))
		require.EqualError(t, i.CheckSize("a rebuild", Full, "wait"),
			"a rebuild needs the size full, and Assent is installed in the size guard; wait, or have the platform team install the size full")
	})
	t.Run("excluded namespaces", func(t *testing.T) {
		i, err := read(errors.New("this installation has size=trial namespaces= excludedNamespaces=kube-system unanswered=Refuse"))
		require.NoError(t, err)
		require.True(t, i.Serves("shop"))
		require.False(t, i.Serves("kube-system"))
		require.True(t, i.Has(Trial))
		require.False(t, i.Has(Guard))
	})
	t.Run("missing admission policies refuse nothing", func(t *testing.T) {
		i, err := read(nil)
		require.NoError(t, err)
		require.Zero(t, i)
		require.True(t, i.Serves("shop"))
		require.True(t, i.Has(Full))
	})
	t.Run("another refusal is an error", func(t *testing.T) {
		i, err := read(errors.New("size=trial is not allowed"))
		require.Error(t, err)
		require.Zero(t, i)
	})
}
