package policy

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"
	appsv1 "k8s.io/api/apps/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/utils/clock"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/kube"
	plan "assent.dev/assent/operator/internal/plan/policy"
)

// The operator may not list ControllerRevisions, so one that no status names is never found again.
func TestStatusNamesTheOnlyStoredRules(t *testing.T) {
	scheme := runtime.NewScheme()
	require.NoError(t, appsv1.AddToScheme(scheme))
	require.NoError(t, v1alpha1.AddToScheme(scheme))
	p := &v1alpha1.Policy{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "orders", UID: "uid"}}
	api := fake.NewClientBuilder().WithScheme(scheme).WithObjects(p).WithStatusSubresource(p).Build()
	for _, c := range []struct {
		digest   string
		conflict bool
	}{{"a", true}, {"b", false}, {"c", true}, {"d", true}, {"a", false}} {
		status := &Status{Client: api, Live: api, Clock: clock.RealClock{}}
		status.Report = func(ctx context.Context, asked *v1alpha1.Policy, _ map[string]string) plan.Report {
			if other := asked.DeepCopy(); c.conflict {
				other.Status.Actions = []v1alpha1.ActionRecord{{Pod: c.digest}}
				require.NoError(t, api.Status().Update(ctx, other))
			}
			return plan.Report{Current: true, LastGood: []byte("{}"), LastGoodDigest: c.digest}
		}
		_, err := status.Reconcile(t.Context(), kube.Request(p.Namespace, p.Name))
		require.NoError(t, err)

		stored := &appsv1.ControllerRevisionList{}
		require.NoError(t, api.List(t.Context(), stored))
		require.NoError(t, api.Get(t.Context(), client.ObjectKeyFromObject(p), p))
		require.Len(t, stored.Items, 1, c.digest)
		require.Equal(t, plan.StoredName(p, c.digest), stored.Items[0].Name)
		require.Equal(t, stored.Items[0].Name, p.Status.LastGood)
		if c.conflict {
			require.Equal(t, c.digest, p.Status.Actions[0].Pod, "what the other writer stored stays")
		}
	}
}
