//go:build systems

package e2e

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"assent.dev/assent/test/harness/certs"
	"assent.dev/assent/test/harness/localnode"
	"assent.dev/assent/test/suites/e2e/scenario"
)

// system is a real database, as its sample in config/samples has it, and what happens to it.
type system struct {
	name  string
	app   scenario.Application
	nodes []localnode.Node
	lives func(*scenario.Run) []scenario.Life
}

func (s system) options() scenario.Options {
	return scenario.Options{Application: s.app, Nodes: s.nodes}
}

// systems are the samples of LiStatefulSets that have a scenario.
func systems() (all []system) {
	for _, s := range scenario.Systems() {
		all = append(all, system{s.Name, s.Application(), s.Nodes(), s.Lives})
	}
	return all
}

// labeled are the samples in config/samples/labeled. Every system has one.
func labeled() (all []system) {
	for _, s := range scenario.LabeledSamples() {
		all = append(all, system{s.Name, s.Application(), s.Nodes(), s.Lives})
	}
	return all
}

// chosen are those that make was given as APP, or all. Plain replication is only among the labeled ones.
func chosen(t *testing.T, among []system) []system {
	t.Helper()
	apps := strings.Fields(os.Getenv("ASSENT_APP"))
	if len(apps) == 0 {
		return among
	}
	var names []string
	for _, s := range labeled() {
		names = append(names, s.name)
	}
	for _, app := range apps {
		require.True(t, slices.Contains(names, app), "there is no system %q; write one of %s", app, strings.Join(names, ", "))
	}
	return slices.DeleteFunc(among, func(s system) bool { return !slices.Contains(apps, s.name) })
}

// TestLabelAlone is `make test-systems SUITE=labeled`. It gives each labeled sample nothing but its label, and then rolls and drains it under write load.
func TestLabelAlone(t *testing.T) {
	twoAtATime(t, chosen(t, labeled()))
}

// TestUntidy is `make test-systems SUITE=untidy`: one pod, two pods, a hung member and a new password.
func TestUntidy(t *testing.T) {
	var all []system
	for _, l := range scenario.LabeledSamples() {
		if len(chosen(t, []system{{name: l.Name}})) == 0 || slices.Contains([]string{"consul", "nats", "prometheus", "vault", "zookeeper"}, l.Name) { // the ACM shows no login
			continue
		}
		if !slices.Contains([]string{"etcd", "redis-replication", "postgresql", "mongodb", "mysql"}, l.Name) {
			all = append(all, system{l.Name, l.Application(), l.Nodes(), l.RotationLives})
			continue
		}
		for _, pods := range []int{3, 2, 1} {
			all = append(all, system{fmt.Sprint(l.Name, "-", pods), l.OfSize(pods).Application(), l.Nodes(), l.UntidyLives})
		}
	}
	twoAtATime(t, all)
}

// TestUntidyConnections rolls to a new port, to TLS, to a new CA, and to logins.
func TestUntidyConnections(t *testing.T) {
	issue := func(name string) string {
		dir := t.TempDir()
		certs.New(t, "ca").Issue(dir, name)
		return dir
	}
	var all []system
	for _, l := range scenario.LabeledSamples() {
		if l.Name == "etcd" {
			l = l.WithSecondPort()
		} else if l.Name != "redis-replication" {
			continue
		}
		all = append(all, system{l.Name, l.Application(), l.Nodes(), func(r *scenario.Run) []scenario.Life { return l.ConnectionLives(r, issue) }})
	}
	twoAtATime(t, chosen(t, all))
}

// TestActionsUnderFaults is `make test-systems SUITE=faults`.
func TestActionsUnderFaults(t *testing.T) {
	var all []system
	for _, l := range scenario.LabeledSamples() {
		switch {
		case l.Name == "etcd": // the ACM removes members only down to three
			all = append(all, system{l.Name, l.OfSize(4).Application(), scenario.SevenNodes(), l.FaultyLives})
		case l.Acts():
			all = append(all, system{l.Name, l.WithWeakUser().Application(), l.Nodes(), l.FaultyLives})
		}
	}
	twoAtATime(t, chosen(t, all))
}

