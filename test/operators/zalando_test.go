//go:build operators

package operators

import (
	"errors"
	"fmt"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"assent.dev/assent/test/controlplane"
	"assent.dev/assent/test/e2e/load"
	"assent.dev/assent/test/localnode"
	"assent.dev/assent/test/servers"
)

const postgresNetwork = "127.0.161"

// The Secret has the writer's password; the operator takes it over. Endpoints cannot have loopback addresses, so Patroni uses
// ConfigMaps. binaries/zalando explains api_port.
const postgresCluster = `
apiVersion: v1
kind: ConfigMap
metadata: {name: postgres-operator}
data: {docker_image: spilo, watched_namespace: shop, kubernetes_use_configmaps: "true", api_port: "-1", enable_crd_registration: "false"}
---
apiVersion: v1
kind: Secret
metadata: {name: postgres.orders.credentials.postgresql.acid.zalan.do}
stringData: {username: postgres, password: change-me-too}
---
apiVersion: acid.zalan.do/v1
kind: postgresql
metadata: {name: orders}
spec:
  teamId: shop
  numberOfInstances: 3
  postgresql: {version: "15"}
  patroni: {synchronous_mode: true}
  volume: {size: 1Gi, storageClass: local-dirs}
  podAnnotations: {localnode.assent.dev/subnet: ` + postgresNetwork + `.0/24}`

func TestZalando(t *testing.T) {
	source, err := controlplane.ZalandoSource(t.Context(), t.Output())
	require.NoError(t, err)
	spilo := append(servers.NotAsRoot(), filepath.Join(root, "test/operators/images/spilo"), "/var/run/secrets/kubernetes.io/serviceaccount")
	w := newWorld(t, localnode.Options{EntryPoints: map[string][]string{"spilo": spilo}}, "patroni")
	w.must(w.admin, "cd '"+source+`/manifests'
		kubectl create -n default -f postgresql.crd.yaml -f operator-service-account-rbac.yaml -f user-facing-clusterroles.yaml`)
	w.apply(postgresCluster)
	operate := func() func() {
		return w.operate("postgres-operator", "default", "postgres-operator", []string{"CONFIG_MAP_NAME=shop/postgres-operator"})
	}
	stop := operate()
	const status = "kubectl get postgresql orders -o jsonpath={.status.PostgresClusterStatus}"
	running := func() error { return w.prints(status, "Running") }
	w.until("the cluster", running)
	commands := w.page("Zalando's PostgreSQL", 2)
	w.guard(commands[0])
	w.until("the ACM to see the members", func() error { return w.condition("MembersVisible") })
	store, err := load.PostgreSQL([]string{postgresNetwork + ".1:8008", postgresNetwork + ".2:8008", postgresNetwork + ".3:8008"})
	require.NoError(t, err)
	writer := load.Start(t.Context(), store, func() []string { return nil }, 200*time.Millisecond)
	rollout := func(round int, done func() error) {
		w.rollout(fmt.Sprintf(`kubectl patch postgresql orders --type merge -p '{"spec": {"env": [{"name": "ROUND", "value": "%d"}]}}'`, round), done)
		w.nothingLost(writer)
	}

	t.Log("the operator would try again in 30 minutes, so the team makes it try sooner")
	var last time.Time
	rollout(1, func() error {
		// The status is also Running when the operator has put a step off, because a member did not answer.
		err := errors.Join(running(), w.prints("kubectl get sts orders -o jsonpath={.status.updatedReplicas}", fmt.Sprint(members)))
		if err != nil && time.Since(last) > 10*time.Second {
			w.must(w.team, commands[1])
			last = time.Now()
		}
		return err
	})

	t.Log("with a short resync_period, nobody helps")
	stop()
	w.must(w.admin, `kubectl patch configmap postgres-operator -p '{"data": {"resync_period": "10s", "repair_period": "5s"}}'`)
	operate()
	rollout(2, running)
}
