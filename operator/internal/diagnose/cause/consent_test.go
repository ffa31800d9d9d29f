package cause

import (
	"os/exec"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/model/copies"
	"assent.dev/assent/operator/internal/model/copies/copiestest"
)

// atRemove names the Operation, and the stage of db-0.
func atRemove(in *Input) {
	in.Operations[0].Name = "db-0-dep-4"
	in.Operations[0].Status.Instances[0].Stage = v1alpha1.StageRemove
}

// naming gives the first reason of db-0 a message and members.
func naming(message string, members ...string) func(*Input) {
	return func(in *Input) {
		r := &in.Operations[0].Status.Instances[0].Reasons[0]
		r.Message = message
		r.Members = strings.Join(members, ",")
	}
}

func TestConsentToStep(t *testing.T) {
	t.Run("the shell writes its end", func(t *testing.T) {
		w := riskyForEditor(rootOf(rollout("quorum.majority leader.transfer_first").with(atRemove, stored("etcd", "", "db"))))
		out, err := exec.CommandContext(t.Context(), "sh", "-c", `kubectl() { echo "$6"; }; `+w.Command).Output()
		require.NoError(t, err)
		consent, until, _ := strings.Cut(string(out), `,"until":`)
		require.Equal(t, `{"spec":{"checks":{"operations":{"consents":[{"operation":"db-0-dep-4","pod":"db-0","reasons":["quorum.majority"],"stage":"remove"`, consent)
		seconds, err := strconv.ParseInt(strings.TrimRight(until, "}]\n"), 10, 64)
		require.NoError(t, err)
		require.WithinDuration(t, time.Now().Add(time.Hour), time.Unix(seconds, 0), 5*time.Minute)
	})
	t.Run("none beside a full cap", func(t *testing.T) {
		require.Empty(t, riskyForEditor(rootOf(rollout("quorum.majority cap.full").with(atRemove))).Command)
	})
	t.Run("none against the floor", func(t *testing.T) {
		require.Empty(t, riskyForEditor(rootOf(rollout("quorum.majority").with(atRemove, ofFloor))).Command)
	})
}

func TestTheReleaseMayBeTheCure(t *testing.T) {
	shutOut := v1alpha1.MemberCondition{Pod: "db-1", Name: "not_streaming", Message: "does not stream", Ends: v1alpha1.ConditionEndsWithCommand}
	in := rollout("patroni.no_candidate").with(labeled, updated(1), declared("repair", "outage", ""), reports(shutOut), naming("writes would pause until db-0 is back; add a replica"))
	root := rootOf(in)
	require.Equal(t, "db-1 does not stream", root.Message)
	require.Equal(t, "kubectl delete pod db-0 -n shop", riskyForEditor(root).Command)
	require.Contains(t, riskyForEditor(root).Risk, "(patroni.no_candidate: writes would pause until db-0 is back)")
}

func TestMembersThatGiveWay(t *testing.T) {
	in := rollout("galera.two_clusters").with(labeled, deny, declared("decision", "data", ""), naming("there are several clusters", "db-1", "db-2"))
	apart := v1alpha1.MemberCondition{Name: ownCluster, Ends: v1alpha1.ConditionEndsWithCommand}
	in.Set.Status.MemberConditions = []v1alpha1.MemberCondition{of("db-1", apart), of("db-2", apart)}
	root := rootOf(in)
	require.Equal(t, "there are several clusters", New(*in).Status().Message)
	require.Equal(t, "there are several clusters", New(*in).RootCause("db-1", Step{}).Message, "an idle member leads to the same choice")
	require.Empty(t, firstForEditor(root).Risk)
	require.Equal(t, "kubectl delete pod db-1 db-2 -n shop", riskyForEditor(root).Command, "db-1 must not return while db-2 runs its cluster")
	require.Equal(t, "all data that is only on db-1, db-2 is lost", riskyForEditor(root).Risk)
}

func TestMembersWithoutPod(t *testing.T) {
	in := rollout("shards.min_in_sync").with(labeled, naming("no pod runs db-3, db-4", "db-3", "db-4"))
	require.NotContains(t, strings.Join(commandsOf(rootOf(in)), "\n"), "db-3", "no command reads a pod that does not exist")
	in.Operations[0].Status.Instances[0].Reasons[0].Kind = v1alpha1.KindAwaitsRemoval
	root := rootOf(in)
	require.Equal(t, v1alpha1.WaitingDoesNotHelp, root.Outlook())
	require.Contains(t, root.EndsWhen(), "you have removed db-3, db-4")
	require.True(t, firstForEditor(root).OnlyReads, "going back would leave the members as they are")
}

// recorded gives each pod the record of a healthy replica.
func recorded(in *Input) {
	copiestest.Replicas(copies.Cluster{StatefulPods: in.StatefulPods, Pods: in.Pods})
}

func TestOneCommandRebuilds(t *testing.T) {
	lacksTable := v1alpha1.MemberCondition{Pod: "db-1", Name: needsRebuild, Ends: v1alpha1.ConditionEndsWithCommand}
	held := func() *Input {
		in := rollout("caught_up.lagging").with(labeled, withPVC, reports(lacksTable))
		in.RejoinUndeclared = true
		return in
	}
	const declaresAndRebuilds = `"rejoins_empty":"always".* create .* label .* && kubectl assent rebuild db --pod db-1 `
	t.Run("with a proof", func(t *testing.T) {
		require.Regexp(t, declaresAndRebuilds+"-n shop$", firstForEditor(rootOf(held())).Command)
	})
	for name, withoutRecord := range map[string][]int{"without a record": {1}, "with a proof that has fallen": {0, 2}} {
		t.Run(name, func(t *testing.T) {
			in := held()
			for _, i := range withoutRecord {
				in.StatefulPods[i].Annotations = nil
			}
			root := rootOf(in)
			require.True(t, firstForEditor(root).OnlyReads)
			require.Regexp(t, declaresAndRebuilds+"--accept-data-loss", riskyForEditor(root).Command)
			require.Contains(t, riskyForEditor(root).Risk, "data that only db-1 has is lost")
		})
	}
}
