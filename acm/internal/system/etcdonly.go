//go:build etcdonly

package system

import (
	"assent.dev/assent/acm/internal/agent"
	"assent.dev/assent/acm/internal/collect"
	"assent.dev/assent/acm/internal/collect/httpjson"
	"assent.dev/assent/acm/internal/collect/prometheus"
	"assent.dev/assent/acm/internal/system/etcd"
)

// Kinds are those of `make demo`, which does not wait for the other databases' clients to compile.
func Kinds(secrets string) map[string]collect.Kind {
	return map[string]collect.Kind{"etcd": etcd.Kind(secrets), "http": httpjson.Kind(secrets), "prometheus": prometheus.Kind(secrets)}
}

// Actions are etcd's.
func Actions() map[string]agent.Act { return map[string]agent.Act{"etcd": etcd.Act} }
