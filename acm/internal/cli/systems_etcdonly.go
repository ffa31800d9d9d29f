//go:build etcdonly

package cli

import (
	"github.com/spf13/cobra"

	"assent.dev/assent/acm/internal/collect"
	"assent.dev/assent/acm/internal/collect/etcd"
	"assent.dev/assent/acm/internal/collect/httpjson"
	"assent.dev/assent/acm/internal/collect/prometheus"
)

// kinds are those of `make demo`, which does not wait for the other databases' clients to compile.
func kinds(secrets string) map[string]collect.Kind {
	return map[string]collect.Kind{"etcd": etcd.Kind(secrets), "http": httpjson.Kind(secrets), "prometheus": prometheus.Kind(secrets)}
}

func otherAgents(Env) []*cobra.Command { return nil }
