package metrics

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"assent.dev/assent/operator/api/v1alpha1"
)

func TestCause(t *testing.T) {
	series := func(t *testing.T, cause *v1alpha1.RootCause) map[string]float64 {
		set := setIn("db", "Updating")
		set.Status.Cause = cause
		return values(t, scraping(t, set), "set_cause_since_timestamp_seconds")
	}
	stuck := func(risk string) *v1alpha1.RootCause {
		return &v1alpha1.RootCause{
			Code: "pod.finalizer", Subject: "pod/db-1", Message: "for 3m", Stuck: true, Since: at(50),
			WaysOut: []v1alpha1.WayOut{{Does: "remove", Command: "patch", Risk: risk}, {Command: "second"}},
		}
	}
	t.Run("none", func(t *testing.T) { require.Empty(t, series(t, nil)) })
	t.Run("step_in_flight", func(t *testing.T) {
		require.Equal(t, map[string]float64{"patch remove ns pod.finalizer leak db true pod/db-1": 50}, series(t, stuck("leak")))
	})
	t.Run("only_required_fields", func(t *testing.T) {
		require.Equal(t, map[string]float64{"  ns gate.closed  db false set/db": 100}, series(t, &v1alpha1.RootCause{Code: "gate.closed", Subject: "set/db"}))
	})
	t.Run("at_limit", func(t *testing.T) {
		longest := strings.Repeat("x", maxTextLength)
		require.Contains(t, series(t, stuck(longest)), "patch remove ns pod.finalizer "+longest+" db true pod/db-1")
		require.Contains(t, series(t, stuck(longest+"x")), "  ns pod.finalizer  db true pod/db-1")
	})
}
