//go:build integration

package cause

import (
	"encoding/json"
	"flag"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"

	"assent.dev/assent/acm/inprocess/holdstest" //nolint:depguard // the advice is checked against the real verdicts
	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/model/acmrequest"
	acmv1 "assent.dev/assent/proto/acm/v1"
)

// The nightly run takes all bundles.
var (
	bundleNames = flag.String("bundles", "^patroni$", "a regular expression for the bundles of TestEveryHold")
	maxTroubles = flag.Int("troubles", 1, "how many troubles the members of a state may have in TestEveryHold; 15 takes all states")
)

// TestEveryHold follows the advice for each step that a shipped bundle holds until a repair or a decision.
func TestEveryHold(t *testing.T) {
	holdstest.Each(t, regexp.MustCompile(*bundleNames), *maxTroubles, func(t *testing.T, policy string, h holdstest.Hold) {
		for _, kind := range []string{"StatefulSet", "LiStatefulSet"} {
			in, step := inputOf(policy, kind, h)
			byKubernetesAlone := kind == "StatefulSet" && (step.Operation.Spec.Type == v1alpha1.ScaleOut || step.Operation.Spec.Type == v1alpha1.SwapPods)
			if byKubernetesAlone || !slices.ContainsFunc(step.Reasons, outlastsTime) {
				continue
			}
			about := fmt.Sprintf("%s, %s\n%+v", kind, h.Text, step.Reasons)
			root := New(*in).RootCause(step.Pod, step)
			ways, _ := root.WaysFor(roleEditMay)
			requireSafeAdvice(t, about, root, ways)
			requireTrueCause(t, about, h, step, root)
			switch {
			case root.advice.underWay: // the step is judged again when the other pod is back
			case slices.ContainsFunc(step.Reasons, isOnlyCopy): // only an override swaps the last copy for an empty pod
				require.Contains(t, strings.Join(commandsOf(root), "\n"), "--force="+step.Operation.Name, about)
			default:
				requireWayAhead(t, about, h, step, ways)
			}
		}
	})
}

func outlastsTime(r v1alpha1.Reason) bool {
	return r.Ends == v1alpha1.EndsWithRepair || r.Ends == v1alpha1.EndsWithDecision
}

// requireTrueCause requires that no member is blamed that is well, and that a wait for others names one of them.
func requireTrueCause(t *testing.T, about string, h holdstest.Hold, step Step, root Cause) {
	t.Helper()
	someOtherIsUnwell := false
	for _, p := range h.Pods {
		if p.Name == step.Pod {
			continue
		}
		if !p.Well || !p.Ready {
			someOtherIsUnwell = true
			continue
		}
		require.False(t, root.Subject == "pod/"+p.Name && !p.InFlight, about)
		require.NotContains(t, acmrequest.MembersOf(root.at.stepReason), p.Name, about)
		require.NotContains(t, strings.Join(commandsOf(root), "\n"), "logs "+p.Name, about)
	}
	onlyCounts := strings.HasPrefix(root.Code, "quorum.") || strings.HasPrefix(root.Code, "budget.") // a member that lags still counts
	if someOtherIsUnwell && !onlyCounts && root.OfPolicy() && awaitsMembers(step.InstanceStatus, root.at.stepReason) {
		require.NotEmpty(t, acmrequest.MembersOf(root.at.stepReason), about)
	}
}

// writtenChecks finds the checks in a command that creates a Policy.
var writtenChecks = regexp.MustCompile(`checks: %s\}' '(\{.*\})' \| `)

// requireWayAhead requires a command that stops the pod, or one after which the policy no longer gives the reasons, or ends them itself.
func requireWayAhead(t *testing.T, about string, h holdstest.Hold, step Step, ways []Way) {
	t.Helper()
	for _, w := range ways {
		returns := step.Operation.Spec.Type == v1alpha1.ScaleIn // the operator restores the pod of a held scale-in
		if w.GoesAhead() && strings.Contains(w.Command, "kubectl delete pod "+step.Pod) && !returns {
			return
		}
		found := writtenChecks.FindStringSubmatch(strings.Replace(w.Command, inOneHour, "4000000000", 1))
		if found == nil {
			continue
		}
		var checks map[string]any
		require.NoError(t, json.Unmarshal([]byte(found[1]), &checks), about)
		for _, left := range h.With(checks).Reasons {
			isSame := func(r v1alpha1.Reason) bool { return r.Code == left.Code && outlastsTime(r) }
			isPrepared := string(left.Meaning.Ends) == string(v1alpha1.EndsByItself)
			require.True(t, isPrepared || !slices.ContainsFunc(step.Reasons, isSame), "%s\n%s stays after %s", about, left.Code, w.Command)
			require.True(t, left.ByPolicy, "%s\n%s: %s", about, left.Code, left.Message)
		}
		return
	}
	require.Fail(t, "no way ahead", "%s\n%+v", about, ways)
}

// inputOf returns what why reads of the hold, for a set of that kind.
func inputOf(policy, kind string, h holdstest.Hold) (*Input, Step) {
	in := rollout("")
	if kind == "StatefulSet" {
		labeled(in)
	}
	withPVC(in)
	in.Set.Spec.Policy = policy
	in.Set.Spec.PodManagementPolicy = appsv1.ParallelPodManagement
	in.Set.Status.Replicas = int32(len(h.Pods))
	op := in.Operations[0]
	op.Name = h.Decision.Operation
	op.Spec.Type = v1alpha1.OperationType(h.Decision.Type)
	op.Spec.Cause = map[v1alpha1.OperationType]string{v1alpha1.Deployment: v1alpha1.CauseRollout, v1alpha1.Disrupt: v1alpha1.CauseEviction}[op.Spec.Type]
	held := v1alpha1.InstanceStatus{Pod: h.Decision.Pod, Stage: v1alpha1.Stage(h.Decision.Stage), State: v1alpha1.Waiting}
	if h.Sent.GetVerdict() == acmv1.Verdict_VERDICT_DENY {
		held.State = v1alpha1.Denied
	}
	for _, sent := range h.Sent.GetReasons() {
		r := acmrequest.ReasonOf(sent)
		r.Message = sent.GetMessage()
		held.Reasons = append(held.Reasons, r)
	}
	for _, n := range h.Sent.GetNeeds() {
		held.Needs = append(held.Needs, v1alpha1.Need{Action: n.GetAction(), Subject: n.GetSubject()})
	}
	op.Status.Instances = []v1alpha1.InstanceStatus{held}
	in.StatefulPods = make([]v1alpha1.StatefulPod, len(h.Pods))
	in.Unhealthy = map[string]Sickness{}
	for i, p := range h.Pods {
		in.StatefulPods[i].Name = p.Name
		in.StatefulPods[i].Status.Available = p.Ready
		pod := corev1.Pod{Spec: corev1.PodSpec{NodeName: "n1"}}
		pod.Name = p.Name
		if p.Crashed {
			pod.Status.ContainerStatuses = []corev1.ContainerStatus{{State: corev1.ContainerState{Waiting: &corev1.ContainerStateWaiting{Reason: "CrashLoopBackOff"}}}}
		}
		in.Pods = append(in.Pods, pod)
		if p.Unhealthy || p.Silent {
			in.Unhealthy[p.Name] = Sickness{Silent: p.Silent}
		}
		if p.InFlight {
			op.Status.Instances = append(op.Status.Instances, v1alpha1.InstanceStatus{Pod: p.Name, State: v1alpha1.Acting})
		}
	}
	return in, Step{op, &op.Status.Instances[0]}
}
