//go:build integration && neighbors

package install_test

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"

	"assent.dev/assent/test/harness/controlplane"
	"assent.dev/assent/test/harness/wait"
)

// startKarpenter starts one Karpenter for all scenarios. Each has a NodePool of its own.
func startKarpenter(home *tenant) {
	path := neighbor(home.T, "karpenter")
	folders, err := controlplane.KarpenterCRDs(home.Context(), home.Output())
	require.NoError(home, err)
	for _, folder := range folders {
		home.kubectl("create -f", folder)
	}
	home.prints("get nodepools,nodeclaims,kwoknodeclasses", "No resources found")
	home.apply("{apiVersion: karpenter.kwok.sh/v1alpha1, kind: KWOKNodeClass, metadata: {name: default}}")
	home.runs("karpenter", exec.Command(path, "--batch-idle-duration=200ms"), "KUBECONFIG="+home.account("karpenter"))
}

func withKarpenter(home *tenant) {
	startKarpenter(home)
	tell(home.T, home.cp, home.c, withBothKinds(map[string]func(members){
		"all nodes drift at once": allNodesDrift,
		"deleted NodeClaims":      allNodeClaimsAreDeleted,
		"two members are down":    wideFaultHoldsTheNode,
		"a freeze":                freezeKeepsKarpenterAway,
		"a last copy":             lastCopyKeepsAnEmptyNode,
		"drain of a full cluster": func(m members) { m.onlyNodePool(); m.drainsAFullCluster(m.start()) },
	}))
	// Karpenter drops a consolidation if the cluster changes while it validates it.
	tell(home.T, home.cp, home.c, withBothKinds(map[string]func(members){"consolidation": nodeIsConsolidated}))
}

// onlyNodePool replaces the tenant's nodes by a NodePool of large ones.
func (m members) onlyNodePool() {
	m.kubectl("delete node -l tenant=" + m.ns)
	m.nodePool(large, "first", "Never")
}

const small, large = "c-1x-amd64-linux", "c-4x-amd64-linux"

// nodePool has no budget of its own: only the set keeps its members from going together.
func (m members) nodePool(instanceTypes, image, consolidateAfter string) {
	m.apply(fmt.Sprintf(`
apiVersion: karpenter.sh/v1
kind: NodePool
metadata: {name: TENANT}
spec:
  disruption: {consolidateAfter: %s, budgets: [{nodes: 100%%}]}
  template:
    metadata: {labels: {tenant: TENANT, image: %s}}
    spec:
      nodeClassRef: {group: karpenter.kwok.sh, kind: KWOKNodeClass, name: default}
      requirements:
        - {key: karpenter.sh/capacity-type, operator: In, values: [on-demand]}
        - {key: node.kubernetes.io/instance-type, operator: In, values: [%s]}
`, consolidateAfter, image, instanceTypes))
}

var waitsForTurn = regexp.MustCompile(`disruption db-\d Waiting node.turn`)

// awaitsAllWaiting waits until each pod has a disruption that waits, and returns their names. Nodes take turns: the policy defers the
// pod of the first node, and is not asked about the others while that node keeps its turn. All pods and their nodes must still be there.
func (m members) awaitsAllWaiting(before map[string]*corev1.Pod) []string {
	m.Helper()
	wait.Value(m.T, "a deferred disruption, and the others behind it", m.state, func(state string) bool {
		deferredPods := len(deferred.FindAllString(state, -1))
		podsBehind := len(waitsForTurn.FindAllString(state, -1))
		return deferredPods > 0 && deferredPods+podsBehind == len(before)
	})
	m.requireUntouched(before)
	return slices.Sorted(maps.Keys(before))
}

func allNodesDrift(m members) {
	m.onlyNodePool()
	before := m.start()
	m.nodePool(large, "second", "Never")
	all := m.awaitsAllWaiting(before)
	m.approve()
	m.awaitsMoved(before, all...)
	m.awaitsRemoved(before, all...)
}

func nodeIsConsolidated(m members) {
	m.onlyNodePool()
	before := m.start()
	// Karpenter takes 15 s to validate each replacement, and has no flag for that.
	m.kubectl("annotate node", before["db-0"].Spec.NodeName, before["db-2"].Spec.NodeName, "karpenter.sh/do-not-disrupt=true")
	m.nodePool(large+", "+small, "first", "0s")
	m.awaitsDeferred(before)
	m.approve()
	m.awaitsMoved(before, "db-1")
	m.awaitsRemoved(before, "db-1")
	require.Contains(m, m.kubectl("get node --show-labels", m.pods()["db-1"].Spec.NodeName), small)
}

