//go:build integration && neighbors

package install_test

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"
)

// The ways to hold a scale-in that docs/contributing/decisions.md rejects, each in its smallest form against the real controllers.
// Assent does not run.
func TestNeighborsUnderOtherHolds(t *testing.T) {
	cp := startWithQuickAutoscaler(t)
	c := installed(t, cp, "crd") // a tenant's state lists them
	load := serveLoadMetric(newTenant(t, cp, c))
	tell(t, cp, c, map[string]func(*tenant){
		"a held delete loses the PVC":                       heldDeleteLosesThePVC,
		"a held owner keeps the PVC, and not the member":    heldOwnerLosesTheMember,
		"a held owner stops a Parallel set since 1.38":      heldOwnerStopsParallel,
		"a refused edit is safe, and fails helm and argo":   refusedEditFailsReleases,
		"a refused edit is repeated by an autoscaler":       refusedEditIsRepeated,
		"held replicas are safe, and mislead helm and argo": heldReplicasMislead,
		"held replicas are not called off by every client":  heldReplicasAreNotCalledOff,
		"held replicas keep an autoscaler writing":          func(u *tenant) { heldReplicasKeepAnAutoscalerWriting(u, load) },
	})
}

const notApproved = "the scale-in is not approved"

// refuseIf adds an admission policy for the tenant's namespace, and returns when it refuses the dry run of the probe.
func (u *tenant) refuseIf(name, rule, expression, probe string) {
	u.Helper()
	u.apply(fmt.Sprintf(`
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata: {name: TENANT-%[1]s}
spec:
  matchConstraints:
    namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: TENANT}}
    resourceRules: [{apiGroups: ["*"], apiVersions: [v1], %s}]
  validations: [{expression: "!(%s)", reason: Forbidden, message: %s}]
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata: {name: TENANT-%[1]s}
spec: {policyName: TENANT-%[1]s, validationActions: [Deny]}
`, name, rule, expression, notApproved))
	u.prints(probe+" --dry-run=server", notApproved)
}

func (u *tenant) holdDeletes() {
	u.refuseIf("deletes", "operations: [DELETE], resources: [pods]",
		"request.userInfo.username == '"+statefulSetController+"' && oldObject.status.phase == 'Running'",
		"delete pod db-0 --as-group=system:masters --as="+statefulSetController)
}

func (u *tenant) holdOwners() {
	u.refuseIf("owners", "operations: [UPDATE], resources: [persistentvolumeclaims]",
		"object.metadata.?ownerReferences.orValue([]).exists(o, o.kind == 'Pod')",
		`patch pvc data-db-0 -p {"metadata":{"ownerReferences":[{"apiVersion":"v1","kind":"Pod","name":"db-0","uid":"0"}]}}`)
}

func (u *tenant) refuseScaleIns() {
	u.refuseIf("edits", "operations: [UPDATE], resources: [statefulsets, statefulsets/scale]",
		"object.spec.replicas < oldObject.spec.replicas", "scale statefulset db --replicas=2")
}

// staysAway deletes one of three pods. The controller creates a pod before it writes the status of the same reconcile.
func (u *tenant) staysAway(pod string) {
	u.Helper()
	u.controllerReports("pods=3 ready=3")
	u.kubectl(deletePod + pod)
	u.controllerReports("pods=2 ready=2")
	require.NotContains(u, u.pods(), pod)
}

// This is also what follows an edit that was let through because the policy only defers it. Nothing is left to recreate the pod with.
func heldDeleteLosesThePVC(u *tenant) {
	u.running(u.localVolumes(), deletesWhenScaled)
	u.holdDeletes()
	u.kubectl("scale statefulset db --replicas=2")
	u.prints("get pvc data-db-2 -o jsonpath=owner={.metadata.ownerReferences[*].kind}", "owner=Pod")
	u.staysAway("db-2")
	u.prints("get pvc data-db-2", "NotFound")
}

func heldOwnerLosesTheMember(u *tenant) {
	u.running(u.localVolumes(), deletesWhenScaled)
	u.holdDeletes()
	u.holdOwners()
	claims := u.claims()
	u.kubectl("scale statefulset db --replicas=2")
	u.controllerReports("pods=3 ready=3")
	u.comesBack("db-0", "v1", func() { u.kubectl(deletePod + "db-0") })
	u.staysAway("db-2")
	u.kubectl("scale statefulset db --replicas=3")
	u.awaits("pod db-2 v1 ready")
	require.Equal(u, claims, u.claims())
}

func heldOwnerStopsParallel(u *tenant) {
	u.running(u.localVolumes(), deletesWhenScaled, "podManagementPolicy: Parallel")
	u.holdDeletes()
	u.holdOwners()
	u.kubectl("scale statefulset db --replicas=2")
	u.controllerReports("pods=3 ready=3")
	if u.kubernetesIsAtLeast("1.38") {
		u.staysAway("db-0")
	} else {
		u.comesBack("db-0", "v1", func() { u.kubectl(deletePod + "db-0") })
	}
}

func refusedEditFailsReleases(u *tenant) {
	const smaller = "replicas=2,image=v2"
	h := newDBChart(u, "")
	h.helm("install db CHART --wait")
	u.refuseScaleIns()
	claims := u.claims()
	require.Contains(u, h.helmFails("upgrade db CHART --set "+smaller), notApproved)
	require.Contains(u, h.helm("status db"), "STATUS: failed")
	_, err := h.argo(smaller, "-sync")
	require.ErrorContains(u, err, notApproved)
	require.Equal(u, "StatefulSet db OutOfSync Healthy\n", h.argoStatus(smaller))
	u.comesBack("db-2", "v1", func() { u.kubectl(deletePod + "db-2") })
	require.Equal(u, claims, u.claims())
	require.Equal(u, "3@1", u.replicasAt(), "the new image is refused too, and nothing remembers the wish")
}

func refusedEditIsRepeated(u *tenant) {
	u.running(u.localVolumes(), deletesWhenScaled)
	u.refuseScaleIns()
	u.autoscaleBetween(1, 2)
	u.prints("get hpa db -o jsonpath={.status.conditions}", "FailedUpdateScale")
	require.Equal(u, "3@1", u.replicasAt())
	u.kubectl("delete validatingadmissionpolicybinding " + u.ns + "-edits")
	u.awaits("2 pods")
}
