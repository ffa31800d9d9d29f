package listatefulset

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/model/indexrange"
)

// blockOf tells a block as "r1: 0-2; absent: 3".
func blockOf(x *v1alpha1.PodIndex) string {
	by := map[string][]int32{}
	for _, e := range x.Spec.Indices {
		k := e.Revision
		if e.Presence == v1alpha1.Absent {
			k = "absent"
		}
		by[k] = append(by[k], e.Index)
	}
	var parts []string
	for k, indices := range by {
		parts = append(parts, fmt.Sprintf("%s: %s", k, indexrange.Format(indexrange.Of(indices))))
	}
	slices.Sort(parts)
	return fmt.Sprint(parts)
}

func revisionOf(image string) string {
	tmpl, err := ReadTemplate(template(image).Raw)
	if err != nil {
		panic(err)
	}
	return RevisionName("db", tmpl.Canonical, 0)
}

func TestANewSetGetsARevisionItsBlocksAndAService(t *testing.T) {
	w := set("db", 300, "a")
	p := Make(w.Input)
	require.Equal(t, revisionOf("a"), p.Revisions[0].Name)
	require.Equal(t, "uid-set", string(p.Revisions[0].OwnerReferences[0].UID))
	require.Len(t, p.IndexChanges.Create, 2)
	require.Equal(t, "db-1", p.IndexChanges.Create[0].Name, "the highest block comes first")
	require.Equal(t, "["+revisionOf("a")+": 256-299]", blockOf(&p.IndexChanges.Create[0]))
	require.Equal(t, "["+revisionOf("a")+": 0-255]", blockOf(&p.IndexChanges.Create[1]))
	require.Equal(t, int64(1), p.IndexChanges.Create[0].Spec.SetGeneration)
	require.Len(t, p.Services, 1)
}

func TestAShrinkingSetStagesTheHighestIndicesAbsent(t *testing.T) {
	w := set("db", 5, "a").settle().replicas(2)
	p := Make(w.Input)
	require.Len(t, p.IndexChanges.Update, 1)
	require.Equal(t, "[absent: 2-4 "+revisionOf("a")+": 0-1]", blockOf(&p.IndexChanges.Update[0]))
	w.settle().replicas(3)
	require.Equal(t, "[absent: 3-4 "+revisionOf("a")+": 0-2]", blockOf(&Make(w.Input).IndexChanges.Update[0]))
}

func TestAStatefulPodBeyondWhatWasEverDesiredIsAbsent(t *testing.T) {
	w := set("db", 1, "a")
	w.StatefulPods = []v1alpha1.StatefulPod{statefulPod("db", 7, "old")}
	require.Equal(t, "[absent: 7 "+revisionOf("a")+": 0]", blockOf(&Make(w.Input).IndexChanges.Create[0]))
}

func TestASetSeenOlderThanWhatWasDesiredChangesNothing(t *testing.T) {
	w := set("db", 2, "a").settle()
	old := w.Set.DeepCopy()
	w.replicas(1).settle().replicas(2).settle()
	w.Set = old
	require.Equal(t, Plan{Stale: true}, Make(w.Input))
}

func TestAnEditThatChangesNothingNewIsRecordedInEveryBlock(t *testing.T) {
	w := set("db", 300, "a").settle().edit(func(s *v1alpha1.LiStatefulSetSpec) { s.Paused = v1alpha1.PausedAll })
	p := Make(w.Input)
	require.Len(t, p.IndexChanges.Update, 2)
	for i := range p.IndexChanges.Update {
		require.Equal(t, int64(2), p.IndexChanges.Update[i].Spec.SetGeneration)
	}
}

func TestDesiredStateLeavesMaintenanceRequestsAlone(t *testing.T) {
	w := set("db", 2, "a").settle()
	request := []v1alpha1.MaintenanceWish{{Index: 1, Mode: "temporary", Cause: "maintenance"}}
	w.Indexes[0].Spec.Maintenance = request
	p := Make(w.image("b").Input)
	require.Equal(t, request, p.IndexChanges.Update[0].Spec.Maintenance)
}

func TestABrokenTemplateChangesNothingAndSaysWhy(t *testing.T) {
	w := set("db", 2, "a").settle()
	w.edit(func(s *v1alpha1.LiStatefulSetSpec) {
		s.Template.Raw = []byte(`{"spec":{"containerz":[]}}`)
		s.Replicas = ptr.To(int32(9))
	})
	p := Make(w.Input)
	require.True(t, p.IndexChanges.Empty())
	require.Empty(t, p.Revisions)
	require.Empty(t, p.Unused)
	require.Equal(t, stateInvalid, p.Status.Summary.State)
	requireCondition(t, p.Status, v1alpha1.ConditionTemplateValid, metav1.ConditionFalse, `unknown field "spec.containerz"`)
	requireCondition(t, p.Status, v1alpha1.ConditionStalled, metav1.ConditionTrue, `unknown field "spec.containerz"`)
	require.Equal(t, revisionOf("a"), p.Status.UpdateRevision)
}