// Here Karpenter evicts before it has a replacement, and asks no PDB first.
func allNodeClaimsAreDeleted(m members) {
	m.onlyNodePool()
	before := m.start()
	m.kubectl("delete nodeclaims --wait=false -l tenant=" + m.ns)
	all := m.awaitsAllWaiting(before)
	m.approve()
	m.awaitsMoved(before, all...)
	m.awaitsRemoved(before, all...)
}

// A pod that is down may hold the only copy of some data. Karpenter taints its node, and does not cordon it.
func wideFaultHoldsTheNode(m members) {
	m.onlyNodePool()
	m.create("default")
	before := m.pods()
	m.setReady("db-0", corev1.ConditionFalse)
	m.setReady("db-1", corev1.ConditionFalse)
	m.awaits("set db 1 ")
	m.kubectl("delete node --wait=false", before["db-1"].Spec.NodeName)
	m.awaits("disruption db-1 Waiting.* guard.wide_fault")
	m.requireReplaced(before)
	m.setReady("db-0", corev1.ConditionTrue)
	m.awaitsMoved(before, "db-1")
	m.awaitsRemoved(before, "db-1")
}

// awaitsBlocked waits until Karpenter has looked at the node, and has left it alone for that cause.
func (m members) awaitsBlocked(node, cause string) {
	m.Helper()
	// Karpenter emits one such event for a node in two minutes, whatever the cause (defaultDedupeTimeout).
	require.NoError(m, wait.Within(m.Context(), 2*time.Minute+wait.Limit, cause, func(context.Context) error {
		events := m.kubectl("get events -A --field-selector reason=DisruptionBlocked,involvedObject.name=" + node)
		if !strings.Contains(events, cause) {
			return errors.New(events)
		}
		return nil
	}))
	require.Empty(m, m.kubectl("get node -o jsonpath={.spec.taints[*].key}", node))
}

func freezeKeepsKarpenterAway(m members) {
	m.onlyNodePool()
	freeze := func(until time.Time) {
		m.apply(`{apiVersion: assent.dev/v1alpha1, kind: Policy, metadata: {name: audit}, spec: {extends: default, checks: {window: {freeze: [
  {from: "2020-01-01T00:00:00Z", to: "` + until.UTC().Format(time.RFC3339) + `", reason: audit}]}}}}`)
	}
	freeze(time.Now())
	m.create("audit")
	m.watchQuorum()
	before := m.pods()
	nodes := m.nodes()
	freeze(time.Now().Add(time.Hour))
	m.prints("get pdb db-eviction-guard -o jsonpath=allowed={.status.disruptionsAllowed}", "allowed=0")

	m.nodePool(large, "second", "Never")
	m.prints("get nodeclaims -l tenant="+m.ns+` -o jsonpath={.items[*].status.conditions[?(@.type=="Drifted")].status}`, "True True True")
	for _, node := range nodes {
		m.awaitsBlocked(node, "db-eviction-guard")
	}
	require.ElementsMatch(m, nodes, m.nodes())
	require.Empty(m, m.kubectl("get op -o name --field-selector metadata.name=db-0-dis-1"))

	freeze(time.Now().Add(10 * time.Second))
	all := slices.Sorted(maps.Keys(before))
	m.awaitsMoved(before, all...)
	m.awaitsRemoved(before, all...)
}

// The set is scaled to zero, so no eviction could be refused.
func lastCopyKeepsAnEmptyNode(m members) {
	m.onlyNodePool()
	m.apply("{apiVersion: v1, kind: Pod, metadata: {name: first}, spec: {nodeSelector: {tenant: TENANT}, containers: [{name: main, image: v1}]}}")
	m.awaits("pod first v1 ready")
	node := m.pods()["first"].Spec.NodeName
	m.kubectl("delete pod first")
	m.kubectl("label --overwrite node", node, "kubernetes.io/hostname="+node) // Karpenter's kwok provider writes another
	m.apply(`{apiVersion: v1, kind: PersistentVolume, metadata: {name: TENANT}, spec: {accessModes: [ReadWriteOnce], storageClassName: TENANT, capacity: {storage: 1Gi}, ` +
		fmt.Sprintf(localDisk, node) + `}}`)
	m.applySet("open", 1)
	m.awaits("pod db-0 v1 ready", "set db 1 Stable")
	if m.kind == "LiStatefulSet" {
		m.kubectl("patch lss db --type=merge -p", `{"spec":{"scaleIn":{"maxPercent":100}}}`)
	}
	m.prints("scale "+m.kind+" db --replicas=0", "scaled") // admission sees the edit a moment later
	m.awaits("0 pods")

	m.nodePool(large, "first", "0s")
	m.awaitsBlocked(node, "do-not-disrupt")
	m.kubectl("delete pvc data-db-0")
	wait.Value(m.T, "the node to go", m.nodes, func(nodes []string) bool { return len(nodes) == 0 })
}
