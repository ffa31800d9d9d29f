package listatefulset

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/api/validate/content"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"assent.dev/assent/operator/api/v1alpha1"
)

func TestTheBudgetAsksForAllPodsButOne(t *testing.T) {
	swapping := set("db", 3, "a").settle()
	replacement := statefulPod("db", 1, revisionOf("a"))
	replacement.Name, replacement.Spec.Incarnation = "db-1-i1", 1
	swapping.StatefulPods = append(swapping.StatefulPods, replacement)
	for name, c := range map[string]struct {
		*world
		want int32
	}{
		"no pod":            {set("db", 0, "a").settle(), 0},
		"one pod":           {set("db", 1, "a").settle(), 0},
		"three pods":        {set("db", 3, "a").settle(), 2},
		"two more to come":  {set("db", 3, "a").settle().replicas(5), 4},
		"two still to go":   {set("db", 5, "a").settle().replicas(3), 4},
		"two have gone":     {set("db", 5, "a").settle().replicas(3).settle(), 2},
		"a swap's new side": {swapping, 3},
	} {
		require.Equal(t, c.want, c.store(Make(c.Input)).PDBs[0].Spec.MinAvailable.IntVal, name)
	}
}

func TestAServiceOfSomebodyElseIsNeverWrittenAndToldOfWhereItDoesNotFit(t *testing.T) {
	for name, c := range map[string]struct {
		serviceName string
		spec        corev1.ServiceSpec
		unfit       string
	}{
		"named as the set": {"", corev1.ServiceSpec{ClusterIP: "None", Selector: map[string]string{v1alpha1.LabelSet: "db"}}, ""},
		"not headless":     {"db", corev1.ServiceSpec{ClusterIP: "10.0.0.1"}, "Service db is not headless"},
		"of other pods":    {"db", corev1.ServiceSpec{ClusterIP: "None", Selector: map[string]string{"app": "web"}}, "selects other pods (app=web)"},
		"missing":          {"peers", corev1.ServiceSpec{}, "Service peers does not exist"},
	} {
		t.Run(name, func(t *testing.T) {
			w := set("db", 1, "a").edit(func(s *v1alpha1.LiStatefulSetSpec) { s.ServiceName = c.serviceName })
			theirs := corev1.Service{ObjectMeta: metav1.ObjectMeta{Name: "db"}, Spec: c.spec}
			w.Services = []corev1.Service{theirs}
			require.Equal(t, []corev1.Service{theirs}, w.settle().Services)
			require.Equal(t, stateStable, w.Set.Status.Summary.State)
			if c.unfit == "" {
				require.Nil(t, meta.FindStatusCondition(w.Set.Status.Conditions, v1alpha1.ConditionServiceFits))
				return
			}
			requireCondition(t, w.Set.Status, v1alpha1.ConditionServiceFits, metav1.ConditionFalse, c.unfit)
		})
	}
}

func TestAClaimFollowsEachEditOfItsTemplateOnce(t *testing.T) {
	type m = map[string]string
	const options = "argocd.argoproj.io/sync-options"
	first := pvcMetadata{Labels: m{"chart": "1", "old": "x"}, Annotations: m{options: "A=b", corev1.BetaStorageClassAnnotation: "fast"}}
	c := &corev1.PersistentVolumeClaim{ObjectMeta: metav1.ObjectMeta{
		Labels:      m{"chart": "1", "old": "x", "theirs": "y", v1alpha1.LabelSet: "db"},
		Annotations: m{options: "A=b,Prune=false,Delete=false", corev1.BetaStorageClassAnnotation: "fast"},
	}}
	require.False(t, syncPVCMetadata(c, pvcTemplate{first, first}))

	second := pvcTemplate{first, pvcMetadata{Labels: m{"chart": "2", "new": "z", v1alpha1.LabelSet: "other"}}}
	require.True(t, syncPVCMetadata(c, second))
	require.Equal(t, m{"chart": "2", "new": "z", "theirs": "y", v1alpha1.LabelSet: "db"}, c.Labels)
	require.Subset(t, c.Annotations, m{options: "Prune=false,Delete=false", corev1.BetaStorageClassAnnotation: "fast"})
	c.Labels["chart"] = "by a tool"
	require.False(t, syncPVCMetadata(c, second))

	require.True(t, syncPVCMetadata(c, pvcTemplate{first, first}))
	require.Equal(t, m{"chart": "1", "old": "x", "theirs": "y", v1alpha1.LabelSet: "db"}, c.Labels)
}

func TestOnlyALostRestartMarkRestartsNobody(t *testing.T) {
	const mark = `"kubectl.kubernetes.io/restartedAt":"monday"`
	with := func(annotations, image string) func(*v1alpha1.LiStatefulSetSpec) {
		return func(s *v1alpha1.LiStatefulSetSpec) {
			s.Template.Raw = fmt.Appendf(nil, `{"metadata":{"annotations":{%s}},"spec":{"containers":[{"name":"main","image":%q}]}}`, annotations, image)
		}
	}
	for name, c := range map[string]struct {
		before, after, image string
		restarts             bool
	}{
		"the mark goes":            {mark, "", "a", false},
		"a time goes":              {`"example.com/redeployed":"2026-12-24T10:00:00Z","x":"y"`, `"x":"y"`, "a", false},
		"the mark comes":           {"", mark, "a", true},
		"the mark changes":         {mark, strings.Replace(mark, "monday", "friday", 1), "a", true},
		"a setting goes with it":   {mark + `,"example.com/inject":"true"`, "", "a", true},
		"it goes with a new image": {mark, "", "b", true},
	} {
		w := set("db", 1, "a").edit(with(c.before, "a")).settle()
		before := w.StatefulPods[0].Spec.Revision
		w.edit(with(c.after, c.image)).settle()
		require.Equal(t, c.restarts, before != w.StatefulPods[0].Spec.Revision, name)
		require.Equal(t, int32(1), w.Set.Status.UpdatedReplicas, name)
	}
}

func TestALostRestartMarkHidesNoChangeOfAnUnknownField(t *testing.T) {
	with := func(annotations string, future int) func(*v1alpha1.LiStatefulSetSpec) {
		return func(s *v1alpha1.LiStatefulSetSpec) {
			s.Template.Raw = fmt.Appendf(nil, `{"metadata":{"annotations":{%s}},"spec":{"containers":[{"name":"main"}],"future":%d}}`, annotations, future)
		}
	}
	w := set("db", 1, "a").edit(with(`"kubectl.kubernetes.io/restartedAt":"monday"`, 1)).settle()
	before := w.StatefulPods[0].Spec.Revision
	require.Equal(t, before, w.edit(with("", 1)).settle().StatefulPods[0].Spec.Revision)
	require.NotEqual(t, before, w.edit(with("", 2)).settle().StatefulPods[0].Spec.Revision)
}

func TestEveryRevisionOfTheLongestNameFitsIntoALabel(t *testing.T) {
	names := map[string]bool{}
	for attempt := range 12 {
		name := RevisionName(strings.Repeat("a", 52), []byte("{}"), attempt)
		require.Empty(t, content.IsLabelValue(name))
		names[name] = true
	}
	require.Len(t, names, 12)
}
