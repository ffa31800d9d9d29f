package listatefulset

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/model/indexrange"
)

func byCount(name, image string, n int32) v1alpha1.Canary {
	return v1alpha1.Canary{Name: name, Count: ptr.To(n), Template: template(image)}
}

func byPercent(name, image string, n int32) v1alpha1.Canary {
	return v1alpha1.Canary{Name: name, Percent: ptr.To(n), Template: template(image)}
}

func byIndex(name, image string, indices ...int32) v1alpha1.Canary {
	return v1alpha1.Canary{Name: name, Indices: indices, Template: template(image)}
}

func (w *world) canaries(all ...v1alpha1.Canary) *world {
	return w.edit(func(s *v1alpha1.LiStatefulSetSpec) { s.Canaries = all })
}

// members are the indices of each canary as desired.
func (w *world) members() map[string]string {
	by := map[string][]int32{}
	for _, x := range w.Indexes {
		for _, e := range x.Spec.Indices {
			if e.Canary != "" {
				by[e.Canary] = append(by[e.Canary], e.Index)
			}
		}
	}
	text := map[string]string{}
	for name, indices := range by {
		text[name] = indexrange.Format(indexrange.Of(indices))
	}
	return text
}

// images tells what each index of the first block is desired to run, such as "a a b"; an absent one is "-".
func (w *world) images() string {
	of := map[string]string{"": "-"}
	for _, image := range []string{"a", "b", "c", "d", "e"} {
		of[revisionOf(image)] = image
	}
	var list []string
	for _, e := range w.Indexes[0].Spec.Indices {
		list = append(list, of[e.Revision])
	}
	return strings.Join(list, " ")
}

func TestCanariesOfAllKindsShareASet(t *testing.T) {
	type m = map[string]string
	for name, c := range map[string]struct {
		replicas int32
		canaries []v1alpha1.Canary
		want     m
	}{
		"by indices":                          {5, []v1alpha1.Canary{byIndex("x", "b", 0, 3)}, m{"x": "0,3"}},
		"by count, from the top":              {5, []v1alpha1.Canary{byCount("x", "b", 2)}, m{"x": "3-4"}},
		"by percent, rounded up":              {11, []v1alpha1.Canary{byPercent("x", "b", 10)}, m{"x": "9-10"}},
		"never all by percent":                {3, []v1alpha1.Canary{byPercent("x", "b", 100)}, m{"x": "1-2"}},
		"never all by count":                  {3, []v1alpha1.Canary{byCount("x", "b", 7)}, m{"x": "1-2"}},
		"a single pod is the baseline":        {1, []v1alpha1.Canary{byPercent("x", "b", 10)}, m{}},
		"no pod at all":                       {0, []v1alpha1.Canary{byPercent("x", "b", 10)}, m{}},
		"over all blocks":                     {600, []v1alpha1.Canary{byPercent("x", "b", 20)}, m{"x": "480-599"}},
		"several at once":                     {6, []v1alpha1.Canary{byCount("x", "b", 1), byCount("y", "c", 2), byIndex("z", "d", 5)}, m{"x": "4", "y": "2-3", "z": "5"}},
		"an index belongs to the first":       {4, []v1alpha1.Canary{byIndex("x", "b", 1, 2), byIndex("y", "c", 2, 3)}, m{"x": "1-2", "y": "3"}},
		"one pod stays to the baseline":       {3, []v1alpha1.Canary{byCount("x", "b", 2), byCount("y", "c", 2)}, m{"x": "1-2"}},
		"an index that is not wanted is none": {2, []v1alpha1.Canary{byIndex("x", "b", 1, 7)}, m{"x": "1"}},
	} {
		w := set("db", c.replicas, "a").canaries(c.canaries...).settle()
		require.Equal(t, c.want, w.members(), name)
	}
}

