//go:build integration

package install_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	appsv1 "k8s.io/api/apps/v1"
	autoscalingv2 "k8s.io/api/autoscaling/v2"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/test/harness/wait"
	"assent.dev/assent/test/harness/wrap"
)

const (
	movedTemplate = `
  replicas: 2
  template:
    metadata: {labels: {app: db}}
    spec:
      containers: [{name: main, image: "db:1", ports: [{containerPort: 80}], volumeMounts: [{name: data, mountPath: /data}]}]
`
	movedClaim       = `spec: {accessModes: [ReadWriteOnce], storageClassName: moved, resources: {requests: {storage: 1Gi}}}`
	movedStatefulSet = `
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: db}
spec:
  serviceName: peers
  selector: {matchLabels: {app: db}}
  persistentVolumeClaimRetentionPolicy: {whenScaled: Delete, whenDeleted: Delete}
  volumeClaimTemplates: [{metadata: {name: data}, ` + movedClaim + `}]` + movedTemplate
	// Unlike kubectl, this field manager gets no help from the annotation of a client-side apply.
	applyOriginal = "kubectl apply --server-side --field-manager=pipeline -f original.yaml"
	movedSet      = `
metadata: {name: db}
spec:
  policy: default
  clientService: {}
  retention: {whenDeleted: Delete}
  volumeClaimTemplates: [{name: data, ` + movedClaim + `}]` + movedTemplate
)

func TestTakeOverAndGiveBack(t *testing.T) {
	t.Parallel()
	cp, c, _ := guarded(t)
	addNodesAndVolumes(t, c)
	kubectl, err := cp.Binary("kubectl")
	require.NoError(t, err)
	path := strings.Join([]string{filepath.Dir(binary(t, "operator/cmd/kubectl-assent")), filepath.Dir(kubectl), os.Getenv("PATH")}, ":")
	t.Run("nothing begins without the operator", func(t *testing.T) { newMover(t, cp, c, path).waitsForTheOperator() })
	startPrograms(t, cp, "default")
	sideBySide(t, func(t *testing.T) *mover { return newMover(t, cp, c, path) }, map[string]func(*mover){
		"as the manual says":                  (*mover).followsTheManual,
		"guarded with a crash at every write": (*mover).movesAGuardedSet,
		"a set that never was a StatefulSet":  (*mover).givesBackASetWithServices,
		"a canary and a traffic drain":        (*mover).givesBackACanary,
		"a gap and a hostname":                (*mover).givesBackAGap,
		"a swapped pod that was scaled in":    (*mover).givesBackAfterAScaleIn,
		"an undo takes back the last edit":    (*mover).undoesEdits,
		"what others do meanwhile":            (*mover).isDisturbed,
		"a pod that is not ready":             (*mover).takesOverAnUnreadyPod,
	})
}

func (m *mover) startStatefulSet() {
	m.create(&corev1.Service{}, `{metadata: {name: peers}, spec: {clusterIP: None, selector: {app: db}}}`)
	write(m.T, m.dir, "original.yaml", movedStatefulSet)
	m.run(applyOriginal)
	m.writes.Store(0)
	wait.For(m, "two pods are ready", func() bool { return m.statefulSet().Status.AvailableReplicas == 2 })
	m.claimsGoWith(m.statefulSet())
}

func (m *mover) editStatefulSet(patch string) {
	require.NoError(m, m.admin.Patch(m.Context(), m.statefulSet(), client.RawPatch(types.MergePatchType, []byte(patch))))
	wait.For(m, "the edit is seen", func() bool { s := m.statefulSet(); return s.Status.ObservedGeneration == s.Generation })
}

func (m *mover) refused(args, why string) {
	m.Helper()
	out, said, err := m.try("kubectl-assent " + args)
	require.Error(m, err, said)
	require.Contains(m, said, why)
	require.Empty(m, out)
}

