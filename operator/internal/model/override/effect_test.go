package override

import (
	"testing"

	"github.com/stretchr/testify/require"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"assent.dev/assent/operator/api/v1alpha1"
)

// waiting is an Operation whose pods wait for what is named, the first for the first code.
func waiting(name string, codes ...string) v1alpha1.Operation {
	op := v1alpha1.Operation{ObjectMeta: metav1.ObjectMeta{Name: name}}
	for i, code := range codes {
		op.Spec.Instances = append(op.Spec.Instances, v1alpha1.OperationInstance{Index: int32(i)})
		op.Status.Instances = append(op.Status.Instances, v1alpha1.InstanceStatus{
			Index: int32(i), State: v1alpha1.Waiting, Reasons: []v1alpha1.Reason{{Code: code}},
		})
	}
	return op
}

func TestAnOverrideForAnOperationThatDoesNotExistNamesThoseThatDo(t *testing.T) {
	force := &v1alpha1.Override{Force: "db-0-dep-4"}
	ended := waiting("db-0-dep-1", "quorum.majority")
	ended.Status.Instances[0].State = v1alpha1.Succeeded
	open := []v1alpha1.Operation{waiting("db-0-out-3", "x"), waiting("db-0-dep-2", "x"), ended}
	require.ErrorContains(t, CheckForcedOperation(force, open), `force: the set has no Operation "db-0-dep-4"; the open Operations are db-0-dep-2, db-0-out-3`)
	require.ErrorContains(t, CheckForcedOperation(force, open[2:]), `force: the set has no Operation "db-0-dep-4", and none is open`)
	require.NoError(t, CheckForcedOperation(force, append(open, waiting("db-0-dep-4", "x"))))
	require.NoError(t, CheckForcedOperation(&v1alpha1.Override{Force: "db-0-dep-1"}, open), "it may have ended because of the order")
	require.NoError(t, CheckForcedOperation(&v1alpha1.Override{Checks: []string{"quorum"}}, nil))
}

func TestChecksThatHoldNothingUpAreToldBesideThoseThatDo(t *testing.T) {
	ops := []v1alpha1.Operation{waiting("a", "quorum.majority", "cap.full"), waiting("b", "pace.soak", "quorum.majority", "team.freeze")}
	ops[1].Status.Instances[2].State = v1alpha1.Succeeded
	for name, c := range map[string]struct {
		override v1alpha1.Override
		want     string
	}{
		"a check":                {v1alpha1.Override{Checks: []string{"quorum"}}, ""},
		"a code":                 {v1alpha1.Override{Checks: []string{"quorum.majority", "pace"}}, ""},
		"misspelled":             {v1alpha1.Override{Checks: []string{"quorom", "pace"}}, "no pod waits for quorom now; they wait for pace.soak, quorum.majority"},
		"another code of it":     {v1alpha1.Override{Checks: []string{"quorum.lost"}}, "no pod waits for quorum.lost now; they wait for pace.soak, quorum.majority"},
		"of another pod":         {v1alpha1.Override{Checks: []string{"pace"}, Indices: []int32{1}}, "no pod waits for pace now; they wait for quorum.majority"},
		"nobody waits":           {v1alpha1.Override{Checks: []string{"quorum"}, Indices: []int32{7}}, ""},
		"an Operation is forced": {v1alpha1.Override{Force: "a"}, ""},
	} {
		require.Equal(t, c.want, DescribeUnusedChecks(&c.override, ops), name)
	}
}
