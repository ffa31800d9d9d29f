package acm

import (
	"testing"

	"github.com/go-logr/logr/testr"
	"github.com/stretchr/testify/require"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/clock"

	"assent.dev/assent/operator/api/v1alpha1"
)

func TestAnUncheckedPolicySaysWhereItsResultWillBe(t *testing.T) {
	problems, warnings := Policies{}.Check(t.Context(), &v1alpha1.Policy{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "orders"}})
	require.Empty(t, problems)
	require.Len(t, warnings, 1)
	require.Regexp(t, `^the rules are not checked yet, and decide nothing until they pass; .*: kubectl describe policies.assent.dev orders -n shop \(.*no --acm`, warnings[0])
}

// Only an ACM that reads no Policies ends the wait for a new one.
func TestReportTellsAnACMWithoutPoliciesFromAFailure(t *testing.T) {
	connections, closeAll, err := Dial(map[string]string{"default": serve(t, &previewing{})}, Security{}, clock.RealClock{}, testr.New(t))
	require.NoError(t, err)
	older := Policies{Connections: connections}.Report(t.Context(), &v1alpha1.Policy{}, nil)
	require.True(t, older.Unsupported, older.Silent)
	require.NoError(t, closeAll())
	failed := Policies{Connections: connections}.Report(t.Context(), &v1alpha1.Policy{}, nil)
	require.NotEmpty(t, failed.Silent)
	require.False(t, failed.Unsupported)
}
