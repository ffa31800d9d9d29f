package cause

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/model/acmrequest"
	"assent.dev/assent/test/harness/wrap"
)

// rollout has three available pods. Each argument has the codes for which one of them waits, from db-0 up.
func rollout(codes ...string) *Input {
	set := &v1alpha1.LiStatefulSet{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "db"}}
	set.Status = v1alpha1.LiStatefulSetStatus{Replicas: 3, CurrentRevision: "old", UpdateRevision: "new"}
	op := &v1alpha1.Operation{Spec: v1alpha1.OperationSpec{Type: v1alpha1.Deployment, Cause: v1alpha1.CauseRollout}}
	in := &Input{Set: set, Operations: []*v1alpha1.Operation{op}, StatefulPods: make([]v1alpha1.StatefulPod, 3)}
	for i := range in.StatefulPods {
		in.StatefulPods[i].Name, in.StatefulPods[i].Status = fmt.Sprint("db-", i), v1alpha1.StatefulPodStatus{Available: true, Node: fmt.Sprint("n", i)}
	}
	for i, list := range codes {
		step := v1alpha1.InstanceStatus{Pod: fmt.Sprint("db-", i), State: v1alpha1.Waiting}
		for code := range strings.FieldsSeq(list) {
			step.Reasons = append(step.Reasons, wrap.Reason(code))
		}
		op.Status.Instances = append(op.Status.Instances, step)
	}
	return in
}

func (in *Input) with(changes ...func(*Input)) *Input {
	for _, change := range changes {
		change(in)
	}
	return in
}

// down takes db-2 down. Its container waits for the reason, if there is one.
func down(reason string) func(*Input) {
	return func(in *Input) {
		in.StatefulPods[2].Status.Available = false
		pod := corev1.Pod{ObjectMeta: metav1.ObjectMeta{Name: "db-2", OwnerReferences: []metav1.OwnerReference{{Controller: new(true)}}}}
		if pod.Spec.NodeName = "n2"; reason != "" {
			pod.Status.ContainerStatuses = []corev1.ContainerStatus{{State: corev1.ContainerState{Waiting: &corev1.ContainerStateWaiting{Reason: reason}}}}
		}
		in.Pods = append(in.Pods, pod)
	}
}

func verifying(in *Input) { in.Operations[0].Status.Instances[2].State = v1alpha1.Verifying }
func deadNode(in *Input)  { in.Nodes = map[string]Node{"n2": {Dead: true}} }
func ownPolicy(in *Input) { in.Set.Status.PolicyObject = true }
func deny(in *Input)      { in.Operations[0].Status.Instances[0].State = v1alpha1.Denied }
func halfDone(in *Input)  { in.Set.Status.UpdatedReplicas = 1 }
func silent(in *Input)    { in.Set.Status.SilentMembers = []v1alpha1.PolicyMember{{Pod: "db-2"}} }

func frozen(in *Input) {
	in.Set.Status.AvailableReplicas = 3
	in.Set.Status.SilentMembers = []v1alpha1.PolicyMember{{Pod: "db-1", Message: "no answer within 4s"}}
}

func granted(in *Input) { in.StatefulPods[2].Spec.Grant = &v1alpha1.Grant{Decision: "d"} }

func unseen(in *Input) {
	in.Set.Status.Conditions = []metav1.Condition{{Type: v1alpha1.ConditionMembersVisible, Status: metav1.ConditionFalse, Reason: reasonNotVisible}}
}

func unhealthy(pods ...string) func(*Input) {
	return func(in *Input) {
		in.Unhealthy = map[string]Sickness{"of-another-set-0": {}, "of-another-set-1": {}}
		for _, pod := range pods {
			in.Unhealthy[pod] = Sickness{}
		}
	}
}

func editRefused(in *Input) {
	in.Set.Status.Conditions = []metav1.Condition{{Type: v1alpha1.ConditionPolicyAccepted, Status: metav1.ConditionFalse, Reason: "Refused"}}
}

// sibling adds set log, whose status tells of a crash in the named set.
func sibling(crashIn string) func(*Input) {
	return func(in *Input) {
		log := &v1alpha1.LiStatefulSet{ObjectMeta: metav1.ObjectMeta{Name: "log"}}
		log.Status.Cause = &v1alpha1.RootCause{Code: CodeCrashes, Subject: "pod/" + crashIn + "-0", Set: crashIn, WaysOut: []v1alpha1.WayOut{{Command: "kubectl edit"}}}
		in.Siblings = []Input{{Set: log}}
	}
}

