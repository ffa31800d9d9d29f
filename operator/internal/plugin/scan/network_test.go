package scan

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/plan/guard"
)

func TestMesh(t *testing.T) {
	const etcd = "{name: etcd, image: etcd}"
	todo := func(all ...client.Object) string { return fmt.Sprint(scanned(t, Request{}, all...)[0].ToDo) }
	podWith := func(spec string) *corev1.Pod {
		return parsed[corev1.Pod]("{metadata: {name: db-0, ownerReferences: [{apiVersion: apps/v1, kind: StatefulSet, name: db}]}, spec: {%s}}", spec)
	}
	db := set("db", "image: etcd")
	t.Run("sidecar", func(t *testing.T) {
		require.Contains(t, todo(db, podWith("containers: [{name: linkerd-proxy}, "+etcd+"]")), "Linkerd's sidecar")
	})
	t.Run("native sidecar", func(t *testing.T) {
		require.Contains(t, todo(db, podWith("initContainers: [{name: istio-proxy, restartPolicy: Always}], containers: ["+etcd+"]")), "Istio's sidecar")
	})
	t.Run("an unknown image", func(t *testing.T) {
		meshed := podWith("containers: [{name: istio-proxy}]")
		require.Contains(t, todo(set("db", "image: own", "labels: {assent.dev/policy: etcd}"), meshed), "Istio's sidecar")
		require.NotContains(t, todo(set("db", "image: own", "labels: {assent.dev/policy: default}"), meshed), "sidecar")
	})
	t.Run("the ACM sees the members", func(t *testing.T) {
		standIn := parsed[v1alpha1.LiStatefulSet](`{metadata: {name: db}, status: {conditions: [{type: MembersVisible, status: "True"}]}}`)
		require.NotContains(t, todo(db, podWith("containers: [{name: istio-proxy}]"), standIn), "sidecar")
	})
	t.Run("template", func(t *testing.T) {
		injected := db.DeepCopy()
		injected.Spec.Template.Labels["sidecar.istio.io/inject"] = "true"
		require.Contains(t, todo(injected), "Istio's sidecar")
		require.NotContains(t, todo(injected, podWith("containers: ["+etcd+"]")), "sidecar")
	})
	t.Run("the proxy is not the main container", func(t *testing.T) {
		require.Equal(t, "etcd", mainContainer(&podWith("containers: [{name: linkerd-proxy}, "+etcd+"]").Spec, "db-0").Name)
	})
}

func TestDialedPorts(t *testing.T) {
	systems, err := Shipped()
	require.NoError(t, err)
	pod := parsed[corev1.Pod]("{spec: {containers: [{ports: [{name: client, containerPort: 12379}, {name: peer, containerPort: 2380}]}]}}")
	for spec, want := range map[string][]int{
		"extends: etcd":    {12379},
		"extends: redis":   {6379, 26379},
		"extends: galera":  {3306},
		"extends: default": {},
		"extends: etcd, connection: {ports: {etcd: peer}}":                                    {2380},
		"extends: default, collectors: {http: {port: 80, settings: {more: {a: {port: 81}}}}}": {80, 81},
		"extends: default, collectors: {http: {settings: {pod: {path: /}}}}":                  {8080},
	} {
		own := parsed[v1alpha1.Policy]("{metadata: {name: own}, spec: {%s}}", spec)
		require.ElementsMatch(t, want, systems.DialedPorts("own", guard.Policies{*own}, pod), spec)
	}
}
