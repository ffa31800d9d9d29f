package bundle_test

import (
	"fmt"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"assent.dev/assent/acm/internal/policies/bundle"
	"assent.dev/assent/operator/api/connection"
)

func manifestWith(collectors string) []byte {
	return fmt.Appendf(nil, `{"roots": ["apps/db"], "metadata": {"assent": {"contract": "v1", "collectors": {%s}}}}`, collectors)
}

func TestSettingsOfACollectorAreCheckedWithTheManifest(t *testing.T) {
	m, err := bundle.ParseManifest("db/.manifest", manifestWith(`"http": {"max_age_seconds": 10, "port": 80, "settings": {"pod": {"path": "/", "member": "{healthy: .ok}"}}}`))
	require.NoError(t, err)
	http := m.Collectors["http"]
	require.Equal(t, 10*time.Second, http.MaxAge)
	require.Equal(t, 80, http.Port)
	require.Equal(t, map[string]any{"pod": map[string]any{"path": "/", "member": "{healthy: .ok}"}}, http.Settings)

	const traffic = `"prometheus": {"max_age_seconds": 60, "settings": {"url": "http://p", "members": {"requests_per_second": "r"}}}`
	const exporter = `"prometheus": {"max_age_seconds": 5, "port": 9121, "settings": {"members": {"healthy": %q}}}`
	for _, collectors := range []string{traffic + `, "etcd": {"max_age_seconds": 5}`, fmt.Sprintf(exporter, "redis_up")} {
		_, err = bundle.ParseManifest("db/.manifest", manifestWith(collectors))
		require.NoError(t, err)
	}
	for collectors, want := range map[string]string{
		`"http": {"max_age_seconds": 10}`: `metadata.assent.collectors.http.settings: want "pod": {"path"`,
		`"http": {"max_age_seconds": 10, "settings": {"pod": {"path": "/", "member": "{"}}}`: `metadata.assent.collectors.http.settings: the jq program "{"`,
		`"etcd": {"max_age_seconds": 10, "settings": {"lag": 1}}`:                            "metadata.assent.collectors.etcd.settings: this collector has none; remove them",
		`"mongo": {"max_age_seconds": 10}`:                                                   "no such collector; known: ",
		`"kubernetes": {"max_age_seconds": 10}, ` + traffic:                                  "prometheus.settings.members.healthy: missing, and no other collector reports which members are healthy",
		fmt.Sprintf(exporter, "rate(x[1m])"):                                                 `metadata.assent.collectors.prometheus.settings: members.healthy: "rate(x[1m])": an exporter is asked for one series as it is: want a selector such as redis_up`,
	} {
		_, err := bundle.ParseManifest("db/.manifest", manifestWith(collectors))
		require.ErrorContains(t, err, want, collectors)
	}
}

func TestFactsAboutPodsAlwaysHaveAnAgeLimit(t *testing.T) {
	for collectors, want := range map[string]time.Duration{
		``:                                     10 * time.Second,
		`"etcd": {"max_age_seconds": 5}`:       10 * time.Second,
		`"kubernetes": {"max_age_seconds": 3}`: 3 * time.Second,
	} {
		m, err := bundle.ParseManifest("db/.manifest", manifestWith(collectors))
		require.NoError(t, err)
		require.Equal(t, want, m.Collectors["kubernetes"].MaxAge, collectors)
	}
	m, err := bundle.ParseManifest("db/.manifest", []byte(`{"roots": ["apps/db"], "metadata": {"assent": {"contract": "v1"}}}`))
	require.NoError(t, err)
	require.Equal(t, 10*time.Second, m.Collectors["kubernetes"].MaxAge)
}

func TestParseManifest(t *testing.T) {
	t.Run("unknown key lists all connection keys", func(t *testing.T) {
		var keys []string
		for _, field := range reflect.VisibleFields(reflect.TypeFor[connection.Hints]()) {
			key, _, _ := strings.Cut(field.Tag.Get("json"), ",")
			keys = append(keys, key)
		}
		_, err := bundle.ParseManifest("db/.manifest", []byte(`{"metadata": {"assent": {"connection": {"caveat": []}}}}`))
		require.ErrorContains(t, err, "connection.{"+strings.Join(keys, ", ")+"}")
	})
}
