package cause

import (
	"cmp"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/model/acmrequest"
	"assent.dev/assent/operator/internal/plan/guard"
)

// listedCode is a row of the reference, which make generate writes from the protocol, the operator and all shipped Rego.
type listedCode struct{ code, givenBy, rules string }

func listedCodes(t *testing.T) (all []listedCode) {
	text, err := os.ReadFile("../../../../docs/reference/reason-codes.md")
	require.NoError(t, err)
	for _, row := range regexp.MustCompile("(?m)^\\| `(.+?)` \\|(.*?)\\|(.*?)\\|").FindAllStringSubmatch(string(text), -1) {
		all = append(all, listedCode{row[1], strings.TrimSpace(row[2]), strings.TrimSpace(row[3])})
	}
	require.Greater(t, len(all), 200)
	return all
}

// holdsNothing reports whether the code is a warning, or says that a step is approved.
func (l listedCode) holdsNothing() bool {
	approved := []string{CodeUnderWay, "facts.unseen", acmrequest.CodeForced, acmrequest.CodeMaintenanceUnderway}
	return l.rules == "`warn`" || strings.HasPrefix(l.code, "observe.") || slices.Contains(approved, l.code)
}

func labeled(in *Input) {
	in.Set.Spec.Guards = &v1alpha1.Guards{Kind: guard.StatefulSetKind.Kind}
	owner := &metav1.ObjectMeta{Name: in.Set.Name}
	in.Set.OwnerReferences = []metav1.OwnerReference{*metav1.NewControllerRef(owner, guard.StatefulSetKind)}
}

func targeted(in *Input) {
	labeled(in)
	ownPolicy(in)
	in.Set.Spec.Guards.TargetedBy = "orders"
}

func drained(in *Input) {
	in.Operations[0].Spec = v1alpha1.OperationSpec{Type: v1alpha1.Disrupt, Cause: v1alpha1.CauseEviction}
	in.Operations[0].Spec.Target.Node = "n0"
}

func scaledIn(in *Input) {
	in.Operations[0].Spec = v1alpha1.OperationSpec{Type: v1alpha1.ScaleIn, Cause: v1alpha1.CauseEdit}
	in.Set.Status.EverAvailable, in.Set.Spec.Replicas = "0-2", new(int32(2))
}

func withPVC(in *Input) {
	in.Set.Spec.VolumeClaimTemplates = make([]v1alpha1.VolumeClaimTemplate, 1)
	in.Set.Spec.VolumeClaimTemplates[0].Name = "data"
}

// roleEditMay reports whether Kubernetes' role edit, with config/rbac/users.yaml, has all rights of the way.
func roleEditMay(w Way) bool {
	return !slices.ContainsFunc(w.Needs, func(r Right) bool {
		return r.Namespace != "shop" || r.Verb == "override" || r.Resource == "resourcequotas"
	})
}

// firstForEditor returns the first way that the role edit is shown.
func firstForEditor(c Cause) Way {
	ways := c.Ways()
	if at := slices.IndexFunc(ways, roleEditMay); at >= 0 {
		return ways[at]
	}
	return Way{}
}

// causeWith returns the cause of the step of db-0, when it is held with the code.
func causeWith(l listedCode, changes ...func(*Input)) Cause {
	in := rollout(l.code).with(changes...).with(withPVC)
	in.Set.Spec.Policy = "orders"
	step := Step{in.Operations[0], &in.Operations[0].Status.Instances[0]}
	if l.rules == "" {
		step.Reasons[0].Author = v1alpha1.AuthorOperator
	}
	if strings.Contains(l.rules, "deny") {
		step.State = v1alpha1.Denied
	}
	if !strings.Contains(l.givenBy, "status.cause") && !strings.Contains(l.givenBy, "on a Node") {
		return New(*in).RootCause("db-0", step)
	}
	// The code is about db-2, or its node.
	in.StatefulPods[2].Status.DeletedClaims = []string{"data-db-2"}
	in.StatefulPods[2].Status.LocalClaims = []string{"data-db-2"}
	f := New(*in)
	about := situation{Input: f.in, pod: "db-2", node: "n2", down: &in.StatefulPods[2]}
	c := about.newCause(l.code, "", nil)
	c.blockedStep = new(f.situationOf("db-0", step))
	step.Reasons = []v1alpha1.Reason{{Code: acmrequest.CodeCapFull}}
	return c
}

// liesOnANode reports whether only the platform team can end the wait.
func liesOnANode(code string) bool {
	return slices.Contains([]string{"node", "maintenance"}, checkOf(code))
}

