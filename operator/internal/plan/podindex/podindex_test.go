package podindex

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"assent.dev/assent/operator/api/v1alpha1"
)

var noon = time.Date(2026, 1, 5, 12, 0, 0, 0, time.UTC)

// world is a block and what belongs to it, built line by line.
type world struct{ Input }

func block(set string, number int32) *world {
	x := &v1alpha1.PodIndex{
		ObjectMeta: metav1.ObjectMeta{
			Name: v1alpha1.PodIndexName(set, number), Namespace: "ns", UID: "uid", Generation: 1,
		},
		Spec: v1alpha1.PodIndexSpec{Set: set, Application: set, Block: number, SetGeneration: 1},
	}
	w := &world{Input{Index: x, Set: &v1alpha1.LiStatefulSet{}, Now: noon}}
	w.Blocks = []v1alpha1.PodIndex{*x}
	return w
}

func (w *world) present(revision string, indices ...int32) *world {
	for _, i := range indices {
		w.stage(v1alpha1.StagedIndex{Index: i, Presence: v1alpha1.Present, Revision: revision})
	}
	return w
}

func (w *world) absent(indices ...int32) *world {
	for _, i := range indices {
		w.stage(v1alpha1.StagedIndex{Index: i, Presence: v1alpha1.Absent})
	}
	return w
}

func (w *world) stage(e v1alpha1.StagedIndex) {
	at := slices.IndexFunc(w.Index.Spec.Indices, func(o v1alpha1.StagedIndex) bool { return o.Index == e.Index })
	if at < 0 {
		w.Index.Spec.Indices = append(w.Index.Spec.Indices, e)
	} else {
		w.Index.Spec.Indices[at] = e
	}
}

func (w *world) pods(revision string, indices ...int32) *world {
	for _, i := range indices {
		w.StatefulPods = append(w.StatefulPods, v1alpha1.StatefulPod{
			ObjectMeta: metav1.ObjectMeta{Name: v1alpha1.PodName(w.Index.Spec.Set, i, 0)},
			Spec:       v1alpha1.StatefulPodSpec{Set: w.Index.Spec.Set, Index: i, Revision: revision, State: v1alpha1.Running},
			Status:     v1alpha1.StatefulPodStatus{Available: true},
		})
	}
	return w
}

// store is what an API server would hold after the plan was carried out.
func (w *world) store(p Plan) *world {
	w.Index = w.Index.DeepCopy()
	w.Index.Status = p.Status
	for _, op := range slices.Concat(p.Missing, p.Reserved) {
		op.CreationTimestamp = metav1.NewTime(w.Now)
		w.Operations = append(w.Operations, op)
	}
	return w
}

// end puts every instance of the Operation, or of the named indices, into a state.
func (w *world) end(name string, state v1alpha1.InstanceState, indices ...int32) *world {
	for o := range w.Operations {
		op := &w.Operations[o]
		if op.Name != name {
			continue
		}
		old := map[int32]v1alpha1.InstanceStatus{}
		for _, s := range op.Status.Instances {
			old[s.Index] = s
		}
		op.Status.Instances = nil
		for _, i := range op.Spec.Instances {
			s, ok := old[i.Index]
			if !ok {
				s = v1alpha1.InstanceStatus{Index: i.Index, Pod: i.Pod, State: v1alpha1.Waiting}
			}
			if len(indices) == 0 || slices.Contains(indices, i.Index) {
				s.State = state
			}
			op.Status.Instances = append(op.Status.Instances, s)
		}
		if op.Ended() {
			op.Status.CompletedAt = &metav1.Time{Time: w.Now}
		}
	}
	return w
}

func told(ops []v1alpha1.Operation) []string {
	lines := []string{}
	for _, o := range ops {
		var pods []string
		for _, i := range o.Spec.Instances {
			pods = append(pods, i.Pod)
		}
		lines = append(lines, fmt.Sprintf("%s %s %s %v", o.Name, o.Spec.Cause, o.Spec.Target.Revision, pods))
	}
	return lines
}

