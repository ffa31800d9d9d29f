//go:build integration

package install_test

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/version"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/test/harness/controlplane"
	"assent.dev/assent/test/harness/wait"
	"assent.dev/assent/test/harness/wrap/live"
)

// reader follows docs/listatefulset/spec.md and docs/nodes/autoscalers.md with the stock kubectl, in a namespace and a directory of its own.
type reader struct {
	*testing.T
	cp      *controlplane.ControlPlane
	c       client.Client
	ns, dir string
}

func newReader(t *testing.T, cp *controlplane.ControlPlane, c client.Client) reader {
	r := reader{T: t, cp: cp, c: c, ns: live.Namespace(t, c), dir: t.TempDir()}
	t.Cleanup(func() {
		require.NoError(t, c.DeleteAllOf(context.Background(), &v1alpha1.LiStatefulSet{}, client.InNamespace(r.ns)))
	})
	return r
}

// block is a page's first block of code after a heading.
func (r reader) block(name, heading string) string {
	page, err := os.ReadFile(filepath.Join(repository, "docs", name))
	require.NoError(r, err)
	_, section, found := strings.Cut(string(page), "# "+heading+"\n")
	require.True(r, found, heading)
	_, code, _ := strings.Cut(strings.Split(section, "```")[1], "\n")
	return strings.TrimSpace(code)
}

func (r reader) try(script string) (string, error) {
	kubectl, err := r.cp.Binary("kubectl")
	require.NoError(r, err)
	cmd := exec.CommandContext(r.Context(), "sh", "-ec", fmt.Sprintf("kubectl() { %q --kubeconfig=%q --cache-dir=cache -n %s \"$@\"; }\n%s",
		kubectl, r.cp.Kubeconfig(), r.ns, script))
	cmd.Dir = r.dir
	out, err := cmd.CombinedOutput()
	return string(out), err
}

func (r reader) sh(script string) string {
	r.Helper()
	out, err := r.try(script)
	require.NoError(r, err, "%s\n%s", script, out)
	return out
}

// prints waits until a command prints these words, in any order.
func (r reader) prints(script string, words ...string) {
	r.Helper()
	want := slices.Sorted(slices.Values(words))
	wait.OnChange(r.T, fmt.Sprint(want, " from ", script), r.cp.Changes(r.ns, tenantResources...), r.outcome(script), func(out string) bool {
		return slices.Equal(want, slices.Sorted(strings.FieldsSeq(out)))
	})
}

const failedMark = "failed: "

// outcome runs the script each time it is called. What a failed one printed begins with failedMark.
func (r reader) outcome(script string) func() string {
	return func() string {
		out, err := r.try(script)
		if err != nil {
			return failedMark + out
		}
		return out
	}
}

// writes saves the page's manifest as db.yaml, with pairs of old and new text replaced.
func (r reader) writes(changes ...string) {
	write(r.T, r.dir, "db.yaml", strings.NewReplacer(changes...).Replace(r.block("listatefulset/spec.md", "Example")))
}

// starts applies the manifest as a set of that name, with volumes for four pods, and waits for n pods.
func (r reader) starts(name string, n int32, changes ...string) {
	r.Helper()
	for i := range 4 {
		require.NoError(r, r.c.Create(r.Context(), &corev1.PersistentVolume{ObjectMeta: metav1.ObjectMeta{GenerateName: r.ns}, Spec: corev1.PersistentVolumeSpec{
			AccessModes:            []corev1.PersistentVolumeAccessMode{corev1.ReadWriteOnce},
			ClaimRef:               &corev1.ObjectReference{Namespace: r.ns, Name: fmt.Sprintf("data-%s-%d", name, i)},
			Capacity:               corev1.ResourceList{corev1.ResourceStorage: resource.MustParse("1Gi")},
			PersistentVolumeSource: corev1.PersistentVolumeSource{NFS: &corev1.NFSVolumeSource{Server: "nfs.invalid", Path: "/"}},
		}}))
	}
	r.writes(slices.Concat(changes, []string{"{name: db}", "{name: " + name + "}"})...)
	r.sh("kubectl apply -f db.yaml")
	r.rests(name, n)
}

func (r reader) key(name string) client.ObjectKey {
	return client.ObjectKey{Namespace: r.ns, Name: name}
}

