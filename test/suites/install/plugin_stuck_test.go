//go:build integration

package install_test

import (
	"strings"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
)

// Exit codes of the plugin.
const (
	done = iota
	failed
	waits
	needsPerson
)

const updated = `(pod db-\d v2 ready\n){3}`

// raisesQuota is an editor that allows a fourth pod.
const raisesQuota = `export KUBE_EDITOR="sed -i /pods:/s/3/4/"`

// stuckSituations each read the answer of why, and end their wait by its first command. Where that only reads, they then decide as
// a person would. The set stays guarded.
var stuckSituations = map[string]func(*onCall){
	"the policy says not now":                 policyDefers,
	"the policy says not in this form":        policyDenies,
	"no ACM can be reached":                   noACMAnswers,
	"the new pod does not start":              newPodDoesNotStart,
	"one pod is down and the next may not go": onePodIsDown,
	"the set is paused":                       setIsPaused,
	"the API server refuses the Pod":          quotaIsSpent,
	"the API server would refuse the Pods":    podsWouldBeRefused,
	"a PVC is being deleted":                  claimIsDeleted,
	"too many pods would wait for a node":     nodeHasTooMany,
	"no other node has room":                  noNodeHasRoom,
	"two sets of an application disagree":     setsDisagree,
	"an etcd member is dead":                  memberIsDead,
	"an etcd member is frozen":                memberIsFrozen,
	"the ACM asks the wrong port":             portIsWrong,
	"the password is wrong":                   passwordIsWrong,
	"a Policy's password is wrong":            ownPasswordIsWrong,
	"a node is dead":                          nodeIsDead,
	"a finalizer keeps a Pod":                 finalizerKeepsPod,
	"a PDB allows nothing":                    pdbAllowsNothing,
	"the last drained node is still cordoned": earlierNodeIsCordoned,
	"the last node is still tainted":          earlierNodeIsTainted,
	"a drain is half done":                    drainIsHalfDone,
	"the StatefulSet may not create a Pod":    statefulSetMayNotCreate,
	"a scale-in is denied":                    scaleInIsDenied,
	"a rollout goes from the top down":        rolloutIsTopDown,
	"the fix waits behind a crashing pod":     fixWaitsBehindHighestPod("CrashLoopBackOff", "pod.crashes"),
	"the fix waits behind a bad image":        fixWaitsBehindHighestPod("ErrImagePull", "pod.image"),
	"a drained pod crashes":                   drainedPodCrashes,
	"only the updated pod is sick":            onlyUpdatedPodIsSick,
	"a neighbor holds the node":               neighborHoldsNode,
	"an image is mistyped":                    imageIsMistyped,
	"two replicas crash":                      twoReplicasCrash,
	"an unready pod still runs":               unreadyPodStillRuns,
	"a drain waits for an unready pod":        drainWaitsForUnreadyPod,
	"a cache has no PVC":                      cacheHasNoPVC,
	"a freeze is in force":                    windowIsClosed,
}