// lacksAnyAnswer reports whether the code stands for an operator or an ACM that gives no usable answer.
func lacksAnyAnswer(code string) bool {
	others := []string{acmrequest.CodeFactsBehind, acmrequest.CodeGrantExpired, acmrequest.CodeStateChanged}
	return slices.Contains([]string{"acm", "session"}, checkOf(code)) || slices.Contains(others, code)
}

func TestEveryCodeHasAWayForward(t *testing.T) {
	type shape []func(*Input)
	guarded := map[string]shape{
		"rollout of a labeled set":  {labeled},
		"drain of a labeled set":    {labeled, drained},
		"scale-in of a labeled set": {labeled, scaledIn},
		"rollout under a Policy":    {labeled, ownPolicy, halfDone},
		"rollout of a target":       {targeted},
		"drain of a target":         {targeted, drained},
		"drain of a LiStatefulSet":  {drained},
	}
	// Only Assent changes the pods of a LiStatefulSet, so nothing can stand in for its operator or ACM.
	own := map[string]shape{"rollout of a LiStatefulSet": {}, "scale-in of a LiStatefulSet": {scaledIn, ownPolicy}}
	onlyInDrains := []string{acmrequest.CodeOwnerBusy, acmrequest.CodeEvictionRefused}
	covered := 0
	isOfRebuild := func(code string) bool { return checkOf(code) == "rebuild" }
	for _, l := range slices.DeleteFunc(listedCodes(t), listedCode.holdsNothing) {
		covered++
		t.Run(l.code, func(t *testing.T) {
			for name, changes := range guarded {
				requireWayForward(t, name, causeWith(l, changes...), liesOnANode(l.code))
			}
			// Such a pod waits for another step, and why shows that step's cause. A LiStatefulSet is never rebuilt.
			if l.code == acmrequest.CodePodBusy || slices.Contains(onlyInDrains, l.code) || isOfRebuild(l.code) {
				return
			}
			for name, changes := range own {
				requireWayForward(t, name, causeWith(l, changes...), liesOnANode(l.code) || lacksAnyAnswer(l.code))
			}
		})
	}
	t.Logf("%d reason codes can hold a step, and each has a way forward", covered)
}

func requireWayForward(t *testing.T, shape string, c Cause, mayAsk bool) {
	t.Helper()
	require.NotEmpty(t, c.EndsWhen(), "%s: the code has no advice", shape)
	require.True(t, slices.IsSortedFunc(c.Ways(), func(a, b Way) int { return a.sortOrder() - b.sortOrder() }), shape)
	first := firstForEditor(c)
	if first.Command != "" && !first.CallsOff {
		return
	}
	require.True(t, mayAsk, "%s: the role edit has no way forward, only %q", shape, first.Command)
	require.NotEmpty(t, c.WhomToAsk(), shape)
}

func TestACodeWithoutAdviceHasNoWayForward(t *testing.T) {
	in := rollout("operator.new_reason")
	in.Operations[0].Status.Instances[0].Reasons[0].Author = v1alpha1.AuthorOperator
	c := New(*in).RootCause("db-0", Step{in.Operations[0], &in.Operations[0].Status.Instances[0]})
	require.Empty(t, c.EndsWhen())
	require.Empty(t, firstForEditor(c).Command)
}

