//go:build integration

package main

import (
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	"k8s.io/apimachinery/pkg/runtime"
)

func named[T any](t *testing.T, objects []*object, kind, name string) (typed T) {
	t.Helper()
	at := slices.IndexFunc(objects, func(o *object) bool { return o.GetKind() == kind && o.GetName() == name })
	require.NotEqual(t, -1, at, "no %s %s", kind, name)
	require.NoError(t, runtime.DefaultUnstructuredConverter.FromUnstructuredWithValidation(objects[at].Object, &typed, true))
	return typed
}

func podIn(t *testing.T, objects []*object, name string) corev1.PodSpec {
	t.Helper()
	return named[appsv1.Deployment](t, objects, "Deployment", name).Spec.Template.Spec
}

// mountedAt is the ConfigMap in one of the ACM's folders.
func mountedAt(t *testing.T, objects []*object, folder string) *corev1.ConfigMapVolumeSource {
	t.Helper()
	pod := podIn(t, objects, "assent-acm")
	mounts := pod.Containers[0].VolumeMounts
	at := slices.IndexFunc(mounts, func(m corev1.VolumeMount) bool { return m.MountPath == folder })
	require.NotEqual(t, -1, at, folder)
	return pod.Volumes[slices.IndexFunc(pod.Volumes, func(v corev1.Volume) bool { return v.Name == mounts[at].Name })].ConfigMap
}