func policyDefers(u *onCall) {
	u.runs("ledger")
	u.reportsThat(`{"backup": "nightly\u001b[2J"}`, waits, "ledger.backup")
	u.newImage()
	u.awaits("deployment db-2 Waiting ledger.backup")
	answer := u.asksWhy("db-2", waits, "ledger.backup", `pod/db-2 in \w+: Waiting for \d`, `Decision +defer by policy ledger, \w+ ago`,
		`^Waiting helps: backup nightly \[2J runs`, `Rule +Not during a backup \(\S*policy.rego:\d+\)\n +A backup reads from all members.`,
		`data.facts.raw.http.backup = "nightly.*"  \(http, [\d.]+s old\)`, "Ends when +the planned hold is over")
	require.NotContains(u, answer, "\x1b")
	require.NotContains(u, answer, "Could not get")
	u.says("kubectl assent why db-0-dep-2", waits, "pod/db-0 in", "Same cause +db-1, db-2", "Not during a backup")

	skip := u.command(answer, "override")
	u.does(skip, failed, "--reason: say why")
	u.does("WHY='it is only a copy'; "+skip, done, "admin skips ledger.backup for db-2 until .*: it is only a copy")
	u.awaits("pod db-2 v2 ready", "pod db-1 v1 ready", "deployment db-1 Waiting ledger.backup")
	u.says("kubectl assent status db", waits, "override of ledger.backup by admin until .*: it is only a copy", "1 of 3 steps")
	u.does("kubectl assent override db --end", done)
	require.NotContains(u, u.kubectl("get lss db -o jsonpath={.metadata.annotations}"), "break-glass")

	// Going back would restart db-2 during the backup.
	answer = u.asksWhy("db-1", waits, "ledger.backup", "Way out +wait", "skip the rule", "risk: requests or a job are interrupted")
	require.NotContains(u, answer, "undo")
	answer = u.asksWhy("db-1"+u.editor(), waits, "ledger.backup", "Way out +wait", "consent to this one step of db-1", "Ask +someone who may override")
	require.NotContains(u, answer, "assent override")
	u.reports.Store(u.ns, "{}")
	u.rolloutCompletes()
}

func policyDenies(u *onCall) {
	u.guardedBy("ledger")
	u.reportsThat(`{"audit": true}`, needsPerson, "deny +ledger.audit")
	u.kubectl("set image statefulset db main=v2")
	u.awaits("deployment db-1 Denied ledger.audit")
	answer := u.asksWhy("db-1"+u.editor(), needsPerson, "ledger.audit", "Decision +deny by policy ledger", "^Waiting does not help: ask the storage team",
		"Not during an audit", "data.facts.raw.http.audit = true", "somebody decides, or the change is called off")
	require.Contains(u, u.takesFirstWay(answer, "undo db -n "+u.ns+" --as=editor"), "db goes back to db-")
	u.awaits("deployment db-1 Withdrawn", "set db 3 Stable")
	require.Equal(u, "v1", u.kubectl("get statefulset db -o jsonpath={.spec.template.spec.containers[0].image}"))
	u.completes("going back")
}

func noACMAnswers(u *onCall) {
	u.runs("default")
	u.edits(`{"acm":"gone"}`)
	u.newImage()
	u.awaits("deployment db-1 Waiting acm.unavailable")
	answer := u.asksWhy("db-1", waits, "acm.unavailable", "Ends when +an ACM answers")
	u.says("kubectl assent status db", waits, "db-1 +Waiting", `Could not get roles: the operator asked the ACM: .*set db has the ACM "gone"; give its address with --acm`)
	u.does(u.command(answer, "get pods"), done, "assent-acm-")
	u.does("WHY=urgent; "+u.command(answer, "--force"), done, "admin forces db-0-dep-2 for db-1")
	u.awaits("pod db-0 v1 ready\npod db-1 v2 ready\npod db-2 v1 ready")
	u.acceptsRisk(u.asksWhy("db-2", waits, "acm.unavailable", "Way out +find out whether the ACM runs", "risk: nothing checks"), "--force", "WHY=urgent")
	u.awaits("deployment db-2 Succeeded")
	u.says("kubectl assent why db-0"+u.editor(), waits, "Ask +the platform team, which runs Assent")
	u.acceptsRisk(u.asksWhy("db-0", waits, "acm.unavailable"), "--force", "WHY=urgent")
	u.rolloutCompletes()
}

