package install_test

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	admissionv1 "k8s.io/api/admissionregistration/v1"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
)

const staysLabel = "assent.dev/stays"

func TestWhatStaysAfterAnUninstall(t *testing.T) {
	objects := build(t, "all")
	var staying []string
	for _, p := range each[admissionv1.ValidatingAdmissionPolicy](t, objects, "ValidatingAdmissionPolicy") {
		if p.Labels[staysLabel] != "" {
			staying = append(staying, strings.TrimPrefix(p.Name, "assent-"))
		}
	}
	t.Run("the manual lists it", func(t *testing.T) {
		page, err := os.ReadFile(filepath.Join(repository, "docs/install/uninstall.md"))
		require.NoError(t, err)
		var listed []string
		for _, row := range regexp.MustCompile(`(?m)^\| admission policies .*`).FindAllString(string(page), -1) {
			for _, name := range regexp.MustCompile("`([a-z-]+)`").FindAllStringSubmatch(strings.Split(row, "|")[1], -1) {
				listed = append(listed, name[1])
			}
		}
		require.ElementsMatch(t, staying, listed)
		for _, o := range objects {
			if o.GetLabels()[staysLabel] != "" {
				require.Regexp(t, "^(Namespace|ClusterRole|CustomResourceDefinition|ValidatingAdmissionPolicy(Binding)?)$", o.GetKind())
			}
		}
	})
	t.Run("each binding keeps its policy", func(t *testing.T) {
		for _, b := range each[admissionv1.ValidatingAdmissionPolicyBinding](t, objects, "ValidatingAdmissionPolicyBinding") {
			if b.Labels[staysLabel] != "" {
				require.Contains(t, staying, strings.TrimPrefix(b.Spec.PolicyName, "assent-"))
				require.NotContains(t, b.Spec.ValidationActions, admissionv1.Warn, "nobody could approve what it warns of")
			}
		}
	})
	t.Run("Argo CD and Flux keep the same", func(t *testing.T) {
		for _, o := range objects {
			want := []string{"", ""}
			if o.GetLabels()[staysLabel] != "" {
				want = []string{"Prune=false,Delete=false", "disabled"}
			}
			annotations := o.GetAnnotations()
			require.Equal(t, want, []string{annotations["argocd.argoproj.io/sync-options"], annotations["kustomize.toolkit.fluxcd.io/prune"]}, o.GetName())
		}
	})
}

func TestNoStrangerCanSupplyAnImage(t *testing.T) {
	for _, layer := range []string{"all", "overlays/loaded", "overlays/tls", "overlays/trial", "overlays/guard"} {
		for _, d := range each[appsv1.Deployment](t, build(t, layer), "Deployment") {
			c := d.Spec.Template.Spec.Containers[0]
			namesNoImage := strings.HasSuffix(c.Image, "@sha256:"+strings.Repeat("0", 64))
			require.NotEqual(t, namesNoImage, c.ImagePullPolicy == corev1.PullNever, "%s: %s", layer, c.Image)
		}
	}
	samples, err := filepath.Glob(filepath.Join(configDir, "samples", "*.yaml"))
	require.NoError(t, err)
	for _, file := range samples {
		text, err := os.ReadFile(file)
		require.NoError(t, err)
		require.Equal(t, strings.Count(string(text), "image: assent/"), strings.Count(string(text), "imagePullPolicy: Never"), file)
	}
}

func TestManagedClusters(t *testing.T) {
	objects := build(t, "all")
	for _, d := range each[appsv1.Deployment](t, objects, "Deployment") {
		require.Equal(t, map[string]string{corev1.LabelOSStable: "linux"}, d.Spec.Template.Spec.NodeSelector, d.Name)
	}
	for _, o := range objects {
		if strings.HasSuffix(o.GetKind(), "WebhookConfiguration") {
			require.Equal(t, "true", o.GetAnnotations()["admissions.enforcer/disabled"], o.GetKind())
		}
	}
}