func TestStatus(t *testing.T) {
	const short = "budget.application quorum.majority cap.full"
	for name, c := range map[string]struct {
		in *Input
		// want is the subject, the code, and each command's verb, or "Policy" if it creates one; "!" marks a risk.
		want string
	}{
		"at rest":                         {rollout(), ""},
		"smooth rollout":                  {rollout("leader.last", short, "").with(down(""), verifying), ""},
		"smooth, with a bundle's code":    {rollout("leader.last", short+" redis.no_candidate", "").with(down(""), verifying), ""},
		"bad image":                       {rollout(short, short, "").with(down("ErrImagePull"), verifying, halfDone), "pod/db-2 pod.image edit undo"},
		"dead node":                       {rollout(short).with(down(""), deadNode), "node/n2 node.unreachable describe undo taint!"},
		"dead node at rest":               {rollout().with(down(""), deadNode), "node/n2 node.unreachable describe taint!"},
		"dead member":                     {rollout(short).with(unseen, silent), "pod/db-2 member.down logs restart undo"},
		"dead member, a bundle's code":    {rollout("redis.no_candidate").with(unseen, silent), "pod/db-2 member.down logs restart undo"},
		"dead member that may not go":     {rollout(short, short, "window.closed").with(unseen, silent), "pod/db-2 member.down logs undo"},
		"frozen member":                   {rollout(short).with(frozen), "pod/db-1 member.down logs restart undo"},
		"frozen beside an unhealthy one":  {rollout(short).with(frozen, unhealthy("db-2")), "pod/db-1 member.down logs restart undo"},
		"frozen beside an approved step":  {rollout(short).with(frozen, granted), "pod/db-1 member.down logs restart undo"},
		"unhealthy member":                {rollout(short).with(unhealthy("db-1")), "pod/db-1 member.down logs restart undo"},
		"survivors are not blamed":        {rollout(short).with(down(""), unhealthy("db-0", "db-1")), "pod/db-2 pod.not_ready logs restart undo"},
		"a refused edit holds no step":    {rollout(short).with(down(""), editRefused), "pod/db-2 pod.not_ready logs restart undo"},
		"a refused edit at rest":          {rollout().with(editRefused), "set/db Refused"},
		"no override for unknown health":  {rollout("caught_up.unknown quorum.majority").with(ownPolicy), "pod/db-0 caught_up.unknown status undo"},
		"a Policy may have other sets":    {rollout("shop.backup").with(ownPolicy), "pod/db-0 shop.backup status undo override!"},
		"denied beside a dead member":     {rollout("quorum.scale_in").with(deny, unseen, silent), "pod/db-2 member.down logs restart undo"},
		"denied beside a pod in flight":   {rollout("quorum.scale_in", "", "").with(deny, down(""), verifying), "pod/db-0 quorum.scale_in undo"},
		"denied whoever is down":          {rollout("primary.stays").with(deny, unseen, silent), "pod/db-0 primary.stays undo"},
		"own rule beside a pod in flight": {rollout("shop.backup quorum.majority", short, "").with(down(""), verifying), "pod/db-0 shop.backup status undo"},
		"no member is seen":               {rollout("quorum.lost leader.none").with(unseen), "set/db NotVisible status undo"},
		"the leader waits for another":    {rollout("leader.last", "shop.backup"), "pod/db-1 shop.backup status undo override!"},
		"no undo that would wait too":     {rollout("shop.backup").with(halfDone), "pod/db-0 shop.backup status override!"},
		"no override beside a full cap":   {rollout("shop.backup cap.full"), "pod/db-0 shop.backup status undo"},
		"a new leader settles by itself":  {rollout("leader.settling"), ""},
		"unhealthy, as it is replaced":    {rollout(short).with(unhealthy("db-2"), granted), ""},
		"silent, as it is replaced":       {rollout(short).with(unseen, silent, granted), ""},
		"a pause is its own cause":        {rollout("set.paused").with(down("")), "pod/db-0 set.paused resume"},
		"crash in another set":            {rollout(short).with(sibling("log")), "pod/log-0 pod.crashes edit undo"},
		"no echo from another set":        {rollout("cap.full").with(sibling("db")), ""},
	} {
		t.Run(name, func(t *testing.T) {
			var got []string
			if s := New(*c.in).Status(); s != nil {
				got = []string{s.Subject, s.Code}
				for _, w := range s.WaysOut {
					verb := strings.Fields(strings.Replace(w.Command, " assent", "", 1))[1]
					if strings.HasPrefix(w.Command, "printf") {
						verb = "Policy"
					}
					got = append(got, verb+strings.Repeat("!", min(len(w.Risk), 1)))
				}
			}
			require.Equal(t, c.want, strings.Join(got, " "))
		})
	}
}