func newPodDoesNotStart(u *onCall) {
	u.runs("default")
	u.edits(`{"template":{"spec":{"nodeSelector":{"broken":"yes"},"containers":[{"name":"main","image":"v2"}]}}}`)
	u.awaits(`deployment db-\d Verifying`)
	answer := u.asksWhy("db"+u.editor(), waits, "pod.unschedulable", "didn't match Pod's node affinity/selector", "Ends when +a node has room")
	u.does(u.command(answer, "describe pod"), done, "broken=yes")
	require.Contains(u, u.takesFirstWay(answer, "undo"), "Edits of spec.template have no effect until")
	u.says("kubectl assent why db", done, "set/db is Stable: spec.revision keeps the set at")

	u.does("kubectl assent undo db --cancel", done)
	u.takesWay(u.command(u.asksWhy("db --as=editor", waits, "pod.unschedulable"), "edit lss/db"), `export KUBE_EDITOR="sed -i /broken:/d"`)
	u.rolloutCompletes()
}

func onePodIsDown(u *onCall) {
	u.runs("default")
	u.setReady("db-0", corev1.ConditionFalse)
	u.awaits("set db 2 Restoring")
	u.does("kubectl assent restart db --pod db-2", done)
	u.awaits("deployment db-2 Waiting .*cap.full")
	u.says("kubectl assent undo db --dry-run", failed, "a restart has no revision to go back to")
	u.says("kubectl assent why db-2 -o wide", waits, "Reason +cap.full", "In the way +db-0: its Pod is not ready")
	u.says("kubectl assent preview scale db --replicas 2", waits, "db-2 +scale-in +defer .*cap.full", "In the way +db-0: its Pod is not ready")
	next := u.says("kubectl assent why db-0", waits, `pod/db-0 in \w+: Unavailable`, "Ends when +its Pod is available")
	u.does(u.command(next, "describe pod db-0"), done)
	before := u.pods()
	u.readsLogAndRestarts(u.asksWhy("db-2"+u.editor(), waits, "pod.not_ready", "pod/db-0: ", "More codes .*cap.full"), "db-0")
	u.completes("restart", "deployment db-2 Succeeded")
	u.requireReplaced(before, "db-0", "db-2")
}

func setIsPaused(u *onCall) {
	u.guardedBy("default")
	u.does("kubectl assent pause db", done, "db is paused")
	u.prints("get lss db -o jsonpath={.spec.paused}", "Rollout")
	before := u.pods()
	u.does("kubectl assent restart db", done, "once it is resumed")
	u.awaits("deployment db-0 Waiting set.paused")
	answer := u.asksWhy("db-0"+u.editor(), needsPerson, "set.paused", "set db is paused", "Ends when +the set is resumed")
	require.Contains(u, u.takesFirstWay(answer, "resume"), "db is resumed")
	u.completes("restart", `(deployment db-\d Succeeded\n){3}`)
	u.requireReplaced(before, "db-0", "db-1", "db-2")
}

func revisionIsMissing(u *onCall) {
	u.runs("default")
	u.edits(`{"revision":"db-typo"}`)
	u.awaits("set db 3 Invalid")
	answer := u.asksWhy("db"+u.editor(), needsPerson, "RevisionNotFound", `set/db in \w+: Invalid`, "spec.revision: this set has no Revision db-typo")
	u.says("kubectl assent why db-0", needsPerson, "pod/db-0 is available", "RevisionNotFound")
	u.takesFirstWay(answer, "undo db --cancel")
	u.awaits("set db 3 Stable")
}

func quotaIsSpent(u *onCall) {
	u.runs("default")
	u.kubectl("create quota small --hard=pods=3")
	u.prints("get quota small", "pods: 3/3")
	u.kubectl("scale lss db --replicas=4")
	u.awaits("set db 3 .*pod.refused")
	answer := u.asksWhy("db-3"+u.editor(), needsPerson, "pod.refused", ".*exceeded quota: small", "Ends when +the API server accepts the Pod")
	u.does(u.command(answer, "resourcequota"), done, "small")
	require.Contains(u, answer, "someone who may patch resourcequotas: raise the quota")
	u.does(u.command(answer, `"replicas":3`)+" --dry-run=server", done)
	u.takesFirstWay(u.asksWhy("db-3", needsPerson, "pod.refused"), "edit resourcequota", raisesQuota)
	u.completes("scale-out", "set db 4 Stable")
}

