package connection_test

import (
	"testing"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/yaml"

	"assent.dev/assent/operator/api/connection"
)

func parsed[T any](t *testing.T, text string) *T {
	t.Helper()
	into := new(T)
	require.NoError(t, yaml.UnmarshalStrict([]byte(text), into), text)
	return into
}

func podWith(t *testing.T, containers string) *corev1.PodSpec {
	t.Helper()
	return parsed[corev1.PodSpec](t, "{volumes: [{name: scratch, emptyDir: {}}, {name: tls, secret: {secretName: tls}}], containers: ["+containers+"]}")
}

func TestRunsWantsAServer(t *testing.T) {
	hints := parsed[connection.Hints](t, "{images: [redis], unless: [watcher], ports: {redis: [6379, redis], admin: [8080]}}")
	for containers, want := range map[string]bool{
		"{image: 'registry:5000/library/redis:8@sha256:abc'}":                              true,
		"{image: bitnami/redis-cluster}":                                                   true,
		"{name: backup-redis, image: redis}":                                               true,
		"{image: orders-redis, ports: [{containerPort: 6379}]}":                            true,
		"{name: redis, image: 'pinned@sha256:abc', ports: [{containerPort: 6379}]}":        true,
		"{image: redis_exporter}, {image: redis}":                                          true,
		"{image: shop}, {image: redis, volumeMounts: [{name: data, mountPath: /data}]}":    true,
		"{image: shop}, {image: redis, volumeMounts: [{name: scratch, mountPath: /data}]}": false,
		"{image: redis, env: [{name: WATCHER_HOST}, {name: WATCHER_PORT_NUMBER}]}":         true,
		"{image: redis, env: [{name: WATCHER_MODE}]}":                                      false,
		"{image: redis/shop}":                                             false,
		"{image: 'shop:redis'}":                                           false,
		"{image: redis-worker}":                                           false,
		"{image: redis-worker, ports: [{containerPort: 8080}]}":           false,
		"{image: redis-proxy, ports: [{containerPort: 6379}]}":            false,
		"{name: redis, image: shop}":                                      false,
		"{name: redis, image: dragonfly, ports: [{containerPort: 6379}]}": false,
		"{name: redis-backup, image: redis}":                              false,
		"{image: redis, command: [/bin/watcher]}":                         false,
	} {
		require.Equal(t, want, hints.Runs(podWith(t, containers)), containers)
	}
	require.False(t, hints.Runs(parsed[corev1.PodSpec](t, "{initContainers: [{image: redis}]}")))
	require.False(t, (*connection.Hints)(nil).Runs(podWith(t, "{image: redis}")))
}

func TestShowsWantsAWholeWordThatIsSwitchedOn(t *testing.T) {
	hints := &connection.Hints{Signs: []string{"sentinel", "cluster-enabled", "16379", "MODE=cluster"}}
	for container, want := range map[string]bool{
		"name: sentinel":                                            true,
		"image: redis-sentinel":                                     true,
		"ports: [{name: tcp-sentinel}]":                             true,
		"ports: [{containerPort: 16379}]":                           true,
		"env: [{name: REDIS_SENTINEL_PORT}]":                        true,
		"env: [{name: MODE, value: Cluster}]":                       true,
		"args: [--cluster-enabled, 'yes', --save, 'no']":            true,
		`args: ["# start\nredis-sentinel"]`:                         true,
		"name: sentinels":                                           false,
		"image: sentinel/redis":                                     false,
		"args: ['16379']":                                           false,
		"args: [--cluster-enabled, 'no']":                           false,
		"args: [--replicaof, sentinel-0.db]":                        false,
		"args: [--replicaof, sentinel.shop.svc]":                    false,
		`args: ["# no sentinel here\nredis-server"]`:                false,
		"env: [{name: SENTINEL_ENABLED, value: 'false'}]":           false,
		"env: [{name: DATABASE, value: sentinel}]":                  false,
		"env: [{name: MODE, value: single}, {name: X, value: '1'}]": false,
	} {
		require.Equal(t, want, hints.Shows(podWith(t, "{"+container+"}")), container)
	}
}

func TestClusterOfTakesTheFirstThatAPodHas(t *testing.T) {
	hints := &connection.Hints{Cluster: []string{"SEEDS", "ID", "--replSet"}}
	for container, want := range map[string]string{
		"env: [{name: ID, value: x}, {name: SEEDS, value: db}]":                "db",
		"env: [{name: ID, valueFrom: {secretKeyRef: {name: kraft, key: id}}}]": "kraft/id",
		"args: [--replSet, rs0]": "rs0",
		"env: [{name: SEEDS}]":   "",
	} {
		require.Equal(t, want, hints.ClusterOf(podWith(t, "{"+container+"}")), container)
	}
}

func TestLooseCAIsOneThatNoSecretHas(t *testing.T) {
	hints := parsed[connection.Hints](t, `{tls: [{if: TLS, ca: CA}, {ca: --trusted, cert: --cert, key: --key}, {ca: --offered}],
		image_ca: {signs: [search], unless: [NO_DEMO], path: /demo.pem, server_name: demo}}`)
	const on, mounted = "env: [{name: TLS, value: 'yes'}, {name: CA, value: /tls/ca.crt}]", ", volumeMounts: [{name: tls, mountPath: /tls}]"
	for container, want := range map[string]*connection.FileCA{
		on:                                      {Path: "/tls/ca.crt"},
		"env: [{name: TLS, value: 'yes'}]":      {},
		"args: [--trusted=/ca.pem]":             {Path: "/ca.pem"},
		"image: search":                         {Path: "/demo.pem", ServerName: "demo"},
		"image: search, " + on + mounted:        nil,
		"image: search, env: [{name: NO_DEMO}]": nil,
		"env: [{name: CA, value: /ca.pem}]":     nil,
		"args: [--offered=/ca.pem]":             nil,
	} {
		require.Equal(t, want, hints.LooseCA(podWith(t, "{"+container+"}")), container)
	}
}
