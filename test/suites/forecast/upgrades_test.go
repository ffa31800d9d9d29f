//go:build integration

package forecast

import (
	"context"
	"fmt"
	"math/rand/v2"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/test/harness/child"
	"assent.dev/assent/test/harness/wait"
)

// notRun is the outcome of a harmful hazard that needs a kubelet.
const notRun = "harmful, not run"

// pool is three nodes with one pod of the workload app on each, and one hazard.
type pool struct {
	*cluster
	hazard
	isHarmful bool
	name      string
	// reconcile is one step of the hazard's operator.
	reconcile func()
}

// upgradeWholePools compares the forecasts of three users with a run of maintain. The seeds go through the hazards and their twins in turn.
// It installs Assent's CRDs, so it must come last.
func (s *site) upgradeWholePools(t *testing.T) {
	for _, line := range []string{
		"create namespace assent-system", "apply --server-side -k ../../../config/crd", "create -f testdata/rook.yaml",
		"wait crd --all --for=condition=Established",
		"create clusterrole sets --verb=list --resource=*.assent.dev", "create clusterrolebinding sets --clusterrole=sets --user=" + reader + " --user=" + viewer,
	} {
		out, err := s.command(s.kubectl, strings.Fields(line)...).CombinedOutput()
		require.NoError(t, err, "%s: %s", line, out)
	}
	results := newTally()
	var running sync.WaitGroup
	places := make(chan struct{}, clustersAtOnce)
	running.Go(func() {
		t.Run(brokenDaemonSet.name, func(t *testing.T) { s.startPool(t, 0, brokenDaemonSet, true).upgrade() })
	})
	for _, seed := range seeds(t) {
		places <- struct{}{}
		running.Go(func() {
			defer func() { <-places }()
			t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
				p := s.startPool(t, seed, hazards[seed/2%len(hazards)], seed%2 == 1)
				forecasts := map[string]forecast{admin: p.forecastFor(admin), reader: p.forecastFor(reader), viewer: p.forecastFor(viewer)}
				results.addUpgrade(forecasts, p.upgrade())
			})
		})
	}
	running.Wait()
	t.Logf("runs of maintain:\n%s", formatTable("forecast \\ upgrade", results.byUpgrade, ends, neverEnds, notRun))
	if results.upgrades >= 2*len(hazards) {
		require.LessOrEqual(t, 10*results.unknownUpgrades, results.upgrades, "more than one of an administrator's forecasts in ten is unknown")
	}
}

func (s *site) startPool(t *testing.T, seed int, h hazard, isHarmful bool) *pool {
	l := &layout{random: rand.New(rand.NewPCG(uint64(seed), 1)), name: fmt.Sprint("pool", seed)}
	for i := range 3 {
		l.addNode(fmt.Sprintf("%s-n%d", l.name, i), l.name)
	}
	p := &pool{cluster: s.startCluster(t, l), hazard: h, isHarmful: isHarmful, name: l.name, reconcile: func() {}}
	t.Cleanup(func() { t.Logf("%s, harmful: %t", p.hazard.name, p.isHarmful) })
	p.run("create priorityclass " + p.name + " --value=0")
	p.run("create configmap settings")
	p.run("create configmap extras")
	kind, more := "Deployment", ""
	if l.chance(50) || p.needsStatefulSet {
		kind = "StatefulSet"
		more = "updateStrategy: {type: OnDelete}, podManagementPolicy: Parallel,"
	}
	p.apply(`{apiVersion: apps/v1, kind: %s, metadata: {name: app}, spec: {%s replicas: 3, selector: {matchLabels: {app: app}}, template: {metadata: {labels: {app: app}},
  spec: {nodeSelector: {%s: %s}, priorityClassName: %[4]s, containers: [{name: main, image: v1, resources: {requests: {cpu: 1}},
  envFrom: [{configMapRef: {name: settings}}, {configMapRef: {name: extras, optional: true}}]}],
  affinity: {podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: app}}}]}}}}}}`,
		kind, more, clusterLabel, p.name)
	wait.For(t, "three Ready pods", func() bool { return p.readyPods() == 3 })
	if l.chance(50) {
		p.run("create poddisruptionbudget app --selector=app=app --max-unavailable=1")
		p.run("wait poddisruptionbudget app --for=jsonpath={.status.disruptionsAllowed}=1")
	}
	p.hazard.add(p, p.isHarmful)
	return p
}

