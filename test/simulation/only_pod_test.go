package simulation

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/test/simulation/apiserver"
)

// onlyPodRun is a LiStatefulSet of one pod with disruption.onlyPod: Surge. Its client writes at every fiftieth step.
type onlyPodRun struct {
	*historyRun
	t     *testing.T
	node  string
	steps int
}

func beginOnlyPod(t *testing.T, options ...string) *onlyPodRun {
	r := &onlyPodRun{historyRun: beginHistory(t, setup{kind: ownSet, model: withFacts, members: 1, options: options}, 1), t: t}
	r.edit(r.ctx, "consent to a second pod", func(s *v1alpha1.LiStatefulSetSpec) {
		s.Disruption = &v1alpha1.Disruption{OnlyPod: v1alpha1.OnlyPodSurge}
		s.Retention = &v1alpha1.Retention{WhenScaled: v1alpha1.RetentionDelete}
		s.Swap = &v1alpha1.Swap{Volumes: v1alpha1.Recreate}
	})
	r.waitUntilIdle()
	r.node = r.pod("db-0").Spec.NodeName
	return r
}

func (r *onlyPodRun) cordon(yes bool) {
	r.machineEdit(r.ctx, r.node, fmt.Sprint("cordoned ", yes), func(n *corev1.Node) { n.Spec.Unschedulable = yes })
}

func (r *onlyPodRun) drain() {
	r.cordon(true)
	r.waitUntilIdle() // this client does not retry, so the operator has to see the cordon first
	r.evict(r.ctx, "db-0")
}

// await requires that the database serves all its keys at every step.
func (r *onlyPodRun) await(what string, condition func() bool) {
	r.t.Helper()
	r.runUntil(5*maxRest, func() bool {
		if r.steps++; r.steps%50 == 0 {
			r.db.write()
		}
		if r.db.servedKeys().Len() != r.db.lastKey {
			r.failure = "no running member has all keys"
		}
		return condition()
	})
	require.Empty(r.t, r.failure, r.Tail(80))
	require.True(r.t, condition(), "waiting for %s:\n%s", what, r.Tail(80))
}

func (r *onlyPodRun) runAWhile() {
	r.t.Helper()
	begun := r.Clock.Now()
	r.await("a while", func() bool { return r.Clock.Since(begun) > maxRest })
}

// awaitOnly waits until only that pod is left, and no Operation is open.
func (r *onlyPodRun) awaitOnly(pod string) {
	r.t.Helper()
	r.await("only "+pod, func() bool {
		return r.pod(pod) != nil && len(r.podUIDs()) == 1 && len(r.API.Objects(statefulPodKind)) == 1 && r.settled() == nil
	})
}

// troubledDrains each end with one pod.
var troubledDrains = map[string]func(*onlyPodRun){
	"uncordon while the second pod finds no node": func(r *onlyPodRun) {
		r.crowd(true)
		r.drain()
		r.await("a second pod", func() bool { return r.pod("db-0-i1") != nil })
		r.cordon(false)
		r.awaitOnly("db-0")
	},
	"full quota": func(r *onlyPodRun) {
		r.API.Hooks.Admit = func(wr apiserver.Write) error {
			if pod, isPod := wr.After.(*corev1.Pod); isPod && wr.Verb == apiserver.Create && strings.HasSuffix(pod.Name, "-i1") {
				return apierrors.NewForbidden(corev1.Resource("pods"), pod.Name, errors.New("exceeded quota"))
			}
			return r.admitWrite(wr)
		}
		r.drain()
		r.runAWhile()
		require.Len(r.t, r.API.Objects(statefulPodKind), 2)
		r.cordon(false)
		r.awaitOnly("db-0")
	},
	"the first pod stays while the second does not catch up": func(r *onlyPodRun) {
		r.db.isStalled = true
		r.drain()
		r.runAWhile()
		r.cordon(false)
		r.runAWhile()
		require.NotNil(r.t, r.pod("db-0"))
		r.db.isStalled = false
		r.awaitOnly("db-0-i1")
	},
}

