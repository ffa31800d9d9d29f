package cause

import (
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/model/acmrequest"
	"assent.dev/assent/test/harness/wrap"
)

const rebuildCommand = "kubectl assent rebuild db --pod db-2 -n shop"

func onLocalDisk(in *Input) {
	member := &in.StatefulPods[2]
	member.Spec.Guarded, member.Status.NodeBound, member.Status.LocalClaims = true, true, []string{"data-db-2"}
}

func nodeLost(in *Input) {
	in.Pods[0].Spec.NodeName = ""
	in.Nodes = map[string]Node{"n2": {Lost: true}}
}

func rebuilding(in *Input) {
	in.StatefulPods[2].Spec.Rebuild = &v1alpha1.Rebuild{ID: "b1", Started: true}
}

func commandsOf(c Cause) (commands []string) {
	for _, w := range c.Ways() {
		commands = append(commands, w.Command)
	}
	return commands
}

func TestRebuildIsOffered(t *testing.T) {
	standby := func(in *Input) { in.Unhealthy = map[string]Sickness{"db-2": {NeedsRebuild: true}} }
	for name, changes := range map[string][]func(*Input){
		"a lost volume":              {down(""), onLocalDisk, nodeLost},
		"a dead node":                {down(""), onLocalDisk, deadNode},
		"a disk that may be corrupt": {down("CrashLoopBackOff")},
		"a standby that is lost":     {standby},
	} {
		t.Run(name, func(t *testing.T) {
			causeIn := func(more ...func(*Input)) Cause {
				return New(*rollout().with(withPVC).with(changes...).with(more...)).OwnCause("db-2", Step{})
			}
			require.Contains(t, commandsOf(causeIn(labeled)), rebuildCommand)
			require.NotContains(t, commandsOf(causeIn()), rebuildCommand, "a LiStatefulSet swaps")

			commands := commandsOf(causeIn(labeled, rebuilding))
			require.Contains(t, commands, "kubectl assent rebuild db --pod db-2 --cancel -n shop")
			require.False(t, slices.ContainsFunc(commands, func(c string) bool { return c == rebuildCommand || strings.Contains(c, "delete pvc") }))
		})
	}
}

func TestLostVolumeNamesTheConsent(t *testing.T) {
	const consent = "kubectl annotate --overwrite statefulset/db assent.dev/disruption.lostDisk=Rebuild -n shop"
	in := rollout().with(labeled, withPVC, down(""), onLocalDisk, nodeLost)
	in.StatefulPods[2].Spec.Claims, in.StatefulPods[2].Spec.Set, in.StatefulPods[2].Spec.Index = in.Set.Spec.VolumeClaimTemplates, "db", 2
	commands := commandsOf(New(*in).OwnCause("db-2", Step{}))
	require.Equal(t, rebuildCommand, commands[0])
	require.Contains(t, commands, consent)

	in.Set.Spec.Disruption = &v1alpha1.Disruption{LostDisk: v1alpha1.LostDiskRebuild}
	require.NotContains(t, commandsOf(New(*in).OwnCause("db-2", Step{})), consent)

	in.Set.Spec.Policy = "default"
	require.Contains(t, riskyForEditor(New(*in).OwnCause("db-2", Step{})).Command, "delete pvc", "that policy refuses a rebuild")
}

func TestAStepThatWaitsForARebuildOffersItsWayBack(t *testing.T) {
	in := rollout(acmrequest.CodeRebuildWaiting).with(labeled, withPVC, drained, rebuilding)
	step := Step{in.Operations[0], &in.Operations[0].Status.Instances[0]}
	step.Reasons[0].Author, step.Reasons[0].Subject = v1alpha1.AuthorOperator, "db-2"
	commands := commandsOf(New(*in).RootCause("db-0", step))
	require.Contains(t, commands[0], "logs db-2")
	require.Contains(t, commands[1], "--pod db-2 --cancel")
}

func TestRebuildIsNotOfferedWhileAnotherMemberIsDown(t *testing.T) {
	in := rollout().with(labeled, withPVC, down(""), onLocalDisk, nodeLost)
	in.StatefulPods[0].Status.Available = false
	commands := commandsOf(New(*in).OwnCause("db-2", Step{}))
	require.NotContains(t, commands, rebuildCommand)
	require.Contains(t, commands[1], "delete pvc")
}

func TestRebuildIsOfferedWhileAMajorityIsLeft(t *testing.T) {
	in := rollout().with(labeled, withPVC, down("CrashLoopBackOff"))
	in.StatefulPods[0].Status.Available = false
	in.Set.Status.Replicas = 5
	require.Contains(t, commandsOf(New(*in).OwnCause("db-2", Step{})), rebuildCommand)
}

