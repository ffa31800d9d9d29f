package scan

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"assent.dev/assent/operator/api/v1alpha1"
)

func TestAPlanKeepsWhatTheTeamHasChosen(t *testing.T) {
	const both = "kubectl assent guard r-master r-read -n shop"
	const ours = "assent.dev/policy: ours, assent.dev/application: cache"
	for _, c := range []struct{ first, second, guard, policy, application, command string }{
		{"", "", "", "redis_replication", "r", both},
		{ours, "", "only partly: r-read without a policy", "ours", "cache", both},
		{ours, ours, "by policy ours", "ours", "cache", ""},
		{ours, "assent.dev/policy: ours", "only partly: its sets are not all in application cache", "ours", "cache", both},
		{
			"assent.dev/policy: default, assent.dev/application: r", "assent.dev/policy: default, assent.dev/application: r",
			"only partly: policy default looks at pods only", "redis_replication", "r", both,
		},
		{
			"assent.dev/policy: a", "assent.dev/policy: b", "only partly: its sets have the policies a and b", "redis_replication", "r",
			"kubectl assent guard r-master r-read --policy=a --application=r -n shop",
		},
	} {
		labels := func(more string) string { return "labels: {release: shop, " + more + "}" }
		a := scanned(t, Request{}, set("r-master", "image: redis", labels(c.first)), set("r-read", "image: redis", labels(c.second)))[0]
		require.Equal(t, []string{c.guard, c.policy, c.application, c.command}, []string{a.Guard, a.Plan.Policy, a.Plan.Application, a.Command})
		require.Equal(t, c.command == "", a.Plan.Done)
	}
}

func TestALabelWithoutEffectIsNoGuard(t *testing.T) {
	db := set("db", "image: etcd", "labels: {assent.dev/policy: own}")
	standIn := parsed[v1alpha1.LiStatefulSet]("{metadata: {name: db}, spec: {guards: {kind: StatefulSet}}}")
	require.True(t, scannedIn(t, Input{}, Request{}, db, standIn)[0].Guarded)
	a := scannedIn(t, Input{}, Request{}, db)[0]
	require.False(t, a.Guarded)
	require.Equal(t, "kubectl assent why set/db -n shop", a.Command)
	a = scannedIn(t, Input{}, Request{}, db, standIn, parsed[v1alpha1.Policy]("{metadata: {name: own}, spec: {mode: Observe}}"))[0]
	require.Equal(t, "no: Policy own has mode Observe", a.Guard)
}

func TestAWishChoosesSets(t *testing.T) {
	all := objects{set("log", "image: etcd"), set("r-master", "image: redis", release), set("r-read", "image: redis", release)}
	got := scanned(t, Request{Sets: []string{"r-read"}}, all...)
	require.Len(t, got, 1)
	require.Equal(t, []string{"r-master", "r-read"}, got[0].Names())
	got = scanned(t, Request{Sets: []string{"r-read"}, Policy: "ours"}, all...)
	require.Len(t, got, 1)
	require.Equal(t, []string{"r-read"}, got[0].Names())
	require.Equal(t, Plan{Policy: "ours", Label: true}, got[0].Plan)
}

func TestTargetsSelectTheOwnedSetsAndNoOther(t *testing.T) {
	for _, c := range []struct{ first, second, stranger, want string }{
		{"cluster: orders, team: a, version: v1", "cluster: orders, team: a, version: v1", "team: a", "cluster=orders"},
		{"cluster: orders, tier: db, version: v1", "cluster: orders, tier: db, version: v1", "cluster: orders", "cluster=orders,tier=db"},
		{"cluster: orders, part: a", "cluster: orders, part: b", "cluster: orders, part: proxy", "cluster=orders,part in (a,b)"},
		{"cluster: orders", "cluster: orders", "cluster: orders", "<none>"},
		{"", "", "", "<none>"},
	} {
		a := scanned(t, Request{}, set("db-a", "image: etcd", owned, "labels: {"+c.first+"}"), set("db-b", "image: etcd", owned, "labels: {"+c.second+"}"),
			set("proxy", "image: haproxy", owned, "labels: {"+c.stranger+"}"))[0]
		if c.want == "<none>" {
			require.Contains(t, a.Plan.Problem, "Cluster orders owns it")
			require.Nil(t, a.Plan.Create)
			continue
		}
		require.Equal(t, c.want, metav1.FormatLabelSelector(a.Plan.Create.Spec.Targets))
	}
}

func printed(t *testing.T, a Application) string {
	t.Helper()
	documents, err := a.Manifests()
	require.NoError(t, err)
	return "\n" + strings.Join(documents, "---\n")
}

func TestAnOwnedApplicationGetsAPolicyThatGuardsIt(t *testing.T) {
	all := objects{set("db-a", "image: etcd", owned, "labels: {cluster: orders}"), set("db-b", "image: etcd", owned, "labels: {cluster: orders}")}
	a := scanned(t, Request{}, all...)[0]
	require.Equal(t, `
apiVersion: assent.dev/v1alpha1
kind: Policy
metadata:
  name: db-guard
  namespace: shop
spec:
  application: db
  extends: etcd
  holds:
  - Drains
  targets:
    matchLabels:
      cluster: orders
`, printed(t, a))
	all = append(all, a.Plan.Create)
	require.Equal(t, "by policy db-guard, which holds only drains", scanned(t, Request{}, all...)[0].Guard)
	a.Plan.Create.Spec.Application = ""
	require.Equal(t, "kubectl edit policies.assent.dev db-guard -n shop", scanned(t, Request{}, all...)[0].Command)
}

func TestCertificatesOfTheImageNeedAConnection(t *testing.T) {
	require.Equal(t, `
apiVersion: assent.dev/v1alpha1
kind: Policy
metadata:
  name: db-guard
  namespace: shop
spec:
  connection:
    tls:
      caSecretRef:
        name: db-assent-ca
      serverName: node-0.example.com
  extends: elasticsearch
---
# A patch: add these labels to the StatefulSet's own manifest.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  labels:
    assent.dev/policy: db-guard
  name: db
  namespace: shop
`, printed(t, scanned(t, Request{}, set("db", "image: opensearch"))[0]))
	require.Nil(t, scanned(t, Request{}, set("db", with("opensearch", "DISABLE_SECURITY_PLUGIN", "true")))[0].Plan.Create)
}