func (r reader) rests(name string, n int32) {
	r.Helper()
	reaches(r.T, r.c, r.key(name), "it rests", func(s *v1alpha1.LiStatefulSet) bool {
		return s.Status.ObservedGeneration == s.Generation && s.Status.UpdatedReplicas == n && s.Status.Summary.State == "Stable" &&
			meta.IsStatusConditionTrue(s.Status.Conditions, v1alpha1.ConditionReady)
	})
}

func (r reader) identities() map[string]types.UID { return identities(r.T, r.c, r.key("db")) }

func (r reader) evict(pod string) error {
	return r.c.SubResource("eviction").Create(r.Context(), &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: r.ns, Name: pod}}, &policyv1.Eviction{})
}

func TestComingFromAStatefulSet(t *testing.T) {
	t.Parallel()
	cp, c, _ := guarded(t)
	addNodesAndVolumes(t, c)
	t.Run("only the kind is changed and no webhook answers", func(t *testing.T) { newReader(t, cp, c).changesOnlyTheKind() })
	left := newReader(t, cp, c)
	t.Run("with the operator", func(t *testing.T) {
		acm, operator := startPrograms(t, cp, "default")
		t.Cleanup(func() { requireNothingForbidden(t, acm, operator) })
		r := left
		r.T = t
		r.starts("db", 3)
		r.starts("strict", 1, "replicas: 3", "eviction: {pdb: DenyAll}")
		t.Run("an autoscaler taints a node and is answered by the policy", func(t *testing.T) { newReader(t, cp, c).emptiesANode() })
		sideBySide(t, func(t *testing.T) reader { return newReader(t, cp, c) }, map[string]func(reader){
			"one Service for two sets and one for a single pod":        reader.sharesAService,
			"a Service named as the set is used as it is":              reader.ownsTheService,
			"a new chart version reaches pods and claims":              reader.upgradesAChart,
			"what is in Git undoes a restart mark":                     reader.losesARestartMark,
			"applying again changes nothing and leaves replicas alone": reader.appliesAgain,
			"sleep and wake": reader.sleepsAndWakes,
		})
	})
	t.Run("nothing is evicted while the operator is away, or what the budget allows", func(t *testing.T) {
		r := left
		r.T = t
		r.prints(`kubectl get pdb -o jsonpath='{.items[*].status.currentHealthy}'`, "3", "1")
		for _, set := range []string{"db", "strict"} {
			err := r.evict(set + "-0")
			require.ErrorContains(t, err, unansweredText)
			_, wayOut, _ := strings.Cut(err.Error(), "decide meanwhile: ")
			require.Contains(t, r.outcome(wayOut)(), set+" patched")
		}
		wait.NoError(t, "the budget's consent", func() error { return r.evict("db-0") })
		require.ErrorContains(t, r.evict("db-1"), "disruption budget")
		wait.For(t, "the other budget's refusal", func() bool {
			err := r.evict("strict-0")
			require.Error(t, err)
			return strings.Contains(err.Error(), "disruption budget")
		})
	})
}

func (r reader) changesOnlyTheKind() {
	write(r.T, r.dir, "db.yaml", `
apiVersion: assent.dev/v1alpha1
kind: LiStatefulSet
metadata: {name: db}
spec:
  serviceName: ""
  podManagementPolicy: OrderedReady
  selector: {matchLabels: {app: db}}
  updateStrategy: {rollingUpdate: {partition: 1}}
  persistentVolumeClaimRetentionPolicy: {whenScaled: Retain}
  template: {spec: {containers: [{name: main, image: db}]}}
  volumeClaimTemplates:
    - {metadata: {name: data}, spec: {}}
    - {apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: log}, spec: {}, status: {phase: Pending}}
status: {replicas: 1, collisionCount: 0, currentReplicas: 1}
`)
	out, err := r.try("kubectl apply -f db.yaml")
	require.Error(r, err)
	for _, advice := range []string{
		`spec.policy: is required`, `spec.selector: .*remove the field`, `spec.updateStrategy: .*spec.canaries`,
		`spec.persistentVolumeClaimRetentionPolicy: .*write spec.retention`,
		`spec.volumeClaimTemplates\[0\]: .*not under metadata`, `spec.volumeClaimTemplates\[1\]: .*remove apiVersion, kind and status`,
	} {
		require.Regexp(r, advice, out)
	}
}