func TestEachCanaryRunsItsOwnRevisionAndTheStatusSaysHowFarItIs(t *testing.T) {
	w := set("db", 5, "a").settle().canaries(byCount("new", "b", 1), byIndex("old", "c", 0))
	p := Make(w.Input)
	require.Len(t, p.Revisions, 2)
	w.store(p)
	require.Equal(t, "c a a a b", w.images())
	require.Equal(t, []v1alpha1.CanaryStatus{
		{Name: "new", Revision: revisionOf("b"), Indices: "4", Wanted: 1},
		{Name: "old", Revision: revisionOf("c"), Indices: "0", Wanted: 1},
	}, w.Set.Status.Canaries)
	require.Equal(t, int32(3), w.Set.Status.UpdatedReplicas)
	require.Nil(t, w.Set.Status.CanariesDoneAt)

	w.StatefulPods[4] = statefulPod("db", 4, revisionOf("b"))
	w.store(Make(w.Input))
	require.Equal(t, int32(1), w.Set.Status.Canaries[0].Available)
	require.Nil(t, w.Set.Status.CanariesDoneAt, "one is not done yet")

	w.Now = noon.Add(time.Hour)
	w.settle()
	require.Equal(t, w.Now, w.Set.Status.CanariesDoneAt.Time)
	require.Equal(t, int32(5), w.Set.Status.UpdatedReplicas, "each at what is wanted of it")
	requireCondition(t, w.Set.Status, v1alpha1.ConditionReady, metav1.ConditionTrue, "")
	require.Equal(t, "canary new runs on 4: copy its template to spec.template, or remove the canary; canary old runs on 0: copy its template to spec.template, or remove the canary",
		w.Set.Status.Summary.WaitingFor)

	w.Now = w.Now.Add(time.Hour)
	w.store(Make(w.Input))
	require.Equal(t, noon.Add(time.Hour), w.Set.Status.CanariesDoneAt.Time)
	w.store(Make(w.canaries(byCount("new", "d", 1)).Input))
	require.Nil(t, w.Set.Status.CanariesDoneAt, "another template has to prove itself anew")
	require.Empty(t, Make(w.canaries().Input).Status.Canaries)
}

func TestACanaryKeepsItsMembersWhileTheSetGrowsAndShrinks(t *testing.T) {
	w := set("db", 10, "a").canaries(byPercent("new", "b", 10)).settle()
	require.Equal(t, map[string]string{"new": "9"}, w.members())
	w.replicas(20).settle()
	require.Equal(t, map[string]string{"new": "9,19"}, w.members())
	w.replicas(30).settle()
	require.Equal(t, map[string]string{"new": "9,19,29"}, w.members())
	w.replicas(20).settle()
	require.Equal(t, map[string]string{"new": "9,19"}, w.members())
	w.canaries(byCount("new", "b", 1)).settle()
	require.Equal(t, map[string]string{"new": "9"}, w.members(), "the highest is dropped")
	w.replicas(5).settle()
	require.Equal(t, map[string]string{"new": "4"}, w.members())
}

func TestADeadPodReturnsOnTheRevisionThatItsIndexHolds(t *testing.T) {
	w := set("db", 3, "a").canaries(byIndex("new", "b", 2)).settle()
	require.Equal(t, "a a b", w.images())
	for i := range w.StatefulPods { // each dies in turn, or loses its StatefulPod altogether
		statefulPods := w.StatefulPods
		w.StatefulPods = append(append([]v1alpha1.StatefulPod{}, statefulPods[:i]...), statefulPods[i+1:]...)
		require.True(t, Make(w.Input).IndexChanges.Empty())
		w.StatefulPods = statefulPods
	}
}

func TestAnEndedCanaryGoesBackToTheBaselineOrBecomesIt(t *testing.T) {
	w := set("db", 3, "a").canaries(byCount("new", "b", 1)).settle()
	w.edit(func(s *v1alpha1.LiStatefulSetSpec) { s.Canaries, s.Template = nil, template("b") })
	p := Make(w.Input)
	require.Empty(t, p.Revisions, "promoted: the canary's Revision is the template's")
	w.store(p)
	require.Equal(t, "b b b", w.images())
	w.image("a").settle()
	require.Equal(t, "a a a", w.images())
}

func TestAPatchFollowsTheTemplateAndIsPromotedWithoutARestart(t *testing.T) {
	withHost := func(image string) []byte {
		return []byte(`{"spec": {"hostname": "h", "containers": [{"name": "main", "image": "` + image + `"}]}}`)
	}
	patched := v1alpha1.Canary{Name: "new", Indices: []int32{2}, Patch: "spec:\n  containers: [{name: main, image: b}]\n"}
	w := set("db", 3, "a").canaries(patched).settle()
	require.Equal(t, "a a b", w.images())

	w.edit(func(s *v1alpha1.LiStatefulSetSpec) { s.Template.Raw = withHost("a") }).settle()
	followed := w.Indexes[0].Spec.Indices[2].Revision
	require.NotContains(t, []string{revisionOf("b"), w.Indexes[0].Spec.Indices[0].Revision}, followed)

	w.canaries().edit(func(s *v1alpha1.LiStatefulSetSpec) { s.Template.Raw = withHost("b") }).settle()
	for _, e := range w.Indexes[0].Spec.Indices {
		require.Equal(t, followed, e.Revision)
	}
}

