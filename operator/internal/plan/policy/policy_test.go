package policy

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"assent.dev/assent/operator/api/v1alpha1"
)

func TestStatus(t *testing.T) {
	p, sets, now := &v1alpha1.Policy{ObjectMeta: metav1.ObjectMeta{Generation: 1}}, map[string]string{"db": "db"}, time.Unix(1e9, 0)
	r := Report{Current: true, Revision: "r1", Floor: "freeze", Members: map[string][]v1alpha1.PolicyMember{"db": {{Pod: "db-99", Message: "401"}}}}
	for i := range maxMembers {
		r.Members["db"] = append(r.Members["db"], v1alpha1.PolicyMember{Pod: fmt.Sprint("db-", i), Visible: true})
	}
	p.Status = Status(p, sets, 17, r, now)
	require.Len(t, p.Status.Sets[0].Members, maxMembers)
	require.Equal(t, "db-99", p.Status.Sets[0].Members[0].Pod)
	require.Equal(t, "the ACM cannot see 1 of 17 members; db-99: 401", p.Status.Conditions[1].Message)
	require.Equal(t, p.Status, Status(p, sets, 17, r, now.Add(time.Hour)), "nothing is written at rest")
	require.Equal(t, 5*time.Second, Again(p.Status, now.Add(time.Hour)))

	r.Members["db"] = r.Members["db"][1:]
	require.Equal(t, "PodsMissing", Status(p, sets, 17, r, now).Conditions[1].Reason)
	require.Equal(t, "Visible", Status(p, sets, 16, r, now).Conditions[1].Reason)

	p.Generation++
	silent := Status(p, sets, 17, Report{Silent: "away"}, now)
	require.Equal(t, []any{"freeze", int64(1), metav1.ConditionUnknown}, []any{silent.Floor, silent.ObservedGeneration, silent.Conditions[0].Status})
}

func TestAReadyPolicyShowsItsWarnings(t *testing.T) {
	r := Report{Current: true, Revision: "r1", Warnings: "spec.tests:1: test_single failed"}
	ready := Status(&v1alpha1.Policy{}, nil, 0, r, time.Unix(1e9, 0)).Conditions[0]
	require.Equal(t, metav1.ConditionTrue, ready.Status)
	require.Equal(t, "r1 decides. Warning: spec.tests:1: test_single failed", ready.Message)
}

func TestTooMany(t *testing.T) {
	p := &v1alpha1.Policy{ObjectMeta: metav1.ObjectMeta{Name: "new"}}
	require.Empty(t, TooMany(p, make([]v1alpha1.Policy, maxPolicies-1)))
	require.Contains(t, TooMany(p, make([]v1alpha1.Policy, maxPolicies)), "201 Policies")
	p.Spec.Rego = "x"
	p.Spec.Rego += strings.Repeat("x", maxPolicyBytes-sizeOf(p))
	require.Empty(t, TooMany(p, nil))
	p.Spec.Rego += "x"
	require.NotEmpty(t, TooMany(p, nil))
	require.Empty(t, TooMany(p, []v1alpha1.Policy{*p}), "what does not grow may be edited")
}
