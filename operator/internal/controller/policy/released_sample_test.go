package policy

import (
	"context"
	"encoding/json"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	appsv1 "k8s.io/api/apps/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	clocktesting "k8s.io/utils/clock/testing"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/kube"
	plan "assent.dev/assent/operator/internal/plan/policy"
	"assent.dev/assent/test/harness/released"
)

// policiesSample has Policies with their last good rules. A test of acm/internal/policies/teampolicy lets them decide.
type policiesSample struct {
	Policies  []v1alpha1.Policy
	Revisions []appsv1.ControllerRevision
}

// reconciled returns the sample after one reconcile of each Policy, with these reports of the ACM by the Policy's name.
func (s policiesSample) reconciled(t *testing.T, reports map[string]plan.Report) policiesSample {
	scheme := runtime.NewScheme()
	require.NoError(t, appsv1.AddToScheme(scheme))
	require.NoError(t, v1alpha1.AddToScheme(scheme))
	policies, revisions := &v1alpha1.PolicyList{Items: s.Policies}, &appsv1.ControllerRevisionList{Items: s.Revisions}
	api := fake.NewClientBuilder().WithScheme(scheme).WithLists(policies.DeepCopy(), revisions.DeepCopy()).WithStatusSubresource(&v1alpha1.Policy{}).Build()
	status := &Status{Client: api, Live: api, Clock: clocktesting.NewFakeClock(time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC))}
	status.Report = func(_ context.Context, p *v1alpha1.Policy, _ map[string]string) plan.Report { return reports[p.Name] }
	for _, p := range s.Policies {
		_, err := status.Reconcile(t.Context(), kube.Request(p.Namespace, p.Name))
		require.NoError(t, err)
	}
	policies, revisions = &v1alpha1.PolicyList{}, &appsv1.ControllerRevisionList{}
	require.NoError(t, api.List(t.Context(), policies, client.InNamespace("shop")))
	require.NoError(t, api.List(t.Context(), revisions, client.InNamespace("shop")))
	return policiesSample{Policies: policies.Items, Revisions: revisions.Items}
}

func recordPolicies(t *testing.T) policiesSample {
	encoded := released.Sample[map[string]struct {
		Spec     v1alpha1.PolicySpec
		LastGood json.RawMessage
		Digest   string
	}](t, released.Commit, "rules")
	var s policiesSample
	reports := map[string]plan.Report{}
	for _, name := range slices.Sorted(maps.Keys(encoded)) {
		rules := encoded[name]
		meta := metav1.ObjectMeta{Namespace: "shop", Name: name, UID: types.UID(name + "-uid"), Generation: 1}
		s.Policies = append(s.Policies, v1alpha1.Policy{ObjectMeta: meta, Spec: rules.Spec})
		reports[name] = plan.Report{Current: true, Revision: "r1", LastGood: rules.LastGood, LastGoodDigest: rules.Digest}
	}
	return s.reconciled(t, reports)
}

func TestReleasedSample(t *testing.T) {
	released.EachSample(t, "policies", recordPolicies, func(t *testing.T, s policiesSample) {
		t.Run("the stored rules stay while the ACM loads", func(t *testing.T) {
			after := s.reconciled(t, nil)
			require.Len(t, after.Revisions, len(s.Revisions))
			for i, p := range after.Policies {
				require.Equal(t, s.Policies[i].Status.LastGood, p.Status.LastGood)
			}
		})
		t.Run("new rules replace them", func(t *testing.T) {
			reports := map[string]plan.Report{}
			for _, p := range s.Policies {
				reports[p.Name] = plan.Report{Current: true, Revision: "r2", LastGood: []byte("{}"), LastGoodDigest: "next"}
			}
			after := s.reconciled(t, reports)
			require.Len(t, after.Revisions, len(s.Revisions))
			for i, p := range after.Policies {
				require.Equal(t, "next", plan.StoredDigest(&p))
				require.Equal(t, p.Status.LastGood, after.Revisions[i].Name)
			}
		})
	})
}