func podsWouldBeRefused(u *onCall) {
	u.runs("default")
	u.kubectl("label namespace " + u.ns + " pod-security.kubernetes.io/enforce=baseline")
	u.prints("run try --image=v1 --dry-run=server --privileged", "violates PodSecurity")
	before := u.pods()
	u.edits(`{"template":{"spec":{"hostNetwork":true,"containers":[{"name":"main","image":"v2"}]}}}`)
	u.awaits("deployment db-0 Waiting pod.refused")
	answer := u.asksWhy("db-0"+u.editor(), needsPerson, "pod.refused", "no pod is taken down .*violates PodSecurity")
	u.requireReplaced(before)
	u.takesFirstWay(answer, "edit lss/db", `export KUBE_EDITOR="sed -i /hostNetwork:/d"`)
	u.rolloutCompletes()
}

func claimIsDeleted(u *onCall) {
	u.runs("default", strings.Replace(u.localVolumes(), "metadata: {name: data}", "name: data", 1))
	u.kubectl("patch pvc data-db-0 -p", `{"metadata":{"finalizers":["example.com/backup"]}}`)
	u.kubectl("delete pvc data-db-0 --wait=false")
	u.prints("get spod db-0 -o jsonpath={.status.conditions}", "being deleted")
	u.does("kubectl assent restart db --pod db-0", done)
	answer := u.says("kubectl assent why db-0"+u.editor(), needsPerson, "PVC data-db-0", "Ends when +the data is safe: back up the data")
	u.acceptsRisk(answer, "delete pod db-0")
	answer = u.says("kubectl assent why db-0 -o json", waits, "PVC data-db-0 is being deleted .*the Pod is created once the PVC is deleted")
	require.Contains(u, answer, "describe pvc")
	answer = u.asksWhy("db-0 --as=editor", waits, "pvc.unusable", "risk: its data is lost")
	u.does(u.command(answer, "describe pvc"), done, "example.com/backup")
	u.acceptsRisk(answer, "patch pvc data-db-0")
	u.completes("restart", "set db 3 Stable")
}

func nodeHasTooMany(u *onCall) {
	node := u.ns + "-0"
	manifest := strings.Replace(ownSet("db", "default", "disruption: {return: SameNode}"), "{tenant: TENANT}", "{kubernetes.io/hostname: TENANT-0}", 1)
	u.apply(strings.Replace(manifest, "affinity:", "#", 1))
	u.awaits("set db 3 Stable")
	u.says("kubectl assent preview drain "+node, needsPerson, "db-0 +disruption +defer +cap.node_group: 3 pods of set db would wait")
	u.kubectl("cordon " + node)
	u.kubectl("annotate node " + node + " assent.dev/maintenance=temporary")
	u.awaits("disruption db-2 Waiting cap.node_group")
	answer := u.asksWhy(node, needsPerson, "cap.node_group", "is under maintenance: Waiting, with 3 of", "3 pods of set db", "Same cause +db-1, db-2")
	u.takesFirstWay(answer, "uncordon")
	u.says("kubectl assent why "+node, done, "has 3 of Assent's pods, and none of them waits")
	u.completes("going back", "set db 3 Stable")
}

func noNodeHasRoom(u *onCall) {
	u.runs("default")
	u.kubectl("cordon -l tenant=" + u.ns)
	node, drain := u.drains("db-1")
	u.awaits("disruption db-1 Waiting node.no_place")
	answer := u.asksWhy("node/"+node, waits, "node.no_place", `disruption \(eviction\)`, "all other nodes are cordoned", "another node is schedulable")
	u.does(u.command(answer, "get nodes"), done, "SchedulingDisabled")
	drain.interrupt()
	u.does(u.command(answer, "uncordon "+node), done)
	u.awaits("disruption db-1 Withdrawn", "set db 3 Stable")

	_, drain = u.drains("db-1")
	u.awaits("disruption db-1 Waiting node.no_place")
	u.kubectl("uncordon -l tenant=" + u.ns + ",kubernetes.io/hostname!=" + node)
	require.Zero(u, drain.ends())

	u.awaits("set db 3 Stable")
	u.kubectl("cordon -l tenant=" + u.ns)
	_, drain = u.drains("db-1")
	u.acceptsRisk(u.asksWhy("db-1"+u.editor(), waits, "node.no_place"), "delete pod db-1")
	u.drainCompletes(drain)
}