func TestValues(t *testing.T) {
	with := func(t *testing.T, values string) (*shell, string) {
		file := filepath.Join(t.TempDir(), "values.yaml")
		require.NoError(t, os.WriteFile(file, []byte(values), 0o600))
		return newShell(t).withPackages().withHelm(), "--namespace assent-system -f " + file
	}
	render := func(t *testing.T, values string) []*object {
		s, flags := with(t, values)
		return s.rendered(flags)
	}
	t.Run("flags", func(t *testing.T) {
		objects := render(t, `{bundles: {year_end: {configMap: "123"}}, floor: year_end, reach: ["a.b:1", "*.example.com:443", "[::1]:2"], console: {enabled: true}}`)
		require.Subset(t, podIn(t, objects, "assent-acm").Containers[0].Args,
			[]string{"serve", "--floor=year_end", "--reach=a.b:1,*.example.com:443,[::1]:2", "--console=127.0.0.1:8082"})
		require.Equal(t, "123", mountedAt(t, objects, "/bundles/year_end").Name)
	})
	t.Run("podSecrets", func(t *testing.T) {
		args := func(values string) []string { return podIn(t, render(t, values), "assent-acm").Containers[0].Args }
		on := args(`{}`)
		require.NotContains(t, strings.Join(on, " "), "--pod-secrets")
		require.Equal(t, on, args(`podSecrets: true`))
		require.Equal(t, append(on, "--pod-secrets=false"), args(`podSecrets: false`))
	})
	t.Run("drainUnseenAfter", func(t *testing.T) {
		args := func(values string) []string { return podIn(t, render(t, values), "assent-acm").Containers[0].Args }
		off := args(`{}`)
		require.NotContains(t, strings.Join(off, " "), "--drain-unseen-after")
		require.Equal(t, append(off, "--drain-unseen-after=1h30m"), args(`drainUnseenAfter: 1h30m`))
	})
	t.Run("lastNode", func(t *testing.T) {
		for values, want := range map[string]string{`{}`: "1", `lastNode: true`: "100%"} {
			objects := render(t, values)
			for _, name := range []string{"assent-operator", "assent-acm"} {
				require.Equal(t, want, named[policyv1.PodDisruptionBudget](t, objects, "PodDisruptionBudget", name).Spec.MaxUnavailable.String())
			}
		}
	})
	t.Run("drainers", func(t *testing.T) {
		require.Subset(t, podIn(t, render(t, `drainers: [gke, "karpenter,wait=1h"]`), "assent-operator").Containers[0].Args, []string{"--drainer=gke", "--drainer=karpenter,wait=1h"})
	})
	t.Run("each component has a value that does the same", func(t *testing.T) {
		specs := func(objects []*object) map[string]any {
			all := map[string]any{}
			for _, o := range objects {
				if o.GetKind() != "Namespace" && o.GetKind() != "CustomResourceDefinition" {
					text, err := json.Marshal([]any{o.Object["spec"], o.Object["webhooks"], o.Object["rules"], o.Object["subjects"]})
					require.NoError(t, err)
					all[o.GetKind()+" "+o.GetName()] = strings.ReplaceAll(string(text), `\"`, "'")
				}
			}
			return all
		}
		plain := specs(render(t, `{}`))
		for component, values := range map[string]string{
			"webhook-port": `webhookPort: 10250`, "host-network": `hostNetwork: true`, "pull-secrets": `imagePullSecrets: [{name: assent-registry}]`,
			"rebuild": `rebuild: true`, "surge": `surge: true`, "never-hold": `neverHold: ["system:serviceaccount:platform:emergency-drain"]`,
			"suspended": `suspended: true`, "unanswered-pdb": `eviction: {unanswered: PDB}`,
			"exclude-namespaces": `excludeNamespaces: [kube-system, kube-node-lease]`, "open-egress": `openEgress: true`,
		} {
			built, err := overlay{Options: release, layer: "all", component: "components/" + component}.buildObjects(root)
			require.NoError(t, err)
			rendered := specs(render(t, values))
			require.NotEqual(t, plain, rendered, component)
			require.Equal(t, specs(built), rendered, component)
		}
	})
	t.Run("metrics on loopback with hostNetwork", func(t *testing.T) {
		args := podIn(t, render(t, `hostNetwork: true`), "assent-operator").Containers[0].Args
		require.Equal(t, "--metrics-bind-address=127.0.0.1:8080", args[len(args)-1])
		args = podIn(t, render(t, `{hostNetwork: true, extraArgs: ["--metrics-bind-address=:8080"]}`), "assent-operator").Containers[0].Args
		require.Equal(t, "--metrics-bind-address=:8080", args[len(args)-1])
	})
	t.Run("files stay text", func(t *testing.T) {
		want := map[string]string{".manifest": "{}", "no": "", "data.json": "1.10", "a/data.json": " {{ fail 1 }}\n---\nkind: <no value>\r\n\t\"ü\\\n\n"}
		text, err := json.Marshal(want)
		require.NoError(t, err)
		objects, have := render(t, `{bundles: {my_own: {files: `+string(text)+`}}}`), map[string]string{}
		source := mountedAt(t, objects, "/bundles/my_own")
		for _, item := range source.Items {
			require.NotContains(t, item.Key, "/")
			have[item.Path] = named[corev1.ConfigMap](t, objects, "ConfigMap", source.Name).Data[item.Key]
		}
		require.Equal(t, want, have)
	})
	t.Run("resources and scheduling", func(t *testing.T) {
		objects := render(t, `
acm:
  resources: {limits: {memory: 2.5Gi, cpu: 2}}
  nodeSelector: {pool: "no", text: "a\nb: {{ c }}"}
  tolerations: [{key: infra, operator: Exists, tolerationSeconds: 10000000}]
  affinity: {podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: rack}]}}
  priorityClassName: high
  topologySpreadConstraints: [{maxSkew: 2, topologyKey: zone, whenUnsatisfiable: DoNotSchedule}]
operator: {priorityClassName: "", topologySpreadConstraints: [], resources: {limits: null}}`)
		acm, operator := podIn(t, objects, "assent-acm"), podIn(t, objects, "assent-operator")
		require.Equal(t, "2", acm.Containers[0].Resources.Limits.Cpu().String())
		require.Equal(t, "200m", acm.Containers[0].Resources.Requests.Cpu().String())
		require.Contains(t, acm.Containers[0].Env, corev1.EnvVar{Name: "GOMEMLIMIT", Value: "937MiB"})
		require.Equal(t, map[string]string{"pool": "no", "text": "a\nb: {{ c }}", corev1.LabelOSStable: "linux"}, acm.NodeSelector)
		require.EqualValues(t, 10000000, *acm.Tolerations[0].TolerationSeconds)
		require.Equal(t, "rack", acm.Affinity.PodAntiAffinity.RequiredDuringSchedulingIgnoredDuringExecution[0].TopologyKey)
		require.Equal(t, "high", acm.PriorityClassName)
		require.Equal(t, "zone", acm.TopologySpreadConstraints[0].TopologyKey)
		require.Equal(t, map[string]string{corev1.LabelOSStable: "linux"}, operator.NodeSelector)
		for _, none := range []any{operator.PriorityClassName, operator.TopologySpreadConstraints, operator.Containers[0].Resources.Limits} {
			require.Empty(t, none)
		}
	})
	t.Run("monitoring", func(t *testing.T) {
		s, flags := with(t, `{monitoring: {enabled: true, labels: {release: "7", app.kubernetes.io/part-of: other}}}`)
		objects := s.rendered(flags + " --namespace no")
		for _, o := range objects {
			labels := o.GetLabels()
			if o.GroupVersionKind().Group == "monitoring.coreos.com" {
				require.Equal(t, "7", labels["release"])
			}
			delete(labels, "release")
			o.SetLabels(labels)
		}
		want, err := overlay{Options: release, layer: "all", component: "monitoring", namespace: "no"}.buildObjects(root)
		require.NoError(t, err)
		requireSame(t, without(want, "Namespace"), objects)
	})
	t.Run("runbookURL", func(t *testing.T) {
		var all []byte
		for _, o := range render(t, `{monitoring: {enabled: true, runbookURL: "https://example.com/runbook"}}`) {
			text, err := o.MarshalJSON()
			require.NoError(t, err)
			all = append(all, text...)
		}
		require.Contains(t, string(all), `"https://example.com/runbook#assentsetstuck"`)
		require.NotContains(t, string(all), "https://assent.dev/docs/operate/alerts.md#")
	})
	t.Run("those of an older chart", func(t *testing.T) { // as --reuse-values gives them
		s, flags := with(t, `{image: {repository: registry.example.com/assent, tag: 1.2.3}}`)
		s.must("rm bin/packages/chart/values.yaml")
		requireSame(t, without(s.built(), "Namespace"), s.rendered(flags))
	})
	t.Run("mistakes", func(t *testing.T) {
		for values, message := range map[string]string{
			`flor: a`:       "flor",
			`floor: freeze`: `no bundle is called "freeze"`,
			`bundles: {redis_cluster: {configMap: a}}`:               "ships a bundle of that name",
			`bundles: {My-Own: {configMap: a}}`:                      "My-Own",
			`bundles: {a: {configMap: a, files: {.manifest: "{}"}}}`: "oneOf",
			`bundles: {a: {files: {.manifest: "{}", ../b: ""}}}`:     "../b",
			`reach: ["a:1,b:2"]`:                                     "reach",
			`acm: {tolerations: [{efect: NoSchedule}]}`:              "efect",
			`operator: {resources: {limits: {memory: 512m}}}`:        "memory",
			`drainUnseenAfter: 1d`:                                   "drainUnseenAfter",
			`size: small`:                                            "size",
			`{size: guard, rebuild: true}`:                           "only the size full",
			`namespaces: ["a,b"]`:                                    "namespaces",
			`{namespaces: [a], excludeNamespaces: [b]}`:              "has no use beside namespaces",
			`podSecrets: "false"`:                                    "boolean",
			`console: {enabled: "false"}`:                            "boolean",
		} {
			s, flags := with(t, values)
			_, err := s.run(template + flags)
			require.Error(t, err, values)
			_, complaint, _ := strings.Cut(err.Error(), "Error:")
			require.Contains(t, complaint, message)
		}
	})
}
