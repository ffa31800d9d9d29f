package chain

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"google.golang.org/protobuf/proto"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/intstr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/kube"
	"assent.dev/assent/operator/internal/model/acmrequest"
	setplan "assent.dev/assent/operator/internal/plan/listatefulset"
	"assent.dev/assent/operator/internal/plan/operation"
	acmv1 "assent.dev/assent/proto/acm/v1"
	"assent.dev/assent/test/harness/wrap"
)

// withinCaps approves what the caps allow, and the highest index first, as Assent's ACM does.
func withinCaps(q acmrequest.Question, i *acmv1.Instance) acmrequest.Decision {
	free := int(q.State.Caps[0].Limit) - len(q.State.Caps[0].Taken)
	for _, other := range q.State.Instances {
		if other.CapUnit != "" && other.Index > i.Index {
			free--
		}
	}
	if i.CapUnit != "" && !i.CapExempt && free < 1 {
		return deferred(acmrequest.CodeCapFull, "no more may be down")
	}
	return acmrequest.Decision{Verdict: acmrequest.Approve}
}

func TestALookWithoutTheBlocksAtRestPlansWhatAWholeOneDoes(t *testing.T) {
	t.Parallel()
	var sets, applications, backlogs, parts int
	for seed := range uint64(12) {
		t.Logf("seed %d", seed)
		w, random := newSmallWorld(t), rand.New(rand.NewPCG(seed, 1))
		w.acm.evaluate = withinCaps
		w.spreads = true
		w.create(wrap.LiStatefulSet(w.ns, "db").Replicas(8).Image("app:1").Edit(func(s *v1alpha1.LiStatefulSetSpec) {
			s.Ordinals = &v1alpha1.Ordinals{Start: v1alpha1.BlockSize - 2 - int32(seed%4)}
			s.VolumeClaimTemplates = []v1alpha1.VolumeClaimTemplate{{Name: "data"}}
		}))
		require.NoError(t, w.Create(t.Context(), &policyv1.PodDisruptionBudget{
			ObjectMeta: metav1.ObjectMeta{Namespace: w.ns, Name: "other"},
			Spec:       policyv1.PodDisruptionBudgetSpec{Selector: &metav1.LabelSelector{MatchLabels: map[string]string{v1alpha1.LabelIndex: "255"}}},
		}))
		for round := range 120 {
			if round%12 == 11 {
				w.whim(random)
			}
			w.round()
			at := fmt.Sprintf("seed %d, round %d", seed, round)
			sets += w.compareSetPlans(at)
			left, backlog := w.compareOperationPlans(at)
			applications, backlogs = applications+left, backlogs+backlog
			parts += w.comparePlansWithParts(at)
		}
	}
	require.Greater(t, min(sets, applications, backlogs, parts), 30, "blocks have to rest: %d, %d, %d, %d", sets, applications, backlogs, parts)
}

func (w *world) whim(random *rand.Rand) {
	pods := w.podNames()
	switch n := random.IntN(10); {
	case n < 3:
		w.edit("db", image(fmt.Sprintf("app:%d", random.IntN(3))))
	case n == 3:
		w.edit("db", replicas([]int32{0, 3, 8, 9}[random.IntN(4)]))
	case n == 4:
		w.edit("db", func(s *v1alpha1.LiStatefulSetSpec) {
			s.Paused = []v1alpha1.PauseMode{"", v1alpha1.PausedRollout}[random.IntN(2)]
		})
	case n == 5:
		w.edit("db", func(s *v1alpha1.LiStatefulSetSpec) { s.MaxUnavailable = new(intstr.FromString("25%")) })
	case n == 6:
		w.edit("db", func(s *v1alpha1.LiStatefulSetSpec) {
			s.Canaries = []v1alpha1.Canary{{Name: "next", Count: new(int32(1)), Template: wrap.Template("app:9")}}[:random.IntN(2)]
		})
	case len(pods) > 0:
		w.kill(pods[random.IntN(len(pods))])
	}
}

func all[L client.ObjectList](w *world, list L) L {
	require.NoError(w, w.List(w.Context(), list, client.InNamespace(w.ns)))
	return list
}

// awake drops the objects of the resting blocks.
func awake[T any, P kube.Object[T], B any](list []T, resting map[string]*B) []T {
	return slices.DeleteFunc(slices.Clone(list), func(o T) bool { return resting[kube.BlockOf(P(&o))] != nil })
}