// The command is ended once it has said what it waits for.
func (m *mover) waitsForTheOperator() {
	m.startStatefulSet()
	m.run(`mkfifo said; kubectl-assent take-over db --policy default >/dev/null 2>said &
		grep -m1 "Waiting for the operator's webhook" said && kill -9 $!`)
	require.Zero(m, m.writes.Load())
	m.requireController("StatefulSet")
}

func (m *mover) followsTheManual() {
	m.startStatefulSet()
	m.create(&policyv1.PodDisruptionBudget{}, `{metadata: {name: chart}, spec: {minAvailable: 1, selector: {matchLabels: {app: db}}}}`)
	m.create(&autoscalingv2.HorizontalPodAutoscaler{},
		`{metadata: {name: db}, spec: {minReplicas: 2, maxReplicas: 2, scaleTargetRef: {apiVersion: apps/v1, kind: StatefulSet, name: db}}}`)
	before, first, manual := m.uids(), m.statefulSet(), takeOverManual(m.T, "sh")
	require.Len(m, manual, 2)
	wait.For(m, "a set by hand is refused", func() bool {
		err := m.admin.Create(m.Context(), wrap.LiStatefulSet(m.ns, "db").Obj(), client.DryRunAll)
		return err != nil && strings.Contains(err.Error(), "kubectl assent take-over db")
	})
	m.refused("take-over db", "--policy")
	m.refused("take-over db --policy Bad", "spec.policy")
	m.refused("take-over db --policy etdc", `no bundle is called "etdc"`)
	m.refused("take-over sts/db", "without its kind")
	m.refused("take-over other", "has no StatefulSet other")
	m.refused("take-over db -n default", "you may not create configmaps")
	m.refused("take-over db --context other", `context "other" does not exist`)
	planned := m.run("kubectl assent take-over db --policy default --dry-run")
	require.Zero(m, m.writes.Load())

	require.Contains(m, m.run(manual[0]), "listatefulset.assent.dev/db unchanged")
	require.Equal(m, planned, m.run("cat db.yaml"))
	m.requireController("StatefulPod")
	m.stable()
	m.claimsGoWith(m.set())
	require.EqualValues(m, 1, m.set().Generation)
	events := &corev1.EventList{}
	require.NoError(m, m.admin.List(m.Context(), events, client.InNamespace(m.ns), client.MatchingFields{"reason": "PodWaits"}))
	require.Empty(m, events.Items, "nobody is advised to delete a pod")
	require.False(m, m.get("db-eviction-guard", &policyv1.PodDisruptionBudget{}))
	require.False(m, m.get(first.Status.UpdateRevision, &appsv1.ControllerRevision{}))

	m.run(manual[1])
	m.requireController("StatefulSet")
	m.stable()
	m.claimsGoWith(m.statefulSet())
	m.run("kubectl apply --server-side --dry-run=server -f original.yaml")
	m.run(applyOriginal)
	require.Equal(m, first.Spec, m.statefulSet().Spec)
	require.Equal(m, "default", m.statefulSet().Labels[v1alpha1.LabelPolicy])
	require.Equal(m, before, m.uids())

	m.run("kubectl assent take-over db > db.yaml")
	autoscaler := &autoscalingv2.HorizontalPodAutoscaler{}
	m.get("db", autoscaler)
	require.Equal(m, "LiStatefulSet", autoscaler.Spec.ScaleTargetRef.Kind)
	m.rolls("db:1", "db:2", "")
	require.Equal(m, "peers", m.pod("db-0").Spec.Subdomain)
}

func (m *mover) movesAGuardedSet() {
	m.startStatefulSet()
	m.editStatefulSet(`{"metadata":{"labels":{"assent.dev/policy":"default","assent.dev/application":"shop"},"annotations":{"assent.dev/maxUnavailable":"50%"}}}`)
	m.stable()
	before := m.uids()
	for _, move := range []struct{ command, controller string }{{"take-over", "StatefulPod"}, {"give-back", "StatefulSet"}} {
		m.crashing(move.command + " db")
		m.requireController(move.controller)
		m.run("kubectl diff -f db.yaml")
		m.stable()
		require.Equal(m, before, m.uids())
		require.Equal(m, "shop", m.set().Spec.Application)
		require.Equal(m, "50%", m.set().Spec.MaxUnavailable.String())
	}
	m.rolls("db:1", "db:2", "--server-side")
}

