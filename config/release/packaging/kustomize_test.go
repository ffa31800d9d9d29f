//go:build integration

package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// withRepository commits config/ and bundles/ to a new git repository, and leaves the tree: only $REPO leads to them.
func (s *shell) withRepository() *shell {
	repository := filepath.Join(s.t.TempDir(), "assent.git")
	s.env = append(s.env, "REPO=file://"+repository, "REF=v1.2.3", "GIT_CONFIG_GLOBAL="+os.DevNull)
	s.must(`export GIT_DIR="${REPO#file://}" GIT_INDEX_FILE="${REPO#file://}/index"; git init -q --bare
		git --work-tree=. add config bundles
		git --work-tree=. -c user.name=test -c user.email=test@example.com commit -qm release
		git tag "$REF"`)
	s.dir = s.t.TempDir()
	return s
}

func TestOneCommandInstallsFromAGitAddressAndFromOneFile(t *testing.T) {
	t.Parallel()
	c := newShell(t).withRepository().withCluster()
	c.must(page(t, "From a git address", 1)[0])
	c.requireWorks("assent-system", "")

	// Deleting it all again and again takes no kind, also once the API server has heard that the other guards are gone.
	const deleteAll = `kubectl delete -k "$REPO//config/overlays/loaded?ref=$REF"`
	c.awaitRefused(deleteAll, "deleting this CRD deletes all its objects")
	c.awaitAllowed("kubectl delete revisions --all --dry-run=server")
	c.awaitRefused(deleteAll, "deleting this CRD deletes all its objects")
	c.must("kubectl get lss prometheus")

	t.Log("removing everything")
	c.dir = root
	c.must("kubectl delete lss --all; kubectl wait namespace assent-system --for=delete --timeout=3m; kubectl apply --server-side -k config/all")
	c.must(uninstallPage(t, "Remove the CRDs"))
	require.Empty(t, c.must("kubectl get crd,validatingadmissionpolicies,validatingadmissionpolicybindings -o name"))
	require.Equal(t, "Active", c.must("kubectl get namespace assent-system -o jsonpath={.status.phase}"))

	t.Log("the cluster has no CRD and no admission policy again, so the one file has to bring them all")
	c.must(page(t, "From one file", 1)[0])
	c.requireWorks("assent-system", "")
}

func TestAnOverlayOfAGitAddressChangesNamespacePrefixAndImages(t *testing.T) {
	t.Parallel()
	c := newShell(t).withRepository().withCluster()
	c.must(page(t, "With your own overlay", 1)[0])
	c.requireWorks("platform", "team-")
	require.Equal(t, "registry.example.com/assent/acm:1.2.3 registry.example.com/assent/operator:1.2.3", c.must(images))
	require.NotContains(t, c.must("kubectl kustomize assent"), "assent-system")
	require.Equal(t, c.must("kubectl get validatingadmissionpolicies -o jsonpath='{range .items[*]}{.metadata.name}{\"\\n\"}{end}' | sort -u"),
		c.must("kubectl get validatingadmissionpolicybindings -o jsonpath='{range .items[*]}{.spec.policyName}{\"\\n\"}{end}' | sort -u"),
		"every policy is bound, and every binding finds its policy")

	const guards = "kubectl get validatingadmissionpolicies,validatingadmissionpolicybindings -o name"
	staying := c.must(guards + " -l assent.dev/stays")
	c.requireHoldsNewSet("before")
	c.must(strings.Replace(uninstallPage(t, "Uninstall with kubectl"), "config/all", "assent", 1))
	c.requireLeavesToKubernetes("before")
	require.Equal(t, "Active", c.must("kubectl get namespace platform -o jsonpath={.status.phase}"), "others may have workloads there")
	c.must(uninstallPage(t, "Clean up after an uninstall"))
	require.Empty(t, c.must("kubectl get deployments,mutatingwebhookconfigurations,validatingwebhookconfigurations -A -o name"))
	require.Equal(t, staying, c.must(guards))
	c.must("kubectl get lss prometheus")

	c.must("kubectl apply --server-side -k assent")
	c.requireHoldsNewSet("after")
}

const images = "kubectl get deployments -A -o jsonpath='{.items[*].spec.template.spec.containers[0].image}'"
