package kubernetes

import (
	"testing"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/yaml"

	"assent.dev/assent/acm/internal/model/facts"
)

// factsOfTrimmed returns the facts of a pod as the cache keeps it, after these fields were written over a plain one.
func factsOfTrimmed(t *testing.T, fields string) *facts.Pod {
	p := &web().pods[0]
	require.NoError(t, yaml.UnmarshalStrict([]byte(fields), p))
	trimmed, err := trimForCache(p)
	require.NoError(t, err)
	require.Equal(t, podFacts(p, "", nil), podFacts(trimmed.(*corev1.Pod), "", nil))
	return podFacts(p, "", nil)
}

func TestOnlyAPVCThatCanBeWrittenKeepsData(t *testing.T) {
	const mounts = `containers: [{name: web, volumeMounts: [{name: data, mountPath: /data}]}]`
	for spec, ephemeral := range map[string]bool{
		mounts + `, volumes: [{name: data, persistentVolumeClaim: {claimName: x}}]`:                               false,
		mounts + `, volumes: [{name: data, emptyDir: {}}]`:                                                        true,
		mounts + `, volumes: [{name: data, ephemeral: {}}]`:                                                       true,
		mounts + `, volumes: [{name: data, persistentVolumeClaim: {claimName: x, readOnly: true}}]`:               true,
		mounts + `, volumes: [{name: data, emptyDir: {}}, {name: unused, persistentVolumeClaim: {claimName: x}}]`: true,
	} {
		require.Equal(t, ephemeral, factsOfTrimmed(t, "spec: {"+spec+"}").Ephemeral, spec)
	}
}

func TestWhereTheSpecHasTheData(t *testing.T) {
	const (
		pvc      = `{name: kept, persistentVolumeClaim: {claimName: x}}`
		both     = `volumes: [{name: data, emptyDir: {}}, ` + pvc + `]`
		onHost   = `containers: [{name: db, volumeMounts: [{name: data, mountPath: /data}]}], volumes: [{name: data, hostPath: {path: /srv/db}}]`
		pgMounts = `volumeMounts: [{name: data, mountPath: /var/lib/postgresql/}, {name: kept, mountPath: /backup}]`
	)
	withMounts := func(image, pvcAt, emptyDirAt string) string {
		mounts := `[{name: kept, mountPath: ` + pvcAt + `}, {name: data, mountPath: ` + emptyDirAt + `}]`
		return `spec: {containers: [{name: db, image: "` + image + `", volumeMounts: ` + mounts + `}], ` + both + `}`
	}
	type where struct {
		lost, local        string
		guessed, ephemeral bool
	}
	for name, c := range map[string]struct {
		pod  string
		want where
	}{
		"the image's default beside a PVC": {
			`spec: {containers: [{name: db, image: "postgres:17", ` + pgMounts + `}], ` + both + `}`, where{lost: "/var/lib/postgresql/data", local: "emptyDir"},
		},
		"a variable on the PVC": {`spec: {containers: [{name: db, image: "postgres:17", env: [{name: PGDATA, value: /backup/pg}], ` + pgMounts + `}], ` + both + `}`, where{}},
		"a variable of another image": {
			`spec: {containers: [{name: db, image: shop, env: [{name: PGDATA, value: /pg}], ` + pgMounts + `}], ` + both + `}`, where{lost: "/pg"},
		},
		"an argument of another image": {
			`spec: {containers: [{name: db, image: shop, args: [--dbpath, /var/lib/postgresql/db], ` + pgMounts + `}], ` + both + `}`,
			where{lost: "/var/lib/postgresql/db", local: "emptyDir"},
		},
		"an argument with a variable": {
			`spec: {containers: [{name: db, image: etcd, args: ["--data-dir=/backup/$(NAME)"], ` + pgMounts + `}], ` + both + `}`, where{},
		},
		"a default on no volume": {`spec: {containers: [{name: db, image: etcd, ` + pgMounts + `}], ` + both + `}`, where{lost: "/var/lib/etcd", guessed: true}},
		"the annotation": {
			`{metadata: {annotations: {assent.dev/data-dir: /backup}}, spec: {containers: [{name: db, image: etcd, ` + pgMounts + `}], ` + both + `}}`, where{},
		},
		"only a sidecar has the PVC": {
			`spec: {containers: [{name: db, image: redis}, {name: backup, volumeMounts: [{name: kept, mountPath: /data}]}], ` + both + `}`,
			where{lost: "/data", guessed: true, ephemeral: true},
		},
		"an unknown image beside a PVC": {`spec: {containers: [{name: db, image: shop, ` + pgMounts + `}], ` + both + `}`, where{}},
		"only an emptyDir": {
			`spec: {containers: [{name: db, volumeMounts: [{name: data, mountPath: /x}]}], ` + both + `}`, where{local: "emptyDir", ephemeral: true},
		},
		"a log in an emptyDir, by a variable": {
			`spec: {containers: [{name: db, image: "postgres:17", env: [{name: PGDATA, value: /backup/pg}, {name: POSTGRES_INITDB_WALDIR, value: /var/lib/postgresql/wal}], ` +
				pgMounts + `}], ` + both + `}`, where{lost: "/var/lib/postgresql/wal", local: "emptyDir"},
		},
		"a log in an emptyDir, by an argument": {
			`spec: {containers: [{name: db, image: etcd, args: [--data-dir=/backup, --wal-dir=/var/lib/postgresql], ` + pgMounts + `}], ` + both + `}`,
			where{lost: "/var/lib/postgresql", local: "emptyDir"},
		},
		"a log on the PVC":                  {`spec: {containers: [{name: db, image: etcd, args: [--data-dir=/backup, --wal-dir=/backup/wal], ` + pgMounts + `}], ` + both + `}`, where{}},
		"an emptyDir over the log's folder": {withMounts("redis", "/data", "/data/appendonlydir"), where{lost: "/data/appendonlydir", local: "emptyDir"}},
		"an emptyDir over another folder":   {withMounts("postgres:17", "/var/lib/postgresql/data", "/var/lib/postgresql/data/pg_stat_tmp"), where{}},
		"a PVC above the image's VOLUME":    {withMounts("docker.io/library/postgres:15-alpine", "/var/lib/postgresql", "/tmp"), where{lost: "/var/lib/postgresql/data", guessed: true}},
		"an image without a version":        {withMounts("postgres@sha256:abc", "/var/lib/postgresql", "/tmp"), where{lost: "/var/lib/postgresql/data", guessed: true}},
		"the same for MongoDB":              {withMounts("mongo:8", "/data", "/tmp"), where{lost: "/data/db", guessed: true}},
		"a version with another VOLUME":     {withMounts("postgres:18", "/var/lib/postgresql", "/tmp"), where{}},
		"an image without that VOLUME":      {withMounts("mongodb/mongodb-community-server:8", "/data", "/tmp"), where{}},
		"a hostPath":                        {`spec: {` + onHost + `}`, where{local: "hostPath", ephemeral: true}},
		"a pinned hostPath":                 {`spec: {nodeSelector: {kubernetes.io/hostname: n1}, ` + onHost + `}`, where{}},
		"a hostPath that may be lost": {
			`{metadata: {annotations: {cluster-autoscaler.kubernetes.io/safe-to-evict-local-volumes: data}}, spec: {` + onHost + `}}`, where{ephemeral: true},
		},
	} {
		p := factsOfTrimmed(t, c.pod)
		lost, certain := p.Storage.LostDir(nil)
		require.Equal(t, c.want, where{lost, string(p.LocalData), !certain, p.Ephemeral}, name)
	}
}

