//go:build integration

package chain

import (
	"flag"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clocktesting "k8s.io/utils/clock/testing"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/model/acmrequest"
	acmv1 "assent.dev/assent/proto/acm/v1"
	"assent.dev/assent/test/harness/controlplane"
	"assent.dev/assent/test/harness/wrap"
	"assent.dev/assent/test/harness/wrap/live"
)

var updateTable = flag.Bool("update", false, "rewrite the golden table of stuck situations")

// situations in which nothing goes on by itself. Each ends when somebody can see it.
var situations = []struct {
	name string
	come func(*world)
}{
	{"the policy says: not now", func(w *world) {
		w.threeUp().acm.evaluate = says(acmrequest.Defer, "quorum.majority", "1 of 3 voters would be up, 2 needed")
		w.edit("db", image("app:2"))
		w.until("a reason", w.has("db-0-dep-2 db-2 Waiting quorum.majority"))
	}},
	{"the policy says: not in this form", func(w *world) {
		w.threeUp().acm.evaluate = says(acmrequest.Deny, "db.audit_freeze", "no deployments until the audit is over; ask the storage team")
		w.edit("db", image("app:2"))
		w.until("a denial", w.has("db-0-dep-2 db-2 Denied db.audit_freeze"))
	}},
	{"no ACM can be reached", func(w *world) {
		w.threeUp().acm.away = true
		w.edit("db", image("app:2"))
		w.until("nobody's answer", w.has("db-0-dep-2 db-2 Waiting acm.unavailable"))
	}},
	{"the new image does not start", func(w *world) {
		w.threeUp().acm.evaluate = lastFirst
		w.edit("db", func(s *v1alpha1.LiStatefulSetSpec) {
			s.Template, s.ProgressDeadlineSeconds = wrap.Template("app:bad"), ptr.To[int32](5)
		})
		w.until("a broken pod", w.has("db-0-dep-2 db-2 Verifying"))
		for range 10 {
			w.round()
		}
	}},
	{"one pod is down already, and the next may not go", func(w *world) {
		w.threeUp().crash("db-0")
		w.acm.evaluate = func(_ acmrequest.Question, i *acmv1.Instance) acmrequest.Decision {
			if i.Pod == "db-0" {
				return deferred("quorum.lost", "only a restart of a member that is down can help; allowed 60 s after the loss")
			}
			return acmrequest.Decision{Verdict: acmrequest.Approve}
		}
		w.edit("db", image("app:2"))
		w.until("a spent budget", w.has("db-0-dep-2 db-2 Waiting cap.full"))
	}},
	{"the set is paused", func(w *world) {
		w.threeUp().edit("db", func(s *v1alpha1.LiStatefulSetSpec) {
			s.Paused, s.Template = v1alpha1.PausedRollout, wrap.Template("app:2")
		})
		w.until("a pause", w.has("db-0-dep-2 db-2 Waiting set.paused"))
	}},
	{"the template is none", func(w *world) {
		w.threeUp().edit("db", func(s *v1alpha1.LiStatefulSetSpec) { s.Template.Raw = []byte(`{"spec":{"containers":"app:2"}}`) })
		w.round()
		w.round()
	}},
	{"the API server refuses the Pod", func(w *world) {
		w.threeUp()
		require.NoError(w, w.Create(w.Context(), &corev1.ResourceQuota{
			ObjectMeta: metav1.ObjectMeta{Namespace: w.ns, Name: "small"},
			Spec:       corev1.ResourceQuotaSpec{Hard: corev1.ResourceList{corev1.ResourcePods: resource.MustParse("3")}},
		}))
		w.eventually("a quota that counts", func() bool {
			q := &corev1.ResourceQuota{}
			return w.get("small", q) && len(q.Status.Used) > 0
		})
		w.edit("db", replicas(4))
		w.until("a refusal", func() bool { return strings.Contains(w.telling("op"), "pod.refused") })
	}},
	{"the API server would refuse the new Pods", func(w *world) {
		w.threeUp()
		ns := &corev1.Namespace{}
		require.NoError(w, w.Get(w.Context(), client.ObjectKey{Name: w.ns}, ns))
		metav1.SetMetaDataLabel(&ns.ObjectMeta, "pod-security.kubernetes.io/enforce", "baseline")
		require.NoError(w, w.Update(w.Context(), ns))
		w.edit("db", func(s *v1alpha1.LiStatefulSetSpec) {
			s.Template.Raw = []byte(`{"spec":{"hostNetwork":true,"containers":[{"name":"main","image":"app:2"}]}}`)
		})
		w.until("a refusal", func() bool { return strings.Contains(w.telling("op"), "pod.refused") })
		require.Empty(w, w.deleted, "nothing is taken down for them")
	}},
	{"a claim is being deleted", func(w *world) {
		w.create(wrap.LiStatefulSet(w.ns, "db").Replicas(1).Image("app:1").Edit(withVolumes))
		w.rest()
		claim := &corev1.PersistentVolumeClaim{}
		require.True(w, w.get("data-db-0", claim))
		claim.Finalizers = append(claim.Finalizers, "example.com/backup")
		require.NoError(w, w.Update(w.Context(), claim))
		require.NoError(w, w.Delete(w.Context(), claim))
		w.kill("db-0")
		w.round()
		w.round()
	}},
	{"more pods of a set than may be down would wait for a node that wants to be cleared", func(w *world) {
		w.threeUp().edit("db", func(s *v1alpha1.LiStatefulSetSpec) {
			s.Disruption = &v1alpha1.Disruption{Return: v1alpha1.ReturnSameNode}
		})
		x := &v1alpha1.PodIndex{}
		require.True(w, w.get("db-0", x))
		for i := range int32(2) {
			x.Spec.Maintenance = append(x.Spec.Maintenance, v1alpha1.MaintenanceWish{Index: i, Mode: "temporary", Cause: "maintenance", Node: "n1", Emptied: true})
		}
		w.skip = "maintenance" // no Node here is marked
		require.NoError(w, w.Update(w.Context(), x))
		w.until("a group that is too large", w.has("db-0-dis-2 db-0 Waiting cap.node_group"))
	}},
	{"the name of the set's Service is somebody else's", func(w *world) {
		require.NoError(w, w.Create(w.Context(), &corev1.Service{
			ObjectMeta: metav1.ObjectMeta{Namespace: w.ns, Name: "db"}, Spec: corev1.ServiceSpec{Ports: []corev1.ServicePort{{Port: 80}}},
		}))
		w.threeUp()
	}},
	{"a backup has brought a pod back without its claim", func(w *world) {
		require.NoError(w, w.Create(w.Context(), &v1alpha1.StatefulPod{
			ObjectMeta: metav1.ObjectMeta{
				Namespace: w.ns, Name: "db-0", Labels: map[string]string{v1alpha1.LabelApplication: "db", v1alpha1.LabelSet: "db", v1alpha1.LabelIndex: "0"},
			},
			Spec: v1alpha1.StatefulPodSpec{
				Set: "db", Application: "db", Revision: "db-1", State: v1alpha1.Running, Claims: []v1alpha1.VolumeClaimTemplate{{Name: "data"}},
			},
		}))
		w.create(wrap.LiStatefulSet(w.ns, "db").Replicas(1).Image("app:1").Edit(withVolumes))
		w.quiet()
	}},
	{"two sets of an application disagree", func(w *world) {
		w.threeUp().create(wrap.LiStatefulSet(w.ns, "log").Replicas(1).Image("app:1").Edit(func(s *v1alpha1.LiStatefulSetSpec) {
			s.Application, s.Policy = "db", "other"
		}))
		w.until("a conflict", func() bool { return strings.Contains(w.telling("op"), "application.conflict") })
	}},
}

