//go:build integration && neighbors

package install_test

import (
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"assent.dev/assent/test/harness/wait"
)

// The real Karpenter replaces the nodes of a database whose operator's PDB has given way to the policy, as docs/guard/operators.md says.
// The shipped bundle cloudnative_pg decides. The test plays CloudNativePG, and serves the metrics of its fake pods.
func TestNeighborsUnderAnOperator(t *testing.T) {
	options := planeOptions()
	options.KwokStages = someOnLoopback
	cp := ownCluster(t, options)
	c, address := installed(t, cp, "crd", "guards", "default"), freeAddress(t)
	home := newTenant(t, cp, c)
	home.installsOwners()
	operator := startOperator(t, cp, "default", address)
	acm := startACM(t, cp, address, someBundles(t, "cloudnative-pg"))
	startKarpenter(home)
	tell(t, cp, c, map[string]func(*tenant){
		"a primary moves, and its twin stays":     primaryMovesBesideTwin,
		"a single instance waits for its window":  singleInstanceWaitsForWindow,
		"a single instance keeps its local disk":  singleInstanceKeepsLocalDisk,
		"nothing is turned off without the guard": pdbStaysWithoutGuard,
	})
	requireNothingForbidden(t, acm, operator)
}

// postgres is the Cluster db, whose instances are db-1 and further.
type postgres struct {
	members
	instances int
	// owner is the metadata that makes the Cluster an object's controller.
	owner string
	// primary is the number of an instance.
	primary atomic.Int32
}

const (
	networkDisk = "nfs: {server: nowhere.invalid, path: /}"
	localDisk   = "local: {path: /TENANT}, nodeAffinity: {required: {nodeSelectorTerms: [{matchExpressions: [{key: kubernetes.io/hostname, operator: In, values: [%s]}]}]}}"
)

// newPostgres creates a NodePool, and the Cluster with the PDB of its primary (BuildPrimaryPodDisruptionBudget in CloudNativePG).
func newPostgres(u *tenant, instances int) *postgres {
	p := &postgres{members: members{tenant: u}, instances: instances}
	p.primary.Store(1)
	p.onlyNodePool()
	p.owner = u.owner("postgresql.cnpg.io Cluster db", fmt.Sprintf("{instances: %d}", instances))
	u.prints("get serviceaccount default -o name", "serviceaccount/default")
	u.apply(`{apiVersion: policy/v1, kind: PodDisruptionBudget, metadata: {name: db-primary, ` + p.owner + `},
  spec: {minAvailable: 1, selector: {matchLabels: {cnpg.io/cluster: db, cnpg.io/instanceRole: primary}}}}`)
	u.kubectl("create rolebinding editor --clusterrole=edit --user=editor")
	u.kubectl("create role clusters --verb=get,patch --resource=clusters.postgresql.cnpg.io")
	u.kubectl("create rolebinding clusters --role=clusters --user=editor")
	return p
}

// startOn starts all instances on that kind of disk.
func (p *postgres) startOn(disk string) *postgres {
	for n := 1; n <= p.instances; n++ {
		p.serveMetrics(n)
		p.apply(fmt.Sprintf(`---
{apiVersion: v1, kind: PersistentVolume, metadata: {name: TENANT-%[1]d}, spec: {accessModes: [ReadWriteOnce], capacity: {storage: 1Gi}, %[2]s}}
---
{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: db-%[1]d},
  spec: {accessModes: [ReadWriteOnce], storageClassName: "", volumeName: TENANT-%[1]d, resources: {requests: {storage: 1Gi}}}}`, n, disk))
		p.prints(fmt.Sprint("get pvc db-", n), "Bound")
		p.createPod(n)
	}
	p.awaitsReady()
	p.prints("get pdb db-primary -o jsonpath={.status.currentHealthy},{.status.disruptionsAllowed}", "1,0")
	return p
}

func (p *postgres) awaitsReady() {
	p.awaits(fmt.Sprintf(`(?m)(^pod db-\d postgresql ready\n){%d}`, p.instances))
}

func (p *postgres) roleOf(n int) string {
	if int(p.primary.Load()) == n {
		return "primary"
	}
	return "replica"
}

func (p *postgres) createPod(n int) {
	p.apply(fmt.Sprintf(`
apiVersion: v1
kind: Pod
metadata: {name: db-%[1]d, labels: {loopback: here, cnpg.io/cluster: db, cnpg.io/podRole: instance, cnpg.io/instanceRole: %[2]s}, %[3]s}
spec:
  nodeSelector: {tenant: TENANT}
  affinity: {podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {cnpg.io/cluster: db}}}]}}
  containers:
    - {name: postgres, image: postgresql, command: [/controller/manager, instance, run], ports: [{name: metrics, containerPort: 9187}],
       volumeMounts: [{name: pgdata, mountPath: /var/lib/postgresql/data}]}
  volumes: [{name: pgdata, persistentVolumeClaim: {claimName: db-%[1]d}}, {name: scratch-data, emptyDir: {}}]
`, n, p.roleOf(n), p.owner))
}

