package upgrade

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestCommandThatEndsBeforeItsEffect(t *testing.T) {
	reboot := func(f *fixture) { f.node("n0").Status.NodeInfo.BootID += "new" }
	replace := func(f *fixture) { f.Nodes[0] = readyNode("next") }
	for name, c := range map[string]struct {
		rebootsInTime bool
		resumes       bool
		addsReplaces  bool
		after         time.Duration
		effect        func(*fixture)
		advice        string
	}{
		"a late reboot stops the run":           {effect: reboot, advice: "resume with --reboots"},
		"a late replacement stops the run":      {effect: replace, advice: "resume with --replaces"},
		"it stops a resumed run too":            {effect: replace, resumes: true, advice: "resume with --replaces"},
		"but not one that has the flag by then": {effect: replace, resumes: true, addsReplaces: true},
		"a much later one has another cause":    {effect: replace, after: lateEffectWithin},
		"so has one after the command's reboot": {effect: reboot, rebootsInTime: true},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t, readyNodes(3), 1, Request{})
			f.settle()
			f.answerClear("n0")
			if c.rebootsInTime {
				reboot(f)
			}
			f.endJob("n0", "")
			f.requireMarked("n1")
			if c.resumes {
				f.Memory = Memory{}
				f.State.Replaces = c.addsReplaces
			}
			f.Now = f.Now.Add(c.after)
			c.effect(f)
			f.settle()
			if c.advice == "" {
				f.requireMarked("n1")
				return
			}
			f.requireMarked()
			require.Len(t, f.result.Failures, 1)
			require.Contains(t, f.result.Failures[0], c.advice)

			f.Memory = Memory{}
			f.settle()
			f.requireMarked("n1")
		})
	}
}

func TestPodsOfADeletedNodeAreAwaited(t *testing.T) {
	f := newFixture(t, readyNodes(1), 1, Request{})
	f.settle()
	f.answerClear("n0")
	f.pods = []Pod{{Name: "shop/db-0", UID: "old", Owner: "db", Node: "n0", Ready: true}}
	f.Nodes[0] = readyNode("next")
	f.Jobs["n0"] = Job{Kind: Command, Over: true}
	f.settle()
	require.Nil(t, f.result, "the pod still looks Ready on the deleted node")

	f.pods = []Pod{{Name: "shop/db-0", UID: "new", Owner: "db", Node: "next"}}
	f.settle()
	require.Nil(t, f.result, "its successor is not Ready")

	f.pods[0].Ready = true
	f.settle()
	require.NotNil(t, f.result)
	require.True(t, f.result.Finished)
}
