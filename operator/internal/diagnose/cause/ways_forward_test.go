package cause

import (
	"cmp"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/intstr"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/model/acmrequest"
	"assent.dev/assent/operator/internal/model/pdb"
	"assent.dev/assent/operator/internal/model/workload"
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
	in.Set.Spec.Guards = &v1alpha1.Guards{Kind: workload.StatefulSetKind.Kind}
	owner := &metav1.ObjectMeta{Name: in.Set.Name}
	in.Set.OwnerReferences = []metav1.OwnerReference{*metav1.NewControllerRef(owner, workload.StatefulSetKind)}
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
	recorded(in)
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
	if ways, _ := c.WaysFor(roleEditMay); len(ways) > 0 {
		return ways[0]
	}
	return Way{}
}

// riskyForEditor returns the way with a risk that the role edit is shown.
func riskyForEditor(c Cause) Way {
	ways, _ := c.WaysFor(roleEditMay)
	if at := slices.IndexFunc(ways, Way.GoesAhead); at >= 0 {
		return ways[at]
	}
	return Way{}
}

// rootOf returns the root cause of the first step that has reasons.
func rootOf(in *Input) Cause {
	in.Set.Spec.Policy = cmp.Or(in.Set.Spec.Policy, "etcd")
	op := in.Operations[0]
	at := slices.IndexFunc(op.Status.Instances, func(s v1alpha1.InstanceStatus) bool { return len(s.Reasons) > 0 })
	step := Step{op, &op.Status.Instances[at]}
	return New(*in).RootCause(step.Pod, step)
}

// stored adds a Policy of the namespace that decides for the sets.
func stored(name, overrides string, sets ...string) func(*Input) {
	return func(in *Input) {
		p := v1alpha1.Policy{ObjectMeta: metav1.ObjectMeta{Name: name}}
		if overrides != "" {
			p.Spec.Overrides = &runtime.RawExtension{Raw: []byte(overrides)}
		}
		for _, set := range sets {
			p.Status.Sets = append(p.Status.Sets, v1alpha1.PolicySet{Name: set})
		}
		in.Policies = append(in.Policies, p)
	}
}