// serveMetrics answers at an instance's address. All replicas have caught up.
func (p *postgres) serveMetrics(n int) {
	listener, err := net.Listen("tcp", fmt.Sprintf("%s%d:9187", p.memberNet(), n))
	require.NoError(p, err)
	metrics := func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprintln(w, "cnpg_collector_up 1\ncnpg_collector_replica_mode 0")
		if p.roleOf(n) == "replica" {
			fmt.Fprintln(w, "cnpg_pg_replication_in_recovery 1")
			return
		}
		fmt.Fprintln(w, "cnpg_pg_replication_in_recovery 0")
		for replica := 1; replica <= p.instances; replica++ {
			if replica != n {
				fmt.Fprintf(w, "cnpg_pg_stat_replication_replay_diff_bytes{application_name=\"db-%d\",usename=\"streaming_replica\"} 0\n", replica)
			}
		}
	}
	server := &httptest.Server{Listener: listener, Config: &http.Server{Handler: http.HandlerFunc(metrics)}}
	server.Start()
	p.Cleanup(server.Close)
}

// replacePDB runs guard, and the command that it prints. It then deletes the PDB, as CloudNativePG does (reconcilePodDisruptionBudget).
func (p *postgres) replacePDB() {
	editor := p.editorsShell()
	answer := editor.does(p.blocksOfPage("guard/operators.md", "Replace the operator's PDB", 3)[0], done, "Price")
	require.Equal(p, "1", p.kubectl("get clusters.postgresql.cnpg.io db -o jsonpath={.metadata.generation}"), "guard edits no Cluster")
	editor.does(editor.command(answer, "enablePDB"), done)
	require.Equal(p, "false", p.kubectl("get clusters.postgresql.cnpg.io db -o jsonpath={.spec.enablePDB}"))
	require.Equal(p, "db-primary", p.kubectl("get pdb -o jsonpath={.items[*].metadata.name}"), "no pod has two PDBs")
	require.Contains(p, p.kubectl("get pods -l !assent.dev/guard"), "No resources", "all pods are held before the PDB goes")

	p.kubectl("delete pdb db-primary")
	p.prints("get pdb -o jsonpath=[{.items[*].metadata.name}:{.items[*].status.disruptionsAllowed}]", "[db-eviction-guard:1]")
	require.NotContains(p, editor.does("kubectl assent guard db", done), "enablePDB")
}

// drift makes Karpenter want to replace the node of db-1, and no other. It returns that node.
func (p *postgres) drift() string {
	pods := p.pods()
	for n := 2; n <= p.instances; n++ {
		p.kubectl("annotate node", pods[fmt.Sprint("db-", n)].Spec.NodeName, "karpenter.sh/do-not-disrupt=true")
	}
	p.nodePool(large, "second", "Never")
	return pods["db-1"].Spec.NodeName
}

func (p *postgres) taintsOf(node string) string {
	return p.kubectl("get node -o jsonpath={.spec.taints[*].key}", node)
}

// awaitsMove recreates db-1 once it is evicted, and waits until its old node is gone.
func (p *postgres) awaitsMove(node string) {
	p.watches("the eviction of db-1", p.state, func(state string) bool { return !strings.Contains(state, "pod db-1 ") })
	wait.Value(p.T, "the node to go", p.nodes, func(nodes []string) bool { return !slices.Contains(nodes, node) })
	p.createPod(1)
	p.awaitsReady()
	p.awaits("disruption db-1 Succeeded")
}

