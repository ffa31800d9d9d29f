package report

import (
	"testing"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"

	"assent.dev/assent/operator/internal/diagnose/cause"
	"assent.dev/assent/operator/internal/plugin/snapshot"
)

func TestWhyTellsOfTheOperatorOnTheLastNode(t *testing.T) {
	for allowed, causes := range map[int32]int{0: 1, 1: 0} {
		own := metav1.ObjectMeta{Namespace: "system", Name: "operator", Labels: map[string]string{"app.kubernetes.io/name": "assent-operator"}}
		pod := &corev1.Pod{ObjectMeta: own, Spec: corev1.PodSpec{NodeName: "last"}}
		pod.Status.Conditions = []corev1.PodCondition{{Type: corev1.PodReady, Status: corev1.ConditionTrue}}
		pdb := &policyv1.PodDisruptionBudget{ObjectMeta: own, Status: policyv1.PodDisruptionBudgetStatus{DisruptionsAllowed: allowed}}
		pdb.Spec.Selector = &metav1.LabelSelector{MatchLabels: own.Labels}
		node := &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: "last"}, Spec: corev1.NodeSpec{Unschedulable: true}}
		r := &Reporter{Cluster: &snapshot.Cluster{Client: fake.NewClientBuilder().WithScheme(schemeOf(t)).WithObjects(pod, pdb, node).Build()}}
		r.Shell = cause.Shell{SystemNamespace: "system"}
		why, err := r.Why(t.Context(), "node/last")
		require.NoError(t, err)
		require.Len(t, why.Causes, causes)
		for _, c := range why.Causes {
			require.Contains(t, c.Reasons[0].Message, "system/operator is Assent's own pod")
			require.Contains(t, c.Reasons[0].Message, "config/components/last-node")
		}
	}
}