// compareSetPlans returns how many blocks were left out.
func (w *world) compareSetPlans(at string) int {
	in := setplan.Input{
		Set: &all(w, &v1alpha1.LiStatefulSetList{}).Items[0], Revisions: all(w, &v1alpha1.RevisionList{}).Items,
		Indexes: all(w, &v1alpha1.PodIndexList{}).Items, Operations: w.operations(), StatefulPods: w.statefulPods(),
		Services: all(w, &corev1.ServiceList{}).Items, PDBs: all(w, &policyv1.PodDisruptionBudgetList{}).Items,
		PVCs: all(w, &corev1.PersistentVolumeClaimList{}).Items, Pods: all(w, &corev1.PodList{}).Items, Now: w.clock.Now(),
	}
	whole := setplan.Make(in)
	for name, block := range whole.IdleBlocks {
		for _, resting := range []map[string]*setplan.Block{{name: block}, whole.IdleBlocks} {
			part := in
			part.IdleBlocks = slices.Collect(maps.Values(resting))
			part.Indexes, part.Operations, part.StatefulPods = awake(in.Indexes, resting), awake(in.Operations, resting), awake(in.StatefulPods, resting)
			part.PVCs, part.Pods = awake(in.PVCs, resting), awake(in.Pods, resting)
			require.Equal(w, whole, setplan.Make(part), at)
		}
	}
	return len(whole.IdleBlocks)
}

func (w *world) operationInput() operation.Input {
	return operation.Input{
		Application: types.NamespacedName{Namespace: w.ns, Name: "db"}, Sets: all(w, &v1alpha1.LiStatefulSetList{}).Items,
		Indexes: all(w, &v1alpha1.PodIndexList{}).Items, Operations: w.operations(), StatefulPods: w.statefulPods(),
		Pods: all(w, &corev1.PodList{}).Items, Session: w.session, Now: w.clock.Now(),
	}
}

// compareOperationPlans returns how many blocks were left out, and how many steps.
func (w *world) compareOperationPlans(at string) (blocks, steps int) {
	in := w.operationInput()
	whole := operation.Make(in)
	if len(whole.Idle) == 0 {
		return 0, 0
	}
	in.Idle = slices.Collect(maps.Values(whole.Idle))
	in.Indexes, in.Operations = awake(in.Indexes, whole.Idle), awake(in.Operations, whole.Idle)
	in.StatefulPods, in.Pods = awake(in.StatefulPods, whole.Idle), awake(in.Pods, whole.Idle)
	return len(whole.Idle), w.requireSamePlan(whole, in, at)
}

// comparePlansWithParts returns of how many busy blocks the idle pods were left out.
func (w *world) comparePlansWithParts(at string) int {
	in := w.operationInput()
	whole := operation.Make(in)
	if len(whole.IdleParts) == 0 {
		return 0
	}
	in.Idle = slices.Collect(maps.Values(whole.IdleParts))
	in.StatefulPods = busyPods(in.StatefulPods, whole.IdleParts)
	in.Pods = busyPods(in.Pods, whole.IdleParts)
	require.Empty(w, operation.OutdatedBlocks(in), at)
	w.requireSamePlan(whole, in, at)
	return len(whole.IdleParts)
}

// busyPods drops the pods that the parts summarize.
func busyPods[T any, P kube.Object[T]](list []T, parts map[string]*operation.Block) []T {
	return slices.DeleteFunc(slices.Clone(list), func(o T) bool {
		part := parts[kube.BlockOf(P(&o))]
		return part != nil && !part.BusyPods().Has(P(&o).GetName())
	})
}

// requireSamePlan plans for an input with summaries, and returns how many steps its request omits.
func (w *world) requireSamePlan(whole operation.Plan, in operation.Input, at string) (steps int) {
	part := operation.Make(in)

	want, got := whole.Request.State, part.Request.State
	steps = len(want.Instances) - len(got.Instances)
	require.ElementsMatch(w, stepsOf(want), stepsOf(got), at)
	require.Subset(w, want.Pods, got.Pods, at)
	require.Subset(w, want.Instances, got.Instances, at)
	require.Equal(w, operation.Make(in).Idle, whole.Idle, at)
	for _, q := range []*acmv1.EvaluateRequest{want, got} {
		q.Instances, q.Pods, q.Omitted = nil, nil, nil
		slices.SortFunc(q.Operations, func(a, b *acmv1.OperationSummary) int { return strings.Compare(a.Name, b.Name) })
	}
	require.True(w, proto.Equal(want, got), "%s:\n%v\n%v", at, want, got)
	require.Subset(w, whole.LastDecisions, part.LastDecisions, at)
	require.Subset(w, whole.About, part.About, at)
	part.Request, part.LastDecisions, part.About = whole.Request, whole.LastDecisions, whole.About
	require.Equal(w, whole, part, at)
	return steps
}

// stepsOf are the pods of a request's instances and of its backlog.
func stepsOf(q *acmv1.EvaluateRequest) []string {
	var pods []string
	for _, i := range q.Instances {
		pods = append(pods, i.Pod)
	}
	for _, b := range q.GetOmitted().GetBacklog() {
		pods = append(pods, b.Pods...)
		for _, r := range b.Indices {
			for i := r.First; i <= r.Last; i++ {
				pods = append(pods, v1alpha1.PodName(b.Set, i, 0))
			}
		}
	}
	return pods
}
