package report

import (
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	clientgoscheme "k8s.io/client-go/kubernetes/scheme"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/plugin/look"
)

func reporterOf(t *testing.T, visible metav1.ConditionStatus) *Reporter {
	scheme := runtime.NewScheme()
	require.NoError(t, errors.Join(clientgoscheme.AddToScheme(scheme), v1alpha1.AddToScheme(scheme)))
	set := &v1alpha1.LiStatefulSet{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "db"}}
	set.Spec.Policy, set.Status.Secrets = "etcd", []string{"auth"}
	set.Status.Conditions = []metav1.Condition{{Type: v1alpha1.ConditionMembersVisible, Status: visible, Reason: "NotVisible", Message: "write a password"}}
	return &Reporter{Cluster: &look.Cluster{Client: fake.NewClientBuilder().WithScheme(scheme).WithObjects(set).Build()}, Namespace: "shop"}
}

func TestFirstFactsSayWhyThereAreNone(t *testing.T) {
	facts := func(visible metav1.ConditionStatus, policy string) *FirstFacts {
		return reporterOf(t, visible).FirstFacts(t.Context(), Begun{Sets: []string{"db"}, Policy: policy, AsksMembers: true}, time.Nanosecond)
	}
	const see = " within 1ns; see: kubectl assent status -n shop"
	require.Equal(t, &FirstFacts{Secrets: []string{"auth"}}, facts(metav1.ConditionTrue, "etcd"))
	require.Equal(t, &FirstFacts{Secrets: []string{"auth"}, Unseen: []string{"write a password"}}, facts(metav1.ConditionFalse, "etcd"))
	require.Equal(t, []string{"the first facts: the ACM has not seen the members" + see}, facts(metav1.ConditionUnknown, "etcd").Lacks)
	require.Equal(t, []string{"the first facts: the operator has not begun the guard" + see}, facts(metav1.ConditionTrue, "newer").Lacks)
}

func TestWhyTellsWhatToWriteForMembersThatAreNotVisible(t *testing.T) {
	why, err := reporterOf(t, metav1.ConditionFalse).Why(t.Context(), "set/db")
	require.NoError(t, err)
	require.Len(t, why.Causes, 1)
	require.Equal(t, "write a password", why.Causes[0].Reasons[0].Message)
	require.Equal(t, "the ACM sees the members; the cause says what to write", why.Causes[0].EndsWhen)

	why, err = reporterOf(t, metav1.ConditionUnknown).Why(t.Context(), "set/db")
	require.NoError(t, err)
	require.Empty(t, why.Causes)
}