func says(verdict acmrequest.Verdict, code, message string) func(acmrequest.Question, *acmv1.Instance) acmrequest.Decision {
	return func(acmrequest.Question, *acmv1.Instance) acmrequest.Decision {
		return acmrequest.Decision{Verdict: verdict, Reasons: []v1alpha1.Reason{{Code: code, Message: message}}}
	}
}

// TestKubectlTellsWhoWaitsForWhat holds the golden file's table of stuck situations to what the stock kubectl prints.
func TestKubectlTellsWhoWaitsForWhat(t *testing.T) {
	t.Parallel()
	_, c := live.Cluster(t, kubernetesControllers)
	table := []string{"| what is the matter | `kubectl get lss`: state, waiting for | `kubectl get op`: state, reason, waiting for | `kubectl get spod`: message |", "|---|---|---|---|"}
	for _, s := range situations {
		t.Log(s.name)
		ns := &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{GenerateName: "stuck-"}}
		require.NoError(t, c.Create(t.Context(), ns))
		w := begin(t, c, ns.Name, clocktesting.NewFakePassiveClock(time.Now().Add(-10*time.Minute)))
		w.accounts()
		s.come(w)
		for range 5 { // statuses that are only counts follow within seconds
			w.round()
		}
		set, op, pod := w.telling("lss"), w.telling("op"), w.telling("spod")
		require.Regexp(t, `\w`, set+op, s.name)
		require.Contains(t, w.kubectl("describe", "lss"), "Last Transition Time", s.name)
		table = append(table, fmt.Sprintf("| %s | %s | %s | %s |", s.name, set, op, pod))
	}
	requireTable(t, table)
}