func TestStuck(t *testing.T) {
	for code, want := range map[string]bool{"set.paused": false, "shop.backup": false, "acm.unavailable": true, "bundle.invalid": true} {
		require.Equal(t, want, New(*rollout(code)).Status().Stuck, code)
	}
}

func TestWays(t *testing.T) {
	t.Run("only the ACM names a Secret", func(t *testing.T) {
		s := situation{Input: rollout(), message: "db-0: the login is refused; the password is from key pw of Secret db; check it, said the member"}
		require.Empty(t, correctSecret(s).Command)
		s.Set.Status.Unseen = v1alpha1.Unseen{RefusedSecret: "db", RefusedKey: "pw"}
		require.Contains(t, correctSecret(s).Command, "patch secret db")
	})

	t.Run("offered Policy hides no bundle", func(t *testing.T) {
		s := situation{Input: rollout()}
		s.Set.Spec.Policy, s.Set.Status.Unseen.ConnectionHelps = s.Set.Name, true
		require.Contains(t, createPolicy(s).Command, `metadata: {name: "db-login"}`)
	})

	t.Run("member that catches up is awaited", func(t *testing.T) {
		s := New(*rollout("caught_up.lagging").with(labeled, drained, reports(joining))).Status()
		require.Contains(t, s.EndsWhen, "by itself")
		require.Regexp(t, "^wait; ", s.WaysOut[0].Does)
		require.Equal(t, v1alpha1.WaitingHelps, s.Waiting)
		require.Empty(t, s.WaysOut[0].Risk)
	})

	t.Run("no delete beside a fault in another set", func(t *testing.T) {
		in := rollout().with(down(""))
		in.Siblings = []Input{*rollout().with(frozen)}
		first := New(*in).Obstacles()[0]
		require.Equal(t, CodeMemberDown, first.Code)
		require.Len(t, first.Ways(), 2)
		require.True(t, first.Ways()[0].OnlyReads, "the restart would wait for db-2")
		require.Contains(t, first.Ways()[1].Command, "assent restart")
	})

	t.Run("final hold offers a Policy", func(t *testing.T) {
		for own, want := range map[bool]string{true: "patch policies.assent.dev", false: "kind: Policy"} {
			in := rollout("quorum.majority").with(halfDone)
			final := &in.Operations[0].Status.Instances[0].Reasons[0]
			final.Kind = v1alpha1.KindFinal
			final.Ends = v1alpha1.EndsWithDecision
			final.Setting = acmrequest.OutageAccepted
			if own {
				in.with(ownPolicy, stored("orders", "", "db"))
				in.Set.Spec.Policy = "orders"
			}
			s := New(*in).Status()
			require.True(t, s.Stuck)
			require.Equal(t, v1alpha1.WaitingDoesNotHelp, s.Waiting)
			require.Contains(t, s.WaysOut[0].Command, want)
			require.Contains(t, s.WaysOut[0].Command, acmrequest.OutageAccepted)
		}
	})
}

func TestPolicyCodes(t *testing.T) {
	for code := range byCode {
		in := rollout(code)
		in.Operations[0].Status.Instances[0].Reasons[0].Author = v1alpha1.AuthorPolicy
		told := New(*in).Status()
		require.Equal(t, "pod/db-0", told.Subject, code)
		require.True(t, told.ByPolicy, code)
		require.Contains(t, told.EndsWhen, "the policy approves", code)
		require.NotContains(t, fmt.Sprint(told.WaysOut), "taint", code)
	}
}

func TestRemovedMember(t *testing.T) {
	in := rollout().with(down("CreateContainerError"))
	in.Set.Spec.Replicas, in.Set.Status.RemovedMembers = new(int32(3)), []v1alpha1.RemovedMember{{Pod: "db-2"}}
	told := New(*in).Status()
	require.Contains(t, told.Message, "the ACM was asked to take db-2 out of its cluster")
	require.Contains(t, told.WaysOut[0].Command, `{"replicas":2}`)

	in.Set.Status.RemovedMembers[0].Pod = "db-3"
	require.NotContains(t, New(*in).Status().Message, "out of its cluster")
}

