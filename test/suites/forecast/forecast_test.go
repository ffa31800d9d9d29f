//go:build integration

package forecast

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"text/tabwriter"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	schedulingv1 "k8s.io/api/scheduling/v1"
	storagev1 "k8s.io/api/storage/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"assent.dev/assent/test/harness/binaries"
	"assent.dev/assent/test/harness/controlplane"
	"assent.dev/assent/test/harness/wait"
)

const (
	lowPriority  = "low"
	highPriority = "high"
	csiDriver    = "ebs.csi.aws.com"
	admin        = "admin"
	// viewer has the ClusterRole view. reader also has the roles of config/maintain/forecast.yaml.
	viewer = "viewer"
	reader = "reader"
	// clustersAtOnce is high, because a cluster mostly waits for kubectl's next attempt.
	clustersAtOnce = 10
)

// site is a control plane without Assent, and the binaries.
type site struct {
	client                            client.Client
	kubeconfig, home, kubectl, plugin string
}

func startSite(t *testing.T) *site {
	cp, err := controlplane.Start(t.Context(), controlplane.Options{
		ControllerManager: true, Scheduler: true, Kwok: true,
		// A busy machine must not make a node unreachable.
		ControllerManagerArgs: []string{"--controllers=*,-garbage-collector-controller", "--node-monitor-grace-period=1h", "--pvclaimbinder-sync-period=5s"},
	})
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, cp.Stop()) })
	dir, err := binaries.Dir()
	require.NoError(t, err)
	s := &site{kubeconfig: cp.Kubeconfig(), home: t.TempDir(), plugin: filepath.Join(dir, filepath.Base(binaries.Plugin))}
	s.kubectl, err = cp.Binary("kubectl")
	require.NoError(t, err)
	s.client, err = client.New(cp.Config(), client.Options{})
	require.NoError(t, err)

	named := func(name string) metav1.ObjectMeta { return metav1.ObjectMeta{Name: name} }
	bind := func(role, user string) client.Object {
		return &rbacv1.ClusterRoleBinding{
			ObjectMeta: named(user + "-" + role), RoleRef: rbacv1.RoleRef{Kind: "ClusterRole", Name: role}, Subjects: []rbacv1.Subject{{Kind: "User", Name: user}},
		}
	}
	out, err := s.command(s.kubectl, "apply", "-f", "../../../config/maintain/forecast.yaml").CombinedOutput()
	require.NoError(t, err, string(out))
	for _, o := range []client.Object{
		&schedulingv1.PriorityClass{ObjectMeta: named(lowPriority), Value: -10},
		&schedulingv1.PriorityClass{ObjectMeta: named(highPriority), Value: 10},
		&storagev1.CSIDriver{ObjectMeta: named(csiDriver), Spec: storagev1.CSIDriverSpec{AttachRequired: new(false)}},
		bind("view", viewer), bind("view", reader), bind("assent-forecast", reader), bind("assent-forecast-secrets", reader),
	} {
		require.NoError(t, s.client.Create(t.Context(), o))
	}
	wait.NoError(t, "the rules of the role view", func() error {
		return s.command(s.kubectl, "auth", "can-i", "list", "pods", "--all-namespaces", "--as", reader).Run()
	})
	return s
}

// forecast is the JSON output of the dry run.
type forecast struct {
	Verdict  string
	Waves    [][]string
	Nodes    []struct{ Name, Drain string }
	Findings []struct {
		Blocks, Unknown bool
		Message, Node   string
		Owners          []string
	}
	text string
}

// The values of a node's drain in a forecast.
const (
	saysEnds    = "ends"
	saysBlocks  = "blocks"
	saysUnknown = "unknown"
)

var exitCodes = map[string]int{saysEnds: 0, saysBlocks: 2, saysUnknown: 4}