// kubectl is what the stock one prints in the fixture's namespace.
func (w *world) kubectl(args ...string) string {
	w.Helper()
	cp := controlplane.ForTest(w.T, kubernetesControllers)
	kubectl, err := cp.Binary("kubectl")
	require.NoError(w, err)
	args = append([]string{"--kubeconfig", cp.Kubeconfig(), "--namespace", w.ns}, args...)
	out, err := exec.CommandContext(w.Context(), kubectl, args...).CombinedOutput()
	require.NoError(w, err, "%s", out)
	return string(out)
}

// telling is what the row that says most prints in the columns for people. A row that waits says since when.
func (w *world) telling(kind string) string {
	w.Helper()
	columns := map[string][]string{"lss": {"STATE", "WAITING FOR"}, "op": {"STATE", "REASON", "WAITING FOR"}, "spod": {"MESSAGE"}}[kind]
	lines := strings.Split(strings.TrimRight(w.kubectl("get", kind), "\n"), "\n")
	best := []string{}
	for _, line := range lines[1:] {
		row := cells(lines[0], line)
		if row["STATE"] == "Complete" || row["STATE"] == "Stable" {
			continue
		}
		var said []string
		for _, c := range columns {
			if row[c] != "" {
				said = append(said, row[c])
			}
		}
		if kind != "spod" {
			require.NotEmpty(w, row["SINCE"], line)
		}
		if len(strings.Join(said, "")) > len(strings.Join(best, "")) {
			best = said
		}
	}
	return timeOfDay.ReplaceAllString(strings.Join(best, ": "), "12:00:00 UTC")
}

var timeOfDay = regexp.MustCompile(`\d\d:\d\d:\d\d UTC`)

// cells cuts a line of kubectl's output where its headings stand.
func cells(head, line string) map[string]string {
	row := map[string]string{}
	starts := regexp.MustCompile(`\S+( \S+)*`).FindAllStringIndex(head, -1)
	for i, at := range starts {
		end := len(line)
		if i+1 < len(starts) {
			end = min(end, starts[i+1][0])
		}
		if at[0] < end {
			row[head[at[0]:at[1]]] = strings.TrimSpace(line[at[0]:end])
		}
	}
	return row
}

// requireTable compares with the golden file, or writes it.
func requireTable(t *testing.T, table []string) {
	t.Helper()
	const path, first = "testdata/stuck.txt", "| what is the matter |"
	text, err := os.ReadFile(path)
	require.NoError(t, err)
	lines := strings.Split(string(text), "\n")
	from := slices.IndexFunc(lines, func(l string) bool { return strings.HasPrefix(l, first) })
	require.GreaterOrEqual(t, from, 0, "the golden file has no table that begins with %s", first)
	to := from
	for strings.HasPrefix(lines[to], "|") {
		to++
	}
	if *updateTable {
		lines = slices.Concat(lines[:from], table, lines[to:])
		require.NoError(t, os.WriteFile(path, []byte(strings.Join(lines, "\n")), 0o600))
		return
	}
	require.Equal(t, table, lines[from:to], "write it anew with: go test ./operator/chain -run %s -update", t.Name())
}