func TestUndoTakesAPatchedCanaryBack(t *testing.T) {
	w := set("db", 3, "a").canaries(v1alpha1.Canary{Name: "new", Indices: []int32{2}, Patch: "spec: {hostname: h}"}).settle()
	require.Equal(t, revisionOf("a"), w.Set.Status.CurrentRevision, "a canary is no unfinished rollout")
	require.Contains(t, w.Set.Status.Summary.WaitingFor, "apply its patch to spec.template")
	require.Equal(t, revisionOf("b"), w.image("b").settle().Set.Status.CurrentRevision)
	good := w.Set.Status.Canaries[0].Revision

	w.store(Make(w.image("c").Input))
	w.StatefulPods[2] = statefulPod("db", 2, w.Set.Status.Canaries[0].Revision)
	w.store(Make(w.Input))
	require.Equal(t, revisionOf("b"), w.Set.Status.CurrentRevision)

	w.store(Make(w.edit(func(s *v1alpha1.LiStatefulSetSpec) { s.Revision = revisionOf("b") }).Input))
	require.Equal(t, good, w.Indexes[0].Spec.Indices[2].Revision)
}

func TestACanaryThatCannotBeUsedLeavesItsMembersAsTheyAre(t *testing.T) {
	w := set("db", 4, "a").canaries(byIndex("new", "b", 1), byIndex("other", "c", 2)).settle()
	broken := v1alpha1.Canary{Name: "new", Indices: []int32{0, 1}, Template: template("b")}
	broken.Template.Raw = []byte(`{"spec":{"containerz":[]}}`)
	w.canaries(broken, byIndex("other", "d", 2)).image("e")
	w.store(Make(w.Input))
	require.Equal(t, "a b d e", w.images())
	s := w.settle().Set.Status
	require.Equal(t, stateInvalid, s.Summary.State)
	requireCondition(t, s, v1alpha1.ConditionTemplateValid, metav1.ConditionFalse, `spec.canaries[new].template: unknown field "spec.containerz"`)
	requireCondition(t, s, v1alpha1.ConditionStalled, metav1.ConditionTrue, "the canary's pods keep their current Revision")
	requireCondition(t, s, v1alpha1.ConditionReady, metav1.ConditionFalse, "")
	require.Empty(t, s.Canaries[0].Revision)
	require.Nil(t, s.CanariesDoneAt)
}

func TestUndoRunsANamedRevisionAndCanariesKeepTheirOwn(t *testing.T) {
	w := set("db", 3, "a").settle().image("b").canaries(byIndex("new", "c", 2)).settle()
	undo := func(name string) Plan {
		return Make(w.edit(func(s *v1alpha1.LiStatefulSetSpec) { s.Revision = name }).Input)
	}
	p := undo("db-nothing")
	require.True(t, p.IndexChanges.Empty())
	require.Empty(t, p.Unused)
	requireCondition(t, p.Status, v1alpha1.ConditionTemplateValid, metav1.ConditionFalse, "spec.revision: this set has no Revision db-nothing; write one of")
	requireCondition(t, p.Status, v1alpha1.ConditionStalled, metav1.ConditionTrue, revisionOf("a"))
	require.Equal(t, revisionOf("b"), p.Status.UpdateRevision)

	p = undo(revisionOf("a"))
	require.Empty(t, p.Revisions)
	w.store(p)
	require.Equal(t, "a a c", w.images())
	require.Equal(t, revisionOf("a"), p.Status.UpdateRevision)
	w.edit(func(s *v1alpha1.LiStatefulSetSpec) { s.Template.Raw = []byte(`{}`) }).settle()
	requireCondition(t, w.Set.Status, v1alpha1.ConditionReady, metav1.ConditionTrue, "")
	w.edit(func(s *v1alpha1.LiStatefulSetSpec) { s.Template = template("b") })
	undo("")
	require.Equal(t, revisionOf("b"), w.settle().Set.Status.UpdateRevision)
}

func TestARevisionInUseOutlivesTheHistoryLimit(t *testing.T) {
	w := set("db", 3, "a").settle().image("b").settle().image("c").settle()
	w.edit(func(s *v1alpha1.LiStatefulSetSpec) {
		s.RevisionHistoryLimit, s.Revision = ptr.To(int32(0)), revisionOf("a")
		s.Canaries = []v1alpha1.Canary{byIndex("new", "b", 9)} // no member, but wanted
	}).settle()
	var left []string
	for _, r := range w.Revisions {
		left = append(left, r.Name)
	}
	require.ElementsMatch(t, []string{revisionOf("a"), revisionOf("b")}, left)
}
