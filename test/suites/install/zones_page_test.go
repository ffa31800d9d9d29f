//go:build integration

package install_test

import (
	"fmt"
	"regexp"
	"strings"

	"github.com/stretchr/testify/require"

	"assent.dev/assent/test/harness/wait"
)

// ninePodsInThreeZones starts an OrderedReady StatefulSet. Local volumes tie the pod with index i to node i % 3, which is a zone.
func (u *tenant) ninePodsInThreeZones() {
	for node, zone := range []string{"a", "b", "c"} {
		u.kubectl(fmt.Sprintf("label --overwrite node %s-%d topology.kubernetes.io/zone=%s", u.ns, node, zone))
	}
	var volumes []string
	for i := range 9 {
		volumes = append(volumes, fmt.Sprintf(`apiVersion: v1
kind: PersistentVolume
metadata: {name: TENANT-%[1]d}
spec: {accessModes: [ReadWriteOnce], storageClassName: TENANT, capacity: {storage: 1Gi}, local: {path: /TENANT/%[1]d}, claimRef: {namespace: TENANT, name: data-db-%[1]d},
  nodeAffinity: {required: {nodeSelectorTerms: [{matchExpressions: [{key: kubernetes.io/hostname, operator: In, values: [TENANT-%[2]d]}]}]}}}`, i, i%3))
	}
	u.apply(strings.Join(volumes, "\n---\n"))
	mayShareNodes := regexp.MustCompile(`(?m)^ +affinity: .*\n`).ReplaceAllString(workload("StatefulSet", "db", dataClaimTemplate), "")
	u.apply(strings.Replace(mayShareNodes, "replicas: 3", "replicas: 9", 1))
	u.awaits(`(?m)(^pod db-\d v1 ready\n){9}`)
}

// allowListingNodes lets the user with the tenant's name see zones.
func (u *tenant) allowListingNodes() {
	u.kubectl("create clusterrole " + u.ns + " --verb=list --resource=nodes")
	u.kubectl(fmt.Sprintf("create clusterrolebinding %[1]s --clusterrole=%[1]s --user=%[1]s", u.ns))
}

func linesOfOutput(block string) []string {
	return strings.Split(regexp.QuoteMeta(strings.ReplaceAll(block, "...\n", "")), "\n")
}

func setsShareAFirstPod(u *tenant) {
	for _, set := range []string{"db-a", "db-b", "db-c"} {
		u.apply(workload("StatefulSet", set, "podManagementPolicy: Parallel"))
	}
	u.awaits(`(?m)(^pod db-\w-\d v1 ready\n){9}`)
	u.kubectl("create rolebinding editor --clusterrole=edit --user=" + u.ns)
	shell := u.shellOf(u.ns)
	const fourRounds = `Rounds +1: \S+ alone\n +2: \d pods.*\n +3: \d pods.*\n +4: \d pods.*\nexit`
	shell.says("kubectl assent guard db-a db-b db-c --policy default --application db --at-once Set", done, fourRounds)
	shell.does("for set in db-a db-b db-c; do echo ---; kubectl set image statefulset $set main=v2 --dry-run=client -o yaml; done > db.yaml", done)
	shell.says("kubectl assent preview update -f db.yaml", done, fourRounds)
}

// followsZonesPage runs the commands of docs/guard/zones.md, and then a rollout and a drain.
func followsZonesPage(u *tenant) {
	u.ninePodsInThreeZones()
	u.kubectl("create rolebinding editor --clusterrole=edit --user=" + u.ns)
	u.allowListingNodes()
	shell := u.shellOf(u.ns)
	turnOn := u.blocksOfPage("guard/zones.md", "Turn it on", 2)
	shell.does(strings.TrimSpace(turnOn[0])+waitForFirstFacts, done, "Rounds +1 to 9: one pod each", "Split by +db: the podManagementPolicy is OrderedReady")

	before := u.pods()
	shell.does(u.blocksOfPage("guard/zones.md", "Change to Parallel", 1)[0], done)
	u.awaits("set db 9 Stable")
	shell.says(turnOn[0], done, linesOfOutput(turnOn[1])...)
	u.requireReplaced(before)

	shell.does("kubectl set image statefulset db main=v2 --dry-run=client -o yaml > db.yaml", done)
	preview := u.blocksOfPage("guard/zones.md", "See the rounds", 2)
	shell.says(preview[0], done, linesOfOutput(preview[1])...)
	// With the default, the first pod alone would take a minute.
	u.apply(`{apiVersion: assent.dev/v1alpha1, kind: Policy, metadata: {name: default},
  spec: {extends: default, overrides: [{match: {type: deployment}, checks: {pace: {soak_seconds: 1}}}]}}`)
	u.kubectl("wait --for=condition=Ready policy/default --timeout=" + wait.Limit.String())
	u.kubectl("patch pod db-1 db-4 -p", `{"metadata":{"finalizers":["example.com/slow"]}}`) // real pods take a while to stop
	u.kubectl("set image statefulset db main=v2")
	u.prints("set image statefulset db main=v3 --dry-run=server", "are stopping in zone b")
	u.kubectl("patch pod db-1 db-4 --type=merge -p", `{"metadata":{"finalizers":null}}`)
	u.awaits(`(?m)(^pod db-\d v2 ready\n){9}`, "set db 9 Stable")

	u.prints("get statefulpod db-8 -o jsonpath={.spec.grant.soakSeconds}", "1")

	// The pods of a drained node stay down, since their volumes are on it.
	u.drains(u.ns + "-0")()
	u.awaits("set db 6 ")
	for range 2 { // on an open node, only a retry keeps the request open
		require.ErrorContains(u, u.evict("db-1"), "waiting")
	}
	u.awaits("disruption db-1 Waiting.* cap.full")
}
