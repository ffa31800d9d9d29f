//go:build integration

package install_test

import (
	"syscall"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"

	"assent.dev/assent/test/wait"
)

// In the situations of this file the change is the cure, or Assent itself is in the way.

func fixWaitsBehindHighestPod(reason, cause string) func(*onCall) {
	return func(u *onCall) {
		u.guardedBy("default", "updateStrategy: {type: RollingUpdate}")
		u.crashes("db-1", reason)
		u.awaits("set db 2 ")
		u.kubectl("set image statefulset db main=v2")
		u.awaits("deployment db-2 Waiting")
		u.takesFirstWay(u.asksWhy("db"+u.editor(), waits, cause), `"partition":0`)
		u.rolloutCompletes()
	}
}

func imageIsMistyped(u *onCall) {
	u.guardedBy("default")
	u.crashes("db-1", "ImagePullBackOff")
	u.awaits("set db 2 ")
	u.takesFirstWay(u.asksWhy("db"+u.editor(), waits, "pod.image"), "set image statefulset/db", "IMAGE=v2")
	u.rolloutCompletes()
}

// No command is needed: a pod whose process is gone may move.
func twoReplicasCrash(u *onCall) {
	u.guardedBy("default", "podManagementPolicy: Parallel")
	u.crashes("db-1", "CrashLoopBackOff")
	u.crashes("db-2", "CrashLoopBackOff")
	u.awaits("set db 1 ")
	_, drain := u.drains("db-1")
	u.drainCompletes(drain)
}

func unreadyPodStillRuns(u *onCall) {
	u.guardedBy("default")
	u.setReady("db-1", corev1.ConditionFalse)
	u.awaits("set db 2 ")
	u.kubectl("set image statefulset db main=v2")
	u.awaits("deployment db-1 Waiting guard.not_on_disk")
	u.takesFirstWay(u.asksWhy("db"+u.editor(), waits, "pod.not_ready", "risk: what the member has not saved"), "delete pod db-1")
	u.rolloutCompletes()
}

func drainWaitsForUnreadyPod(u *onCall) {
	u.guardedBy("default")
	u.setReady("db-0", corev1.ConditionFalse)
	u.awaits("set db 2 ")
	_, drain := u.drains("db-1")
	answer := u.asksWhy("db-1"+u.editor(), waits, "pod.not_ready", "restart db --pod=db-0(?s:.*)delete pod db-1(?s:.*)Ask .*call the drain off")
	u.takesWay(u.command(answer, "delete pod db-1"))
	u.drainCompletes(drain)
}

func cacheHasNoPVC(u *onCall) {
	u.redisServers(6420)
	u.apply(redisSet("db", 6420, "redis"))
	u.awaits(`(?m)(^pod db-\d v1 ready\n){3}`)
	u.kubectl("label statefulset db assent.dev/policy=redis_replication")
	u.awaitsHold(statefulSetController, "db-0")
	u.kubectl("set image statefulset db main=v2")
	u.takesFirstWay(u.asksWhy("db-0 --as=editor", needsPerson, "redis_replication.not_on_disk"), `"accept_data_loss":true`)
	u.rolloutCompletes()
}

func windowIsClosed(u *onCall) {
	u.running()
	u.ships(`extends: default, checks: {window: {freeze: [{from: "2000-01-01T00:00:00Z", to: "2100-01-01T00:00:00Z", reason: audit}]}}`)
	u.kubectl("label statefulset db assent.dev/policy=orders")
	u.awaits("set db 3 Stable")
	u.kubectl("set image statefulset db main=v2")
	u.takesFirstWay(u.asksWhy("db --as=editor", waits, "window.freeze"), `"checks":{"window":false}`)
	u.rolloutCompletes()
	u.awaits(`(deployment db-\d Succeeded\n){3}`) // the policy has still approved each pod
	require.Contains(u, u.kubectl("get policy orders -o jsonpath={.spec.checks}"), "2100-01-01")
}

// operatorIsDown stops the office's operator, so no other story may run beside it.
func operatorIsDown(u *onCall) {
	u.guardedBy("default")
	editor := u.editor()
	u.apply(workload("StatefulSet", "log"))
	u.kubectl("label statefulset log team=log")
	u.apply("---\n{apiVersion: assent.dev/v1alpha1, kind: Policy, metadata: {name: log}, spec: {extends: default, targets: {matchLabels: {team: log}}}}")
	u.prints("get lss log", "Stable")
	require.NoError(u, u.operator.cmd.Process.Signal(syscall.SIGTERM))
	wait.For(u.T, "the operator to end", func() bool { return u.operator.cmd.Process.Signal(syscall.Signal(0)) != nil })

	u.says("kubectl assent why db"+editor, done, "A drain would not end, since Assent's operator does not answer")
	u.kubectl("set image statefulset log main=v2")
	u.takesFirstWay(u.says("kubectl assent why log"+editor, waits, "operator does not answer"), "confirm-deletion")
	u.prints("get pods -l app=log -o jsonpath={.items[*].spec.containers[0].image}", "v2 v2 v2")

	node := u.pods()["db-1"].Spec.NodeName
	u.kubectl("cordon " + node)
	u.says("kubectl assent why node/"+node, waits, "Cause +Assent's operator does not answer", "kubectl scale deployment assent-operator", "kubectl delete pod db-1")
	u.kubectl("uncordon " + node)

	u.kubectl("set image statefulset db main=v2")
	answer := u.says("kubectl assent why db"+editor, waits, `^set/db in \w+: Waiting\n +Cause +Assent's operator does not answer`)
	u.takesFirstWay(answer, "assent.dev/policy-")
	u.rolloutCompletes()
}

// runStuck fails a situation that ends without its change.
func runStuck(u *onCall, situation func(*onCall)) {
	situation(u)
	require.True(u, u.completed, "the situation must end with rolloutCompletes, drainCompletes or completes")
}