func (p *pool) inNamespace(line string, more ...string) *exec.Cmd {
	return p.command(p.kubectl, append(strings.Fields("-n "+p.name+" "+line), more...)...)
}

func (p *pool) run(line string) {
	out, err := p.inNamespace(line).CombinedOutput()
	require.NoError(p, err, "%s: %s", line, out)
}

func (p *pool) apply(format string, args ...any) {
	cmd := p.inNamespace("create -f -")
	cmd.Stdin = strings.NewReader("---\n" + fmt.Sprintf(format, args...))
	out, err := cmd.CombinedOutput()
	require.NoError(p, err, string(out))
}

func (p *pool) readyPods() int {
	return countReady(p.read().podsOf(&workload{name: "app"}))
}

func (p *pool) maintain(args ...string) *exec.Cmd {
	cmd := p.command(p.plugin, append([]string{"maintain", "-l", clusterLabel + "=" + p.name}, args...)...)
	cmd.Env = append(cmd.Env, "PATH=/usr/bin:/bin:"+filepath.Dir(p.kubectl))
	return cmd
}

// forecastFor requires a forecast that is not wrong, and that names the cause of a blocked upgrade.
func (p *pool) forecastFor(user string) forecast {
	f := p.forecastOf(user, p.nodeNames()...)
	out := f.text
	require.NotEqual(p, either(p.isHarmful, saysEnds, saysBlocks), f.Verdict, "%s: %s", user, out)
	hasRights := user == admin || (user == reader && !p.needsDryRun)
	isOpen := p.mayPass && p.isHarmful
	if hasRights && !isOpen {
		require.Equal(p, either(p.isHarmful, saysBlocks, saysEnds), f.Verdict, "%s: %s", user, out)
	}
	if f.Verdict == saysBlocks || (user == admin && p.isHarmful) {
		require.Contains(p, out, p.cause)
	}
	return f
}

// upgrade runs maintain, and returns the outcome. The workload must keep two pods, and the exit code must be 0 only if it has all three at the end.
func (p *pool) upgrade() string {
	if p.needsKubelet && p.isHarmful {
		return notRun
	}
	cmd := p.maintain("--exec", "true", "--deadline", either(p.isHarmful, "10s", "1h"))
	out := &child.Buffer{}
	cmd.Stdout = out
	cmd.Stderr = out
	run, err := child.Start(cmd)
	require.NoError(p, err)
	defer cmd.Process.Kill() //nolint:errcheck // it has ended unless the test has failed
	ctx, cancel := context.WithTimeout(p.Context(), 3*wait.Limit)
	defer cancel()
	require.NoError(p, wait.Sparingly(ctx, "the end of maintain", func(context.Context) error {
		require.GreaterOrEqual(p, p.readyPods(), 2, out.String())
		p.answerMarks()
		p.reconcile()
		select {
		case <-run.Exited:
			return nil
		default:
			return fmt.Errorf("it has printed: %s", out)
		}
	}))
	require.Equal(p, p.isHarmful, run.Ended() != nil, out.String())
	if p.isHarmful {
		require.Contains(p, out.String(), p.cause)
		return neverEnds
	}
	require.Equal(p, 3, p.readyPods(), out.String())
	return ends
}

// answerMarks is Assent's operator on nodes without guarded pods.
func (p *pool) answerMarks() {
	for _, n := range p.read().nodes {
		id, isMarked := n.Annotations[v1alpha1.AnnotationMaintenanceID]
		before := n.DeepCopy()
		answer := n.Annotations[v1alpha1.AnnotationMaintenanceStatus]
		next := strings.Replace(answer, "Clear", "Returned", 1)
		if isMarked {
			next = fmt.Sprintf(`{"requestID":%q,"state":"Clear","mode":"temporary"}`, id)
		}
		if next != answer {
			metav1.SetMetaDataAnnotation(&n.ObjectMeta, v1alpha1.AnnotationMaintenanceStatus, next)
			require.NoError(p, p.client.Patch(p.Context(), &n, client.MergeFrom(before)))
		}
	}
}