// TestTeamRule is part of `make test-systems SUITE=faults`. No built-in action runs while a team's rule holds its step.
func TestTeamRule(t *testing.T) {
	var all []system
	for _, l := range scenario.LabeledSamples() {
		switch l.Name {
		case "etcd":
			all = append(all, system{l.Name, l.OfSize(5).Application(), scenario.SevenNodes(), (*scenario.Run).HeldScaleInLives})
		case "patroni":
			all = append(all, system{l.Name, l.Application(), l.Nodes(), (*scenario.Run).HeldDrainLives})
		}
	}
	twoAtATime(t, chosen(t, all))
}

// TestAdvice is part of `make test-systems SUITE=sick`. After the first command of why, each database takes writes and has its data.
func TestAdvice(t *testing.T) {
	var all []system
	for _, m := range scenario.Mishaps() {
		if len(chosen(t, []system{{name: m.Sample.Name}})) > 0 {
			all = append(all, system{m.Sample.Name + "-" + m.Suffix, m.Sample.Application(), m.Sample.Nodes(), m.Lives})
		}
	}
	twoAtATime(t, all)
}

// TestConditions is part of `make test-systems SUITE=sick`. why names each condition, and nothing holds its cure.
func TestConditions(t *testing.T) {
	expired, renewed := t.TempDir(), t.TempDir()
	certs.New(t, "old").Expired().Issue(expired, "vault.default.svc")
	certs.New(t, "new").Issue(renewed, "vault.default.svc")
	var all []system
	for _, c := range scenario.Troubles(expired, renewed) {
		if len(chosen(t, []system{{name: c.Sample.Name}})) > 0 {
			all = append(all, system{c.Sample.Name + "-" + c.Condition, c.Sample.Application(), c.Sample.Nodes(), c.Lives})
		}
	}
	twoAtATime(t, all)
}

// TestRebuild is `make test-systems SUITE=rebuild`.
func TestRebuild(t *testing.T) {
	var all []system
	for _, l := range scenario.LabeledSamples() {
		if l.IsRebuilt() {
			all = append(all, system{l.Name, l.Application(), l.Nodes(), l.RebuildLives})
		}
	}
	twoAtATime(t, chosen(t, all))
}

// TestRebuildKeepsTheLastCopy is part of `make test-systems SUITE=rebuild`.
func TestRebuildKeepsTheLastCopy(t *testing.T) {
	isOther := func(s system) bool { return s.name != "redis-replication" }
	for _, s := range slices.DeleteFunc(chosen(t, labeled()), isOther) {
		ctx, r := start(t, s.options())
		require.NoError(t, noted(t, r.EmptyRedisBesideRetiredDisk(ctx)))
	}
}

// TestSwitchOff is part of `make test-systems SUITE=faults`. It suspends and uninstalls Assent under a labeled etcd.
func TestSwitchOff(t *testing.T) {
	twoAtATime(t, chosen(t, []system{{"etcd", scenario.PlainEtcd(), scenario.Nodes(), (*scenario.Run).SwitchOffLives}}))
}

// TestWholeLife is `make test-systems SUITE=scenarios`.
func TestWholeLife(t *testing.T) {
	all := chosen(t, systems())
	require.NotEmpty(t, all, "no system in APP has a LiStatefulSet's scenario; run SUITE=labeled instead")
	if slices.ContainsFunc(all, func(s system) bool { return s.name == "kafka" }) {
		all = append(all, system{"kafka-apart", scenario.KafkaApart(), scenario.TwoInOneZone(), (*scenario.Run).KafkaApartLives})
	}
	twoAtATime(t, all)
	if slices.ContainsFunc(all, func(s system) bool { return s.name == "etcd" }) {
		t.Run("etcd-members", etcdMembersComeAndGo)
	}
}

// twoAtATime runs systems side by side, since members mostly start or elect. Large ones run one after another.
// Those that need idle cores run alone at the end.
func twoAtATime(t *testing.T, all []system) {
	if len(all) == 0 {
		t.Log("none of the systems in APP has this scenario")
	}
	large, small, alone := make(chan system, len(all)), make(chan system, len(all)), make(chan system, len(all))
	for _, s := range all {
		switch {
		case s.app.NeedsIdleCPU:
			alone <- s
		case s.app.Large:
			large <- s
		default:
			small <- s
		}
	}
	close(large)
	close(small)
	close(alone)
	runEach := func(queue <-chan system) {
		for s := range queue {
			t.Run(s.name, func(t *testing.T) { live(t, s.options(), s.lives) })
		}
	}
	var lanes sync.WaitGroup
	lanes.Go(func() {
		runEach(large)
		runEach(small)
	})
	runEach(small)
	lanes.Wait()
	runEach(alone)
}
