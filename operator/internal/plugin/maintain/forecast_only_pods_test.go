package maintain

import (
	"testing"

	"github.com/stretchr/testify/require"

	"assent.dev/assent/operator/api/v1alpha1"
)

func TestForecastOffersASecondPod(t *testing.T) {
	forecastOf := func(t *testing.T, onlyPod v1alpha1.OnlyPodMode) []finding {
		c := surveyedNodes("a1 a2")
		c.addSet("db", 1, "a1")
		c.Sets[0].Spec.Policy = "etcd"
		c.Sets[0].Spec.Disruption = &v1alpha1.Disruption{OnlyPod: onlyPod}
		return c.survey(t).findingsOn([]string{"a1"}, false)
	}
	t.Run("without the option", func(t *testing.T) {
		requireFinding(t, "note: disruption.onlyPod: Surge", forecastOf(t, ""))
	})
	t.Run("with the option", func(t *testing.T) {
		require.Empty(t, forecastOf(t, v1alpha1.OnlyPodSurge))
	})
}
