package cause

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"

	"assent.dev/assent/operator/api/v1alpha1"
)

func tainted(keys ...string) (taints []corev1.Taint) {
	for _, key := range keys {
		taints = append(taints, corev1.Taint{Key: key, Effect: corev1.TaintEffectNoSchedule})
	}
	return taints
}

// firstWay is the command of the first way out that changes a node; "!" marks a risk.
func firstWay(in *Input) string {
	for _, w := range New(*in).Status().WaysOut {
		if strings.Contains(w.Command, " node ") || strings.Contains(w.Command, "uncordon") {
			return strings.ReplaceAll(w.Command, "kubectl ", "") + strings.Repeat("!", min(len(w.Risk), 1))
		}
	}
	return ""
}

func TestNodes(t *testing.T) {
	t.Run("cancel removes all marks", func(t *testing.T) {
		const mark, evict, maintain = v1alpha1.AnnotationMaintenance, v1alpha1.CauseEviction, v1alpha1.CauseMaintenance
		for name, c := range map[string]struct {
			cause  string
			node   *Node
			record string
			want   string
		}{
			"a cordon":                   {evict, &Node{Cordoned: true, Taints: tainted(corev1.TaintNodeUnschedulable)}, "", "uncordon n0"},
			"a tolerated taint stays":    {evict, &Node{Cordoned: true, Taints: tainted("dedicated")}, "", "uncordon n0"},
			"a stranger's taint":         {evict, &Node{Taints: tainted("dedicated", "patching")}, "", "taint node n0 patching-!"},
			"an autoscaler goes on":      {evict, &Node{Cordoned: true, Taints: tainted("karpenter.sh/disrupted")}, "", ""},
			"an open node":               {evict, &Node{}, "", ""},
			"the annotation":             {maintain, &Node{Annotated: true}, "", "annotate node n0 " + mark + "-"},
			"and its deadline":           {maintain, &Node{Annotated: true, Timed: true}, "", "annotate node n0 " + mark + "- && annotate node n0 " + mark + "-deadline-"},
			"the mark as a taint":        {maintain, &Node{Cordoned: true, Taints: tainted(mark)}, "", "taint node n0 " + mark + "- && uncordon n0"},
			"unreadable, and marked":     {maintain, nil, "", "annotate node n0 " + mark + "- && uncordon n0"},
			"unreadable, and drained":    {evict, nil, `{"emptied":true}`, "uncordon n0"},
			"unreadable, and still open": {evict, nil, `{}`, ""},
		} {
			t.Run(name, func(t *testing.T) {
				in := rollout("shop.backup")
				in.Operations[0].Spec = v1alpha1.OperationSpec{Type: v1alpha1.Disrupt, Cause: c.cause, Target: v1alpha1.Target{Node: "n0"}}
				in.Pods = []corev1.Pod{{Spec: corev1.PodSpec{Tolerations: []corev1.Toleration{{Key: "dedicated", Operator: corev1.TolerationOpExists}}}}}
				in.StatefulPods[0].Annotations = map[string]string{v1alpha1.AnnotationEvictionWish: c.record}
				if c.node != nil {
					in.Nodes = map[string]Node{"n0": *c.node}
				}
				require.Equal(t, c.want, firstWay(in))
			})
		}
	})

	t.Run("taint keeps a pod from its volumes", func(t *testing.T) {
		in := rollout().with(down(""))
		in.Pods[0].Spec.NodeName, in.StatefulPods[2].Status.NodeBound = "", true
		in.Nodes = map[string]Node{"n2": {Taints: tainted("patching")}}
		require.Equal(t, CodeNodeClosed, New(*in).Status().Code)
		require.Equal(t, "taint node n2 patching-!", firstWay(in))
	})

	t.Run("node of an autoscaler is not reopened", func(t *testing.T) {
		s := situation{Input: rollout(), node: "n0"}
		s.Nodes = map[string]Node{"n0": {Cordoned: true, Taints: tainted("ToBeDeletedByClusterAutoscaler")}}
		require.Empty(t, openNode(s).Command)
	})
}
