//go:build etcdonly

package collectors

import (
	"assent.dev/assent/acm/internal/facts/httpjson"
	"assent.dev/assent/acm/internal/facts/prometheus"
	"assent.dev/assent/acm/internal/systems/common/agent"
	"assent.dev/assent/acm/internal/systems/common/collectorapi"
	"assent.dev/assent/acm/internal/systems/etcd"
)

// Kinds returns only the collectors for `make demo`, which then need not compile the other databases' clients.
func Kinds(secrets string) map[string]collectorapi.Kind {
	return map[string]collectorapi.Kind{"etcd": etcd.Kind(secrets), "http": httpjson.Kind(secrets), "prometheus": prometheus.Kind(secrets)}
}

// Actions returns only etcd's built-in actions.
func Actions() map[string]agent.Act { return map[string]agent.Act{"etcd": etcd.Act} }