func TestGoingBackReusesTheRevisionAndLeavesPodsThatNeverLeftIt(t *testing.T) {
	w := set("db", 3, "a").settle().image("b")
	p := Make(w.Input)
	w.store(p)
	w.StatefulPods[2] = statefulPod("db", 2, revisionOf("b"))
	w.image("a")
	p = Make(w.Input)
	require.Empty(t, p.Revisions)
	require.Equal(t, revisionOf("a"), p.Status.UpdateRevision)
	w.store(p)
	require.Equal(t, "["+revisionOf("a")+": 0-2]", blockOf(&w.Indexes[0]))
	require.Equal(t, revisionOf("a"), w.StatefulPods[0].Spec.Revision, "as desired: nothing is ordered for it")
	require.Len(t, w.Revisions, 2)
}

func TestTwoRevisionsOfEqualContentRollNothing(t *testing.T) {
	w := set("db", 3, "a").settle()
	twin := *w.Revisions[0].DeepCopy()
	twin.Name = "aaa"
	w.Revisions = append(w.Revisions, twin)
	w.StatefulPods[1] = statefulPod("db", 1, "aaa")
	w.Indexes[0].Spec.Indices[1].Revision = "aaa"
	w.Set.Status.UpdateRevision = ""
	for range 3 {
		p := Make(w.Input)
		require.Empty(t, p.Revisions)
		require.True(t, p.IndexChanges.Empty(), "each index keeps the twin it has")
		require.Equal(t, int32(3), p.Status.UpdatedReplicas)
		w.store(p)
		slices.Reverse(w.Revisions)
	}
}

func TestADifferentTemplateUnderTheSameNameGetsASuffix(t *testing.T) {
	w := set("db", 1, "a")
	other := NewRevision(w.Set, []byte(`{"other":true}`), 0)
	other.Name = revisionOf("a")
	w.Revisions = []v1alpha1.Revision{*other}
	p := Make(w.Input)
	require.Equal(t, revisionOf("a")+"-1", p.Revisions[0].Name)
	require.Equal(t, revisionOf("a")+"-1", p.IndexChanges.Create[0].Spec.Indices[0].Revision)
}

func TestTheHistoryLimitRemovesTheOldestUnusedRevision(t *testing.T) {
	w := set("db", 1, "v0").settle()
	w.Set.Spec.RevisionHistoryLimit = ptr.To(int32(2))
	for i := 1; i <= 4; i++ {
		w.Now = w.Now.Add(time.Minute)
		w.image(fmt.Sprintf("v%d", i)).settle()
	}
	var left []string
	for _, r := range w.Revisions {
		left = append(left, r.Name)
	}
	require.Equal(t, []string{revisionOf("v2"), revisionOf("v3"), revisionOf("v4")}, left)
}

func TestARevisionThatAnythingNamesIsNeverRemoved(t *testing.T) {
	for name, use := range map[string]func(w *world, r string){
		"desired":  func(w *world, r string) { w.Indexes[0].Spec.Indices[0].Revision = r },
		"approved": func(w *world, r string) { w.StatefulPods[0].Spec.Revision = r },
		"run":      func(w *world, r string) { w.StatefulPods[0].Status.PodRevision = r },
		"gone back to": func(w *world, r string) {
			w.StatefulPods[0].Spec.Grant = &v1alpha1.Grant{Previous: &v1alpha1.Approved{Revision: r}}
		},
		"reserved": func(w *world, r string) {
			w.Indexes[0].Status.Claims = []v1alpha1.Claim{{Target: v1alpha1.Target{Revision: r}}}
		},
		"current":        func(w *world, r string) { w.Set.Status.CurrentRevision = r },
		"ordered":        func(w *world, r string) { w.Operations[0].Spec.Target.Revision = r },
		"nothing at all": func(*world, string) {},
	} {
		w := set("db", 1, "a").settle().image("b").settle()
		w.Set.Spec.RevisionHistoryLimit = ptr.To(int32(0))
		w.Revisions = []v1alpha1.Revision{*NewRevision(w.Set, []byte(`{"old":1}`), 0), w.Revisions[len(w.Revisions)-1]}
		w.Operations = []v1alpha1.Operation{operation("db-0-dep-1", v1alpha1.Deployment, "db-0", v1alpha1.Waiting, "x", "y")}
		use(w, w.Revisions[0].Name)
		require.Equal(t, name == "nothing at all", len(Make(w.Input).Unused) == 1, name)
	}
}