func TestEachDifferenceBecomesOneOperationPerTypeAndTarget(t *testing.T) {
	for name, c := range map[string]struct {
		w    *world
		want []string
	}{
		"a new set":              {block("db", 0).present("r1", 0, 1, 2), []string{"db-0-out-1 edit r1 [db-0 db-1 db-2]"}},
		"nothing to do":          {block("db", 0).present("r1", 0, 1).pods("r1", 0, 1), []string{}},
		"a new template":         {block("db", 0).present("r2", 0, 1).pods("r1", 0, 1), []string{"db-0-dep-1 rollout r2 [db-0 db-1]"}},
		"only some pods differ":  {block("db", 0).present("r2", 0, 1).pods("r1", 1).pods("r2", 0), []string{"db-0-dep-1 rollout r2 [db-1]"}},
		"shrinking goes by one":  {block("db", 0).present("r1", 0).absent(1, 2).pods("r1", 0, 1, 2), []string{"db-0-in-1 edit  [db-2]"}},
		"absent without a pod":   {block("db", 0).present("r1", 0).absent(1).pods("r1", 0), []string{}},
		"grows and is rolled":    {block("db", 0).present("r2", 0, 1).pods("r1", 0), []string{"db-0-dep-1 rollout r2 [db-0]", "db-0-out-2 edit r2 [db-1]"}},
		"indices of block three": {block("db", 3).present("r1", 768), []string{"db-3-out-1 edit r1 [db-768]"}},
	} {
		require.Equal(t, c.want, told(Make(c.w.Input).Reserved), name)
	}
}

func TestAShrinkingSetIsTakenDownOneIndexAtATimeFromTheTop(t *testing.T) {
	w := block("db", 0).present("r1", 0).absent(1, 2, 3, 4).pods("r1", 0, 1, 2, 3, 4)
	var order []string
	for range 4 {
		p := Make(w.Input)
		require.Len(t, p.Reserved, 1)
		op := p.Reserved[0]
		order = append(order, op.Spec.Instances[0].Pod)
		w.store(p)
		again := Make(w.Input)
		require.Empty(t, again.Reserved, "a second scale-in while one is open")
		require.Equal(t, len(order) < 4, again.WaitsForScaleIn, "more wait for their turn")
		w.StatefulPods = slices.DeleteFunc(w.StatefulPods, func(s v1alpha1.StatefulPod) bool { return s.Name == op.Spec.Instances[0].Pod })
		w.end(op.Name, v1alpha1.Succeeded)
	}
	require.Equal(t, []string{"db-4", "db-3", "db-2", "db-1"}, order)
	require.Empty(t, Make(w.Input).Reserved)
}

func TestAnIndexThatIsDownIsRemovedBeforeAndBesideOneThatIsUp(t *testing.T) {
	w := block("db", 0).present("r1", 0).absent(1, 2, 3).pods("r1", 0, 1, 2, 3)
	up := func(yes bool, indices ...int32) {
		for i := range w.StatefulPods {
			if slices.Contains(indices, w.StatefulPods[i].Spec.Index) {
				w.StatefulPods[i].Status.Available = yes
			}
		}
	}
	up(true, 0, 1, 2, 3)
	p := Make(w.Input)
	require.Equal(t, []string{"db-0-in-1 edit  [db-3]"}, told(p.Reserved))
	w.store(p)
	require.Empty(t, Make(w.Input).Reserved, "all are up: one at a time")

	up(false, 1)
	p = Make(w.Input)
	require.Equal(t, []string{"db-0-in-2 edit  [db-1]"}, told(p.Reserved), "db-3 may have to wait until db-1 is gone")
	w.store(p)
	up(false, 2)
	require.Empty(t, Make(w.Input).Reserved, "one that is down is enough")
}

func TestIndicesNamedByTheSetAreRemovedBeforeHigherOnes(t *testing.T) {
	w := block("db", 0).present("r1", 0).absent(1, 2, 3).pods("r1", 0, 1, 2, 3)
	w.Set.Spec.ScaleIn = &v1alpha1.ScaleInRules{Indices: []int32{2}}
	require.Equal(t, []string{"db-0-in-1 edit  [db-2]"}, told(Make(w.Input).Reserved))
	w.StatefulPods[1].Status.Available = false
	require.Equal(t, []string{"db-0-in-1 edit  [db-1]"}, told(Make(w.Input).Reserved), "one that is down still comes first")
}