func (m *mover) givesBackASetWithServices() {
	m.create(&v1alpha1.LiStatefulSet{}, movedSet)
	m.stable()
	m.claimsGoWith(m.set())
	before, services := m.uids(), map[string]*corev1.Service{"db": {}, "db-client": {}}
	for name, s := range services {
		require.True(m, m.get(name, s))
	}
	m.crashing("give-back db")
	m.stable()
	require.Equal(m, before, m.uids())
	m.rolls("db:1", "db:2", "")
	for name, old := range services {
		s := &corev1.Service{}
		m.get(name, s)
		require.Equal(m, old.UID, s.UID)
		require.NotEmpty(m, s.Spec.Selector)
		require.Subset(m, m.statefulSet().Spec.Template.Labels, s.Spec.Selector)
	}
	require.Equal(m, "ASSENT_INDEX", m.pod("db-0").Spec.Containers[0].Env[0].Name)
}

// consents runs the command that ends the refusal of give-back.
func (m *mover) consents(reasons ...string) {
	m.Helper()
	generation := m.set().Generation
	_, said, err := m.try("kubectl-assent give-back db")
	require.Error(m, err, said)
	require.Equal(m, generation, m.set().Generation, "a refusal changes nothing")
	for _, reason := range reasons {
		require.Contains(m, said, reason)
	}
	_, command, found := strings.Cut(said, "and then give-back again:")
	require.True(m, found, said)
	m.run(command)
}

func (m *mover) givesBackWriteByWrite() {
	for runs := 0; !m.oneWrite("give-back db"); runs++ {
		require.Less(m, runs, 100)
		if s := m.statefulSet(); s.UID != "" {
			require.Equal(m, "default", s.Labels[v1alpha1.LabelPolicy], "no scale-in passes the policy after an interruption")
		}
	}
}

func (m *mover) givesBackACanary() {
	m.create(&v1alpha1.LiStatefulSet{}, movedSet+`  trafficDrain: {}
  deletionProtection: true
  restore: RequireApproval
  paused: Rollout
  canaries: [{name: next, indices: [1], patch: 'spec: {containers: [{name: main, image: "db:2"}]}'}]
`)
	wait.For(m, "both pods are available", func() bool { return m.set().Status.AvailableReplicas == 2 })
	require.Equal(m, "db:2", m.pod("db-1").Spec.Containers[0].Image)
	before := m.uids()
	m.consents("spec.deletionProtection", "spec.restore", "spec.paused")
	m.run(`kubectl patch lss db --type json -p '[{"op": "replace", "path": "/spec/canaries/0/patch", "value": "spec: {nodeSelector: {pool: none}}"}]'`)
	wait.For(m, "the canary is stuck", func() bool { c := m.set().Status.Cause; return c != nil && c.Code == "pod.unschedulable" })
	_, said, err := m.try("kubectl-assent give-back db --dry-run")
	require.NoError(m, err, said)
	require.Regexp(m, `(?s)db-0 restarts [^\n]*readiness gate.*db-1 restarts [^\n]*has no canary.*changes under way end first`, said)
	m.givesBackWriteByWrite()
	m.requireController("StatefulSet")
	m.stable()
	for _, name := range []string{"db-0", "db-1"} {
		require.Equal(m, "db:1", m.pod(name).Spec.Containers[0].Image)
		require.Empty(m, m.pod(name).Spec.ReadinessGates)
		require.Empty(m, m.pod(name).Spec.NodeSelector)
		require.Equal(m, before["data-"+name], m.uids()["data-"+name])
	}
}

