package simulation

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/intstr"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/test/simulation/apiserver"
	"assent.dev/assent/test/simulation/kubernetes"
)

// pool is a world with several applications, and the people who upgrade its nodes.
type pool struct {
	*World
	t   testing.TB
	ctx context.Context
	// pods is how many the applications have together.
	pods     int
	upgrades []*upgrade
}

// upgrade is what happens to one node.
type upgrade struct {
	node string
	// drained: by evictions, and not by a mark.
	drained bool
	// next is when its owner looks again.
	next         time.Time
	closed, done bool
	// reboots: it was found empty, and comes back at the next look.
	reboots bool
}

// beginPool starts the applications. The first is labeled, and the seed chooses for the others.
func beginPool(t testing.TB, seed uint64, policy string, applications int, disks func(*World)) *pool {
	p := &pool{World: begin(t, seed, policy), t: t, ctx: t.Context()}
	p.scatter, p.maxStep = seed, 10*time.Millisecond
	disks(p.World)
	for n := range applications {
		name, replicas, limit := fmt.Sprintf("db%d", n), int32(3), int32(1)
		if p.Rand.IntN(4) == 0 {
			replicas, limit = 5, 2
		}
		p.pods += int(replicas)
		if n == 0 {
			p.createGuarded(p.ctx, kubernetes.UnavailableFirst, func(s *appsv1.StatefulSetSpec) { s.PodManagementPolicy = appsv1.ParallelPodManagement })
			p.pods += 3 - int(replicas)
			continue
		}
		p.apps = append(p.apps, newApplication(p.World, name))
		if p.Rand.IntN(2) == 0 {
			p.addLabeled(name, replicas, limit)
		} else {
			p.addOwn(name, replicas, limit)
		}
	}
	p.runUntil("all pods to be available", time.Hour, p.available)
	return p
}

func (p *pool) addLabeled(name string, replicas, limit int32) {
	set := kubernetes.NewStatefulSet(namespace, name)
	set.Labels = map[string]string{v1alpha1.LabelPolicy: p.policy}
	set.Annotations = map[string]string{"assent.dev/maxUnavailable": fmt.Sprint(limit), "assent.dev/applicationMaxUnavailable": fmt.Sprint(limit)}
	set.Spec.Replicas, set.Spec.PodManagementPolicy = &replicas, appsv1.ParallelPodManagement
	p.nodes.must(p.user.Create(p.ctx, set))
}

func (p *pool) addOwn(name string, replicas, limit int32) {
	p.createSet(p.ctx, name, replicas, "v1", func(s *v1alpha1.LiStatefulSetSpec) {
		s.Application, s.MaxUnavailable, s.ApplicationMaxUnavailable = name, new(intstr.FromInt32(limit)), &limit
		s.Template = runtime.RawExtension{Raw: fmt.Appendf(nil, `{"metadata":{"labels":{"app":%q}},"spec":{"containers":[{"image":"db:v1","name":"db"}]}}`, name)}
	})
}

func (p *pool) available() bool {
	all := objects[*v1alpha1.StatefulPod](p.World, statefulPodKind)
	return len(all) == p.pods && !slices.ContainsFunc(all, func(s *v1alpha1.StatefulPod) bool { return !s.Status.Available || !p.watch.readyOf(s.Name) })
}

// runUntil counts the world's own time.
func (p *pool) runUntil(what string, limit time.Duration, reached func() bool) {
	p.t.Helper()
	for end := p.Clock.Now().Add(limit); !reached(); {
		if p.Clock.Now().After(end) {
			for _, n := range objects[*corev1.Node](p.World, nodeKind) {
				p.note("node %s has %v, and %v", n.Name, p.podsOn(n.Name), n.Annotations)
			}
			require.Failf(p.t, "it never ends", "waited %s for %s:\n%s", limit, what, p.Tail(60))
		}
		for _, u := range p.upgrades {
			if !u.done && !u.next.After(p.Clock.Now()) {
				p.attend(u)
			}
		}
		p.Step(p.ctx)
		p.requireInvariants(p.t)
	}
}

// attend is one look of a node's owner.
func (p *pool) attend(u *upgrade) {
	u.next = p.Clock.Now().Add(time.Second)
	switch {
	case u.reboots:
		p.mark(p.ctx, u.node, "")
		u.done = true
	case !u.closed && u.drained:
		p.machineEdit(p.ctx, u.node, "cordon", func(n *corev1.Node) { n.Spec.Unschedulable = true })
		u.closed, u.next = true, p.Clock.Now()
	case !u.closed:
		p.mark(p.ctx, u.node, "temporary")
		u.closed = true
	case u.drained && len(p.podsOn(u.node)) > 0:
		for _, pod := range objects[*corev1.Pod](p.World, podKind) {
			if pod.Spec.NodeName == u.node && pod.DeletionTimestamp == nil {
				p.note("the eviction of %s: %v", pod.Name, p.callEviction(p.ctx, pod))
			}
		}
		u.next = p.Clock.Now().Add(evictEvery)
	case u.drained || p.answer(u.node) == "Clear":
		require.Empty(p.t, p.podsOn(u.node), "node %s is Clear", u.node)
		u.reboots, u.next = true, p.Clock.Now().Add(time.Duration(p.Rand.IntN(5000))*time.Millisecond)
	}
}