func TestAHigherBlockShrinksFirstAndItsOpenScaleInIsWaitedFor(t *testing.T) {
	high := block("db", 1).absent(256).pods("r1", 256)
	low := block("db", 0).absent(255).pods("r1", 255, 256)
	low.Blocks = []v1alpha1.PodIndex{*low.Index, *high.Index}
	p := Make(low.Input)
	require.Empty(t, p.Reserved, "256 is higher")
	require.True(t, p.WaitsForScaleIn)

	high.Blocks = low.Blocks
	reserved := Make(high.Input)
	require.Equal(t, []string{"db-1-in-1 edit  [db-256]"}, told(reserved.Reserved))
	high.store(reserved)
	low.Blocks[1] = *high.Index
	low.StatefulPods = low.StatefulPods[:1]
	p = Make(low.Input)
	require.Empty(t, p.Reserved, "the other block's scale-in is still claimed")
	require.True(t, p.WaitsForScaleIn)

	low.Blocks[1].Status.Claims[0].Instances[0].Released = true
	require.Equal(t, []string{"db-0-in-1 edit  [db-255]"}, told(Make(low.Input).Reserved))
}

func TestAnOperationThatTheCacheDoesNotShowIsCreatedAsWrittenNotAnew(t *testing.T) {
	w := block("db", 0).present("r2", 0, 1, 2).pods("r1", 0, 1, 2)
	first := Make(w.Input)
	w.store(first)
	w.Operations = nil // the crash between the two writes, or a cache that lags
	again := Make(w.Input)
	require.Empty(t, again.Reserved)
	require.Equal(t, first.Reserved, again.Missing)
	require.Equal(t, first.Status, again.Status)
}

func TestANewerTargetIsReservedAsSoonAsTheOldInstanceHasEnded(t *testing.T) {
	w := block("db", 0).present("bad", 0, 1, 2).pods("r1", 0, 1, 2)
	w.store(Make(w.Input))
	w.StatefulPods[2].Spec.Revision, w.StatefulPods[2].Status.Available = "bad", false // granted, and now in ImagePullBackOff
	w.present("good", 0, 1, 2)
	w.Index.Generation++
	require.Empty(t, Make(w.Input).Reserved, "the old order still holds all three")

	w.end("db-0-dep-1", v1alpha1.Superseded, 2).end("db-0-dep-1", v1alpha1.Withdrawn, 0, 1)
	p := Make(w.Input)
	require.Equal(t, []string{"db-0-dep-2 rollout good [db-0 db-1 db-2]"}, told(p.Reserved))
	require.True(t, p.StatusUrgent)
	require.Len(t, p.Status.Claims, 1, "released and claimed anew in one update")

	// Going back instead: the pods that never left need nothing.
	w.present("r1", 0, 1, 2)
	require.Equal(t, []string{"db-0-dep-2 rollout r1 [db-2]"}, told(Make(w.Input).Reserved))
}

func TestAPodThatNeverBecameAvailableIsReservedForTheGoodRevision(t *testing.T) {
	w := block("db", 0).present("bad", 0, 1, 2)
	w.store(Make(w.Input)).pods("bad", 0, 1, 2)
	for i := range w.StatefulPods {
		w.StatefulPods[i].Status.Available = false
	}
	w.present("good", 0, 1, 2)
	require.Equal(t, []string{"db-0-dep-2 rollout good [db-0 db-1 db-2]"}, told(Make(w.Input).Reserved),
		"although the scale-out has not ended")
}

func TestAScaleInIsReservedThoughADeploymentWaitsForTheSamePod(t *testing.T) {
	w := block("db", 0).present("r2", 0, 1).pods("r1", 0, 1)
	w.store(Make(w.Input)).absent(1)
	p := Make(w.Input)
	require.Equal(t, []string{"db-0-in-2 edit  [db-1]"}, told(p.Reserved))
	require.Len(t, p.Status.Claims, 2)
}

