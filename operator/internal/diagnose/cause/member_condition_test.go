package cause

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	"assent.dev/assent/operator/api/v1alpha1"
)

var (
	joining = v1alpha1.MemberCondition{Pod: "db-1", Name: "joining", Message: "is joining", Ends: v1alpha1.ConditionEndsByItself}
	sealed  = v1alpha1.MemberCondition{
		Pod: "db-1", Name: "sealed", Message: "is sealed", Ends: v1alpha1.ConditionEndsWithCommand, Repair: "unseal it",
		Command: []string{"vault", "operator", "unseal", "$(x)"},
	}
	memoryAlarm = v1alpha1.MemberCondition{Pod: "db-1", Name: "memory_alarm", Message: "has a memory alarm", Ends: v1alpha1.ConditionEndsWithConfiguration}
	expired     = v1alpha1.MemberCondition{Pod: "db-1", Name: "certificate_expired", Message: "has an expired certificate", Ends: v1alpha1.ConditionEndsWithRestart}
	diskFull    = v1alpha1.MemberCondition{Pod: "db-1", Name: "disk_fails", Message: "cannot write", Detail: "no space", Ends: v1alpha1.ConditionEndsWithConfiguration}
	shutDown    = v1alpha1.MemberCondition{Pod: "db-1", Name: "disk_full", Message: "has shut down", Ends: v1alpha1.ConditionEndsWithRestart}
)

// reports gives a member the condition, and makes the first reason of db-0 name that member.
func reports(c v1alpha1.MemberCondition) func(*Input) {
	return func(in *Input) {
		in.Set.Status.MemberConditions = append(in.Set.Status.MemberConditions, c)
		in.Operations[0].Status.Instances[0].Reasons[0].Subject = c.Pod
	}
}

// of returns the condition for another pod.
func of(pod string, c v1alpha1.MemberCondition) v1alpha1.MemberCondition {
	c.Pod = pod
	return c
}

