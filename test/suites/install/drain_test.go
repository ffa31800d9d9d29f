//go:build integration

package install_test

import (
	"os/exec"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/test/harness/wait"
)

// The stock kubectl, the two programs under their own accounts, and a policy that is asked before the pod goes.
func TestKubectlDrainEmptiesANodeThroughThePolicy(t *testing.T) {
	t.Parallel()
	cp, c := cluster(t)
	addNodesAndVolumes(t, c)
	acm, operator := startPrograms(t, cp, "default")
	key := client.ObjectKey{Namespace: "default", Name: "drained"}
	set := lifeSet(key)
	unstructured.RemoveNestedField(set.Object, "spec", "volumeClaimTemplates")
	require.NoError(t, unstructured.SetNestedField(set.Object, map[string]any{"spec": map[string]any{
		"containers": []any{map[string]any{"name": "main", "image": "life:one"}},
	}}, "spec", "template"))
	require.NoError(t, c.Create(t.Context(), set))
	all := func(s *v1alpha1.LiStatefulSet) bool {
		return s.Status.AvailableReplicas == 2 && s.Status.Summary.State == "Stable"
	}
	reaches(t, c, key, "two pods are made", all)

	pod := &corev1.Pod{}
	first := client.ObjectKey{Namespace: "default", Name: "drained-0"}
	require.NoError(t, c.Get(t.Context(), first, pod))
	node := pod.Spec.NodeName
	kubectl, err := cp.Binary("kubectl")
	require.NoError(t, err)
	out, err := exec.CommandContext(t.Context(), kubectl, "drain", node, "--kubeconfig="+cp.Kubeconfig(), "--force", "--timeout=90s").CombinedOutput()
	require.NoError(t, err, "%s", out)
	require.Contains(t, string(out), "eviction of pod drained-0 is waiting for policy approval")
	require.Contains(t, string(out), "node/"+node+" drained")

	// The set may not have noticed yet that the pod was gone for a moment.
	wait.For(t, "it runs elsewhere", func() bool {
		return c.Get(t.Context(), first, pod) == nil && pod.Spec.NodeName != "" && pod.Spec.NodeName != node
	})
	reaches(t, c, key, "both are there again", all)
	var ops v1alpha1.OperationList
	require.NoError(t, c.List(t.Context(), &ops, client.InNamespace("default"), client.MatchingLabels{v1alpha1.LabelSet: "drained"}))
	require.True(t, slices.ContainsFunc(ops.Items, func(op v1alpha1.Operation) bool {
		return op.Spec.Type == v1alpha1.Disrupt && op.Spec.Cause == "eviction"
	}), "it was asked about")
	out, err = exec.CommandContext(t.Context(), kubectl, "uncordon", node, "--kubeconfig="+cp.Kubeconfig()).CombinedOutput()
	require.NoError(t, err, "%s", out)
	requireNothingForbidden(t, acm, operator)
}