func primaryMovesBesideTwin(u *tenant) {
	p := newPostgres(u, 2).startOn(networkDisk)
	twin := newPostgres(newTenant(u.T, u.cp, u.c), 2).startOn(networkDisk)
	p.replacePDB()
	before, twinBefore := p.pods(), twin.pods()
	// Karpenter replaces first the node that has drifted first.
	twinNode := twin.drift()
	drifted := func() string {
		return twin.kubectl("get nodeclaims -l tenant="+twin.ns, "-o", `jsonpath={.items[*].status.conditions[?(@.type=="Drifted")].status}`)
	}
	wait.Value(u.T, "the twin's nodes to drift", drifted, func(is string) bool { return is == "True True" })
	node := p.drift()

	p.awaits("disruption db-1 Waiting cloudnative_pg.primary")
	p.Log(p.state())
	p.requireReplaced(before)
	// CloudNativePG switches over on this taint, as on a cordon (DefaultDrainTaints).
	require.Contains(p, p.taintsOf(node), "karpenter.sh/disrupted")
	p.primary.Store(2)
	for n := 1; n <= p.instances; n++ {
		p.kubectl(fmt.Sprintf("label --overwrite pod db-%d cnpg.io/instanceRole=%s", n, p.roleOf(n)))
	}
	p.awaitsMove(node)
	p.requireReplaced(before, "db-1")

	require.Empty(u, twin.taintsOf(twinNode))
	twin.requireUntouched(twinBefore)
	u.Logf("node %s is replaced, and the twin's node %s has no taint", node, twinNode)

	// Only its PDB has kept the twin. Without that and without a policy, Karpenter evicts the primary.
	twin.kubectl("delete pdb db-primary")
	twin.awaitsRemoved(twinBefore, "db-1")
}

// setWindow runs the manual's command, with a window of two hours that begins after that time.
func (p *postgres) setWindow(after time.Duration) {
	at := func(d time.Duration) string { return time.Now().UTC().Add(d).Format("15:04") }
	command := p.blocksOfPage("guard/operators.md", "Replace the operator's PDB", 3)[2]
	const revision = "get apol db-guard -o jsonpath={.status.revision}"
	was := p.kubectl(revision)
	p.editorsShell().does(strings.NewReplacer("02:00", at(after), "04:00", at(after+2*time.Hour)).Replace(command), done)
	p.watches("the window to decide", func() string { return p.kubectl(revision) }, func(is string) bool { return is != was })
}

func singleInstanceWaitsForWindow(u *tenant) {
	p := newPostgres(u, 1).startOn(networkDisk)
	p.replacePDB()
	p.setWindow(2 * time.Hour)
	before := p.pods()
	p.prints("get pdb db-eviction-guard -o jsonpath=allowed={.status.disruptionsAllowed}", "allowed=0")
	node := p.drift()
	p.prints("get events -A --field-selector reason=DisruptionBlocked,involvedObject.name="+node, "db-eviction-guard")
	p.prints("get nodeclaims -l tenant="+p.ns+` -o jsonpath=drifted={.items[*].status.conditions[?(@.type=="Drifted")].status}`, "drifted=True")
	require.Empty(u, p.taintsOf(node))
	require.Equal(u, []string{node}, p.nodes())
	p.requireUntouched(before)
	p.setWindow(-time.Hour)
	p.awaitsMove(node)
}

// Karpenter ignores that a local volume pins its pod. So without the operator's PDB, only Assent keeps the node with the data.
func singleInstanceKeepsLocalDisk(u *tenant) {
	p := newPostgres(u, 1)
	p.apply("{apiVersion: v1, kind: Pod, metadata: {name: first}, spec: {nodeSelector: {tenant: TENANT}, containers: [{name: main, image: v1}]}}")
	p.awaits("pod first v1 ready")
	node := p.pods()["first"].Spec.NodeName
	p.kubectl("delete pod first")
	p.kubectl("label --overwrite node", node, "kubernetes.io/hostname="+node) // Karpenter's kwok provider writes another
	p.startOn(fmt.Sprintf(localDisk, node))
	p.replacePDB()

	p.setWindow(2 * time.Hour)
	before := p.pods()
	p.drainsOnce("db-1")
	p.awaits("disruption db-1 Waiting window.closed")
	p.requireUntouched(before)
	p.setWindow(-time.Hour)
	wait.For(u.T, "the drain of a node that returns", func() bool { return apierrors.IsNotFound(p.evict("db-1")) })
	p.kubectl("uncordon", node)
	p.createPod(1)
	p.awaits("pod db-1 postgresql ready", "disruption db-1 Succeeded")

	before = p.pods()
	p.drift()
	p.awaits("db-1 .*pod.only_copy")
	p.Log(p.state())
	p.requireUntouched(before)
}

func pdbStaysWithoutGuard(u *tenant) {
	p := newPostgres(u, 2).startOn(networkDisk)
	editor := p.editorsShell()
	answer := editor.does("kubectl assent guard db --dry-run", done)
	editor.does(editor.command(answer, "enablePDB"), failed, `"db-guard" not found`)
	require.Empty(u, p.kubectl("get clusters.postgresql.cnpg.io db -o jsonpath={.spec.enablePDB}"))
	require.NotContains(u, editor.does("kubectl assent guard db --observe --wait=0", done), "enablePDB")
}
