package server

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"assent.dev/assent/acm/internal/model/contract"
	"assent.dev/assent/acm/internal/model/decision"
)

func TestLabels(t *testing.T) {
	entry := func(policy, revision, code string) contract.Entry {
		return contract.Entry{
			Application: decision.ApplicationRef{Policy: policy},
			Decision:    decision.Decision{BundleRevision: revision, Judgement: decision.Failed(&decision.SystemError{Code: code})},
		}
	}
	for name, nth := range map[string]func(int) contract.Entry{
		"misspelled policies": func(n int) contract.Entry { return entry(fmt.Sprint("p", n), "", decision.CodeBundleMissing) },
		"codes":               func(n int) contract.Entry { return entry("p", "r", fmt.Sprint("a.b", n)) },
	} {
		t.Run(name, func(t *testing.T) {
			w := acm(t, "a", approving())
			all := func() string { return strings.Join(w.series(), "\n") }
			for n := range maxLabelValues {
				w.server.metrics.Decided(nth(n))
			}
			require.NotContains(t, all(), otherLabel)
			w.server.metrics.Decided(nth(maxLabelValues))
			require.Contains(t, all(), otherLabel)
			w.server.metrics.Decided(entry("neighbor", "r", "its.code"))
			require.Contains(t, all(), "neighbor")
			require.Contains(t, all(), "its.code")
		})
	}
}