// The set has db-1 and db-3.
func (m *mover) givesBackAGap() {
	m.addVolume(2)
	m.addVolume(3)
	m.create(&v1alpha1.LiStatefulSet{}, strings.Replace(movedSet, "replicas: 2", "replicas: 3", 1)+"      hostname: shared\n  reservedIndices: [0]\n")
	wait.For(m, "three pods are available", func() bool { return m.set().Status.AvailableReplicas == 3 })
	pvcs := "kubectl get pvc -o jsonpath='{.items[*].metadata.uid}'"
	before := m.run(pvcs)
	m.run(`kubectl patch lss db --type merge -p '{"spec":{"replicas":2,"scaleIn":{"indices":[2]}}}'`)
	m.stable()
	m.consents("grow from 2 to 3 pods", "spec.template.spec.hostname")
	m.run("kubectl-assent give-back db")
	for _, name := range []string{"db-1", "db-2", "db-3"} {
		require.True(m, metav1.IsControlledBy(m.pod(name), m.statefulSet()), name)
		require.Equal(m, name, m.pod(name).Spec.Hostname)
	}
	require.EqualValues(m, 3, m.statefulSet().Status.UpdatedReplicas)
	require.Equal(m, before, m.run(pvcs))
}

// Index 1 has the PVCs from before and after a swap.
func (m *mover) givesBackAfterAScaleIn() {
	swapped := m.ns + "-swapped"
	m.create(&corev1.PersistentVolume{}, fmt.Sprintf(`{metadata: {name: %s}, spec: {accessModes: [ReadWriteOnce], capacity: {storage: 1Gi},
  hostPath: {path: /nowhere}, storageClassName: moved, claimRef: {namespace: %s, name: data-db-1-i1}}}`, swapped, m.ns))
	for incarnation, name := range []string{"data-db-1", "data-db-1-i1"} {
		m.create(&corev1.PersistentVolumeClaim{}, fmt.Sprintf(`{metadata: {name: %s,
  labels: {assent.dev/set: db, assent.dev/index: "1", assent.dev/incarnation: "%d"}}, %s}`, name, incarnation, movedClaim))
	}
	m.create(&v1alpha1.LiStatefulSet{}, movedSet)
	m.stable()
	require.NotEmpty(m, m.pod("db-1-i1").UID)
	m.run(`kubectl patch lss db --type merge -p '{"spec":{"replicas":1}}'`)
	wait.For(m, "one pod is left", func() bool { s := m.set().Status; return s.Replicas == 1 && s.Summary.State == "Stable" })
	m.refused("give-back db", "patch persistentvolumes")
	m.create(&rbacv1.ClusterRole{}, `{metadata: {name: `+swapped+`}, rules: [{apiGroups: [""], resources: [persistentvolumes], verbs: [get, patch]}]}`)
	m.create(&rbacv1.ClusterRoleBinding{}, fmt.Sprintf(`{metadata: {name: %s}, roleRef: {kind: ClusterRole, name: %[1]s}, subjects: [{kind: User, name: mover}]}`, swapped))
	wait.For(m, "the right to move a PV", func() bool { _, _, err := m.try("kubectl-assent give-back db --dry-run"); return err == nil })
	m.givesBackWriteByWrite()
	m.run(`kubectl patch statefulset db -p '{"spec":{"replicas":2}}'`)
	wait.For(m, "both pods are ready", func() bool { return m.statefulSet().Status.ReadyReplicas == 2 })
	require.Equal(m, swapped, m.run("kubectl get pvc data-db-1 -o jsonpath='{.spec.volumeName}'"))
	require.Equal(m, "Bound Bound Bound", m.run("kubectl get pvc -o jsonpath='{.items[*].status.phase}'"))
}