func TestGoAhead(t *testing.T) {
	deletesData := func(in *Input) { in.Set.Spec.Retention = &v1alpha1.Retention{WhenScaled: v1alpha1.RetentionDelete} }
	stored := func(name, overrides string) func(*Input) {
		return func(in *Input) {
			p := v1alpha1.Policy{ObjectMeta: metav1.ObjectMeta{Name: name}}
			if overrides != "" {
				p.Spec.Overrides = &runtime.RawExtension{Raw: []byte(overrides)}
			}
			in.Policies = append(in.Policies, p)
		}
	}
	for name, c := range map[string]struct {
		in *Input
		// want is a regular expression for the first command of the role edit.
		want string
	}{
		"a drain deletes one pod":       {rollout("quorum.majority").with(labeled, drained), `^kubectl delete pod db-0 -n shop$`},
		"a target's delete is held":     {rollout("quorum.majority").with(targeted, drained), `confirm-deletion=true -n shop && kubectl delete pod db-0`},
		"a window lifts only itself":    {rollout("window.closed").with(labeled), `overrides: %s.*"checks":\{"window":false\}.*"type":"deployment"`},
		"the first override":            {rollout("window.closed").with(labeled, stored("etcd", "")), `"path":"/spec/overrides","value":\[`},
		"other overrides stay":          {rollout("window.closed").with(labeled, stored("etcd", "[]")), `"path":"/spec/overrides/-"`},
		"unread overrides stay":         {rollout("window.closed").with(labeled, ownPolicy), `name: "db-observe"`},
		"a window beside health":        {rollout("window.closed quorum.majority").with(labeled), `mode: %s\}' Observe`},
		"a Policy's name is taken":      {rollout("shop.backup").with(labeled, stored("db", "")), `name: "db-2".*assent.dev/policy=db-2`},
		"the platform's bundle":         {rollout("window.closed").with(labeled, func(in *Input) { in.Set.Spec.Policy = "ledger" }), `extends: "default", mode`},
		"the unready pod goes first":    {rollout("cap.full", "", "guard.not_on_disk").with(labeled, down("")), `^kubectl delete pod db-2`},
		"no ACM ends the guard":         {rollout("acm.unavailable").with(labeled), `^kubectl label statefulset/db assent.dev/policy- `},
		"no ACM ends the targets":       {rollout("acm.unavailable").with(targeted), `"targets":null`},
		"a scale-in keeps its PVCs":     {rollout("shop.backup").with(labeled, scaledIn, deletesData), `"whenScaled":"Retain".* && kubectl label`},
		"so does a LiStatefulSet":       {rollout("shop.backup").with(scaledIn, deletesData), `"retention":\{"whenScaled":"Retain".* && printf`},
		"a cache accepts the loss":      {rollout(redisNotOnDisk).with(labeled, deny), `kind: Policy.*"accept_data_loss":true`},
		"an unready pod is deleted":     {rollout("", "", "guard.data_unknown").with(labeled, down("")), `^kubectl delete pod db-2`},
		"the fix passes the top":        {rollout("cap.full").with(labeled, down("CrashLoopBackOff"), topDown), `"partition":0`},
		"so does a corrected image":     {rollout("cap.full").with(labeled, down("ErrImagePull"), topDown), `"partition":0`},
		"a bad image is corrected":      {rollout("cap.full", "", "").with(labeled, down("ErrImagePull"), named("main"), verifying), `set image statefulset/db -n shop main="\$\{IMAGE`},
		"a lost standby is rebuilt":     {rollout("caught_up.lagging").with(labeled, drained, withPVC, sick(Sickness{NeedsRebuild: true})), `^kubectl assent rebuild db --pod db-1`},
		"a full disk is not restarted":  {rollout("caught_up.lagging").with(labeled, drained, withPVC, sick(Sickness{DiskFails: true})), `patch pvc data-db-1`},
		"another sickness is restarted": {rollout("caught_up.lagging").with(labeled, drained, sick(Sickness{Problem: "link down"})), `restart db --pod=db-1`},
	} {
		t.Run(name, func(t *testing.T) {
			c.in.Set.Spec.Policy = cmp.Or(c.in.Set.Spec.Policy, "etcd")
			op := c.in.Operations[0]
			at := slices.IndexFunc(op.Status.Instances, func(s v1alpha1.InstanceStatus) bool { return len(s.Reasons) > 0 })
			step := Step{op, &op.Status.Instances[at]}
			require.Regexp(t, c.want, firstForEditor(New(*c.in).RootCause(step.Pod, step)).Command)
		})
	}
}

func topDown(in *Input) { in.TopDown = true }

func named(container string) func(*Input) {
	return func(in *Input) { in.Pods[0].Status.ContainerStatuses[0].Name = container }
}

func sick(s Sickness) func(*Input) {
	return func(in *Input) { in.Unhealthy = map[string]Sickness{"db-1": s} }
}

func TestTheFloorLeavesOnlyAsking(t *testing.T) {
	for _, changes := range [][]func(*Input){{labeled}, {labeled, drained}, {ownPolicy}} {
		in := rollout("window.freeze shop.backup").with(changes...)
		step := Step{in.Operations[0], &in.Operations[0].Status.Instances[0]}
		step.Reasons[0].Kind = v1alpha1.KindFloor
		c := New(*in).RootCause("db-0", step)
		first := firstForEditor(c)
		require.True(t, first.Command == "" || first.CallsOff, first.Command)
		require.Contains(t, c.WhomToAsk(), "floor")
	}
}

func TestNoFurtherPodGetsARevisionThatHasFailed(t *testing.T) {
	in := rollout("cap.full", "", "").with(down("CrashLoopBackOff"), verifying)
	for _, w := range New(*in).RootCause("db-0", Step{in.Operations[0], &in.Operations[0].Status.Instances[0]}).Ways() {
		require.Empty(t, w.Risk, w.Command)
	}
}

