package main

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestExcludedNamespaces(t *testing.T) {
	require.ErrorContains(t, (&options{excludedNamespaces: []string{"kube-*"}}).checkExcludedNamespaces(), `"kube-*" is no name of a namespace`)
	require.ErrorContains(t, (&options{excludedNamespaces: []string{"a"}, namespace: "b"}).checkExcludedNamespaces(), "give only one")
	require.NoError(t, (&options{excludedNamespaces: []string{"a", "b"}}).checkExcludedNamespaces())
}