// forecastOf selects the nodes by their host names, since the role view shows no other label.
func (c *cluster) forecastOf(user string, nodes ...string) forecast {
	args := []string{"maintain", "--dry-run", "-o", "json", "-l", fmt.Sprintf("%s in (%s)", corev1.LabelHostname, strings.Join(nodes, ","))}
	if user != admin {
		args = append(args, "--as", user)
	}
	for _, flag := range c.drainFlags {
		args = append(args, "--drain-flag="+flag)
	}
	var stderr bytes.Buffer
	cmd := c.command(c.plugin, args...)
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	f := forecast{text: string(out)}
	require.NoError(c, json.Unmarshal(out, &f), "%v: %s", err, &stderr)
	require.Contains(c, exitCodes, f.Verdict)
	require.Equal(c, exitCodes[f.Verdict], cmd.ProcessState.ExitCode(), f.text)
	if len(nodes) == 1 {
		require.Equal(c, []struct{ Name, Drain string }{{nodes[0], f.Verdict}}, f.Nodes, f.text)
	}
	return f
}

func (l *layout) nodeNames() (names []string) {
	for _, n := range l.nodes {
		names = append(names, n.Name)
	}
	return names
}

// owners returns those that the forecast blames, or may blame.
func (f forecast) owners() (owners []string) {
	for _, found := range f.Findings {
		if found.Blocks || found.Unknown {
			owners = append(owners, found.Owners...)
		}
	}
	return owners
}

func (f forecast) contradicts(o outcome) bool {
	return f.Verdict != saysUnknown && (f.Verdict == saysEnds) != (o.result == ends)
}

// tally counts the drains of all clusters.
type tally struct {
	sync.Mutex
	// byForecast is indexed by forecast and outcome, and byWorkload by the kind of a pod on the node and a column.
	byForecast, byWorkload map[[2]string]int
	drains, unknown        int
	// byUpgrade is indexed by user and forecast, and by the outcome of a whole upgrade.
	byUpgrade map[[2]string]int
	// upgrades and unknownUpgrades count an administrator's forecasts.
	upgrades, unknownUpgrades int
}

func newTally() *tally {
	return &tally{byForecast: map[[2]string]int{}, byWorkload: map[[2]string]int{}, byUpgrade: map[[2]string]int{}}
}

func (t *tally) addUpgrade(forecasts map[string]forecast, result string) {
	t.Lock()
	defer t.Unlock()
	for user, f := range forecasts {
		t.byUpgrade[[2]string{user + ": " + f.Verdict, result}]++
	}
	t.upgrades++
	if forecasts[admin].Verdict == saysUnknown {
		t.unknownUpgrades++
	}
}

func (t *tally) addDrain(f forecast, o outcome, onNode, left []string) {
	t.Lock()
	defer t.Unlock()
	t.drains++
	t.byForecast[[2]string{f.Verdict, o.result}]++
	if f.Verdict == saysUnknown {
		t.unknown++
	}
	for _, kind := range onNode {
		t.byWorkload[[2]string{kind, "drains"}]++
	}
	for _, kind := range left {
		t.byWorkload[[2]string{kind, "stayed for ever"}]++
	}
}

func formatTable(corner string, counts map[[2]string]int, columns ...string) string {
	rows := map[string]bool{}
	for key := range counts {
		rows[key[0]] = true
	}
	var out strings.Builder
	w := tabwriter.NewWriter(&out, 0, 0, 2, ' ', 0)
	fmt.Fprintf(w, "%s\t%s\n", corner, strings.Join(columns, "\t"))
	for _, row := range slices.Sorted(maps.Keys(rows)) {
		fmt.Fprint(w, row)
		for _, column := range columns {
			fmt.Fprintf(w, "\t%d", counts[[2]string{row, column}])
		}
		fmt.Fprintln(w)
	}
	_ = w.Flush() // a strings.Builder does not fail
	return out.String()
}

func seeds(t *testing.T) (all []int) {
	number := func(variable string, byDefault int) int {
		if os.Getenv(variable) == "" {
			return byDefault
		}
		n, err := strconv.Atoi(os.Getenv(variable))
		require.NoError(t, err, variable)
		return n
	}
	if one := number("ASSENT_SEED", 0); one > 0 {
		return []int{one}
	}
	for n := range number("ASSENT_SEEDS", 4) {
		all = append(all, number("ASSENT_FIRST_SEED", 1)+n)
	}
	return all
}

