package maintain

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"assent.dev/assent/operator/internal/plan/upgrade"
)

func TestLastPodObstacles(t *testing.T) {
	for others, want := range map[string]int{"": 1, "b1": 0} {
		c := newChecked()
		c.addQuota("requests.memory", "1Gi", "0")
		c.forbidden = "MutatingWebhookConfiguration"
		c.addPods("web", 1, others)
		u := &Upgrade{Client: c.client(), lastSurvey: c.survey(t)}
		obstacles, err := u.lastPodObstacles(t.Context(), "a1", nil)
		require.NoError(t, err)
		require.Len(t, obstacles, want, "with further pods on %q", others)
	}
}

func TestLastNodeObstacles(t *testing.T) {
	for name, test := range map[string]struct {
		labeled           string
		movedBefore, held bool
	}{
		"the upgraded node has lost the label": {"a1", true, true},
		"it has kept the label":                {"a1 b1", true, false},
		"the pods never ran elsewhere":         {"a1", false, false},
	} {
		t.Run(name, func(t *testing.T) {
			c := newChecked()
			c.pod.Spec.NodeSelector = map[string]string{"disk": "ssd"}
			for i := range c.Nodes {
				if strings.Contains(test.labeled, c.Nodes[i].Name) {
					c.Nodes[i].Labels["disk"] = "ssd"
				}
			}
			moved := []upgrade.MovedWorkload{{Workload: upgrade.WorkloadOf(c.pod), MovedBefore: test.movedBefore}}
			obstacles := c.survey(t).lastNodeObstacles("a1", upgrade.State{Members: []upgrade.Member{{Moved: moved}}})
			require.Equal(t, test.held, len(obstacles) > 0, obstacles)
		})
	}
}

func TestPDBOfAStartingStatefulSet(t *testing.T) {
	for available, want := range map[int32]Verdict{1: Unknown, 2: Blocks} {
		c := surveyedNodes("a1 a2 a3")
		eachOf(c.addPods("web", 1, "a1 a2"), func(pod *corev1.Pod) { pod.OwnerReferences[0].Kind = "StatefulSet" })
		c.addPDB("web", 2, 0)
		c.statefulSets = []appsv1.StatefulSet{{
			ObjectMeta: metav1.ObjectMeta{UID: "web"}, Spec: appsv1.StatefulSetSpec{Replicas: new(int32(3))},
			Status: appsv1.StatefulSetStatus{Replicas: 2, ReadyReplicas: 2, AvailableReplicas: available},
		}}
		require.Equal(t, want, verdictOf(c.survey(t).pdbFindingsOn("a1", false)))
	}
}

func TestLastPodOfAShortWorkload(t *testing.T) {
	for name, test := range map[string]struct {
		replicas      int32
		beforeSkip    int
		hasGate, held bool
	}{
		"short since a skipped drain":   {replicas: 2, beforeSkip: 2, held: true},
		"scaled in since":               {replicas: 1, beforeSkip: 2},
		"as short as before that drain": {replicas: 2, beforeSkip: 1},
		"short, with a doubt":           {replicas: 2, hasGate: true, held: true},
		"whole, with a doubt":           {replicas: 1, hasGate: true},
		"short for a cause of its own":  {replicas: 2},
	} {
		t.Run(name, func(t *testing.T) {
			c := newChecked()
			c.replicas = test.replicas
			if test.hasGate {
				c.pod.Spec.SchedulingGates = []corev1.PodSchedulingGate{{Name: "queue"}}
			}
			skipped := map[upgrade.Workload]int{}
			if test.beforeSkip > 0 {
				skipped[upgrade.WorkloadOf(c.pod)] = test.beforeSkip
			}
			u := &Upgrade{Client: c.client(), lastSurvey: c.survey(t)}
			obstacles, err := u.lastPodObstacles(t.Context(), "a1", skipped)
			require.NoError(t, err)
			require.Equal(t, test.held, len(obstacles) > 0, obstacles)
		})
	}
}