func (m *mover) undoesEdits() {
	m.create(&rbacv1.RoleBinding{}, `{metadata: {name: editor}, roleRef: {kind: ClusterRole, name: edit}, subjects: [{kind: User, name: mover}]}`)
	m.create(&v1alpha1.LiStatefulSet{}, movedSet+`  canaries: [{name: next, indices: [1], patch: 'spec: {containers: [{name: main, image: "db:2"}]}'}]
`)
	undo := func(patch string) {
		m.stable()
		m.run(`kubectl patch lss db --type merge -p '{"spec":` + patch + `}'`)
		wait.For(m, "a pod is stuck", func() bool { c := m.set().Status.Cause; return c != nil && c.Code == "pod.unschedulable" })
		m.Log(m.run("kubectl-assent undo db"))
		m.stable()
	}
	undo(`{"template":{"spec":{"nodeSelector":{"pool":"none"}}}}`)
	require.Equal(m, "db:2", m.pod("db-1").Spec.Containers[0].Image)
	undo(`{"canaries":[{"name":"next","indices":[1],"template":{"spec":{"nodeSelector":{"pool":"none"},"containers":[{"name":"main","image":"db:3"}]}}}]}`)
	require.Equal(m, "db:2", m.pod("db-1").Spec.Containers[0].Image)
	undo(`{"replicas":5}`) // there is no PV for the new pods
	require.EqualValues(m, 2, m.set().Status.Replicas)
	m.run(`kubectl patch lss db --type merge -p '{"spec":{"canaries":null}}'`)
	undo(`{"canaries":[{"name":"bad","indices":[1],"patch":"spec: {nodeSelector: {pool: none}}"}]}`)
	require.Empty(m, m.set().Spec.Canaries)
}

func (m *mover) isDisturbed() {
	const command = "take-over db --policy default"
	m.startStatefulSet()
	before := m.uids()
	m.oneWrite(command)
	m.editStatefulSet(`{"spec":{"updateStrategy":{"rollingUpdate":{"partition":1}}}}`)
	m.refused(command, "partition")
	m.requireController("StatefulSet")

	m.editStatefulSet(`{"spec":{"updateStrategy":{"rollingUpdate":{"partition":0}}}}`)
	m.oneWrite(command)
	m.editStatefulSet(`{"spec":{"revisionHistoryLimit":3}}`)
	for s := m.statefulSet(); s.UID != "" && s.DeletionTimestamp == nil; s = m.statefulSet() {
		m.oneWrite(command)
	}
	wait.For(m, "the StatefulSet is gone", func() bool { return m.statefulSet().UID == "" })
	m.refused("give-back db", "run kubectl assent take-over db first")
	m.refused("take-over db --policy etcd", "began with default")

	m.create(&appsv1.StatefulSet{}, movedStatefulSet)
	m.claimsGoWith(m.statefulSet())
	m.refused(command, "was recreated")
	m.run("kubectl delete statefulset db --cascade=orphan --wait=false")
	wait.For(m, "the StatefulSet is gone again", func() bool { return m.statefulSet().UID == "" })

	require.NoError(m, m.admin.Delete(m.Context(), m.pod("db-1"), client.GracePeriodSeconds(0)))
	m.run("kubectl-assent " + command + " > db.yaml")
	m.stable()
	require.EqualValues(m, 3, *m.set().Spec.RevisionHistoryLimit)
	delete(before, "db-1")
	require.Subset(m, m.uids(), before)
	m.rolls("db:1", "db:2", "--server-side")
}

// Pod 2 finds no volume. The indices begin at 1.
func (m *mover) takesOverAnUnreadyPod() {
	m.create(&appsv1.StatefulSet{}, movedStatefulSet+"  ordinals: {start: 1}\n")
	wait.For(m, "both pods exist", func() bool { return m.statefulSet().Status.Replicas == 2 })
	before := []types.UID{m.pod("db-1").UID, m.pod("db-2").UID}
	m.run("kubectl-assent take-over db --policy default")
	wait.For(m, "the hard cap counts both", func() bool { s := m.set().Status; return s.EverAvailable == "1-2" && s.AvailableReplicas == 1 })
	m.run("kubectl-assent give-back db")
	require.EqualValues(m, 2, m.statefulSet().Status.UpdatedReplicas)
	after := []types.UID{m.pod("db-1").UID, m.pod("db-2").UID}
	require.Equal(m, before, after)
}