func (r reader) emptiesANode() {
	node := &corev1.Node{ObjectMeta: metav1.ObjectMeta{
		Name: r.ns, Annotations: map[string]string{controlplane.FakeNodeAnnotation: controlplane.FakeNodeValue}, Labels: map[string]string{"for": r.ns},
	}, Status: corev1.NodeStatus{Allocatable: corev1.ResourceList{corev1.ResourcePods: resource.MustParse("50")}}}
	require.NoError(r, r.c.Create(r.Context(), node))
	r.Cleanup(func() { require.NoError(r, r.c.Delete(context.Background(), node)) })
	r.starts("db", 2, "replicas: 3", "replicas: 2\n  disruption: {return: SameNode}", "containers:", "nodeSelector: {for: "+r.ns+"}\n      containers:")
	r.prints(r.block("nodes/autoscalers.md", "Node autoscalers"), "1")
	// KubePdbNotEnoughHealthyPods fires while fewer pods are healthy than desired, PodDisruptionBudgetAtLimit while as many are.
	r.prints(`kubectl get pdb db-eviction-guard -o jsonpath='healthy={.status.currentHealthy} desired={.status.desiredHealthy}'`, "healthy=2", "desired=1")

	before := r.identities()
	r.sh("kubectl taint node " + node.Name + " autoscaler.example.com/disrupted:NoSchedule")
	const code = "cap.node_group"
	wait.Value(r.T, code, func() string { return fmt.Sprint(r.evict("db-0")) }, func(answer string) bool { return strings.Contains(answer, code) })
	require.Equal(r, before, r.identities(), "both would have to wait for the node, so neither is stopped")
}

func (r reader) sharesAService() {
	// A Service's name may begin with a digit since 1.36, where the feature gate RelaxedServiceNameValidation is on by default.
	reported, err := r.cp.Version()
	require.NoError(r, err)
	longest := "1" + strings.Repeat("x", 51)
	if version.MustParseGeneric(reported).LessThan(version.MajorMinor(1, 36)) {
		longest = strings.Repeat("x", 52)
	}
	r.starts("db", 3)
	r.starts(longest, 1, "replicas: 3", "clientService: {ports: [{port: 1}]}")
	const endpoints = `kubectl get endpointslices -l kubernetes.io/service-name=%s -o jsonpath='{.items[*].endpoints[*].%s}'`
	r.prints(fmt.Sprintf(endpoints, "db-headless", "hostname"), "db-0", "db-1", "db-2", longest+"-0")
	r.prints("kubectl get services -o name", "service/db-headless", "service/"+longest+"-client")
	r.sh("kubectl expose pod db-1 --name=single --labels=a=b --port=7000 --selector=statefulset.kubernetes.io/pod-name=db-1,apps.kubernetes.io/pod-index=1")
	r.prints(fmt.Sprintf(endpoints, "single", "targetRef.name"), "db-1")

	const fits = `kubectl get lss db -o jsonpath='{.status.conditions[?(@.type=="ServiceFits")].reason}'`
	r.sh("kubectl delete service db-headless")
	r.prints(fits, "NoPodNames")
	r.sh("kubectl apply -f db.yaml")
	r.prints(fits)
}

func (r reader) ownsTheService() {
	before := r.sh("kubectl create service clusterip db --clusterip=None -o yaml")
	r.starts("db", 3, "serviceName: db-headless", "")
	require.Equal(r, before, r.sh("kubectl get service db -o yaml"))
}

func (r reader) upgradesAChart() {
	r.starts("db", 1, "replicas: 3", "replicas: 1")
	r.writes("replicas: 3", "replicas: 2", "db:1", "db:2", "db-1.2.0}", "db-1.3.0}\n      annotations: {backup: daily}")
	r.sh("kubectl apply -f db.yaml")
	r.rests("db", 2)
	r.prints(`kubectl get pods -o jsonpath='{.items[*].spec.containers[0].image}'`, "example.com/db:2", "example.com/db:2")
	r.prints(`kubectl get pvc -l helm.sh/chart=db-1.3.0 -o jsonpath='{.items[*].metadata.annotations.backup}'`, "daily", "daily")
}

