package scan

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"

	"assent.dev/assent/operator/api/v1alpha1"
)

func TestAccessByShippedHints(t *testing.T) {
	mount := func(at string) string { return ", volumeMounts: [{name: v, mountPath: " + at + "}]" }
	const (
		ref      = "valueFrom: {secretKeyRef: {name: s, key: pw}}"
		postgres = "image: postgres, env: [{name: POSTGRES_PASSWORD, " + ref + "}"
		rabbit   = "image: rabbitmq, env: [{name: RABBITMQ_DEFAULT_PASS, " + ref + "}], ports: "
		noCA     = "no Secret with the CA"
	)
	for name, c := range map[string]struct{ container, keys, user, todo string }{
		"redis_open":             {"image: redis", "", "", ""},
		"redis_tls":              {"image: redis, args: [--port, '0', --tls-ca-cert-file, /t/ca]" + mount("/t"), "ca", "", ""},
		"redis_tls_beside_plain": {"image: redis, args: [--tls-port, '6380', --tls-ca-cert-file, /t/ca]" + mount("/t"), "", "", ""},
		"redis_tls_in_probe":     {"image: redis, livenessProbe: {exec: {command: [cli, --cacert, /t/ca, --tls, ping]}}" + mount("/t"), "ca", "", ""},
		"redis_tls_not_taken":    {"image: redis, args: ['test $CA && cli --tls --cacert $CA']", "", "", ""},
		"redis_tls_of_helper":    {"image: redis}, {image: backup, args: [--tls, --cacert, /t/ca]" + mount("/t"), "", "", ""},
		"redis_vault":            {with("redis", "REDIS_PASSWORD_FILE", "/vault/pw"), "", "", "no password"},
		"redis_other_port":       {"image: redis, ports: [{containerPort: 7000}]", "", "", "ports.redis"},
		"valkey_acl":             {"image: valkey" + mount("/valkey-auth-secret"), "default-password", "", ""},
		"postgres_no_password":   {"image: postgres, envFrom: [{configMapRef: {name: c}}]", "", "", "no password"},
		"user_in_secret":         {postgres + ", {name: POSTGRES_USER, valueFrom: {secretKeyRef: {name: s, key: u}}}]", "pw u", "from Secret s", ""},
		"user_in_configmap":      {postgres + ", {name: POSTGRES_USER, valueFrom: {configMapKeyRef: {key: u}}}]", "pw", "postgres", "username"},
		"user_by_envfrom":        {postgres + "], envFrom: [{configMapRef: {name: c}}]", "pw", "postgres", "username"},
		"postgres_copied_ca":     {postgres + ", {name: POSTGRESQL_ENABLE_TLS, value: 'yes'}]}, {image: sh" + mount("/tmp/certs"), "pw ca.crt", "postgres", ""},
		"etcd_certificate":       {"image: etcd, args: [--cert-file=/t/crt]" + mount("/t"), "", "", noCA},
		"etcd_https":             {with("etcd", "ETCD_ADVERTISE_CLIENT_URLS", "https://$(POD):2379"), "", "", noCA},
		"mongodb_tls":            {with("mongo", "MONGODB_EXTRA_FLAGS", "--tlsMode=requireTLS --tlsCAFile=/t/ca") + mount("/t"), "ca", "", "clientSecretRef"},
		"mongodb_tls_offered":    {"image: mongo, args: [--tlsMode, allowTLS, --tlsCAFile, /t/ca]" + mount("/t"), "", "", ""},
		"galera_tls":             {"image: mariadb-galera, args: [--ssl-ca=/t/ca, --require-secure-transport]" + mount("/t"), "ca", "", "no password"},
		"galera_tls_off":         {"image: mariadb-galera, args: [--ssl-ca=/t/ca, --require-secure-transport=OFF]" + mount("/t"), "", "", "no password"},
		"kafka_users":            {"image: kafka, env: [{name: KAFKA_CLIENT_USERS, value: 'a,b'}, {name: KAFKA_CLIENT_PASSWORDS, " + ref + "}]", "pw", "a", ""},
		"kafka_plain":            {"image: kafka, args: [PlainLoginModule], env: [{name: KAFKA_CLIENT_PASSWORD, " + ref + "}]", "pw", "", "PLAIN"},
		"kafka_scram":            {"image: kafka, args: [PlainLoginModule, --add-scram]", "", "", ""},
		"kafka_tls":              {with("kafka", "KAFKA_TLS_TYPE", "PEM"), "", "", "caSecretRef"},
		"rabbitmq_port_name":     {rabbit + "[{name: mgmt, containerPort: 80}]", "pw", "guest", ""},
		"rabbitmq_no_metrics":    {rabbit + "[{containerPort: 15672}]", "pw", "guest", "rabbitmq_prometheus"},
		"rabbitmq_tls":           {rabbit + "[{containerPort: 15671}, {containerPort: 15692}]", "pw", "guest", "has TLS"},
		"rabbitmq_default_plugins": {`image: rabbitmq, env: [{name: RABBITMQ_PASSWORD, value: x},
			{name: RABBITMQ_PLUGINS, value: "rabbitmq_management, rabbitmq_peer_discovery_k8s, rabbitmq_auth_backend_ldap"}]`, "", "user", "rabbitmq_prometheus"},
	} {
		t.Run(name, func(t *testing.T) {
			db := set("db", c.container)
			db.Spec.Template.Spec.Volumes = *parsed[[]corev1.Volume]("[{name: v, secret: {secretName: s}}]")
			a, keys := scanned(t, Request{}, db)[0], ""
			require.NotEmpty(t, a.System)
			for _, s := range a.Secrets {
				if s.Name == "s" {
					keys = strings.Join(s.Keys, " ")
				}
			}
			require.Equal(t, c.keys, keys)
			require.Equal(t, c.user, a.User)
			if c.todo == "" {
				require.Empty(t, a.ToDo)
				return
			}
			require.Len(t, a.ToDo, 1)
			require.Contains(t, a.ToDo[0].Text, c.todo)
		})
	}
}

func TestAccessOverrides(t *testing.T) {
	db := set("db", "image: postgres, ports: [{name: other, containerPort: 7000}]", "labels: {assent.dev/policy: own}")
	db.Spec.Template.Annotations = map[string]string{"assent.dev/postgresql-port": "6000"}
	require.Equal(t, []int{6000}, scanned(t, Request{}, db)[0].Ports)
	own := parsed[v1alpha1.Policy](`{metadata: {name: own},
		spec: {extends: postgresql, connection: {username: reader, secretRef: {name: s}, ports: {postgresql: other}}}}`)
	require.Equal(t, Access{Secrets: []Secret{{Name: "s"}}, User: "reader", Ports: []int{7000}}, scanned(t, Request{}, db, own)[0].Access)
}
