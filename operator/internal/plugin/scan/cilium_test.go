package scan

import (
	"testing"

	"github.com/stretchr/testify/require"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/yaml"
)

const etcdManifest = `{apiVersion: apps/v1, kind: StatefulSet, metadata: {name: db}, spec: {replicas: 3, selector: {matchLabels: {app: db}},
  template: {metadata: {labels: {app: db}}, spec: {containers: [{name: db, image: etcd, ports: [{containerPort: 2379}]}]}}}}`

// scannedFiles returns the only application of the manifests.
func scannedFiles(t *testing.T, documents ...string) Application {
	var manifests []*unstructured.Unstructured
	for _, document := range documents {
		manifest := &unstructured.Unstructured{}
		require.NoError(t, yaml.Unmarshal([]byte(document), manifest))
		manifests = append(manifests, manifest)
	}
	in, err := FromManifests(manifests, "shop")
	require.NoError(t, err)
	applications := scannedIn(t, in, Request{})
	require.Len(t, applications, 1)
	return applications[0]
}

func TestCiliumNetworkPolicy(t *testing.T) {
	const mayClose = "CiliumNetworkPolicy lock may close port 2379; open it to the ACM"
	const closes = "CiliumNetworkPolicy lock closes port 2379; open it to the ACM"
	for rules, want := range map[string]string{
		`spec: {endpointSelector: {}, ingress: [{fromEndpoints: [{}]}]}`:                                           mayClose,
		`specs: [{endpointSelector: {matchLabels: {"k8s:app": db}}, ingress: [{}]}]`:                               mayClose,
		`spec: {endpointSelector: {}, ingress: [{fromEntities: [cluster], toPorts: [{ports: [{port: "2380"}]}]}]}`: closes,
		`spec: {endpointSelector: {}, ingressDeny: [{fromEntities: [world]}]}`:                                     closes,
		`spec: {endpointSelector: {}, ingress: [{fromEntities: [cluster], toPorts: [{ports: [{port: "2379"}]}]}]}`: "",
		`spec: {endpointSelector: {matchLabels: {app: web}}, ingress: [{}]}`:                                       "",
		`spec: {endpointSelector: {}, egress: [{}]}`:                                                               "",
		`spec: {endpointSelector: {}, ingress: [{}], enableDefaultDeny: {ingress: false}}`:                         "",
	} {
		a := scannedFiles(t, etcdManifest, "{apiVersion: cilium.io/v2, kind: CiliumNetworkPolicy, metadata: {name: lock}, "+rules+"}")
		if want == "" {
			require.Empty(t, a.ToDo, rules)
			continue
		}
		require.Len(t, a.ToDo, 1, rules)
		require.Equal(t, want, a.ToDo[0].Text, rules)
		require.NotContains(t, a.ToDo[0].Command, "k8s:")
	}
}

func TestPDBOfAChartRenderedWithoutACluster(t *testing.T) {
	const pdb = `{apiVersion: policy/v1beta1, kind: PodDisruptionBudget, metadata: {name: old}, spec: {maxUnavailable: 1, selector: {matchLabels: {app: db}}}}`
	require.Equal(t, []string{"old"}, scannedFiles(t, etcdManifest, pdb).PDBs)
}
