//go:build integration && release

package main

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestOLMValidatorsAcceptTheBundle(t *testing.T) {
	s, validate := newShell(t).withPackages(), page(t, "With OLM", 2)[1]
	for warning := range strings.Lines(s.must(validate)) {
		require.Regexp(t, `Icon not specified|Kind=(Inspection|Operation|PodIndex|Revision|StatefulPod): provided API should have an example`, warning)
	}
	s.must("rm bin/packages/olm/manifests/revisions.*")
	_, err := s.run(validate)
	require.ErrorContains(t, err, "not found in bundle")
}

func TestOLMInstallsAndItsRolesAreNoWayAroundThePolicy(t *testing.T) {
	t.Parallel()
	c := newShell(t).withPackages().withCluster()
	c.must(page(t, "With OLM", 2)[0])
	installed, addedRoles := c.asOLM()
	c.must("kubectl create -f -", append(installed, addedRoles...)...)
	c.requireWorks("assent-system", "")
	c.awaitRefused("kubectl auth can-i update leases -n kube-system --as system:serviceaccount:assent-system:assent-operator >&2", ": no")

	c.must("kubectl create rolebinding ann --clusterrole admin --user ann")
	c.awaitAllowed("kubectl auth can-i override listatefulsets --as ann; kubectl auth can-i patch revisions --as ann")
	c.awaitRefused("kubectl label revisions --all by=ann --as ann --dry-run=server", "only the operator writes revisions")
	c.must("kubectl label revisions --all by=cluster-admin --dry-run=server") // as in the restore of a backup

	const override = `kubectl annotate lss prometheus --as ann assent.dev/break-glass-by=ann ` +
		`assent.dev/break-glass='{"checks":["quorum"],"reason":"two are gone","until":"2100-01-01T00:00:00Z"}'`
	c.awaitRefused(override+" --dry-run=server", "the role admin is not enough")
	c.must("kubectl create rolebinding override --clusterrole assent-override --user ann")
	c.awaitAllowed(override)
	// An override that is there stops nobody's edit, and needs no right to be removed.
	c.must(`kubectl create rolebinding bob --clusterrole edit --user bob`)
	c.awaitAllowed("kubectl label lss prometheus by=bob --as bob")
	c.must("kubectl annotate lss prometheus assent.dev/break-glass- assent.dev/break-glass-by- --as bob")

	// Kubernetes' own controllers still clear up.
	for _, account := range []string{"generic-garbage-collector", "namespace-controller"} {
		c.must("kubectl delete revisions --all --dry-run=server --as system:serviceaccount:kube-system:" + account)
	}
}