func TestAnIndexThatComesBackWhileItsScaleInActsWaitsForItToEnd(t *testing.T) {
	w := block("db", 0).absent(0).pods("r1", 0)
	w.store(Make(w.Input))
	w.StatefulPods[0].Spec.State = v1alpha1.Stopped
	w.present("r1", 0)
	require.Empty(t, Make(w.Input).Reserved)
	w.StatefulPods = nil
	w.end("db-0-in-1", v1alpha1.Succeeded)
	require.Equal(t, []string{"db-0-out-2 edit r1 [db-0]"}, told(Make(w.Input).Reserved))
}

func TestAStatefulPodThatStoppedWithoutAnOperationIsStartedByAScaleOut(t *testing.T) {
	w := block("db", 0).present("r1", 0).pods("r1", 0)
	w.StatefulPods[0].Spec.State = v1alpha1.Stopped
	require.Equal(t, []string{"db-0-out-1 edit r1 [db-0]"}, told(Make(w.Input).Reserved))
}

func TestNothingIsReservedForASetThatIsGone(t *testing.T) {
	w := block("db", 0).present("r1", 0, 1)
	w.Set = nil
	p := Make(w.Input)
	require.Empty(t, p.Reserved)
	require.Zero(t, p.Status.Sequence)
}

func TestTheHighestReplacementNumberIsKeptForEver(t *testing.T) {
	w := block("db", 0).present("r1", 0)
	w.Index.Status.Incarnations = []v1alpha1.IndexIncarnation{{Index: 0, Incarnation: 3}}
	p := Make(w.Input)
	require.Equal(t, "db-0-i3", p.Reserved[0].Spec.Instances[0].Pod)
	require.Equal(t, w.Index.Status.Incarnations, p.Status.Incarnations)
}

// Somebody may delete the PodIndex where no guards are installed. Its successor's Operations must not have the names that grants know.
func TestALedgerThatWasLostGivesNoNameAgain(t *testing.T) {
	w := block("db", 1).present("r2", 256).pods("r1", 256, 0)
	w.StatefulPods[0].Spec.Grant = &v1alpha1.Grant{Operation: "db-1-dep-7"}
	w.StatefulPods[1].Spec.Grant = &v1alpha1.Grant{Operation: "db-0-dep-90"}
	p := Make(w.Input)
	require.Equal(t, "db-1-dep-8", p.Reserved[0].Name)
	require.EqualValues(t, 8, p.Status.Sequence)
}

func TestARestartAloneIsItsOwnCause(t *testing.T) {
	w := block("db", 0).pods("r1", 0)
	w.stage(v1alpha1.StagedIndex{Index: 0, Presence: v1alpha1.Present, Revision: "r1", Restart: "monday"})
	p := Make(w.Input)
	require.Equal(t, []string{"db-0-dep-1 restart r1 [db-0]"}, told(p.Reserved))
	require.Equal(t, "monday", p.Reserved[0].Spec.Target.Restart)
}

func TestANewPodCarriesTheRestartThatWasAskedForLast(t *testing.T) {
	w := block("db", 0)
	w.stage(v1alpha1.StagedIndex{Index: 0, Presence: v1alpha1.Present, Revision: "r1", Restart: "monday"})
	require.Equal(t, v1alpha1.Target{Revision: "r1", Restart: "monday"}, Make(w.Input).Reserved[0].Spec.Target)
}

func TestTheLedgerTellsHowFarTheBlockIs(t *testing.T) {
	w := block("db", 0).present("r2", 0, 1, 2).pods("r2", 0, 1).pods("r1", 2)
	w.StatefulPods[1].Status.Available = false
	s := Make(w.Input).Status
	require.Equal(t, int32(3), s.Wanted)
	require.Equal(t, int32(1), s.Settled)
	require.Equal(t, int32(1), s.Open)
	require.Equal(t, int64(1), s.ObservedGeneration)
}

func TestOneEndedInstanceIsReleasedLazilyAndTheLastAtOnce(t *testing.T) {
	w := block("db", 0).present("r2", 0, 1).pods("r1", 0, 1)
	w.store(Make(w.Input))
	w.StatefulPods[1].Spec.Revision = "r2"
	w.end("db-0-dep-1", v1alpha1.Succeeded, 1)
	p := Make(w.Input)
	require.False(t, p.StatusUrgent)
	require.True(t, p.Status.Claims[0].Instances[1].Released)
	w.StatefulPods[0].Spec.Revision = "r2"
	w.end("db-0-dep-1", v1alpha1.Succeeded)
	p = Make(w.Input)
	require.True(t, p.StatusUrgent)
	require.Empty(t, p.Status.Claims)
}

