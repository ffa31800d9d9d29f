//go:build integration

package main

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

func TestConventionalValues(t *testing.T) {
	s := newShell(t).withPackages().withHelm()
	flagsFor := func(t *testing.T, values string) string {
		file := filepath.Join(t.TempDir(), "values.yaml")
		require.NoError(t, os.WriteFile(file, []byte(values), 0o600))
		return "--namespace assent-system -f " + file
	}
	digest := "sha256:" + strings.Repeat("ab", 32)

	t.Run("pods", func(t *testing.T) {
		objects := s.rendered(flagsFor(t, `
replicas: 12
image: {digest: {acm: "`+digest+`"}, pullPolicy: Always}
podLabels: {team: platform, tier: shared, app.kubernetes.io/name: other}
podAnnotations: {note: "{{ no }}"}
extraArgs: [--shared]
nodeSelector: {pool: shared}
tolerations: [{key: shared, operator: Exists}]
operator:
  replicas: 0
  extraArgs: [--own]
  extraVolumes: [{name: more, emptyDir: {}}]
  extraVolumeMounts: [{name: more, mountPath: /more}]
acm:
  podLabels: {tier: own}
  nodeSelector: {zone: own}
  extraArgs: [--console=127.0.0.1:9000]
  extraEnv: [{name: GOGC, value: "100"}, {name: TOKEN, valueFrom: {secretKeyRef: {name: a, key: b}}}]
  podSecurityContext: {runAsUser: 1000660000}
  securityContext: {readOnlyRootFilesystem: false}
console: {enabled: true}`))
		operator := named[appsv1.Deployment](t, objects, "Deployment", "assent-operator").Spec
		acm := named[appsv1.Deployment](t, objects, "Deployment", "assent-acm").Spec
		operatorContainer := operator.Template.Spec.Containers[0]
		acmContainer := acm.Template.Spec.Containers[0]

		require.EqualValues(t, 0, *operator.Replicas)
		require.EqualValues(t, 12, *acm.Replicas)
		quota := named[corev1.ResourceQuota](t, objects, "ResourceQuota", "assent-critical-pods")
		require.Equal(t, "24", quota.Spec.Hard.Pods().String())

		require.Equal(t, "registry.example.com/assent/operator:1.2.3", operatorContainer.Image)
		require.Equal(t, "registry.example.com/assent/acm:1.2.3@"+digest, acmContainer.Image)
		require.Equal(t, corev1.PullAlways, operatorContainer.ImagePullPolicy)

		require.Subset(t, operator.Template.Labels, map[string]string{"team": "platform", "tier": "shared", "app.kubernetes.io/name": "assent-operator"})
		require.Subset(t, acm.Template.Labels, map[string]string{"team": "platform", "tier": "own"})
		require.Subset(t, acm.Template.Annotations, map[string]string{"note": "{{ no }}", "assent.dev/ask-secret": "assent-ask"})
		require.Equal(t, map[string]string{"app.kubernetes.io/name": "assent-acm"}, acm.Selector.MatchLabels)

		require.Equal(t, []string{"--shared", "--own"}, operatorContainer.Args[len(operatorContainer.Args)-2:])
		require.Equal(t, "--console=127.0.0.1:9000", acmContainer.Args[len(acmContainer.Args)-1])
		require.NotContains(t, acmContainer.Args, "--shared")
		require.Contains(t, acmContainer.Env, corev1.EnvVar{Name: "GOGC", Value: "100"})
		require.NotContains(t, acmContainer.Env, corev1.EnvVar{Name: "GOGC", Value: "200"})
		require.Equal(t, "a", acmContainer.Env[len(acmContainer.Env)-1].ValueFrom.SecretKeyRef.Name)
		require.NotNil(t, operator.Template.Spec.Volumes[0].EmptyDir)
		require.Equal(t, "/more", operatorContainer.VolumeMounts[0].MountPath)

		require.Equal(t, map[string]string{"pool": "shared", corev1.LabelOSStable: "linux"}, operator.Template.Spec.NodeSelector)
		require.Equal(t, map[string]string{"zone": "own", corev1.LabelOSStable: "linux"}, acm.Template.Spec.NodeSelector)
		require.Equal(t, "shared", acm.Template.Spec.Tolerations[0].Key)

		require.EqualValues(t, 1000660000, *acm.Template.Spec.SecurityContext.RunAsUser)
		require.True(t, *acm.Template.Spec.SecurityContext.RunAsNonRoot)
		require.False(t, *acmContainer.SecurityContext.ReadOnlyRootFilesystem)
		require.False(t, *acmContainer.SecurityContext.AllowPrivilegeEscalation)
	})
	t.Run("common labels and annotations reach every object, and change nothing else", func(t *testing.T) {
		const others = `
monitoring: {enabled: true}
bundles: {a: {files: {.manifest: "\n---\nmetadata:\n <no value>"}}, b: {files: {.manifest: "{}"}}}
`
		objects := s.rendered(flagsFor(t, others+`
commonLabels: {cost: "007", app.kubernetes.io/version: other}
commonAnnotations: {note: "a: b\n---\n{{ c }}"}`))
		for _, o := range objects {
			places := [][]string{{"metadata"}}
			if o.GetKind() == "Deployment" {
				places = append(places, []string{"spec", "template", "metadata"})
			}
			for _, place := range places {
				metadata, _, err := unstructured.NestedFieldNoCopy(o.Object, place...)
				require.NoError(t, err)
				require.Equal(t, "007", takeEntry(metadata.(fields), "labels", "cost"), o.GetName())
				require.Equal(t, "a: b\n---\n{{ c }}", takeEntry(metadata.(fields), "annotations", "note"), o.GetName())
			}
		}
		requireSame(t, s.rendered(flagsFor(t, others)), objects)
	})
	t.Run("crds.enabled", func(t *testing.T) {
		plain := s.rendered("")
		requireSame(t, without(plain, "CustomResourceDefinition"), s.rendered("--set crds.enabled=false"))
	})
	t.Run("the notes warn of a single replica and of missing CRDs", func(t *testing.T) {
		notes := func(flags string) string {
			_, text, _ := strings.Cut(s.must("helm install assent bin/packages/chart --namespace own --dry-run=client "+flags), "\nNOTES:\n")
			return text
		}
		plain := notes("")
		require.Contains(t, plain, "kubectl wait --namespace own ")
		require.NotRegexp(t, "WARNING|crds", plain)
		require.Regexp(t, "(?s)WARNING: assent-acm has fewer.*crds.enabled is false", notes("--set acm.replicas=1,crds.enabled=false"))
	})
	t.Run("the README explains each value of the schema", func(t *testing.T) {
		var schema struct{ Properties map[string]any }
		require.NoError(t, json.Unmarshal([]byte(s.must("cat bin/packages/chart/values.schema.json")), &schema))
		delete(schema.Properties, "global") // these two belong to a parent chart
		delete(schema.Properties, "enabled")
		text := s.must("helm show readme bin/packages/chart")
		for name := range schema.Properties {
			require.Regexp(t, "\n\\| `"+name+"[`.]", text)
		}
		require.NotContains(t, text, "|  |")
	})
	t.Run("mistakes", func(t *testing.T) {
		for flags, message := range map[string]string{
			"--set image.digest=" + digest:   "set image.digest.operator and image.digest.acm",
			"--set image.digest.acm=abc":     "digest",
			"--set image.pullPolicy=always":  "IfNotPresent",
			"--set replicas=-1":              "replicas",
			"--set commonLabels.cost=7":      "string",
			"--set acm.extraEnv[0].nam=GOGC": "nam",
		} {
			_, err := s.run(template + flags)
			require.Error(t, err, flags)
			_, complaint, _ := strings.Cut(err.Error(), "Error:")
			require.Contains(t, complaint, message)
		}
	})
}

// takeEntry removes a label or an annotation and returns it. A map that is then empty goes too.
func takeEntry(metadata fields, field, key string) any {
	entries, _ := metadata[field].(fields)
	value := entries[key]
	delete(entries, key)
	if len(entries) == 0 {
		delete(metadata, field)
	}
	return value
}