func TestForecast(t *testing.T) {
	s := startSite(t)
	t.Run("the manual's command", func(t *testing.T) { s.followManual(t) })
	t.Run("with read rights", s.bindRolesInTurn)
	t.Run("against real drains", func(t *testing.T) {
		defer s.showOperators(t).removeAll()
		results := newTally()
		var running sync.WaitGroup
		places := make(chan struct{}, clustersAtOnce)
		for _, seed := range seeds(t) {
			places <- struct{}{}
			running.Go(func() {
				defer func() { <-places }()
				t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) { s.startCluster(t, newLayout(seed)).drainEachNode(results) })
			})
		}
		running.Wait()
		t.Logf("%d drains:\n%s\n%s", results.drains,
			formatTable("forecast \\ drain", results.byForecast, ends, isRefused, neverEnds),
			formatTable("pods on the node", results.byWorkload, "drains", "stayed for ever"))
		t.Logf("all nodes in turn:\n%s", formatTable("forecast \\ upgrade", results.byUpgrade, ends, neverEnds))
		// The share in a few clusters would depend on where the scheduler has put their pods.
		const enoughDrains = 300
		if results.drains >= enoughDrains {
			require.LessOrEqual(t, 20*results.unknown, results.drains, "more than one forecast in twenty is unknown")
		}
	})
	t.Run("against whole upgrades", s.upgradeWholePools)
}

// drainEachNode forecasts and drains one node after another. Each drain starts with the pods where the last one has left them.
// Together they are an upgrade by kubectl drain, so it also compares them with a forecast of all nodes, and follows that order.
func (c *cluster) drainEachNode(results *tally) {
	defer c.removeAll()
	c.addFaults()
	first := c.settleWithoutHeldPods()
	ofAll := map[string]forecast{admin: c.forecastOf(admin, c.nodeNames()...)}
	if first.placement() != "" { // that user sees only nodes with pods
		ofAll[viewer] = c.forecastOf(viewer, c.nodeNames()...)
	}
	whole := outcome{result: ends}
	for i, node := range slices.Concat(ofAll[admin].Waves...) {
		before := c.settleWithoutHeldPods()
		f := c.forecastOf(reader, node)
		onNode := before.podsWhere(func(pod *corev1.Pod) bool { return pod.Spec.NodeName == node })
		withFewerRights := f
		if i == 1 && len(onNode) > 0 { // one node is enough
			withFewerRights = c.forecastOf(viewer, node)
		}
		o := c.drain(node, before)
		c.Logf("%s: forecast %s, and the drain %s", node, f.Verdict, o.result)
		evidence := fmt.Sprintf("%s\n%s\nbefore:\n%s\nafter:\n%s", f.text, o.output, c.describeState(before), c.describeState(c.read()))
		if f.Verdict == saysUnknown {
			c.Log(f.text)
		}
		if f.contradicts(o) {
			c.Errorf("the forecast for %s is wrong: %s", node, evidence)
		} else if withFewerRights.contradicts(o) {
			c.Errorf("the forecast for %s with the role view is wrong: %s%s", node, withFewerRights.text, evidence)
		}
		var stayed []*corev1.Pod
		if o.result == neverEnds {
			stayed = o.left
		}
		for _, pod := range stayed {
			if !slices.Contains(f.owners(), c.ownerOf(pod)) {
				c.Errorf("the forecast for %s does not name %s: %s", node, c.ownerOf(pod), evidence)
			}
		}
		results.addDrain(f, o, c.kindsOf(onNode), c.kindsOf(stayed))
		c.reopen(node, before)
		if o.result != ends && whole.result == ends {
			whole = outcome{result: neverEnds, output: evidence}
		}
	}
	for user, f := range ofAll {
		if f.contradicts(whole) {
			c.Errorf("the forecast of all nodes for the %s is wrong: %s\n%s\nat first:\n%s", user, f.text, whole.output, c.describeState(first))
		}
	}
	if ofAll[admin].Verdict == saysUnknown {
		c.Logf("all nodes: forecast unknown, and the upgrade %s: %s", whole.result, ofAll[admin].text)
	}
	results.addUpgrade(ofAll, whole.result)
}

func (c *cluster) settleWithoutHeldPods() *snapshot {
	s := c.settle()
	for c.releaseHeldPods(s) {
		s = c.settle()
	}
	return s
}

func (c *cluster) kindsOf(pods []*corev1.Pod) (kinds []string) {
	for _, pod := range pods {
		kinds = append(kinds, c.workloadOf(pod).kind)
	}
	slices.Sort(kinds)
	return slices.Compact(kinds)
}