func TestOnlyPod(t *testing.T) {
	for disk, options := range map[string][]string{"local": nil, "network": {hasNetworkPV}} {
		t.Run(disk+"/drain", func(t *testing.T) {
			r := beginOnlyPod(t, options...)
			r.drain()
			r.awaitOnly("db-0-i1")
			require.Len(t, r.claimUIDs(), 1)
			require.NotEqual(t, r.node, r.pod("db-0-i1").Spec.NodeName)
		})
		for _, mode := range []string{"temporary", "permanent"} {
			t.Run(disk+"/"+mode+" mark", func(t *testing.T) {
				r := beginOnlyPod(t, options...)
				r.mark(r.ctx, r.node, mode)
				r.awaitOnly("db-0-i1")
				r.await("a clear node", func() bool { return r.answer(r.node) == "Clear" })
			})
		}
	}
	for name, drain := range troubledDrains {
		t.Run(name, func(t *testing.T) { drain(beginOnlyPod(t)) })
	}
	t.Run("the option alone moves a pod whose drain waits already", func(t *testing.T) {
		r := beginOnlyPod(t)
		r.edit(r.ctx, "take the consent back", func(s *v1alpha1.LiStatefulSetSpec) {
			s.Disruption = nil
			s.Retention = nil
			s.Swap = nil
			s.Paused = v1alpha1.PausedAll
		})
		r.drain()
		r.runAWhile()
		r.edit(r.ctx, "consent to a second pod", func(s *v1alpha1.LiStatefulSetSpec) {
			s.Disruption = &v1alpha1.Disruption{OnlyPod: v1alpha1.OnlyPodSurge}
		})
		r.runAWhile()
		r.edit(r.ctx, "resume", func(s *v1alpha1.LiStatefulSetSpec) { s.Paused = "" })
		r.awaitOnly("db-0-i1")
	})
	t.Run("a pod that is down just moves", func(t *testing.T) {
		r := beginOnlyPod(t, hasNetworkPV)
		r.edit(r.ctx, "a release that crashes", func(s *v1alpha1.LiStatefulSetSpec) { s.Template = template("broken") })
		r.waitUntilIdle()
		r.mark(r.ctx, r.node, "temporary")
		r.runUntil(maxRest, func() bool { return r.answer(r.node) == "Clear" })
		require.Equal(t, "Clear", r.answer(r.node), r.Tail(60))
		require.Len(t, r.claimUIDs(), 1)
	})
}

// Half of the writes of a plain drain get a fault. ASSENT_MISFORTUNES=all tries each fault after each write, also in the troubled drains.
func TestOnlyPodCrashAfterEachWrite(t *testing.T) {
	triesAll := os.Getenv("ASSENT_MISFORTUNES") == "all"
	drains := map[string]func(*onlyPodRun){"plain drain": func(r *onlyPodRun) {
		r.drain()
		r.await("the old pod to go", func() bool { return r.pod("db-0") == nil })
		r.awaitOnly(r.db.running[0].pod)
		require.Len(r.t, r.claimUIDs(), 1)
	}}
	if triesAll {
		maps.Copy(drains, troubledDrains)
	}
	for name, drain := range drains {
		play := func(t *testing.T, faultAt int, strike func(*World) error) (writes int) {
			r := beginOnlyPod(t)
			r.onWrite = func(apiserver.Write) error {
				writes++
				if writes == faultAt {
					return strike(r.World)
				}
				return nil
			}
			drain(r)
			return writes
		}
		all := play(t, 0, nil)
		t.Logf("%s: undisturbed it takes %d writes", name, all)
		for i, m := range misfortunes {
			for n := 1; n <= all; n++ {
				if triesAll || n%(2*len(misfortunes)) == i {
					t.Run(fmt.Sprintf("%s/%s after write %d", name, m.name, n), func(t *testing.T) {
						t.Parallel()
						play(t, n, m.strike)
					})
				}
			}
		}
	}
}