func TestARiskToDataOffersTheRepairBeforeTheLoss(t *testing.T) {
	ways := New(*rollout("guard.disk_fails").with(withPVC)).Status().WaysOut
	require.Contains(t, ways[0].Command, "patch pvc data-db-0")
	require.Empty(t, ways[0].Risk)

	for _, code := range []string{"guard.not_on_disk", "redis_replication.not_on_disk"} {
		in := rollout(code).with(labeled)
		require.Empty(t, firstForEditor(rootOf(in)).Risk)
		require.Contains(t, riskyForEditor(rootOf(in)).Command, `"accept_data_loss":true`, code)

		in.Operations[0].Status.Instances[0].Reasons[0].Author = v1alpha1.AuthorPolicy
		in.with(declared(v1alpha1.EndsWithDecision, v1alpha1.CostsData, `{"guard":{"accept_data_loss":true}}`))
		require.Empty(t, firstForEditor(rootOf(in)).Risk)
		require.Contains(t, riskyForEditor(rootOf(in)).Command, `"accept_data_loss":true`, code)
		require.Contains(t, riskyForEditor(rootOf(in)).Risk, "lose data")
	}
}

func TestAPodThatGiveBackHasStopped(t *testing.T) {
	in := rollout().with(down(""))
	in.Pods[0].Finalizers = []string{"assent.dev/run-give-back-again"}
	in.StatefulPods[2].Status.Conditions = []metav1.Condition{{Type: v1alpha1.ConditionTerminating, Status: metav1.ConditionTrue}}
	ways := New(*in).RootCause("db-2", Step{}).Ways()
	require.Len(t, ways, 1)
	require.Contains(t, ways[0].Command, "assent give-back db")
}

func TestAnUnreadyPodWithAFullDiskIsNotOfferedARestart(t *testing.T) {
	s := New(*rollout("budget.application", "budget.application", "guard.disk_fails").with(down(""))).Status()
	require.Equal(t, "guard.disk_fails", s.Code)
	for _, w := range s.WaysOut {
		require.NotContains(t, w.Command, "assent restart")
	}
}

// A Redis primary has no connection left. Its Pod is not Ready, and a replica hangs.
func TestARestartWaitsForTheOtherPodThatIsDown(t *testing.T) {
	waysOfReplica := func(changes ...func(*Input)) []Way {
		in := rollout().with(sick(hung)).with(changes...)
		return New(*in).OwnCause("db-1", Step{}).Ways()
	}

	ways := waysOfReplica(down(""))
	require.Len(t, ways, 2)
	require.True(t, ways[0].OnlyReads, ways[0].Command)
	require.Contains(t, ways[1].Command, "assent restart db --pod=db-1")
	require.Contains(t, ways[1].Does, "once db-2 is available")

	t.Run("also for a pod of another set", func(t *testing.T) {
		inOtherSet := func(in *Input) { in.Siblings = []Input{*rollout().with(down(""))} }
		require.Contains(t, waysOfReplica(inOtherSet)[1].Does, "once db-2 is available")
	})

	t.Run("also for a pod that crashes after its step", func(t *testing.T) {
		require.Contains(t, waysOfReplica(down("CrashLoopBackOff"), granted)[1].Does, "once db-2 is available")
	})

	t.Run("only for the log while all other pods are available", func(t *testing.T) {
		require.Contains(t, waysOfReplica()[0].Command, "kubectl logs db-1")
		require.Contains(t, waysOfReplica()[1].Does, "if the log shows")
	})

	t.Run("no second restart is offered", func(t *testing.T) {
		require.NotContains(t, fmt.Sprint(waysOfReplica(restartedInVain)), "assent restart")
	})

	t.Run("only for the log while the other pod only restarts", func(t *testing.T) {
		inFlight := func(in *Input) {
			in.Operations[0].Status.Instances = []v1alpha1.InstanceStatus{{Pod: "db-2", State: v1alpha1.Verifying}}
		}
		require.Contains(t, waysOfReplica(down(""), granted, inFlight)[1].Does, "if the log shows")
	})

	t.Run("the pod that is down may restart first", func(t *testing.T) {
		in := rollout().with(sick(Sickness{}), down(""))
		restart := New(*in).OwnCause("db-2", Step{}).Ways()[1]
		require.Contains(t, restart.Command, "assent restart db --pod=db-2")
		require.NotContains(t, restart.Does, "once")
	})
}
