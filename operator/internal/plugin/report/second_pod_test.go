package report

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/diagnose/cause"
	"assent.dev/assent/operator/internal/model/acmrequest"
	"assent.dev/assent/operator/internal/plugin/snapshot"
	"assent.dev/assent/test/harness/wrap"
)

func onlyPodOf(policy string) *snapshot.Set {
	set := &snapshot.Set{LiStatefulSet: &v1alpha1.LiStatefulSet{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "db"}}}
	set.Spec.Policy = policy
	set.StatefulPods = []v1alpha1.StatefulPod{{ObjectMeta: metav1.ObjectMeta{Name: "db-0"}, Status: v1alpha1.StatefulPodStatus{Available: true}}}
	return set
}

func onlyInstance() *snapshot.Set {
	set := onlyPodOf("postgres")
	cluster := metav1.OwnerReference{APIVersion: "postgresql.cnpg.io/v1", Kind: "Cluster", Name: "db"}
	set.Spec.Guards = &v1alpha1.Guards{Kind: "Policy", TargetedBy: "postgres", Owners: &[]metav1.OwnerReference{cluster}}
	return set
}

func TestWhyOffersASecondPod(t *testing.T) {
	const (
		patch    = ` --type=merge -p '{"spec":{"disruption":{"onlyPod":"Surge"}}}'`
		ofSet    = "patch lss/db" + patch
		ofPolicy = "patch policies.assent.dev postgres" + patch
	)
	r := &Reporter{Cluster: &snapshot.Cluster{}}
	closedPDB := v1alpha1.Reason{Code: acmrequest.CodeCapFull, Kind: v1alpha1.KindPDB, Ends: v1alpha1.EndsWithDecision, Subject: "clusters.postgresql.cnpg.io/db"}
	for name, c := range map[string]struct {
		set  *snapshot.Set
		hold v1alpha1.Reason
		want string
	}{
		"CloudNativePG's PDB":          {onlyInstance(), closedPDB, ofPolicy},
		"a local disk":                 {onlyInstance(), v1alpha1.Reason{Code: acmrequest.CodeOnlyCopy, Kind: v1alpha1.KindFinal}, ofPolicy},
		"a refused outage":             {onlyPodOf("etcd"), wrap.Reason("restart.held"), ofSet},
		"not for a window":             {onlyPodOf("etcd"), wrap.Reason("window.closed"), ""},
		"not where no pod would join":  {onlyPodOf("prometheus"), wrap.Reason("restart.held"), ""},
		"not where the policy refuses": {onlyInstance(), wrap.Reason("restart.held"), ""},
	} {
		t.Run("a held drain/"+name, func(t *testing.T) {
			drain := v1alpha1.Operation{Spec: v1alpha1.OperationSpec{Type: v1alpha1.Disrupt, Cause: v1alpha1.CauseEviction}}
			drain.Status.Instances = []v1alpha1.InstanceStatus{{Pod: "db-0", State: v1alpha1.Waiting, Reasons: []v1alpha1.Reason{c.hold}}}
			c.set.Operations = []v1alpha1.Operation{drain}
			step := cause.Step{Operation: &drain, InstanceStatus: &drain.Status.Instances[0]}
			held := causeOf(c.set, "", c.set.Causes(r.Shell, r.Now, nil).RootCause("db-0", step))
			r.addWays(t.Context(), &held)
			if c.want == "" {
				require.NotContains(t, fmt.Sprint(held.WaysOut), "Surge")
				return
			}
			require.NotEmpty(t, held.WaysOut)
			require.Contains(t, held.WaysOut[0].Command, c.want)
			require.Empty(t, held.WaysOut[0].Risk)
		})
	}
	t.Run("an idle set", func(t *testing.T) {
		require.Contains(t, r.describeNextDrain(t.Context(), onlyPodOf("etcd")), ofSet)
		require.Contains(t, r.describeNextDrain(t.Context(), onlyInstance()), ofPolicy)
	})
	t.Run("not after the consent", func(t *testing.T) {
		set := onlyInstance()
		set.Spec.Disruption = &v1alpha1.Disruption{OnlyPod: v1alpha1.OnlyPodSurge}
		require.Empty(t, r.describeNextDrain(t.Context(), set))
	})
}