func TestSickness(t *testing.T) {
	for want, s := range map[string]Sickness{
		"is unhealthy: WAL is gone. A restart does not help; it must be rebuilt": {Problem: "WAL is gone", NeedsRebuild: true},
		"is unresponsive: too many clients. That error":                          {Problem: "too many clients", Silent: true, Errs: true},
		"is unhealthy: link down. A restart may help":                            {Problem: "link down"},
	} {
		require.Contains(t, New(*rollout().with(sick(s))).OwnCause("db-1", Step{}).Message, want)
	}
	t.Run("the only pod of its set is blamed beside a leader", func(t *testing.T) {
		for _, led := range []bool{true, false} {
			in := rollout().with(sick(Sickness{BesideLeader: led}))
			in.StatefulPods, in.Set.Status.Replicas = in.StatefulPods[1:2], 1
			require.Equal(t, led, New(*in).OwnCause("db-1", Step{}).Code == CodeMemberDown)
		}
	})
}

func TestAnUndoThatWaitsForReadyIsOfferedEarlier(t *testing.T) {
	in := rollout("", "", "").with(down(""), verifying)
	in.Pods[0].Status.Phase = corev1.PodRunning
	policy := v1alpha1.Policy{ObjectMeta: metav1.ObjectMeta{Name: "orders"}}
	policy.Spec.Actions = []v1alpha1.Action{{Need: "other"}, {Need: "evacuate"}}
	policy.Status.Actions = []v1alpha1.ActionRecord{{Pod: "db-2", Need: v1alpha1.Need{Action: "evacuate"}, Undo: &v1alpha1.Call{}}}
	in.Set.Spec.Policy, in.Policies = "orders", []v1alpha1.Policy{policy}
	c := New(*in).OwnCause("db-2", Step{})
	require.NotContains(t, c.EndsWhen(), "by itself")
	require.Contains(t, firstForEditor(c).Command, `"path":"/spec/actions/1/undoWhen","value":"PodRunning"`)

	in.Policies[0].Spec.Actions[1].UndoWhen = v1alpha1.UndoPodRunning
	require.Empty(t, New(*in).OwnCause("db-2", Step{}).Ways())
}

func TestASharedPolicyKeepsGuardingOtherApplications(t *testing.T) {
	first := func(code string, sets []string, changes ...func(*Input)) Way {
		in := rollout(code).with(changes...)
		policy := v1alpha1.Policy{ObjectMeta: metav1.ObjectMeta{Name: "team"}}
		for _, name := range sets {
			policy.Status.Sets = append(policy.Status.Sets, v1alpha1.PolicySet{Name: name})
		}
		in.Set.Spec.Policy, in.Policies = "team", []v1alpha1.Policy{policy}
		return firstForEditor(New(*in).RootCause("db-0", Step{in.Operations[0], &in.Operations[0].Status.Instances[0]}))
	}
	alone, shared := []string{"db"}, []string{"cache", "db"}
	require.Contains(t, first("shop.backup", alone, labeled).Command, `patch policies.assent.dev team`)
	require.NotContains(t, first("shop.backup", shared, labeled).Command, "team")
	require.NotContains(t, first("shop.backup", nil, labeled).Command, "team", "its sets are not known yet")
	require.Contains(t, first(redisNotOnDisk, shared, labeled).Command, `"match":{"application":"db"`)
	for _, code := range []string{"shop.backup", "acm.unavailable", onlyPodHeld} {
		require.Contains(t, first(code, shared, targeted).Risk, "The same holds for cache", code)
		require.NotContains(t, first(code, alone, targeted).Risk, "The same holds", code)
	}
}

func TestARebuildIsNotTheOnlyWay(t *testing.T) {
	in := rollout("caught_up.lagging").with(labeled, drained, withPVC, sick(Sickness{NeedsRebuild: true}))
	ways := New(*in).RootCause("db-0", Step{in.Operations[0], &in.Operations[0].Status.Instances[0]}).Ways()
	require.False(t, ways[0].GoesAhead(), "the plugin would leave the next one out")
	require.Contains(t, ways[1].Command, "delete pvc data-db-1")
	require.Contains(t, ways[2].Command, "delete pod db-0")
}

func TestEveryShippedBundleCanBeExtended(t *testing.T) {
	manifests, err := filepath.Glob("../../../../bundles/*/.manifest")
	require.NoError(t, err)
	require.NotEmpty(t, manifests)
	for _, manifest := range manifests {
		name := strings.ReplaceAll(filepath.Base(filepath.Dir(manifest)), "-", "_")
		require.True(t, isShipped(name), name)
	}
}

func TestOperatorDown(t *testing.T) {
	require.Regexp(t, `assent.dev/policy- -n shop && kubectl delete lss db`, firstForEditor(New(*rollout().with(labeled)).OperatorDown("")).Command)
	require.Contains(t, firstForEditor(New(*rollout()).OperatorDown("db-0")).Command, "delete pod db-0")
	own := New(*rollout()).OperatorDown("")
	require.Empty(t, firstForEditor(own).Command, "deleting a LiStatefulSet would delete its pods")
	require.NotEmpty(t, own.WhomToAsk())
}
