//go:build integration

package realnode

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"

	"assent.dev/assent/test/harness/wait"
)

const (
	singleNamespace = "single"
	// A network volume is a folder of the site, which each node can mount.
	networkClass = `{"apiVersion": "storage.k8s.io/v1", "kind": "StorageClass",
		"metadata": {"name": "network", "annotations": {"assent.dev/outlives-node": "true"}},
		"provisioner": "kubernetes.io/no-provisioner", "volumeBindingMode": "WaitForFirstConsumer"}`
	networkVolume = `{"apiVersion": "v1", "kind": "PersistentVolume", "metadata": {"name": "network-%d"}, "spec": {
		"capacity": {"storage": "10Gi"}, "accessModes": ["ReadWriteOnce"], "storageClassName": "network", "local": {"path": %q},
		"nodeAffinity": {"required": {"nodeSelectorTerms": [{"matchExpressions": [{"key": "kubernetes.io/os", "operator": "In", "values": ["linux"]}]}]}}}}`
)

// singles has two single instances with disruption.onlyPod: Surge. Beside them run a guarded pair, and a plain twin without a PDB.
type singles struct {
	*fixture
	local, network, pair, twin *postgres
}

// drainSingleInstances shows that a single instance leaves its node with only the pause of a switchover, and that a drain which fails
// leaves nothing behind.
func (f *fixture) drainSingleInstances(t *testing.T) {
	f.installCNPG(t)
	guarded := func(name, class string) *postgres {
		return &postgres{site: f.site, name: name, namespace: singleNamespace, storageClass: class}
	}
	w := &singles{fixture: f, local: guarded("local", "local"), network: guarded("network", "network"), pair: guarded("pair", "network")}
	w.twin = &postgres{site: f.site, name: "twin", namespace: "unguarded", storageClass: "network"}
	defer func() {
		if t.Failed() {
			w.local.describe(t)
			out, err := exec.Command("bash", "-c", `kubectl get lss,spod,pvc,jobs -n "$0" -o custom-columns=:.kind,:.metadata.name,:.metadata.annotations
				kubectl logs -n assent-system -l app.kubernetes.io/name=assent-operator --tail=-1 | grep surge | tail -n 20`, singleNamespace).CombinedOutput()
			t.Logf("%s (%v)", out, err)
		}
	}()
	w.start(t)

	// n3 is cordoned, so all instances move to n2. They move in turn, since each start of an instance slows the others' switchovers.
	// The pair is first, since the cordon alone starts its switchover.
	w.moveAll(t, "kubectl drain", "n1", func() {
		w.pair.drainFully(t, "n1")
		w.pair.checkWrites(t)
		for _, p := range []*postgres{w.local, w.network} {
			p.drainFully(t, "n1")
			w.awaitOne(t, p)
		}
		w.twin.drainFully(t, "n1")
		w.twin.awaitHealthy(t, 1)
		kubectl(t, "uncordon", "n1", "n3")
	})
	w.moveAll(t, "maintain", "n2", func() {
		require.Zero(t, startMaintain(t, corev1.LabelHostname+"=n2", "--exec=true").awaitExitCode(t))
	})
	w.failDrains(t)
	kubectl(t, "delete", "namespace", singleNamespace, w.twin.namespace, "--wait=false")
}

func (w *singles) all() []*postgres { return []*postgres{w.local, w.network, w.pair, w.twin} }

// start puts all primaries on n1, and the pair's replica on n2.
func (w *singles) start(t *testing.T) {
	w.addVolumes(t)
	kubectl(t, "cordon", "n2", "n3")
	kubectl(t, "create", "namespace", singleNamespace)
	kubectl(t, "create", "namespace", w.twin.namespace)
	for _, p := range w.all() {
		p.create(t, 1)
	}
	w.twin.patch(t, `{"spec": {"enablePDB": false}}`)
	for _, p := range w.all() {
		p.awaitHealthy(t, 1)
	}
	kubectl(t, "uncordon", "n2")
	w.pair.patch(t, `{"spec": {"instances": 2}}`)

	run(t, exec.Command("bash", "-ec", strings.Replace(guardCommand(t), "kubectl", "kubectl -n "+singleNamespace, 1)))
	kubectl(t, "patch", "apol", "postgres", "-n", singleNamespace, "--type=merge", "-p", `{"spec":{"disruption":{"onlyPod":"Surge"}}}`)
	w.awaitHold(t, "component or Helm value surge")
	kubectl(t, "apply", "-f", filepath.Join(root, "config/components/surge/rbac.yaml"))
	w.pair.awaitStreaming(t, 2)
	for _, p := range w.all() {
		p.startLoad(t)
		p.checkWrites(t)
	}
}

func (w *singles) addVolumes(t *testing.T) {
	manifests := networkClass
	for i := range 8 {
		folder := w.data("network", fmt.Sprint(i))
		require.NoError(t, os.MkdirAll(folder, 0o755))
		manifests += fmt.Sprintf(networkVolume, i, folder)
	}
	create(t, manifests)
}

