//go:build operators

package operators

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"assent.dev/assent/test/controlplane"
	"assent.dev/assent/test/install"
	"assent.dev/assent/test/localnode"
)

const rabbitNetwork = "127.0.160"

// All but replicas is for the local nodes.
const rabbitCluster = `
apiVersion: rabbitmq.com/v1beta1
kind: RabbitmqCluster
metadata: {name: orders}
spec:
  replicas: 3
  image: rabbitmq
  delayStartSeconds: 0
  persistence: {storageClassName: local-dirs, storage: 1Gi}
  resources: {requests: {cpu: 100m}}
  override: {statefulSet: {spec: {template: {metadata: {annotations: {localnode.assent.dev/subnet: ` + rabbitNetwork + `.0/24}}}}}}`

// rabbitImage is fake: the server only passes the readiness probe, and RabbitMQ's commands do nothing.
func rabbitImage(t *testing.T) localnode.Options {
	bin := t.TempDir()
	for _, name := range []string{"rabbitmqctl", "rabbitmq-upgrade", "rabbitmq-queues"} {
		require.NoError(t, os.WriteFile(filepath.Join(bin, name), []byte("#!/bin/sh\n"), 0o755))
	}
	const server = `import os, socket
s = socket.create_server(("` + rabbitNetwork + `.%d" % (int(os.environ["MY_POD_NAME"][-1]) + 1), 5672))
while True: s.accept()[0].close()`
	return localnode.Options{
		Path: []string{bin}, EntryPoints: map[string][]string{"rabbitmq": {"python3", "-c", server}},
		Exec: [][]string{{"bash", "-c", "rabbitmqctl enable_feature_flag all"}, {"sh", "-c", "rabbitmq-queues rebalance all"}},
	}
}

func TestRabbitMQ(t *testing.T) {
	source, err := controlplane.RabbitMQSource(t.Context(), t.Output())
	require.NoError(t, err)
	w := newWorld(t, rabbitImage(t), "rabbitmq", "default")
	w.must(w.admin, "kubectl create namespace rabbitmq-system; kubectl create -f '"+source+"/config/crd/bases'")
	require.NoError(t, install.Apply(t.Context(), w.ControlPlane.Config(), filepath.Join(source, "config", "rbac")))
	w.apply(rabbitCluster)
	// A busy machine must not cost it its lease.
	w.operate("cluster-operator", "rabbitmq-system", "rabbitmq-cluster-operator", []string{"LEASE_DURATION=120", "RENEW_DEADLINE=100"}, "--metrics-bind-address=0")
	// The operator notes on its objects which commands it has yet to run in a pod.
	done := func() error {
		return errors.Join(
			w.prints(`kubectl get rabbitmqcluster orders -o jsonpath='{.status.conditions[?(@.type=="AllReplicasReady")].status} `+
				`{.status.conditions[?(@.type=="ReconcileSuccess")].status} {.metadata.annotations.rabbitmq\.com/queueRebalanceNeededAt}'`, "True True "),
			w.prints(`kubectl get sts orders-server -o jsonpath='{.metadata.annotations.rabbitmq\.com/createdAt}'`, ""))
	}
	w.until("the cluster", done)

	w.must(w.team, "kubectl label sts orders-server foreign=label")
	w.until("the operator to drop a foreign label", func() error { return w.prints("kubectl get sts -l foreign -o name", "") })
	w.guard(w.page("RabbitMQ", 1)[0])
	// The bundle rabbitmq would never approve for fake servers.
	w.must(w.team, `kubectl patch apol orders --type merge -p '{"spec": {"extends": "default"}}'`)
	w.rollout(`kubectl patch rabbitmqcluster orders --type merge -p '{"spec": {"rabbitmq": {"additionalConfig": "channel_max = 100"}}}'`, done)
}
