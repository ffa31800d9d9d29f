package chain

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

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
	setplan "assent.dev/assent/operator/internal/plan/listatefulset"
	"assent.dev/assent/operator/internal/plan/operation"
	"assent.dev/assent/operator/internal/plan/question"
	acmv1 "assent.dev/assent/proto/acm/v1"
	"assent.dev/assent/test/wrap"
)

// withinCaps approves what the caps allow, and the highest index first, as Assent's ACM does.
func withinCaps(q question.Question, i *acmv1.Instance) question.Decision {
	free := int(q.State.Caps[0].Limit) - len(q.State.Caps[0].Taken)
	for _, other := range q.State.Instances {
		if other.CapUnit != "" && other.Index > i.Index {
			free--
		}
	}
	if i.CapUnit != "" && !i.CapExempt && free < 1 {
		return deferred(question.CodeCapFull, "no more may be down")
	}
	return question.Decision{Verdict: question.Approve}
}

func TestALookWithoutTheBlocksAtRestPlansWhatAWholeOneDoes(t *testing.T) {
	t.Parallel()
	var sets, applications, backlogs int
	for seed := range uint64(12) {
		t.Logf("seed %d", seed)
		w, random := newSmallWorld(t), rand.New(rand.NewPCG(seed, 1))
		w.acm.evaluate = withinCaps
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
		}
	}
	require.Greater(t, min(sets, applications, backlogs), 30, "blocks have to rest: %d, %d, %d", sets, applications, backlogs)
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
		Services: all(w, &corev1.ServiceList{}).Items, Budgets: all(w, &policyv1.PodDisruptionBudgetList{}).Items,
		Claims: all(w, &corev1.PersistentVolumeClaimList{}).Items, Pods: all(w, &corev1.PodList{}).Items, Now: w.clock.Now(),
	}
	whole := setplan.Make(in)
	for name, block := range whole.Resting {
		for _, resting := range []map[string]*setplan.Block{{name: block}, whole.Resting} {
			part := in
			part.Resting = slices.Collect(maps.Values(resting))
			part.Indexes, part.Operations, part.StatefulPods = awake(in.Indexes, resting), awake(in.Operations, resting), awake(in.StatefulPods, resting)
			part.Claims, part.Pods = awake(in.Claims, resting), awake(in.Pods, resting)
			require.Equal(w, whole, setplan.Make(part), at)
		}
	}
	return len(whole.Resting)
}

// compareOperationPlans returns how many blocks were left out, and how many steps.
func (w *world) compareOperationPlans(at string) (blocks, steps int) {
	in := operation.Input{
		Application: types.NamespacedName{Namespace: w.ns, Name: "db"}, Sets: all(w, &v1alpha1.LiStatefulSetList{}).Items,
		Indexes: all(w, &v1alpha1.PodIndexList{}).Items, Operations: w.operations(), StatefulPods: w.statefulPods(),
		Pods: all(w, &corev1.PodList{}).Items, Session: w.session, Now: w.clock.Now(),
	}
	whole := operation.Make(in)
	if len(whole.Idle) == 0 {
		return 0, 0
	}
	in.Idle = slices.Collect(maps.Values(whole.Idle))
	in.Indexes, in.Operations = awake(in.Indexes, whole.Idle), awake(in.Operations, whole.Idle)
	in.StatefulPods, in.Pods = awake(in.StatefulPods, whole.Idle), awake(in.Pods, whole.Idle)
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
	return len(whole.Idle), steps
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

// large is a set of four blocks whose update goes one pod at a time. Its ACM holds everything back until a test lets it go.
func large(t *testing.T) *driven {
	t.Helper()
	t.Parallel()
	d := newDriven(t, 4*v1alpha1.BlockSize)
	d.roll()
	return d
}

func TestAChangedPodTakesNoMoreReadsInSixBlocksThanInTwo(t *testing.T) {
	t.Parallel()
	cost := func(blocks int32) (restored, rolled map[string]int) {
		d := newDriven(t, blocks*v1alpha1.BlockSize)
		restored = d.counting(func() { d.lose("db-8") })
		d.roll()
		return restored, d.counting(func() { d.update(3) })
	}
	fewRestored, fewRolled := cost(2)
	manyRestored, manyRolled := cost(6)
	require.Positive(t, fewRolled["listed"])
	for what, pair := range map[string][2]map[string]int{"restored": {fewRestored, manyRestored}, "rolled": {fewRolled, manyRolled}} {
		require.Zero(t, pair[1]["listed live"], what)
		for _, figure := range []string{"listed", "named"} {
			require.LessOrEqual(t, pair[1][figure], pair[0][figure]*11/10, "%s: objects %s", what, figure)
		}
	}
}

func TestAPodThatFailsInARestingBlockStopsTheNextStep(t *testing.T) {
	d := large(t)
	d.allow = 1
	d.until("a question", func() bool { return d.acm.pending != nil })
	require.NotNil(t, d.acm.pending.State.Omitted)
	d.acm.deliver()
	d.setReady("db-3", corev1.ConditionFalse)
	d.pass(5 * time.Second)
	require.Zero(t, d.allow)
	require.Len(t, d.deleted, d.warm, "the approval was given without knowing of db-3")
}

func TestAWatchThatIsStuckDoesNotHideAFailedPodInARestingBlock(t *testing.T) {
	d := large(t)
	d.pass(5 * time.Second)
	d.stuck = true
	d.setReady("db-3", corev1.ConditionFalse)
	d.pass(5 * time.Second)
	d.allow = 3
	live := d.counting(func() { d.pass(20 * time.Second) })
	require.Positive(t, live["listed live"], "without an echo the Pods are listed")
	require.Len(t, d.deleted, d.warm)
}

func TestSlowPodsAreConfirmedByAnEchoAndNotByAList(t *testing.T) {
	d := large(t)
	cost := d.counting(func() {
		for range 3 {
			d.pass(10 * time.Second)
			d.update(1)
		}
	})
	require.Zero(t, cost["listed live"])
	require.Equal(t, 3, cost["echoes"])
}

func TestAStepInARestingBlockGoesWhenThePolicyDefersAllOthers(t *testing.T) {
	d := large(t)
	d.acm.evaluate = func(_ question.Question, i *acmv1.Instance) question.Decision {
		if i.Pod != "db-5" {
			return deferred("zone.other", "another zone is being updated")
		}
		return question.Decision{Verdict: question.Approve}
	}
	began := d.clock.Now()
	d.until("db-5 goes", func() bool { return slices.Contains(d.deleted, "db-5") })
	require.Less(t, d.clock.Since(began), operation.Heartbeat+2*time.Second)
}

func TestAnACMThatTakesNoPartGetsWholeRequestsAndItsAnswerToAPartIsDropped(t *testing.T) {
	d := large(t)
	d.acm.whole, d.allow = true, 1
	d.until("a question", func() bool { return d.acm.pending != nil })
	require.NotNil(t, d.acm.pending.State.Omitted)
	asked := len(d.acm.questions)
	d.until("the next question", func() bool { return len(d.acm.questions) > asked })
	require.Len(t, d.deleted, d.warm)
	d.update(2)
	for _, q := range d.acm.questions[asked:] {
		require.Nil(t, q.State.Omitted)
		require.GreaterOrEqual(t, len(q.State.Pods), int(d.pods)-1)
	}
}