func TestUnknownDataNamesTheConsent(t *testing.T) {
	in := rollout(acmrequest.CodeRebuildDataUnknown, "shards.unknown").with(labeled, withPVC, down("CrashLoopBackOff"))
	in.StatefulPods[2].Spec.Rebuild = &v1alpha1.Rebuild{ID: "b1"}
	step := Step{in.Operations[0], &in.Operations[0].Status.Instances[0]}
	step.Operation.Spec.Cause = v1alpha1.CauseRebuild
	step.Pod = "db-2"
	step.Reasons[0].Author = v1alpha1.AuthorACM
	ways := New(*in).RootCause("db-2", step).Ways()
	require.Empty(t, ways[0].Risk)
	consent := ways[len(ways)-1]
	require.Equal(t, "kubectl assent rebuild db --pod db-2 --accept-data-loss -n shop", consent.Command)
	require.Contains(t, consent.Risk, "data that only db-2 has is lost")
}

// A NATS server with a full disk shuts JetStream down, and lists no streams. Its full disk is the cause, and the consent lifts that too.
func TestAFullDiskDoesNotHideTheConsent(t *testing.T) {
	const consent = "kubectl assent rebuild db --pod db-2 --accept-data-loss -n shop"
	dataUnknown := v1alpha1.Reason{Code: acmrequest.CodeRebuildDataUnknown, Author: v1alpha1.AuthorACM}
	diskFails := wrap.Reason(codeDiskFails)
	fullDiskOfUnreadyPod := func(in *Input) {
		down("")(in)
		in.Unhealthy = map[string]Sickness{"db-2": {DiskFails: true}}
	}
	causeOfRebuild := func(reasons []v1alpha1.Reason, changes ...func(*Input)) Cause {
		in := rollout("").with(labeled, withPVC).with(changes...)
		in.StatefulPods[2].Spec.Rebuild = &v1alpha1.Rebuild{ID: "b1"}
		step := Step{in.Operations[0], &in.Operations[0].Status.Instances[0]}
		step.Operation.Spec = v1alpha1.OperationSpec{Type: v1alpha1.Disrupt, Cause: v1alpha1.CauseRebuild}
		step.Pod = "db-2"
		step.Reasons = reasons
		return New(*in).RootCause("db-2", step)
	}

	for name, c := range map[string]Cause{
		"a rule reports it":    causeOfRebuild([]v1alpha1.Reason{diskFails, dataUnknown, wrap.Reason("shards.unknown")}),
		"the pod is not Ready": causeOfRebuild([]v1alpha1.Reason{wrap.Reason("guard.data_unknown"), dataUnknown}, fullDiskOfUnreadyPod),
	} {
		t.Run(name, func(t *testing.T) {
			ways := c.Ways()
			require.Contains(t, ways[0].Command, "patch pvc data-db-2")
			require.Equal(t, consent, ways[len(ways)-1].Command)
			require.NotEmpty(t, ways[len(ways)-1].Risk)
		})
	}

	t.Run("no consent beside a rule that it would not lift", func(t *testing.T) {
		teamsRule := v1alpha1.Reason{Code: "shop.backup", Author: v1alpha1.AuthorPolicy, Ends: v1alpha1.EndsWithDecision}
		require.NotContains(t, commandsOf(causeOfRebuild([]v1alpha1.Reason{diskFails, dataUnknown, teamsRule})), consent)
	})
}

func TestRetiredNodeNamesTheConsent(t *testing.T) {
	for _, retired := range []bool{true, false} {
		in := rollout().with(labeled, withPVC, down(""), onLocalDisk)
		in.Pods[0].Spec.NodeName = ""
		in.StatefulPods[2].Status.NodeBound = true
		in.Nodes = map[string]Node{"n2": {Cordoned: true, Retired: retired}}
		in.StatefulPods[2].Spec.Claims, in.StatefulPods[2].Spec.Set, in.StatefulPods[2].Spec.Index = in.Set.Spec.VolumeClaimTemplates, "db", 2
		c := New(*in).OwnCause("db-2", Step{})
		require.Equal(t, CodeNodeClosed, c.Code)
		commands := strings.Join(commandsOf(c), "\n")
		require.Equal(t, retired, strings.Contains(commands, "lostDisk=Rebuild"), commands)
		require.Equal(t, retired, strings.Contains(commands, rebuildCommand), commands)
	}
}

func TestSmallPVCsOfAStatefulSetAreRebuilt(t *testing.T) {
	wayIn := func(changes ...func(*Input)) Way {
		return rebuildSmallPVCs(situation{Input: rollout().with(withPVC).with(changes...)})
	}
	require.Equal(t, "kubectl assent rebuild db --all -n shop", wayIn(labeled).Command)
	require.Empty(t, wayIn().Command, "the operator expands a LiStatefulSet's")
}

func TestGoAheadWithRollback(t *testing.T) {
	in := rollout("quorum.lost").with(labeled, withPVC, rebuilding)
	s := situation{Input: in, pod: "db-2", op: in.Operations[0], step: &in.Operations[0].Status.Instances[0]}
	s.op.Spec.Cause = v1alpha1.CauseRebuild
	s.step.Stage = v1alpha1.StageRemove
	require.Empty(t, goAhead(s).Command)
	in.StatefulPods[2].Spec.Rebuild.Canceled = true
	require.Contains(t, goAhead(s).Command, "delete pod db-2")
}