func TestASetThatIsMadeAgainTakesTheNewestVolumesOfEachIndex(t *testing.T) {
	claim := func(index, incarnation string) corev1.PersistentVolumeClaim {
		return corev1.PersistentVolumeClaim{ObjectMeta: metav1.ObjectMeta{Labels: map[string]string{v1alpha1.LabelIndex: index, v1alpha1.LabelIncarnation: incarnation}}}
	}
	w := block("db", 0).present("r1", 0, 1)
	require.True(t, NeedsPVCs(w.Input))
	w.PVCs = []corev1.PersistentVolumeClaim{claim("0", "0"), claim("1", "0"), claim("1", "2"), claim("1", "1")}
	p := Make(w.Input)
	require.Len(t, p.Reserved, 1)
	require.Equal(t, []string{"db-0", "db-1-i2"}, podsOf(p.Reserved[0]))

	no := false
	w.Set.Spec.Retention = &v1alpha1.Retention{Reuse: &no}
	require.Equal(t, []string{"db-0-i1", "db-1-i3"}, podsOf(Make(w.Input).Reserved[0]), "none of the old ones is wanted")
	require.False(t, NeedsPVCs(w.pods("r1", 0, 1).Input))
}

func TestAnIndexComesBackAsTheStatefulPodThatHasItsData(t *testing.T) {
	claim := func(incarnation string, notes ...string) corev1.PersistentVolumeClaim {
		c := corev1.PersistentVolumeClaim{ObjectMeta: metav1.ObjectMeta{Labels: map[string]string{v1alpha1.LabelIndex: "0", v1alpha1.LabelIncarnation: incarnation}}}
		for _, n := range notes {
			metav1.SetMetaDataAnnotation(&c.ObjectMeta, n, "true")
		}
		return c
	}
	for name, c := range map[string]struct {
		claims []corev1.PersistentVolumeClaim
		want   string
	}{
		"its volumes moved with it":      {[]corev1.PersistentVolumeClaim{claim("0")}, "db-0"},
		"a move was called off":          {[]corev1.PersistentVolumeClaim{claim("1"), claim("3", v1alpha1.AnnotationFilling)}, "db-0-i1"},
		"it moved":                       {[]corev1.PersistentVolumeClaim{claim("0"), claim("3")}, "db-0-i3"},
		"only what a move began is left": {[]corev1.PersistentVolumeClaim{claim("3", v1alpha1.AnnotationFilling)}, "db-0-i3"},
	} {
		w := block("db", 0).present("r1", 0)
		w.Index.Status.Incarnations = []v1alpha1.IndexIncarnation{{Index: 0, Incarnation: 3}}
		require.True(t, NeedsPVCs(w.Input), name)
		w.PVCs = c.claims
		p := Make(w.Input)
		require.Equal(t, []string{c.want}, podsOf(p.Reserved[0]), name)
		require.Equal(t, w.Index.Status.Incarnations, p.Status.Incarnations, "%s: the next one is new all the same", name)

		w.Index.Status.Incarnations = nil
		p = Make(w.Input)
		require.Equal(t, []string{c.want}, podsOf(p.Reserved[0]), "%s: also for a set that is made again", name)
		if highest := leftoversByIndex(c.claims)[0].highest; highest > 0 {
			require.Equal(t, []v1alpha1.IndexIncarnation{{Index: 0, Incarnation: highest}}, p.Status.Incarnations, name)
		}
	}

	w := block("db", 0).present("r1", 0).pods("r1", 0)
	w.Index.Status.Incarnations = []v1alpha1.IndexIncarnation{{Index: 0, Incarnation: 3}}
	w.StatefulPods[0].Spec.State = v1alpha1.Stopped
	require.Equal(t, []string{"db-0"}, podsOf(Make(w.Input).Reserved[0]), "its removal was called off")
}

func podsOf(op v1alpha1.Operation) []string {
	var names []string
	for _, i := range op.Spec.Instances {
		names = append(names, i.Pod)
	}
	return names
}
