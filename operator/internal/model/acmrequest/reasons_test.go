package acmrequest

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"assent.dev/assent/operator/api/v1alpha1"
	acmv1 "assent.dev/assent/proto/acm/v1"
)

func TestReasonOf(t *testing.T) {
	const policy, acm = acmv1.ReasonAuthor_REASON_AUTHOR_POLICY, acmv1.ReasonAuthor_REASON_AUTHOR_ACM
	for name, c := range map[string]struct {
		sent       *acmv1.Reason
		systemCode string
		kind       v1alpha1.ReasonKind
	}{
		"the ACM's":                     {&acmv1.Reason{Code: CodeCapFull, Author: acm}, CodeCapFull, ""},
		"a rule with the ACM's code":    {&acmv1.Reason{Code: CodeCapFull, Author: policy}, "", ""},
		"another ACM's":                 {&acmv1.Reason{Code: "facts.stale"}, "facts.stale", ""},
		"another ACM's rule":            {&acmv1.Reason{Code: "pod.unschedulable"}, "", ""},
		"that with the operator's code": {&acmv1.Reason{Code: CodeNodeUnproven}, "", ""},
		"unknown by kind":               {&acmv1.Reason{Code: "db.silent", Kind: acmv1.ReasonKind_REASON_KIND_UNKNOWN_FACT}, "", v1alpha1.KindUnknownFact},
		"unknown by code":               {&acmv1.Reason{Code: "etcd.members_unknown"}, "", v1alpha1.KindUnknownFact},
	} {
		t.Run(name, func(t *testing.T) {
			r := ReasonOf(c.sent)
			require.Equal(t, c.systemCode, SystemCode(r))
			require.Equal(t, c.kind, r.Kind)
		})
	}
	t.Run("subject", func(t *testing.T) {
		longest := strings.Repeat("x", acmv1.MaxSubject)
		require.Equal(t, longest, ReasonOf(&acmv1.Reason{Subject: longest}).Subject)
		require.Empty(t, ReasonOf(&acmv1.Reason{Subject: longest + "x"}).Subject)
	})
}
