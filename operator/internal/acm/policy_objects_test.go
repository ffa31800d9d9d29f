package acm

import (
	"testing"

	"github.com/stretchr/testify/require"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"assent.dev/assent/operator/api/v1alpha1"
)

func TestAnUncheckedPolicySaysWhereItsResultWillBe(t *testing.T) {
	problems, warnings := Policies{}.Check(t.Context(), &v1alpha1.Policy{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "orders"}})
	require.Empty(t, problems)
	require.Len(t, warnings, 1)
	require.Regexp(t, `^the rules are not checked yet, and decide nothing until they pass; .*: kubectl describe policies.assent.dev orders -n shop \(.*no --acm`, warnings[0])
}