// moveAll empties a node with all primaries.
func (w *singles) moveAll(t *testing.T, name, node string, empty func()) {
	former := map[*postgres]corev1.Pod{}
	for _, p := range w.all() {
		former[p] = p.withRole(t, "primary")
		require.Equal(t, node, former[p].Spec.NodeName, p.name)
	}
	begun := time.Now()
	empty()
	t.Logf("%s has taken %.0f s", name, time.Since(begun).Seconds())
	w.awaitOne(t, w.local)
	w.awaitOne(t, w.network)
	w.pair.awaitStreaming(t, 2)
	w.twin.awaitHealthy(t, 1)
	pauses := map[*postgres]time.Duration{}
	for _, p := range w.all() {
		report := p.checkWrites(t)
		pauses[p] = p.writer.LongestGapSince(begun)
		t.Logf("%s, %s: %d writes acknowledged, %d lost, longest pause %.1f s", name, p.name, report.Acknowledged, len(report.Lost), pauses[p].Seconds())
		require.Empty(t, report.Lost, p.name)
		primary := p.withRole(t, "primary")
		require.NotEqual(t, former[p].UID, primary.UID, p.name)
		// The twin's pod may be recreated only after the node is reopened, and then return to it.
		if p != w.twin {
			require.NotEqual(t, node, primary.Spec.NodeName, p.name)
		}
	}
	// All three are switchovers of the same operator. The new primary polls the Lease every two seconds (preAcquire in CloudNativePG),
	// so a slightly later release of that Lease may double a pause.
	require.Less(t, max(pauses[w.local], pauses[w.network]), 2*pauses[w.pair])
	require.NotContains(t, kubectl(t, "get", "events", "-n", singleNamespace, "--field-selector=involvedObject.kind=Cluster"), "FailingOver")
}

// failDrains keeps the second instance from starting, by a quota, and ends the drain in each way.
func (w *singles) failDrains(t *testing.T) {
	p := w.local
	primary := p.withRole(t, "primary")
	node := primary.Spec.NodeName
	kubectl(t, "create", "quota", "full", "-n", singleNamespace, "--hard=pods=1")
	awaitOutput(t, `"pods"`, "kubectl", "get", "quota", "full", "-n", singleNamespace, "-o", "jsonpath={.status.used}")
	end := func(name string, do func()) {
		require.Error(t, p.drain(node, 3*time.Second).Run())
		awaitOutput(t, "-join", "kubectl", "get", "jobs", "-n", singleNamespace, "-l", "cnpg.io/cluster="+p.name, "-o", "name")
		do()
		w.awaitOne(t, p)
		require.Equal(t, primary.UID, p.withRole(t, "primary").UID)
		require.Empty(t, p.checkWrites(t).Lost)
		t.Logf("%s: one instance is left, with all writes", name)
	}
	end("uncordon", func() { kubectl(t, "uncordon", node) })
	end("GitOps", func() {
		p.patch(t, `{"spec": {"instances": 1}}`, "--field-manager=gitops")
		w.awaitHold(t, "set back to one instance by .*gitops.*ignoreDifferences")
		awaitOutput(t, "ignoreDifferences", "kubectl", "assent", "why", p.name, "-n", singleNamespace)
		kubectl(t, "uncordon", node)
	})
	end("no Policy after a crash", func() {
		kubectl(t, "scale", "deployment", "assent-operator", "-n", assentNamespace, "--replicas=0")
		kubectl(t, "wait", "--for=delete", "pods", "-n", assentNamespace, "-l", "app.kubernetes.io/name=assent-operator", "--timeout="+wait.Limit.String())
		kubectl(t, "delete", "apol", "postgres", "-n", singleNamespace)
		kubectl(t, "scale", "deployment", "assent-operator", "-n", assentNamespace, "--replicas=2")
	})
	kubectl(t, "uncordon", node)
}

func (w *singles) awaitHold(t *testing.T, pattern string) {
	awaitOutput(t, pattern, "kubectl", "get", "lss", w.local.name, "-n", singleNamespace, "-o", `jsonpath={.metadata.annotations.assent\.dev/surge}`)
}

// awaitOne returns once the Cluster has one instance with one PVC, no Job and no record.
func (w *singles) awaitOne(t *testing.T, p *postgres) {
	p.awaitHealthy(t, 1)
	awaitOutput(t, `^persistentvolumeclaim/\S+\nexit`, "kubectl", "get", "pvc,jobs", "-n", p.namespace, "-l", "cnpg.io/cluster="+p.name, "-o", "name")
	awaitOutput(t, `^\nexit code 0`, "kubectl", "get", "pvc", "-n", p.namespace, "-l", "assent.dev/surge="+p.name, "-o", "name")
	require.Equal(t, "1", kubectl(t, "get", "clusters.postgresql.cnpg.io", p.name, "-n", p.namespace, "-o", "jsonpath={.spec.instances}"))
}
