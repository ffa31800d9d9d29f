//go:build integration

package install_test

import (
	"cmp"
	"path"
	"regexp"
	"strings"

	"github.com/stretchr/testify/require"
	authorizationv1 "k8s.io/api/authorization/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/test/harness/wait"
)

const screenRows, screenColumns = 24, 100

// editor gives a user the role edit in the namespace, and returns the flag to act as that user.
func (u *onCall) editor() string {
	require.NoError(u, u.tenant.c.Create(u.Context(), &rbacv1.RoleBinding{
		ObjectMeta: metav1.ObjectMeta{Namespace: u.ns, Name: "on-call"},
		RoleRef:    rbacv1.RoleRef{Kind: "ClusterRole", Name: "edit"},
		Subjects:   []rbacv1.Subject{{Kind: rbacv1.UserKind, Name: "editor"}},
	}))
	wait.For(u.T, "the role edit", func() bool {
		return allowed(u.T, u.tenant.c, authorizationv1.SubjectAccessReviewSpec{User: "editor"}, parse(u.T, "patch assent.dev/listatefulsets "+u.ns))
	})
	return " --as=editor"
}

// firstWay matches the first command of an answer, and the risk that follows it.
var firstWay = regexp.MustCompile(`(?m)^  Way out (?s:.*?)^ +(?:kubectl|printf|:) .*\n( +risk:)?`)

// asksWhy waits until the answer starts with the cause, and until a set's status has that cause too. Its first command must have no risk.
func (u *onCall) asksWhy(subject string, exit int, cause string, patterns ...string) string {
	u.Helper()
	if cause != "NotGuarded" { // no stand-in has a status then
		u.watches("the cause "+cause, u.causes, func(codes string) bool { return strings.Contains(codes, cause) })
	}
	beginning := `^Waiting (helps|may help|seldom helps|does not help): .*\n(  \S.*\n)*?  Cause +(\S+/\S+: )?` + regexp.QuoteMeta(cause) + `\b`
	answer := u.says("kubectl assent why "+subject, exit, append(patterns, beginning)...)
	if first := firstWay.FindStringSubmatch(answer); first != nil {
		require.Empty(u, first[1], answer)
	}
	require.NotContains(u, answer, "Observe")
	return answer
}

// causes returns the code of each set's status.cause.
func (u *onCall) causes() string {
	sets := &v1alpha1.LiStatefulSetList{}
	require.NoError(u, u.tenant.c.List(u.Context(), sets, client.InNamespace(u.ns)))
	var codes []string
	for _, set := range sets.Items {
		if set.Status.Cause != nil {
			codes = append(codes, set.Status.Cause.Code)
		}
	}
	return strings.Join(codes, " ")
}

// takesFirstWay runs the first command of an answer, which must fit one screen. Variables are for the shell.
func (u *onCall) takesFirstWay(answer, want string, variables ...string) string {
	u.Helper()
	rows := -1 // the exit code
	for line := range strings.Lines(answer) {
		rows += 1 + max(0, len(line)-2)/screenColumns
	}
	require.LessOrEqual(u, rows, screenRows, answer)
	command := u.command(answer, "")
	require.Contains(u, command, want, answer)
	return u.takesWay(command, variables...)
}

// readsLogAndRestarts requires that the pod's log is the first command of an answer, and runs the restart that follows it.
func (u *onCall) readsLogAndRestarts(answer, pod string) {
	u.Helper()
	require.Contains(u, u.command(answer, ""), "kubectl logs "+pod, answer)
	u.ways = append(u.ways, "its log")
	u.takesWay(u.command(answer, "restart db --pod="+pod))
}

// acceptsRisk runs a later command of an answer, which must name its risk.
func (u *onCall) acceptsRisk(answer, want string, variables ...string) string {
	u.Helper()
	command := u.command(answer, want)
	require.NotEqual(u, u.command(answer, ""), command, answer)
	require.Regexp(u, regexp.QuoteMeta(command)+`\n +risk: `, answer)
	u.ways = append(u.ways, "a decision")
	return u.takesWay(command, variables...)
}

// staysGuarded requires that a policy still holds the pods of set db.
func (u *onCall) staysGuarded() {
	u.Helper()
	set := &v1alpha1.LiStatefulSet{}
	require.NoError(u, u.tenant.c.Get(u.Context(), client.ObjectKey{Namespace: u.ns, Name: "db"}, set))
	require.Nil(u, set.DeletionTimestamp)
	policies := &v1alpha1.PolicyList{}
	require.NoError(u, u.tenant.c.List(u.Context(), policies, client.InNamespace(u.ns)))
	for _, policy := range policies.Items {
		require.NotEqual(u, "Observe", string(policy.Spec.Mode), policy.Name)
	}
	if set.Spec.Guards != nil {
		u.awaitsHold(statefulSetController, "db-0")
	}
}

// takesWay runs a command of an answer, and notes it for the table.
func (u *onCall) takesWay(command string, variables ...string) string {
	u.Helper()
	u.ways = append(u.ways, "`"+strings.ReplaceAll(command, " -n "+u.ns, "")+"`")
	command = strings.Replace(command, "kubectl delete pod ", "kubectl "+deletePod, 1)
	return u.does(strings.Join(append(variables, command), "; "), done)
}

// completes waits for the state in which the situation ends, and writes its row of make test-stuck.
func (u *onCall) completes(change string, patterns ...string) {
	u.Helper()
	u.awaits(patterns...)
	u.staysGuarded()
	u.completed = true
	ways := cmp.Or(strings.ReplaceAll(strings.Join(u.ways, ", then "), "|", `\|`), "none")
	u.Logf("| %s | %s | %s |", strings.ReplaceAll(path.Base(u.Name()), "_", " "), change, ways)
}

func (u *onCall) rolloutCompletes() {
	u.Helper()
	u.completes("rollout", updated)
}

func (u *onCall) drainCompletes(drain *background) {
	u.Helper()
	require.Zero(u, drain.ends())
	u.completes("drain")
}

// drains starts the drain of a pod's node.
func (u *onCall) drains(pod string) (node string, drain *background) {
	node = u.pods()[pod].Spec.NodeName
	return node, u.starts("kubectl drain " + node + " --pod-selector=app=db")
}

// someOnLoopback is the stage for the pods of onLoopback.
var someOnLoopback = strings.Replace(membersOnLoopback, "matchExpressions:", "matchLabels: {loopback: here}\n    matchExpressions:", 1)

// onLoopback gives a manifest's pods the addresses at which real servers listen.
func onLoopback(manifest string) string {
	return strings.Replace(manifest, "metadata: {labels: {", "metadata: {labels: {loopback: here, ", 1)
}