func serviceIsTaken(u *onCall) {
	u.kubectl("create service clusterip db --tcp=80")
	u.apply(ownSet("db", "default"))
	u.awaits("set db 3 Waiting Service db exists")
	answer := u.asksWhy("set/db"+u.editor(), needsPerson, "ServiceTaken", "Service db exists and is not this set's")
	u.acceptsRisk(answer, "serviceName")
	u.awaits("set db 3 Stable")
}

func setsDisagree(u *onCall) {
	u.runs("default")
	u.apply(ownSet("log", "ledger", "application: db"))
	u.awaits("scale-out log-0 Waiting application.conflict")
	answer := u.asksWhy("log-0"+u.editor(), needsPerson, "application.conflict", `.*different policies \(default, ledger\)`, "if set db is right, give log its policy")
	u.takesFirstWay(answer, "patch lss/log")
	u.completes("scale-out", "set log 3 Stable")
}

func labelIsMisspelled(u *onCall) {
	u.running()
	u.says("kubectl assent guard db --policy legder --dry-run", failed, `no bundle is called "legder"; did you mean "ledger"\? Known: default, etcd, ledger`, "db is not labeled")
	u.kubectl("label statefulset db assent.dev/policy=Ledger")
	u.says("kubectl assent status", needsPerson, "db +StatefulSet +NotGuarded", "kubectl assent why set/db")
	u.says("kubectl assent status db", needsPerson, "db +StatefulSet +NotGuarded")
	editor := u.editor()
	u.asksWhy("db"+editor, needsPerson, "NotGuarded", `"Ledger" is no policy's name`, "no rollout, scale-in or eviction is approved")
	u.kubectl("label --overwrite statefulset db assent.dev/policy=legder")
	answer := u.asksWhy("db"+editor, needsPerson, "GuardIncomplete", `no bundle is called "legder"`, "no rollout, scale-in or eviction is approved")
	u.takesFirstWay(answer, "guard db", "POLICY=default")
	u.awaits("set db 3 Stable")
	u.does("kubectl assent guard db --off", done)
	u.says("kubectl assent status db", failed, "the StatefulSet of that name is not guarded")
	for _, subject := range []string{"db", "sts/db", "db-1"} {
		u.says("kubectl assent why "+subject, failed, "StatefulSet db is not guarded.*kubectl assent guard db -n "+u.ns)
	}
	u.does("kubectl assent guard db --policy default --application shop", done, "policy default decides")
	u.says("kubectl assent status", done, "StatefulSet, policy default, application shop +Stable")
	u.awaitsHold(statefulSetController, "db-0")
	u.does("kubectl assent guard db --off", done)
	u.says("kubectl assent status", done, "No sets here")
}

func rolloutIsTopDown(u *onCall) {
	u.guardedBy("default", "updateStrategy: {type: RollingUpdate}", "podManagementPolicy: Parallel")
	u.setReady("db-0", corev1.ConditionFalse)
	u.awaits("set db 2 ")
	u.kubectl("set image statefulset db main=v2")
	u.awaits("deployment db-2 Waiting .*cap.full")
	u.takesFirstWay(u.asksWhy("db"+u.editor(), waits, "pod.not_ready", "pods are updated from the highest down"), `"partition":0`)
	u.completes("rollout", updated, "set db 3 Stable")
}