func (r reader) losesARestartMark() {
	r.starts("db", 1, "replicas: 3", "replicas: 1")
	for n, restart := range []string{
		`{"template":{"metadata":{"annotations":{"kubectl.kubernetes.io/restartedAt":"2026-12-24T10:00:00Z"}}}}`, `{"restart":{"id":"again"}}`,
	} {
		first := r.identities()
		r.sh(`kubectl patch lss db --type merge -p '{"spec":` + restart + `}'`)
		r.rests("db", int32(n+1))
		restarted := r.identities()
		require.NotEqual(r, first["pod db-0"], restarted["pod db-0"])
		r.writes("replicas: 3", fmt.Sprint("replicas: ", n+2))
		// kubectl reads the resourceVersion first, and does not retry if the operator writes a status in between.
		said := wait.Value(r.T, "a replace without a conflict", r.outcome("kubectl replace -f db.yaml"), func(out string) bool {
			return !strings.Contains(out, "(Conflict)")
		})
		require.NotContains(r, said, failedMark)
		r.rests("db", int32(n+2))
		require.Subset(r, r.identities(), restarted)
	}
}

func (r reader) appliesAgain() {
	r.starts("db", 1, "replicas: 3", "")
	r.sh("kubectl scale lss db --replicas=2")
	r.rests("db", 2)
	require.Equal(r, "listatefulset.assent.dev/db unchanged\nservice/db-headless unchanged\n", r.sh(r.block("listatefulset/spec.md", "GitOps")))
	r.sh("kubectl apply --server-side -f db.yaml\nkubectl diff --server-side -f db.yaml")
	r.prints(`kubectl get lss db -o jsonpath='generation={.metadata.generation} replicas={.spec.replicas}'`, "generation=2", "replicas=2")
	claim := &corev1.PersistentVolumeClaim{}
	require.NoError(r, r.c.Get(r.Context(), r.key("data-db-1"), claim))
	require.Subset(r, claim.Annotations, map[string]string{
		"argocd.argoproj.io/sync-options": "Prune=false,Delete=false", "kustomize.toolkit.fluxcd.io/prune": "disabled",
	})
}

func (r reader) sleepsAndWakes() {
	r.starts("db", 3)
	const claims = `kubectl get pvc -o jsonpath='{.items[*].metadata.uid}'; kubectl get pods -o jsonpath='{..claimName}'`
	before, commands := r.sh(claims), strings.Split(r.block("listatefulset/commands.md", "Scale to zero"), "\n")
	require.Len(r, commands, 3)
	// Dry runs, since the guard's view of the set may lag.
	told := func(want string) {
		for _, sleep := range []string{"kubectl scale lss db --replicas=0", `kubectl patch lss db --type merge -p '{"spec":{"replicas":0}}'`} {
			wait.OnChange(r.T, want, r.cp.Changes(r.ns, tenantResources...), r.outcome(sleep+" --dry-run=server"), func(out string) bool {
				return strings.HasPrefix(out, failedMark) == (want != "") && strings.Contains(out, want)
			})
		}
	}
	told("for a schedule, set spec.scaleIn.maxPercent: 100 beforehand")
	r.sh(commands[0])
	for _, retention := range []v1alpha1.Retention{{WhenScaled: v1alpha1.RetentionDelete}, {Reuse: new(false)}} {
		edit(r.T, r.c, r.key("db"), func(s *v1alpha1.LiStatefulSet) { s.Spec.Retention = &retention })
		told("would lose the data of all pods; for a schedule, set spec.retention.whenScaled: Retain, spec.retention.reuse: true")
		edit(r.T, r.c, r.key("db"), func(s *v1alpha1.LiStatefulSet) {
			annotated(v1alpha1.AnnotationConfirmReplicas, fmt.Sprint("0@", s.Generation))(s)
		})
		told("")
	}
	edit(r.T, r.c, r.key("db"), func(s *v1alpha1.LiStatefulSet) { s.Spec.Retention = nil })
	r.sh(commands[1])
	r.rests("db", 0)
	r.prints(`kubectl get pdb db-eviction-guard -o jsonpath='{.status.expectedPods} {.status.desiredHealthy}'`, "0", "0")
	r.sh(commands[2])
	r.rests("db", 3)
	require.Equal(r, before, r.sh(claims))
}