// The manual has a Policy for each of these, and none of them tells its directory.
func TestImagesOfTheRecipesAreKnown(t *testing.T) {
	for image, dir := range map[string]string{
		"clickhouse/clickhouse-server:25.8":                 "/var/lib/clickhouse",
		"qdrant/qdrant:v1.15.0":                             "/qdrant/storage",
		"docker.redpanda.com/redpandadata/redpanda:v25.2.1": "/var/lib/redpanda/data",
	} {
		p := factsOfTrimmed(t, `spec: {containers: [{name: db, image: "`+image+`"}]}`)
		require.Equal(t, []string{dir}, p.Storage.Dirs, image)
	}
}

func TestStopped(t *testing.T) {
	const (
		firstFails = `
status: {containerStatuses: [{name: first, state: {waiting: {reason: CrashLoopBackOff}}}, {name: second, state: {running: {}}}]}
`
		mount = `volumeMounts: [{name: data, mountPath: /data}]`
	)
	for name, c := range map[string]struct {
		containers, metadata string
		stopped              bool
	}{
		"the first of two unknown images":   {`{name: first}, {name: second}`, ``, true},
		"another is the default":            {`{name: first}, {name: second}`, `metadata: {annotations: {kubectl.kubernetes.io/default-container: second}}`, false},
		"a database before its exporter":    {`{name: first, image: redis}, {name: second, image: redis_exporter}`, ``, true},
		"a database before a sidecar":       {`{name: first, image: redis, ` + mount + `}, {name: second, image: redis, ` + mount + `}`, ``, true},
		"an exporter before a database":     {`{name: first, image: redis_exporter}, {name: second, image: redis}`, ``, false},
		"an exporter before an unknown one": {`{name: first, image: shop-exporter}, {name: second, image: shop}`, ``, false},
		"a log shipper before a database":   {`{name: first, image: fluent-bit}, {name: second, image: redis}`, ``, false},
		"a log shipper before a PVC":        {`{name: first, image: fluent-bit}, {name: second, image: shop, ` + mount + `}`, ``, false},
		"a server with a PVC and its cache": {`{name: first, image: shop, ` + mount + `}, {name: second, image: redis}`, ``, true},
	} {
		t.Run(name, func(t *testing.T) {
			require.Equal(t, c.stopped, factsOfTrimmed(t, "spec: {containers: ["+c.containers+"]}"+firstFails+c.metadata).Stopped)
		})
	}
}

func TestArgumentsThatKeepNoData(t *testing.T) {
	for container, want := range map[string][2]bool{
		`image: hashicorp/consul, args: [agent, -dev]`:                   {true, false},
		`image: hashicorp/vault, command: [sh, -c, "vault server -dev"]`: {true, false},
		`image: hashicorp/vault, args: [server, -config=/etc/vault-dev]`: {false, false},
		`image: redis, args: [--save, "", --appendonly, "no"]`:           {false, true},
		`image: redis, args: [--save, "", --appendonly, "yes"]`:          {false, false},
	} {
		s := factsOfTrimmed(t, `spec: {containers: [{name: db, `+container+`}]}`).Storage
		require.Equal(t, want, [2]bool{s.InMemory, s.IgnoresLog}, container)
	}
}
