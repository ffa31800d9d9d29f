package report

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"

	"assent.dev/assent/operator/api/connection"
	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/diagnose/cause"
	"assent.dev/assent/operator/internal/plugin/snapshot"
)

func TestWhyNetwork(t *testing.T) {
	ways := func(t *testing.T, policy, message string, objects ...client.Object) []cause.Way {
		set := &v1alpha1.LiStatefulSet{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "db"}}
		set.Spec.Policy = policy
		set.Status.Conditions = []metav1.Condition{{Type: v1alpha1.ConditionMembersVisible, Status: metav1.ConditionFalse, Reason: "NotVisible", Message: message}}
		pod := &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "db-0"}}
		pod.Labels = map[string]string{v1alpha1.LabelSet: "db", v1alpha1.LabelApplication: "db"}
		reader := fake.NewClientBuilder().WithScheme(schemeOf(t)).WithObjects(set, pod).WithObjects(objects...).Build()
		r := &Reporter{Cluster: &snapshot.Cluster{Client: reader}, Namespace: "shop", Shell: cause.Shell{SystemNamespace: "assent-system"}}
		why, err := r.Why(t.Context(), "set/db")
		require.NoError(t, err)
		require.Len(t, why.Causes, 1)
		require.NotEmpty(t, why.Causes[0].WaysOut)
		return why.Causes[0].WaysOut
	}
	t.Run("default deny, and a bundle that is not shipped", func(t *testing.T) {
		denyAll := &networkingv1.NetworkPolicy{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "deny"}}
		denyAll.Spec.PolicyTypes = []networkingv1.PolicyType{networkingv1.PolicyTypeIngress}
		first := ways(t, "ledger", "db-0: no answer within 4s: port 7000 takes no connection", denyAll)[0]
		require.Contains(t, first.Command, `"ports":[{"port":7000}]`)
	})
	t.Run("Istio", func(t *testing.T) {
		all := ways(t, "etcd", "db-0: EOF; "+connection.Istio.Advice())
		require.Contains(t, fmt.Sprint(all), `"portLevelMtls":{"2379":`)
	})
}