func TestMemberCondition(t *testing.T) {
	withDisk := func(in *Input) {
		withPVC(in)
		in.Set.Spec.VolumeClaimTemplates[0].Spec.Resources.Requests = corev1.ResourceList{corev1.ResourceStorage: resource.MustParse("1Gi")}
	}
	noLogin := func(in *Input) { in.Set.Status.Unseen.ConnectionHelps = true }
	const helps, mayHelp, doesNotHelp = v1alpha1.WaitingHelps, v1alpha1.WaitingMayHelp, v1alpha1.WaitingDoesNotHelp
	for name, c := range map[string]struct {
		in               *Input
		message, command string
		outlook          v1alpha1.Outlook
	}{
		"sealed": {
			rollout("quorum.majority").with(drained, sick(Sickness{}), reports(sealed)),
			"db-1 is sealed", `kubectl exec -it db-1 -n shop -- vault operator unseal '$(x)'`, doesNotHelp,
		},
		"sealed after its restart": {
			rollout("cap.full", "", "").with(down(""), verifying, updated(2), reports(of("db-2", sealed))), "db-2 is sealed", "kubectl exec -it db-2", doesNotHelp,
		},
		"joining after an update": {
			rollout("caught_up.lagging").with(updated(1), sick(Sickness{}), reports(joining)), "db-1 is joining", "kubectl assent status db", helps,
		},
		"a full disk": {
			rollout("caught_up.lagging").with(drained, withDisk, reports(diskFull)), "db-1 cannot write: no space", `"${SIZE:-2Gi}"`, doesNotHelp,
		},
		"a full disk that also needs a restart": {
			rollout("caught_up.lagging").with(drained, withDisk, reports(shutDown)), "db-1 has shut down", `' && kubectl assent restart db --pod=db-1`, doesNotHelp,
		},
		"an alarm": {
			rollout("caught_up.lagging").with(drained, reports(memoryAlarm)), "db-1 has a memory alarm", "kubectl edit statefulset/db", doesNotHelp,
		},
		"an alarm that the rollout may end": {
			rollout("caught_up.lagging", "cap.full").with(reports(memoryAlarm)), "db-1 has a memory alarm", "kubectl logs db-1", mayHelp,
		},
		"expired certificates hide all members": {
			rollout("quorum.lost").with(drained, unseen, noLogin, reports(of("db-2", expired)), reports(expired)),
			"db-1 has an expired certificate", "kubectl assent restart db -n shop", doesNotHelp,
		},
		"a crash says more": {
			rollout("cap.full").with(down("CrashLoopBackOff"), reports(of("db-2", joining))),
			"container  cannot be started: CrashLoopBackOff", "kubectl logs db-2", v1alpha1.WaitingSeldomHelps,
		},
	} {
		t.Run(name, func(t *testing.T) {
			root := rootOf(c.in.with(labeled))
			require.Equal(t, c.message, root.Message)
			require.Contains(t, firstForEditor(root).Command, c.command)
			require.Equal(t, c.outlook, root.Outlook())
		})
	}
	t.Run("a condition that holds no step is not blamed", func(t *testing.T) {
		in := rollout("caught_up.lagging").with(labeled, reports(joining))
		in.Set.Status.MemberConditions = append(in.Set.Status.MemberConditions, of("db-2", memoryAlarm))
		require.Equal(t, "db-1 is joining", New(*in).Status().Message)
		require.Equal(t, "db-2 has a memory alarm", New(*in).OwnCause("db-2", Step{}).Message)
	})
	t.Run("a command beside the condition of another member", func(t *testing.T) {
		beside := func(other v1alpha1.MemberCondition) Cause {
			in := rollout("quorum.majority").with(labeled, drained, reports(sealed))
			in.Set.Status.MemberConditions = append(in.Set.Status.MemberConditions, of("db-2", other))
			return rootOf(in)
		}
		for _, harmless := range []v1alpha1.MemberCondition{sealed, joining} {
			require.Contains(t, firstForEditor(beside(harmless)).Command, "unseal", harmless.Name)
		}
		root := beside(memoryAlarm)
		require.NotContains(t, strings.Join(commandsOf(root), "\n"), "unseal")
		require.Equal(t, "you unseal it; no command is known to be safe while db-2 has a memory alarm", root.EndsWhen())
		require.Equal(t, "kubectl delete pod db-0 -n shop", riskyForEditor(root).Command)
	})
	t.Run("a reason that names members", func(t *testing.T) {
		noShards := v1alpha1.MemberCondition{
			Pod: "db-1", Name: "allocation_disabled", Message: "gets no shards", Ends: v1alpha1.ConditionEndsWithCommand, Command: []string{"curl"},
		}
		waitingFor := func(members string) *Input {
			in := rollout("shards.last_copy").with(labeled, updated(1))
			in.Set.Status.MemberConditions = []v1alpha1.MemberCondition{noShards}
			in.Operations[0].Status.Instances[0].Reasons[0] = v1alpha1.Reason{
				Code: "shards.last_copy", Message: "see db-1", Author: v1alpha1.AuthorPolicy, Ends: v1alpha1.EndsWithRepair, Members: members,
			}
			return in
		}
		root := rootOf(waitingFor("db-1,db-2"))
		require.Equal(t, "db-1 gets no shards", root.Message)
		require.Equal(t, "kubectl exec -it db-1 -n shop -- curl", firstForEditor(root).Command)

		require.Equal(t, "see db-1", rootOf(waitingFor("")).Message, "no message is searched")
		require.Equal(t, "see db-1", rootOf(waitingFor("db-2")).Message)
		crashing := waitingFor("db-2").with(down("CrashLoopBackOff"))
		require.Equal(t, CodeCrashes, rootOf(crashing).Code, "a pod that is down explains the wait")
	})
	t.Run("a condition that does not end by itself after all shows its repair", func(t *testing.T) {
		lasting := joining
		lasting.Repair = "if that lasts, check its routes"
		in := rollout("caught_up.lagging").with(labeled, reports(lasting))
		require.NotContains(t, New(*in).Status().EndsWhen, lasting.Repair)
		in.Set.Status.MemberConditions[0].Since.Time = in.Now.Add(-UsualWait)
		require.Contains(t, New(*in).Status().EndsWhen, lasting.Repair)
	})
	t.Run("a member that needs a rebuild shows what its system requires for that", func(t *testing.T) {
		stale := v1alpha1.MemberCondition{
			Pod: "db-1", Name: needsRebuild, Message: "is too stale", Ends: v1alpha1.ConditionEndsWithCommand,
			Repair: "resync it; a rebuild needs rejoins_empty in your Policy",
		}
		in := rollout("caught_up.lagging").with(labeled, reports(stale))
		require.Equal(t, "you "+stale.Repair, New(*in).Status().EndsWhen)
	})
	t.Run("the ACM's newest facts replace the status", func(t *testing.T) {
		in := rollout("caught_up.lagging").with(labeled, reports(sealed))
		in.Conditions = map[string]v1alpha1.MemberCondition{}
		require.Equal(t, "caught_up.lagging", rootOf(in).Code)
	})
	t.Run("no first command needs an unknown connection", func(t *testing.T) {
		require.NotContains(t, firstForEditor(rootOf(rollout("quorum.lost").with(labeled, unseen, noLogin))).Command, "CONNECTION")
	})
}