// upgrade plans the upgrade of so many nodes, in any order, within that time.
func (p *pool) upgrade(nodes int, within time.Duration, drained func() bool) {
	for _, n := range p.Rand.Perm(len(p.API.Objects(nodeKind)))[:nodes] {
		p.upgrades = append(p.upgrades, &upgrade{node: fmt.Sprintf("n%d", n), drained: drained(), next: p.Clock.Now().Add(time.Duration(p.Rand.Int64N(int64(within) + 1)))})
	}
}

func (p *pool) allDone() bool {
	return !slices.ContainsFunc(p.upgrades, func(u *upgrade) bool { return !u.done })
}

// turn is what the operator has written on a node.
type turn struct {
	State   string
	Holders []struct{ Set, Code string }
}

func (p *pool) turnOf(node string) (t turn) {
	if text := p.machine(node).Annotations[v1alpha1.AnnotationTurn]; text != "" {
		p.nodes.must(json.Unmarshal([]byte(text), &t))
	}
	return t
}

// heldBy says whether each node is done, or names the set as its holder.
func (p *pool) heldBy(set string) bool {
	return !slices.ContainsFunc(p.upgrades, func(u *upgrade) bool {
		holders := p.turnOf(u.node).Holders
		return !u.done && (len(holders) == 0 || holders[0].Set != set)
	})
}

// end requires that all nodes are upgraded, and that nothing is left of it.
func (p *pool) end() {
	p.t.Helper()
	p.runUntil("all nodes to be cleared", 45*time.Minute, p.allDone)
	p.runUntil("all pods to be back, and the turns to be gone", 5*time.Minute, func() bool {
		return p.available() && !slices.ContainsFunc(p.upgrades, func(u *upgrade) bool { return p.turnOf(u.node).State != "" })
	})
}

func localDisks(w *World) { w.localDisks = true }

// TestPool marks and drains any nodes in any order. Each is cleared in the end, or names who holds it.
func TestPool(t *testing.T) {
	for _, seed := range seeds(t, 72) {
		t.Run(fmt.Sprintf("seed-%d", seed), func(t *testing.T) {
			t.Parallel()
			policy := map[bool]string{true: "etcd", false: "default"}[seed%8 == 1]
			p := beginPool(t, seed, policy, 3, func(w *World) {
				w.localDisks, w.zonalDisks = seed%3 == 0, seed%3 == 1
				if seed%4 != 1 {
					w.careless = &careless{w: w, last: map[string]string{}}
				}
			})
			defer p.keep(t, seed)
			if seed%5 < 2 {
				p.faults = Faults{Refuse: 20, Lose: 20, Late: 30, Crash: 3, Slow: 100}
			}
			// A LiStatefulSet's pod that could move waits for ten minutes if no node at all is open, which only costs steps here.
			most := map[bool]int{true: machines, false: machines - 1}[p.localDisks]
			drains := p.Rand.IntN(3)
			p.upgrade(2+p.Rand.IntN(most-1), time.Duration(p.Rand.IntN(3))*2*time.Second, func() bool { return p.Rand.IntN(2) < drains })
			if p.careless != nil && p.localDisks && seed%2 == 0 {
				p.holdFor(p.apps[p.Rand.IntN(len(p.apps))])
			}
			p.runUntil("all nodes to be cleared", 45*time.Minute, p.allDone)
			p.faults = Faults{}
			p.end()
		})
	}
}

// holdFor lets an application defer until all nodes without it are done.
func (p *pool) holdFor(a *application) {
	p.careless.defers = a.name
	p.runUntil("each node to be cleared, or to name "+a.name, 45*time.Minute, func() bool { return p.heldBy(a.name) })
	p.runUntil("all pods to run: a node that is held stops none", 5*time.Minute, p.available)
	p.careless.defers = ""
}

// TestAWholePoolWithLocalDisks is what the manual recommends, on the shipped policy.
func TestAWholePoolWithLocalDisks(t *testing.T) {
	p := beginPool(t, 1, "etcd", 4, localDisks)
	defer p.writeLog(t)
	p.upgrade(machines, 0, func() bool { return false })
	p.end()
	require.Equal(t, p.pods, p.watch.deletions, "each pod stops once")
}

// TestDrainsEndWhereNobodyMayEditANode is a managed cluster such as AKS Automatic, whose drainer takes one node after another.
func TestDrainsEndWhereNobodyMayEditANode(t *testing.T) {
	p := beginPool(t, 2, "default", 3, localDisks)
	defer p.writeLog(t)
	refused := 0
	p.refuse = func(wr apiserver.Write) error {
		if wr.Kind != "Node" {
			return nil
		}
		refused++
		return apierrors.NewForbidden(corev1.Resource("nodes"), wr.After.GetName(), errRefused)
	}
	for n := range machines {
		p.upgrades = append(p.upgrades, &upgrade{node: fmt.Sprint("n", n), drained: true, next: p.Clock.Now()})
		p.runUntil("the drain to end", 5*time.Minute, p.allDone)
	}
	p.end()
	require.Positive(t, refused)
	require.Equal(t, p.pods, p.watch.deletions, "each pod stops once")
}
