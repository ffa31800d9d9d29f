package main

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestCheckNamespaces(t *testing.T) {
	require.ErrorContains(t, (&options{excludedNamespaces: []string{"kube-*"}}).checkNamespaces(), `--exclude-namespaces: "kube-*" is no name of a namespace`)
	require.ErrorContains(t, (&options{namespaces: []string{"a", ""}}).checkNamespaces(), `--namespace: "" is no name of a namespace`)
	require.ErrorContains(t, (&options{excludedNamespaces: []string{"a"}, namespaces: []string{"b"}}).checkNamespaces(), "give only one")
	require.NoError(t, (&options{excludedNamespaces: []string{"a", "b"}}).checkNamespaces())
	require.NoError(t, (&options{namespaces: []string{"a", "b"}}).checkNamespaces())
}

func TestNamespaceFlag(t *testing.T) {
	command, o := newCommand()
	require.NoError(t, command.ParseFlags([]string{"--namespace="}))
	require.Empty(t, o.namespaces)
	require.NoError(t, command.ParseFlags([]string{"--namespace=a,b", "--namespace=c"}))
	require.Equal(t, []string{"a", "b", "c"}, o.namespaces)
}
