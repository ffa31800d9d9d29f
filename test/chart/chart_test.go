package chart

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/yaml"

	"assent.dev/assent/test/controlplane"
	"assent.dev/assent/test/install"
	"assent.dev/assent/test/servers"
)

const root = "../.."

func written(t *testing.T) string {
	dir := t.TempDir()
	require.NoError(t, Write(root, dir, Options{Version: "1.2.3", Repository: "assent", Tag: "dev"}))
	return dir
}

// run returns what a program printed, and has its complaints in the error.
func run(t *testing.T, program string, args ...string) (string, error) {
	cmd, complaints := exec.CommandContext(t.Context(), program, args...), &strings.Builder{}
	cmd.Env, cmd.Stderr = []string{"HOME=" + t.TempDir()}, complaints
	out, err := cmd.Output()
	if err != nil {
		err = fmt.Errorf("%s %v: %w: %s", filepath.Base(program), args, err, complaints)
	}
	return string(out), err
}

func must(t *testing.T, program string, args ...string) string {
	t.Helper()
	out, err := run(t, program, args...)
	require.NoError(t, err)
	return out
}

func helm(t *testing.T) string {
	dir, err := servers.Dir("helm")
	require.NoError(t, err)
	return filepath.Join(dir, "bin", "helm")
}

func byName(objects []*unstructured.Unstructured) map[string]map[string]any {
	all := map[string]map[string]any{}
	for _, o := range objects {
		unstructured.RemoveNestedField(o.Object, "metadata", "annotations", Keep)
		if len(o.GetAnnotations()) == 0 {
			o.SetAnnotations(nil)
		}
		if o.GetKind() != "Namespace" {
			all[o.GetKind()+" "+o.GetNamespace()+"/"+o.GetName()] = o.Object
		}
	}
	return all
}

func TestHelmRendersWhatKustomizeBuildsForAnotherNamespaceAndOtherImages(t *testing.T) {
	overlay, err := filepath.EvalSymlinks(t.TempDir())
	require.NoError(t, err)
	base, err := filepath.Abs(filepath.Join(root, "config", "all"))
	require.NoError(t, err)
	base, err = filepath.Rel(overlay, base)
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(filepath.Join(overlay, "kustomization.yaml"), []byte(`resources: [`+base+`]
namespace: "no"
images:
  - {name: assent/operator, newName: registry.example.com/operator, newTag: "7"}
  - {name: assent/acm, newName: registry.example.com/acm, newTag: "7"}
`), 0o600))
	built, err := install.Build(overlay)
	require.NoError(t, err)

	var rendered []*unstructured.Unstructured
	text := must(t, helm(t), "template", "assent", written(t), "--namespace", "no", "--kube-version", controlplane.KubernetesVersion,
		"--set", "image.repository=registry.example.com,image.tag=7")
	for document := range strings.SplitSeq(strings.TrimPrefix(text, "---\n"), "\n---\n") {
		raw, err := yaml.YAMLToJSON([]byte(document + "\n"))
		require.NoError(t, err)
		o := &unstructured.Unstructured{}
		require.NoError(t, o.UnmarshalJSON(raw))
		rendered = append(rendered, o)
	}
	want, have := byName(built), byName(rendered)
	require.Len(t, have, len(want))
	for name, object := range want {
		require.Equal(t, object, have[name], name)
	}
}

func TestHelmRefusesAMisspelledValue(t *testing.T) {
	_, err := run(t, helm(t), "template", written(t), "--kube-version", controlplane.KubernetesVersion, "--set", "image.tga=1")
	require.ErrorContains(t, err, "tga")
}

func TestHelmInstallsUpgradesAndRemovesAndTheSetsStay(t *testing.T) {
	cp, err := controlplane.Start(t.Context(), controlplane.Options{})
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, cp.Stop()) })
	program, err := cp.Binary("kubectl")
	require.NoError(t, err)
	cluster, chart := "--kubeconfig="+cp.Kubeconfig(), written(t)
	kubectl := func(args ...string) string { return must(t, program, append([]string{cluster}, args...)...) }
	release := func(args ...string) { must(t, helm(t), append(args, cluster, "--namespace", "assent-system")...) }

	release("install", "assent", chart, "--create-namespace")
	kubectl("wait", "--for=condition=Established", "crd", "--all", "--timeout=2m")
	kubectl("apply", "-f", filepath.Join(root, "config", "samples", "default.yaml"))
	set := kubectl("get", "listatefulsets", "-o", "jsonpath={.items[*].metadata.resourceVersion}")
	require.NotEmpty(t, set)
	// The operator fills this Secret. An upgrade must not empty it.
	kubectl("patch", "secret", "-n", "assent-system", "assent-operator-webhook", "-p", `{"stringData": {"ca.crt": "x"}}`)

	release("upgrade", "assent", chart, "--set", "image.tag=next")
	require.Equal(t, "assent/acm:next assent/operator:next", kubectl("get", "deployments", "-A", "-o", "jsonpath={.items[*].spec.template.spec.containers[0].image}"))
	require.Equal(t, "eA==", kubectl("get", "secret", "-n", "assent-system", "assent-operator-webhook", "-o", `jsonpath={.data.ca\.crt}`))

	release("uninstall", "assent")
	require.Empty(t, kubectl("get", "deployments,mutatingwebhookconfigurations,validatingwebhookconfigurations", "-A", "-o", "name"))
	require.Contains(t, kubectl("get", "validatingadmissionpolicies", "-o", "name"), "assent-kinds")
	require.Equal(t, set, kubectl("get", "listatefulsets", "-o", "jsonpath={.items[*].metadata.resourceVersion}"))
	release("install", "assent", chart)
}

func TestOneKustomizeCommandInstallsEverything(t *testing.T) {
	cp, err := controlplane.Start(t.Context(), controlplane.Options{})
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, cp.Stop()) })
	kubectl, err := cp.Binary("kubectl")
	require.NoError(t, err)
	applied := must(t, kubectl, "--kubeconfig", cp.Kubeconfig(), "apply", "--server-side", "-k", filepath.Join(root, "config", "all"))
	for _, object := range []string{"listatefulsets.assent.dev", "assent-kinds", "deployment.apps/assent-operator", "deployment.apps/assent-acm"} {
		require.Contains(t, applied, object+" serverside-applied")
	}
}
