//go:build integration && charts

package forecast

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"assent.dev/assent/test/harness/wait"
)

const chartZones = 3

// TestCharts installs each output of helm template in ASSENT_CHARTS into a namespace of its own, beside cert-manager and Assent.
// kwok plays all pods.
func TestCharts(t *testing.T) {
	files, err := filepath.Glob(filepath.Join(os.Getenv("ASSENT_CHARTS"), "*.yaml"))
	require.NoError(t, err)
	require.NotEmpty(t, files, "ASSENT_CHARTS: want a folder with the output of helm template as .yaml files")
	l := &layout{name: "cert-manager"}
	for i := range 3 * chartZones {
		l.addNode(fmt.Sprint("n", i), fmt.Sprint("z", i%chartZones))
		l.nodes[i].Labels[corev1.LabelOSStable] = "linux"
		l.nodes[i].Status.Allocatable[corev1.ResourceEphemeralStorage] = resource.MustParse("100Gi")
	}
	p := &pool{cluster: startSite(t).startCluster(t, l), name: l.name}
	for _, file := range files {
		(&pool{cluster: p.cluster, name: strings.TrimSuffix(filepath.Base(file), ".yaml")}).installChart(file)
	}
	p.installCertManager()
	out, err := p.command(p.kubectl, "apply", "--server-side", "-k", "../../../config/all").CombinedOutput()
	require.NoError(t, err, string(out))
	// Assent's operator does not run here, so the test writes the ACM's certificate.
	certificate := &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: "assent-system", Name: "assent-acm"}}
	require.NoError(t, p.client.Patch(t.Context(), certificate, client.RawPatch(types.MergePatchType, []byte(`{"stringData":{"tls.crt":"a","tls.key":"b","ca.crt":"c"}}`))))
	p.awaitAllPods()
	wait.NoError(t, "Assent's part of the role view", func() error { return p.inNamespace("auth can-i list listatefulsets.assent.dev --as " + reader).Run() })

	// Most charts have an emptyDir, which kubectl drain refuses without that flag.
	out, err = p.command(p.plugin, "maintain", "--dry-run", "--drain-flag=--delete-emptydir-data", "--as", reader).CombinedOutput()
	t.Logf("%d charts:\n%s", len(files), out)
	require.NoError(t, err)
	require.Contains(t, string(out), "The upgrade ends: 9 of 9 nodes")
	require.NotContains(t, string(out), "Assent is not installed")
}

func (p *pool) installChart(file string) {
	text, err := os.ReadFile(file)
	require.NoError(p, err)
	p.run("create namespace " + p.name)
	p.apply("%s", regexp.MustCompile(`(?m)^  namespace: .*$`).ReplaceAll(text, nil))
	sets := &appsv1.StatefulSetList{}
	require.NoError(p, p.client.List(p.Context(), sets, client.InNamespace(p.name)))
	for i := range sets.Items {
		p.addOmittedObjects(&sets.Items[i].Spec.Template.Spec)
		p.provisionVolumes(&sets.Items[i])
	}
}

// addOmittedObjects creates the ServiceAccount and the ConfigMaps of the pod, unless the file has them.
func (p *pool) addOmittedObjects(pod *corev1.PodSpec) {
	addConfigMap := func(name string) {
		p.create(&corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Namespace: p.name, Name: name}})
	}
	if pod.ServiceAccountName != "" {
		p.create(&corev1.ServiceAccount{ObjectMeta: metav1.ObjectMeta{Namespace: p.name, Name: pod.ServiceAccountName}})
	}
	for _, volume := range pod.Volumes {
		if volume.ConfigMap != nil {
			addConfigMap(volume.ConfigMap.Name)
		}
	}
	for _, container := range slices.Concat(pod.InitContainers, pod.Containers) {
		for _, from := range container.EnvFrom {
			if from.ConfigMapRef != nil {
				addConfigMap(from.ConfigMapRef.Name)
			}
		}
	}
}

// provisionVolumes gives each PVC a zonal disk, as a cloud's default StorageClass does.
func (p *pool) provisionVolumes(set *appsv1.StatefulSet) {
	for _, pvc := range set.Spec.VolumeClaimTemplates {
		for i := range int(*set.Spec.Replicas) {
			name := fmt.Sprint(pvc.Name, "-", set.Name, "-", i)
			inZone := nodesWith(corev1.LabelTopologyZone, fmt.Sprint("z", i%chartZones))
			p.create(&corev1.PersistentVolume{ObjectMeta: metav1.ObjectMeta{Name: p.name + "-" + name}, Spec: corev1.PersistentVolumeSpec{
				AccessModes: pvc.Spec.AccessModes, Capacity: pvc.Spec.Resources.Requests, ClaimRef: &corev1.ObjectReference{Namespace: p.name, Name: name},
				NodeAffinity: &corev1.VolumeNodeAffinity{Required: &corev1.NodeSelector{NodeSelectorTerms: []corev1.NodeSelectorTerm{inZone}}},

				PersistentVolumeSource: corev1.PersistentVolumeSource{CSI: &corev1.CSIPersistentVolumeSource{Driver: csiDriver, VolumeHandle: p.name + "-" + name}},
			}})
		}
	}
}

// installCertManager creates its two webhooks and their only server.
func (p *pool) installCertManager() {
	p.run("create deployment cert-manager-webhook --image=example.com/webhook")
	p.run("expose deployment cert-manager-webhook --port=443")
	for kind, rule := range map[string]string{
		"Validating": `apiGroups: [cert-manager.io, acme.cert-manager.io], operations: [CREATE, UPDATE], resources: ["*/*"]`,
		"Mutating":   `apiGroups: [cert-manager.io], operations: [CREATE], resources: [certificaterequests]`,
	} {
		p.apply(`{apiVersion: admissionregistration.k8s.io/v1, kind: %sWebhookConfiguration, metadata: {name: cert-manager-webhook}, webhooks: [{
  name: webhook.cert-manager.io, admissionReviewVersions: [v1], sideEffects: None, clientConfig: {service: {namespace: cert-manager, name: cert-manager-webhook}},
  rules: [{apiVersions: [v1], %s}]}]}`, kind, rule)
	}
}

// awaitAllPods waits until each workload and each PDB has all its pods.
func (p *pool) awaitAllPods() {
	for kinds, counts := range map[string]string{
		"statefulsets,deployments": "{.spec.replicas} {.status.readyReplicas}",
		"poddisruptionbudgets":     "{.status.expectedPods} {.status.currentHealthy}",
	} {
		wait.NoError(p, "the pods of all "+kinds, func() error {
			out, err := p.command(p.kubectl, "get", kinds, "--all-namespaces", "-o", `jsonpath={range .items[*]}{.metadata.name} `+counts+`{"\n"}{end}`).Output()
			for line := range strings.Lines(string(out)) {
				if fields := strings.Fields(line); len(fields) != 3 || fields[1] != fields[2] {
					return fmt.Errorf("wanted and Ready: %s", line)
				}
			}
			return err
		})
	}
}
