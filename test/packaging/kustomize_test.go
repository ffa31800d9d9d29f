package packaging

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestOneCommandInstallsFromAGitAddress(t *testing.T) {
	t.Parallel()
	c := newShell(t).withRepository().withCluster()
	c.must(page(t, "From a git address", 1)[0])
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
}

func TestTheCommandWritesOneFileThatInstallsEverything(t *testing.T) {
	t.Parallel()
	c := newShell(t).withCluster()
	c.must(page(t, "From one file", 1)[0])
	c.requireWorks("assent-system", "")
}

const images = "kubectl get deployments -A -o jsonpath='{.items[*].spec.template.spec.containers[0].image}'"
