package bundle_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"assent.dev/assent/acm/internal/policies/bundle"
	"assent.dev/assent/acm/internal/systems/common/collectorapi"
)

func TestTiming(t *testing.T) {
	t.Run("at the limits", func(t *testing.T) {
		m, err := bundle.ParseManifest("db/.manifest", manifestWith(`"etcd": {"max_age_seconds": 80, "timeout_seconds": 10, "interval_seconds": 60}`))
		require.NoError(t, err)
		require.Equal(t, bundle.Collector{MaxAge: 80 * time.Second, Timeout: 10 * time.Second, Interval: time.Minute}, m.Collectors["etcd"])
	})
	t.Run("max lag", func(t *testing.T) {
		m, err := bundle.ParseManifest("db/.manifest", manifestWith(`"etcd": {"max_age_seconds": 5, "max_lag_seconds": 60}`))
		require.NoError(t, err)
		require.Equal(t, time.Minute, collectorapi.MaxLag(m.Collectors["etcd"].Given()))
	})
	t.Run("any max age without the keys", func(t *testing.T) {
		_, err := bundle.ParseManifest("db/.manifest", manifestWith(`"etcd": {"max_age_seconds": 0.5}`))
		require.NoError(t, err)
	})
	t.Run("refused", func(t *testing.T) {
		for collector, want := range map[string]string{
			`"etcd": {"max_age_seconds": 99, "timeout_seconds": 10.1}`:     "etcd.timeout_seconds: 10.1, want 1 to 10",
			`"etcd": {"max_age_seconds": 99, "timeout_seconds": 0}`:        "etcd.timeout_seconds: 0, want 1 to 10",
			`"etcd": {"max_age_seconds": 99, "interval_seconds": 61}`:      "etcd.interval_seconds: 61, want 1 to 60",
			`"etcd": {"max_age_seconds": 99, "interval_seconds": 0.9}`:     "etcd.interval_seconds: 0.9, want 1 to 60",
			`"etcd": {"max_age_seconds": 6, "timeout_seconds": 3}`:         "etcd.max_age_seconds: 6, want at least 7",
			`"etcd": {"max_age_seconds": 31, "interval_seconds": 30}`:      "etcd.max_age_seconds: 31, want at least 32",
			`"etcd": {"max_age_seconds": 99, "max_lag_seconds": 61}`:       "etcd.max_lag_seconds: 61, want 2 to 60",
			`"etcd": {"max_age_seconds": 99, "max_lag_seconds": 1}`:        "etcd.max_lag_seconds: 1, want 2 to 60",
			`"kafka": {"max_age_seconds": 99, "max_lag_seconds": 5}`:       "kafka.max_lag_seconds: this collector compares no positions",
			`"kubernetes": {"max_age_seconds": 99, "timeout_seconds": 2}`:  "kubernetes.timeout_seconds: this collector watches",
			`"kubernetes": {"max_age_seconds": 99, "interval_seconds": 2}`: "kubernetes.interval_seconds: this collector watches",
		} {
			_, err := bundle.ParseManifest("db/.manifest", manifestWith(collector))
			require.ErrorContains(t, err, want)
		}
	})
}
