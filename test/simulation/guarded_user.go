package simulation

import (
	"context"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/utils/ptr"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/test/simulation/kubernetes"
)

// edit changes the StatefulSet.
func (g *guarded) edit(ctx context.Context, what string, change func(*appsv1.StatefulSet)) {
	set := g.set().DeepCopy()
	change(set)
	g.w.note("the user edits the StatefulSet: %s", what)
	g.w.nodes.must(g.w.user.Update(ctx, set))
}

func (g *guarded) roll(ctx context.Context, version string) {
	g.edit(ctx, "version "+version, func(s *appsv1.StatefulSet) { s.Spec.Template.Spec.Containers[0].Image = "db:" + version })
}

func (g *guarded) scale(ctx context.Context, replicas int32) {
	g.edit(ctx, fmt.Sprintf("%d replicas", replicas), func(s *appsv1.StatefulSet) { s.Spec.Replicas = &replicas })
}

func (g *guarded) updateBy(ctx context.Context, strategy appsv1.StatefulSetUpdateStrategy) {
	g.edit(ctx, strategyText(strategy), func(s *appsv1.StatefulSet) { s.Spec.UpdateStrategy = strategy })
}

func (g *guarded) pause(ctx context.Context, mode v1alpha1.PauseMode) {
	g.edit(ctx, fmt.Sprintf("paused %q", mode), func(s *appsv1.StatefulSet) {
		if s.Annotations = nil; mode != "" {
			s.Annotations = map[string]string{"assent.dev/paused": string(mode)}
		}
	})
}

// addPDB gives the set a PDB of the user's, which lets one pod go.
func (g *guarded) addPDB(ctx context.Context) {
	g.w.nodes.must(g.w.user.Create(ctx, &policyv1.PodDisruptionBudget{
		ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: "own"},
		Spec:       policyv1.PodDisruptionBudgetSpec{Selector: g.set().Spec.Selector, MaxUnavailable: ptr.To(intstr.FromInt32(1))},
	}))
}

// whim is a random edit. A set that has a partition moves it.
func (g *guarded) whim(ctx context.Context) {
	r := g.w.Rand
	switch n := r.IntN(10); {
	case n < 3 && kubernetes.Partition(g.set()) > 0:
		g.updateBy(ctx, kubernetes.Rolling(1+r.Int32N(3)))
	case n < 2, n == 3:
		g.roll(ctx, fmt.Sprintf("v%d", 1+r.IntN(3)))
	case n == 4:
		g.roll(ctx, "broken")
	case n == 5:
		g.pause(ctx, []v1alpha1.PauseMode{"", v1alpha1.PausedRollout, v1alpha1.PausedAll}[r.IntN(3)])
	case n == 6:
		start := r.Int32N(2)
		g.edit(ctx, fmt.Sprintf("ordinals from %d", start), func(s *appsv1.StatefulSet) { s.Spec.Ordinals = &appsv1.StatefulSetOrdinals{Start: start} })
	default:
		g.scale(ctx, 1+r.Int32N(5))
	}
}

// strike picks a pod on a node that works. The pod fails, is deleted, turns unready, or is evicted by a client that asks once or
// for a while.
func (g *guarded) strike(ctx context.Context) {
	w, pods := g.w, g.pods()
	if len(pods) == 0 {
		return
	}
	pod := pods[w.Rand.IntN(len(pods))]
	if pod.Spec.NodeName == "" || pod.DeletionTimestamp != nil || kubernetes.Ended(pod) || w.nodes.dead(pod) {
		return
	}
	switch w.Rand.IntN(5) {
	case 0:
		w.nodes.fail(ctx, pod)
	case 1:
		w.nodes.kill(ctx, pod)
	case 2:
		w.nodes.crash(ctx, pod, 30*time.Second)
	case 3:
		g.evict(pod, 1)
	case 4:
		g.evict(pod, 6)
	}
}

// evictOutdated is how a person rolls an OnDelete set. It says whether a pod is still outdated.
func (g *guarded) evictOutdated() (outdated bool) {
	set := g.set()
	for _, p := range g.pods() {
		if set.Spec.UpdateStrategy.Type != appsv1.OnDeleteStatefulSetStrategyType || !kubernetes.Wants(set, p.Name) ||
			p.Spec.Containers[0].Image == set.Spec.Template.Spec.Containers[0].Image {
			continue
		}
		if outdated = true; !slices.ContainsFunc(g.evictors, func(e *evictor) bool { return e.pod.UID == p.UID }) {
			g.evict(p, math.MaxInt)
		}
	}
	return outdated
}

// toldToScaleOut says whether the policy holds the scale-in of a pod that never gets Ready, and names that way out.
func (g *guarded) toldToScaleOut() bool {
	for _, op := range objects[*v1alpha1.Operation](g.w, operationKind) {
		for _, i := range op.Status.Instances {
			told := slices.ContainsFunc(i.Reasons, func(r v1alpha1.Reason) bool { return strings.Contains(r.Message, "scale out again") })
			if told && !i.State.Ended() && slices.ContainsFunc(g.pods(), func(p *corev1.Pod) bool { return p.Name == i.Pod && broken(p) }) {
				return true
			}
		}
	}
	return false
}

// wantEveryPod widens the ordinals to all pods that exist.
func (g *guarded) wantEveryPod(ctx context.Context) {
	g.edit(ctx, "every pod is wanted", func(s *appsv1.StatefulSet) {
		first := kubernetes.FirstOrdinal(s)
		end := first + int(*s.Spec.Replicas)
		for _, p := range g.pods() {
			first, end = min(first, kubernetes.Ordinal(p.Name)), max(end, kubernetes.Ordinal(p.Name)+1)
		}
		s.Spec.Ordinals, s.Spec.Replicas = &appsv1.StatefulSetOrdinals{Start: int32(first)}, ptr.To(int32(end-first))
	})
}