// declared gives the first reason of db-0 that meaning.
func declared(ends v1alpha1.ReasonEnd, cost v1alpha1.ReasonCost, setting string) func(*Input) {
	return func(in *Input) {
		r := &in.Operations[0].Status.Instances[0].Reasons[0]
		r.Ends = ends
		r.Cost = cost
		r.Setting = setting
	}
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

func TestDenialThatCameWhileAnotherPodRestarted(t *testing.T) {
	in := rollout("shop.no_disk").with(labeled, declared(v1alpha1.EndsWithDecision, v1alpha1.CostsData, `{"guard":{"accept_data_loss":true}}`))
	step := &in.Operations[0].Status.Instances[0]
	step.State = v1alpha1.Denied
	step.Reasons = append(step.Reasons, v1alpha1.Reason{Code: acmrequest.CodeCapFull, Author: v1alpha1.AuthorACM})
	require.Contains(t, riskyForEditor(rootOf(in)).Command, `"accept_data_loss":true`)
}

func TestFirstCommandIsSafe(t *testing.T) {
	type shape []func(*Input)
	shapes := map[string]shape{
		"rollout of a labeled set":    {labeled},
		"drain of a labeled set":      {labeled, drained},
		"scale-in of a labeled set":   {labeled, scaledIn},
		"rollout under a Policy":      {labeled, ownPolicy, stored("orders", "", "db"), halfDone},
		"rollout of a target":         {targeted},
		"drain of a target":           {targeted, drained},
		"drain of a LiStatefulSet":    {drained},
		"rollout of a LiStatefulSet":  {},
		"scale-in of a LiStatefulSet": {scaledIn, ownPolicy},
	}
	covered := 0
	for _, l := range slices.DeleteFunc(listedCodes(t), listedCode.holdsNothing) {
		covered++
		t.Run(l.code, func(t *testing.T) {
			for name, changes := range shapes {
				c := causeWith(l, changes...)
				require.NotEmpty(t, c.EndsWhen(), "%s: the code has no advice", name)
				forEditor, _ := c.WaysFor(roleEditMay)
				requireSafeAdvice(t, name, c, c.Ways())
				requireSafeAdvice(t, name+", for the role edit", c, forEditor)
			}
		})
	}
	t.Logf("%d reason codes can hold a step, and for each the first command is safe, and none ends the guard", covered)
}

var (
	endsGuard = regexp.MustCompile(`Observe|assent.dev/policy-|"targets":null|policy=default|maxUnavailable=`)
	stopsAPod = regexp.MustCompile(`kubectl delete|assent override|assent suspend|accept.data.loss|out-of-service|"finalizers":null`)
)

func requireSafeAdvice(t *testing.T, shape string, c Cause, ways []Way) {
	t.Helper()
	if len(ways) == 0 {
		hasNextStep := c.Outlook() == v1alpha1.WaitingHelps || c.WhomToAsk() != ""
		require.True(t, hasNextStep, "%s: waiting may not help, and there is neither a command nor anybody to ask", shape)
		return
	}
	require.Empty(t, ways[0].Risk, "%s: %s", shape, ways[0].Command)
	require.True(t, slices.IsSortedFunc(ways, func(a, b Way) int { return a.sortOrder() - b.sortOrder() }), shape)
	for _, w := range ways {
		require.NotRegexp(t, endsGuard, w.Command, shape)
		if w.Risk == "" {
			require.NotRegexp(t, stopsAPod, w.Command, "%s: the command names no risk", shape)
		}
	}
}

func TestACodeWithoutAdviceIsNoticed(t *testing.T) {
	in := rollout("operator.new_reason")
	in.Operations[0].Status.Instances[0].Reasons[0].Author = v1alpha1.AuthorOperator
	require.Empty(t, rootOf(in).EndsWhen())
}

func TestFirstCommand(t *testing.T) {
	for name, c := range map[string]struct {
		in *Input
		// want is a regular expression for the first command of the role edit.
		want string
	}{
		"a scale-in gets its setting":    {rollout("mongodb.still_member").with(labeled, scaledIn), `checks: %s\}' '\{"actions":\{"remove_members":true\}\}'`},
		"also beside a handover":         {rollout("leader.transfer_first mongodb.still_member").with(labeled, scaledIn), `"remove_members":true`},
		"but not beside a missing vote":  {rollout("mongodb.no_candidate mongodb.still_member").with(labeled, scaledIn), `^kubectl assent status db`},
		"a team's rule has a setting":    {rollout("shop.old").with(labeled, declared("decision", "outage", `{"own":{"old":true}}`)), `\{"own":\{"old":true\}\}`},
		"a Policy's name is taken":       {rollout("mongodb.still_member").with(labeled, scaledIn, stored("db", "")), `name: "db-2".*assent.dev/policy=db-2`},
		"the team's own Policy":          {rollout("mongodb.still_member").with(labeled, scaledIn, stored("etcd", "", "db")), `patch policies.assent.dev etcd --type=merge`},
		"a shared Policy":                {rollout("mongodb.still_member").with(labeled, scaledIn, stored("etcd", "", "cache", "db")), `"match":\{"application":"db"`},
		"two ensembles go back":          {rollout("zookeeper.two_ensembles").with(labeled), `^kubectl assent undo db -n shop$`},
		"with the pods that were added":  {rollout("zookeeper.two_ensembles").with(labeled, grewByTwo), `^kubectl assent undo db -n shop$`},
		"a cache does not accept a loss": {rollout("redis_replication.not_on_disk").with(labeled, deny), `^kubectl assent undo`},
		"a window is waited for":         {rollout("window.closed").with(labeled), `^kubectl assent status db`},
		"a crash is looked into":         {rollout("cap.full").with(labeled, withPVC, down("CrashLoopBackOff")), `^kubectl logs db-2`},
		"the fix passes the top":         {rollout("cap.full").with(labeled, down("CrashLoopBackOff"), topDown), `"partition":0`},
		"also after a drain":             {rollout("cap.full").with(labeled, down("CrashLoopBackOff"), topDown, stillDrains), `"partition":0`},
		"so does a corrected image":      {rollout("cap.full").with(labeled, down("ErrImagePull"), topDown), `"partition":0`},
		"a bad image is corrected":       {rollout("cap.full").with(labeled, down("ErrImagePull"), named("main")), `set image statefulset/db -n shop main="\$\{IMAGE`},
		"a lost standby is rebuilt":      {rollout("caught_up.lagging").with(labeled, drained, withPVC, sick(Sickness{NeedsRebuild: true})), `^kubectl assent rebuild db --pod db-1`},
		"unless that would be refused":   {rollout("caught_up.lagging").with(labeled, drained, withPVC, sick(Sickness{NeedsRebuild: true}), noRebuilds), `^kubectl logs db-1`},
		"a full disk is not restarted":   {rollout("caught_up.lagging").with(labeled, drained, withPVC, sick(Sickness{DiskFails: true})), `patch pvc data-db-1`},
		"a sickness is looked into":      {rollout("caught_up.lagging").with(labeled, drained, sick(Sickness{Problem: "link down"})), `^kubectl logs db-1`},
		"so is a time-out":               {rollout("caught_up.lagging").with(labeled, drained, sick(hung)), `^kubectl logs db-1`},
	} {
		t.Run(name, func(t *testing.T) { require.Regexp(t, c.want, firstForEditor(rootOf(c.in)).Command) })
	}
}

func TestRiskyCommand(t *testing.T) {
	deletesData := func(in *Input) { in.Set.Spec.Retention = &v1alpha1.Retention{WhenScaled: v1alpha1.RetentionDelete} }
	const none = `^$`
	for name, c := range map[string]struct {
		in *Input
		// command and risk are regular expressions for the role edit's way with a risk.
		command, risk string
	}{
		"a drain deletes one pod":      {rollout("quorum.majority").with(labeled, drained), `^kubectl delete pod db-0 -n shop$`, `may stop \(quorum.majority\)$`},
		"it names the stop and a loss": {rollout("budget.application caught_up.lagging quorum.majority").with(labeled, drained), `delete pod`, `may stop .*, and data may be lost \(caught_up.lagging`},
		"a target's delete is held":    {rollout("quorum.majority").with(targeted, drained), `confirm-deletion=true -n shop && kubectl delete pod db-0`, `may stop`},
		"a window lifts only itself":   {rollout("window.closed").with(labeled), `overrides: %s.*"checks":\{"window":false\}.*"type":"deployment"`, `at a time`},
		"the first override":           {rollout("window.closed").with(labeled, stored("etcd", "")), `"path":"/spec/overrides","value":\[`, `stays`},
		"other overrides stay":         {rollout("window.closed").with(labeled, stored("etcd", "[]")), `"path":"/spec/overrides/-"`, `stays`},
		"unread overrides stay":        {rollout("window.closed").with(labeled, ownPolicy), `^kubectl delete pod db-0`, `at a time`},
		"two checks":                   {rollout("pace.soak window.closed").with(labeled), `^kubectl delete pod db-0`, `at a time`},
		"a window beside health":       {rollout("quorum.majority window.closed").with(labeled), `^kubectl delete pod db-0`, `may stop`},
		"a rule without a cost":        {rollout("shop.backup").with(labeled), `^kubectl delete pod db-0`, `lose data, since the rule of shop.backup declares no cost`},
		"a rule with a cost":           {rollout("shop.backup").with(labeled, declared("planned", "pause", "")), `^kubectl delete pod db-0`, `interrupted`},
		"no ACM":                       {rollout("acm.unavailable").with(labeled), `^kubectl delete pod db-0`, `lose data, since nothing checks`},
		"a scale-in gets a consent":    {rollout("shop.backup").with(labeled, scaledIn, deletesData, atRemove), `"consents":.*"stage":"remove"`, `lose data.*deletes the PVCs of db-0`},
		"a cache accepts the loss":     {rollout("redis_replication.not_on_disk").with(labeled, deny), `kind: Policy.*"accept_data_loss":true`, `lose data`},
		"an unready pod is deleted":    {rollout("", "", "guard.not_on_disk").with(labeled, down("")), `^kubectl delete pod db-2`, `lose data`},
		"the unready pod goes first":   {rollout("cap.full", "", "guard.not_on_disk").with(labeled, down("")), `^kubectl delete pod db-2`, `lose data`},
		"no cap is raised":             {rollout("cap.full").with(down("")), none, none},
		"a choice of data is named":    {rollout("zookeeper.two_ensembles").with(labeled), `^kubectl delete pod db-0`, `lose data .* Nothing chooses`},
		"the floor holds":              {rollout("window.freeze").with(labeled, drained, ofFloor), none, none},
		"a revision has failed":        {rollout("cap.full", "", "").with(labeled, down("CrashLoopBackOff"), verifying, updated(2)), none, none},
	} {
		t.Run(name, func(t *testing.T) {
			w := riskyForEditor(rootOf(c.in))
			require.Regexp(t, c.command, w.Command)
			require.Regexp(t, c.risk, w.Risk)
		})
	}
}

func TestOutlook(t *testing.T) {
	for name, c := range map[string]struct {
		in   *Input
		want v1alpha1.Outlook
	}{
		"a member is behind":         {rollout("caught_up.lagging"), v1alpha1.WaitingMayHelp},
		"a member catches up":        {rollout("caught_up.lagging").with(reports(joining)), v1alpha1.WaitingHelps},
		"a window":                   {rollout("window.closed"), v1alpha1.WaitingHelps},
		"a team's planned hold":      {rollout("shop.backup").with(declared("planned", "", "")), v1alpha1.WaitingHelps},
		"a rule that says nothing":   {rollout("shop.backup"), v1alpha1.WaitingMayHelp},
		"that rule beside a window":  {rollout("window.closed shop.backup"), v1alpha1.WaitingMayHelp},
		"a missing vote":             {rollout("caught_up.lagging quorum.majority"), v1alpha1.WaitingMayHelp},
		"a crash":                    {rollout("caught_up.lagging").with(down("CrashLoopBackOff")), v1alpha1.WaitingSeldomHelps},
		"a decision beside a window": {rollout("window.closed mongodb.still_member"), v1alpha1.WaitingDoesNotHelp},
		"a denial":                   {rollout("shop.audit").with(deny), v1alpha1.WaitingDoesNotHelp},
		"a standby without its WAL":  {rollout("caught_up.lagging").with(sick(Sickness{NeedsRebuild: true})), v1alpha1.WaitingDoesNotHelp},
	} {
		t.Run(name, func(t *testing.T) { require.Equal(t, c.want, New(*c.in).Status().Waiting) })
	}
}

func TestUsedUpPDB(t *testing.T) {
	for name, c := range map[string]struct {
		spec    policyv1.PodDisruptionBudgetSpec
		status  policyv1.PodDisruptionBudgetStatus
		want    string
		isFirst bool
	}{
		"two of six are down": {
			policyv1.PodDisruptionBudgetSpec{MaxUnavailable: new(intstr.FromInt(2))},
			policyv1.PodDisruptionBudgetStatus{ExpectedPods: 6, CurrentHealthy: 4, DesiredHealthy: 4}, `{"spec":{"maxUnavailable":3}}`, false,
		},
		"it never allows one": {
			policyv1.PodDisruptionBudgetSpec{MinAvailable: new(intstr.FromString("100%"))},
			policyv1.PodDisruptionBudgetStatus{ExpectedPods: 3, CurrentHealthy: 3, DesiredHealthy: 3}, `{"spec":{"minAvailable":2}}`, true,
		},
	} {
		t.Run(name, func(t *testing.T) {
			in := rollout("cap.full").with(labeled, drained)
			shared := policyv1.PodDisruptionBudget{ObjectMeta: metav1.ObjectMeta{Name: "shared"}, Spec: c.spec, Status: c.status}
			shared.Spec.Selector = &metav1.LabelSelector{}
			in.Operations[0].Status.Instances[0].Reasons[0] = pdb.Judge(readyPod(nil), pdb.Cluster{PDBs: []policyv1.PodDisruptionBudget{shared}}).Reason()
			ways := rootOf(in).Ways()
			at := slices.IndexFunc(ways, func(w Way) bool { return strings.Contains(w.Command, c.want) })
			require.GreaterOrEqual(t, at, 0, ways)
			require.Equal(t, c.isFirst, at == 0)
		})
	}
}

var noon = metav1.NewTime(time.Date(2027, time.January, 1, 12, 0, 0, 0, time.UTC))

func later(d time.Duration) metav1.Time { return metav1.NewTime(noon.Add(d)) }

// updated gives the pod with that index the new revision.
func updated(index int) func(*Input) {
	return func(in *Input) {
		in.StatefulPods[index].Status.PodRevision = "new"
		in.Set.Status.UpdatedReplicas++
	}
}

// grewByTwo makes db-1 and db-2 pods that the rollout's edit has added.
func grewByTwo(in *Input) {
	updated(1)(in)
	updated(2)(in)
	in.Set.Spec.Replicas = new(int32(3))
	in.Set.Status.PreviousSpec = &v1alpha1.RecordedSpec{Revision: "old", Replicas: 1}
}

// stillDrains adds the drain of db-2, which waits for its new Pod.
func stillDrains(in *Input) {
	drain := &v1alpha1.Operation{Spec: v1alpha1.OperationSpec{Type: v1alpha1.Disrupt, Cause: v1alpha1.CauseEviction}}
	drain.Status.Instances = []v1alpha1.InstanceStatus{{Pod: "db-2", State: v1alpha1.Verifying}}
	in.Operations = append(in.Operations, drain)
}

// restartedInVain makes db-1 sick since before its Pod was created.
func restartedInVain(in *Input) {
	in.Set.Status.SickMembers = []v1alpha1.SickMember{{Pod: "db-1", Since: noon, Unhealthy: true, Problem: "link down"}}
	in.Pods = append(in.Pods, corev1.Pod{ObjectMeta: metav1.ObjectMeta{Name: "db-1", CreationTimestamp: later(time.Minute)}})
}

func noRebuilds(in *Input) { in.RebuildsRefused = true }

// ofFloor makes the first reason one of the floor. The ACM sends that without a setting, since no Policy lifts it.
func ofFloor(in *Input) {
	r := &in.Operations[0].Status.Instances[0].Reasons[0]
	r.Kind = v1alpha1.KindFloor
	r.Setting = ""
}

func topDown(in *Input) { in.TopDown = true }

func named(container string) func(*Input) {
	return func(in *Input) { in.Pods[0].Status.ContainerStatuses[0].Name = container }
}

var hung = Sickness{Silent: true, Problem: "no answer within 4s"}

func sick(s Sickness) func(*Input) {
	return func(in *Input) { in.Unhealthy = map[string]Sickness{"db-1": s} }
}

func TestTheFloorLeavesOnlyAsking(t *testing.T) {
	for _, changes := range [][]func(*Input){{labeled}, {labeled, drained}, {ownPolicy}} {
		in := rollout("window.freeze shop.backup").with(changes...).with(ofFloor)
		step := Step{in.Operations[0], &in.Operations[0].Status.Instances[0]}
		c := New(*in).RootCause("db-0", step)
		first := firstForEditor(c)
		require.True(t, first.OnlyReads || first.CallsOff, first.Command)
		require.Empty(t, riskyForEditor(c).Command)
		require.Contains(t, c.WhomToAsk(), "floor")
	}
}

func TestSickness(t *testing.T) {
	for want, s := range map[string]Sickness{
		"is unhealthy: WAL is gone. A restart does not help; it must be rebuilt": {Problem: "WAL is gone", NeedsRebuild: true},
		"is unresponsive: too many clients. That error":                          {Problem: "too many clients", Silent: true, Errs: true},
		"is unhealthy: link down":                                                {Problem: "link down"},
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

func TestARebuildIsNotTheOnlyWay(t *testing.T) {
	in := rollout("caught_up.lagging").with(labeled, drained, withPVC, sick(Sickness{NeedsRebuild: true}))
	ways := New(*in).RootCause("db-0", Step{in.Operations[0], &in.Operations[0].Status.Instances[0]}).Ways()
	require.False(t, ways[0].GoesAhead(), "the plugin would leave the next one out")
	require.Contains(t, ways[len(ways)-1].Command, "delete pvc data-db-1")
}

func TestOperatorDown(t *testing.T) {
	installed := func(in *Input) { in.Shell.SystemNamespace = "assent-system" }
	commandsOf := func(c Cause) (all []string) {
		for _, w := range c.Ways() {
			all = append(all, strings.Join(strings.Fields(w.Command)[1:3], " "))
		}
		return all
	}
	guarded := New(*rollout().with(labeled, installed))
	require.Equal(t, []string{"get pods", "scale deployment", "delete pod", "assent suspend"}, commandsOf(guarded.OperatorDown("db-0")))
	require.Empty(t, riskyForEditor(guarded.OperatorDown("")).Command)
	require.NotEmpty(t, guarded.OperatorDown("").WhomToAsk())
	own := New(*rollout().with(installed))
	require.Equal(t, []string{"get pods", "scale deployment"}, commandsOf(own.OperatorDown("")), "a suspension changes nothing for a LiStatefulSet")
}

func TestThePodThatWentDownFirstIsRepairedFirst(t *testing.T) {
	in := rollout("quorum.lost").with(labeled, down(""))
	in.StatefulPods[1].Status.Available = false
	in.StatefulPods[1].Status.Since = new(metav1.Unix(200, 0))
	in.StatefulPods[2].Status.Since = new(metav1.Unix(100, 0))
	in.Pods = append(in.Pods, *in.Pods[0].DeepCopy())
	in.Pods[1].Name = "db-1"
	require.Equal(t, "pod/db-2", rootOf(in).Subject)
}

func TestALagThatLastsIsInDoubt(t *testing.T) {
	in := rollout("caught_up.lagging").with(reports(joining))
	began := metav1.Unix(1000, 0)
	in.Set.Status.MemberConditions[0].Since = began
	in.Now = began.Add(UsualWait - time.Second)
	require.Equal(t, v1alpha1.WaitingHelps, rootOf(in).Outlook())
	in.Now = began.Add(UsualWait)
	require.Equal(t, v1alpha1.WaitingMayHelp, rootOf(in).Outlook())
	require.Equal(t, "find out whether it makes progress", firstForEditor(rootOf(in)).Does)
}

func TestAChoiceOfDataIsNotForcedBesideItsSetting(t *testing.T) {
	in := rollout("shop.cache").with(labeled, drained, declared("decision", "data", `{"own":{"lose":true}}`))
	commands := strings.Join(commandsOf(rootOf(in)), "\n")
	require.Contains(t, commands, `{"own":{"lose":true}}`)
	require.NotRegexp(t, "kubectl delete|assent override", commands)
}
