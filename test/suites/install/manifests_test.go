package install_test

import (
	"fmt"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"
	admissionv1 "k8s.io/api/admissionregistration/v1"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"

	"assent.dev/assent/test/harness/install"
)

const (
	repository = "../../.."
	configDir  = repository + "/config"
	namespace  = "assent-system"
)

// builds has a function for each layer, which runs kustomize once.
var builds sync.Map

// build returns a copy of a layer's objects.
func build(t *testing.T, layer string) []*unstructured.Unstructured {
	t.Helper()
	once, _ := builds.LoadOrStore(layer, sync.OnceValues(func() ([]*unstructured.Unstructured, error) {
		return install.Build(filepath.Join(configDir, layer))
	}))
	built, err := once.(func() ([]*unstructured.Unstructured, error))()
	require.NoError(t, err)
	require.NotEmpty(t, built)
	var objects []*unstructured.Unstructured
	for _, o := range built {
		objects = append(objects, o.DeepCopy())
	}
	return objects
}

// each gives the objects of one kind, decoded strictly: a misspelled field fails the test.
func each[T any](t *testing.T, objects []*unstructured.Unstructured, kind string) []T {
	t.Helper()
	var all []T
	for _, o := range objects {
		if o.GetKind() == kind {
			var typed T
			require.NoError(t, runtime.DefaultUnstructuredConverter.FromUnstructuredWithValidation(o.Object, &typed, true), "%s %s", kind, o.GetName())
			all = append(all, typed)
		}
	}
	return all
}

func deployment(t *testing.T, objects []*unstructured.Unstructured, name string) *appsv1.Deployment {
	t.Helper()
	for _, d := range each[appsv1.Deployment](t, objects, "Deployment") {
		if d.Name == name {
			return &d
		}
	}
	require.Failf(t, "no such Deployment", "%s", name)
	return nil
}

// expanded are a container's arguments with its environment in them, in a pod of the namespace.
func expanded(c corev1.Container, namespace string) []string {
	swap := []string{}
	for _, e := range c.Env {
		value := e.Value
		if e.ValueFrom != nil {
			value = namespace
		}
		swap = append(swap, "$("+e.Name+")", value)
	}
	args := []string{}
	for _, a := range c.Args {
		args = append(args, strings.NewReplacer(swap...).Replace(a))
	}
	return args
}

// A user's overlay may give everything another prefix, namespace and image.
func TestNamesStillMeetUnderAPrefixInAnotherNamespaceAndWithOtherImages(t *testing.T) {
	dir := t.TempDir()
	base, err := filepath.Abs(filepath.Join(configDir, "default"))
	require.NoError(t, err)
	root, err := filepath.EvalSymlinks(dir)
	require.NoError(t, err)
	base, err = filepath.Rel(root, base)
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(filepath.Join(dir, "kustomization.yaml"), []byte(`apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources: [`+base+`]
namePrefix: team-
nameSuffix: -eu
namespace: platform
images:
  - {name: assent/operator, newName: registry.example.com/operator, newTag: "1.0"}
  - {name: assent/acm, newName: registry.example.com/acm, newTag: "1.0"}
`), 0o600))
	objects, err := install.Build(dir)
	require.NoError(t, err)
	there := map[string]bool{}
	for _, o := range objects {
		there[o.GetKind()+" "+o.GetNamespace()+"/"+o.GetName()] = true
	}
	const webhook, ask = "team-assent-operator-webhook-eu", "team-assent-ask-eu"
	for _, name := range []string{
		"Namespace /platform", "Service platform/team-assent-acm-eu", "Service platform/" + webhook, "Secret platform/" + webhook,
		"MutatingWebhookConfiguration /" + webhook, "ValidatingWebhookConfiguration /" + webhook,
	} {
		require.Contains(t, there, name)
	}

	operator := deployment(t, objects, "team-assent-operator-eu").Spec.Template.Spec
	require.Equal(t, "registry.example.com/operator:1.0", operator.Containers[0].Image)
	args := expanded(operator.Containers[0], "platform")
	require.Contains(t, args, "--acm=default=dns:///team-assent-acm-eu.platform.svc:50051")
	require.Contains(t, args, "--webhook-name="+webhook)
	require.Subset(t, args, []string{"--acm-secret=team-assent-acm-eu", "--ask-secret=" + ask, "--acm-host=team-assent-acm-webhook-eu.platform.svc"})
	pod := deployment(t, objects, "team-assent-acm-eu").Spec.Template
	require.Equal(t, ask, pod.Annotations["assent.dev/ask-secret"])
	require.Equal(t, "team-assent-acm-eu", pod.Spec.Volumes[0].Secret.SecretName)
	acm := pod.Spec.Containers[0]
	require.Equal(t, "registry.example.com/acm:1.0", acm.Image)
	require.Contains(t, expanded(acm, "platform"), "--peers=team-assent-acm-eu.platform.svc:50051")

	may := map[string][]string{}
	for _, r := range each[rbacv1.Role](t, objects, "Role") {
		for _, rule := range r.Rules {
			may[strings.Join(rule.Resources, ",")] = append(may[strings.Join(rule.Resources, ",")], rule.ResourceNames...)
		}
	}
	for _, r := range each[rbacv1.ClusterRole](t, objects, "ClusterRole") {
		for _, rule := range r.Rules {
			may[strings.Join(rule.Resources, ",")] = append(may[strings.Join(rule.Resources, ",")], rule.ResourceNames...)
		}
	}
	require.ElementsMatch(t, []string{webhook, "team-assent-acm-eu", ask, ask}, may["secrets"], "the operator's three, and the one of people")
	require.Equal(t, []string{webhook}, may["mutatingwebhookconfigurations,validatingwebhookconfigurations"])
	for _, b := range each[rbacv1.ClusterRoleBinding](t, objects, "ClusterRoleBinding") {
		require.True(t, there["ClusterRole /"+b.RoleRef.Name], b.RoleRef.Name)
		for _, s := range b.Subjects {
			require.True(t, there["ServiceAccount "+s.Namespace+"/"+s.Name], "%s binds %s/%s", b.Name, s.Namespace, s.Name)
		}
	}
	for _, c := range each[admissionv1.MutatingWebhookConfiguration](t, objects, "MutatingWebhookConfiguration") {
		for _, w := range c.Webhooks {
			require.True(t, there["Service "+w.ClientConfig.Service.Namespace+"/"+w.ClientConfig.Service.Name], w.Name)
		}
	}
	for _, c := range each[admissionv1.ValidatingWebhookConfiguration](t, objects, "ValidatingWebhookConfiguration") {
		for _, w := range c.Webhooks {
			require.True(t, there["Service "+w.ClientConfig.Service.Namespace+"/"+w.ClientConfig.Service.Name], w.Name)
		}
	}
	for _, b := range each[admissionv1.ValidatingAdmissionPolicyBinding](t, objects, "ValidatingAdmissionPolicyBinding") {
		require.True(t, there["ValidatingAdmissionPolicy /"+b.Spec.PolicyName], b.Name)
	}
}

func TestEveryLayerBuildsFromItsOwnTree(t *testing.T) {
	for _, layer := range []string{"crd", "rbac", "operator", "acm", "default", "samples", "overlays/out-of-cluster", "overlays/tls", "overlays/trial", "overlays/guard", "webhook", "guards", "maintain"} {
		t.Run(layer, func(t *testing.T) { build(t, layer) })
	}
}

func TestTheDefaultLayerHoldsNoCRDSoThatDeletingItDeletesNone(t *testing.T) {
	for _, layer := range []string{"default", "overlays/out-of-cluster"} {
		for _, o := range build(t, layer) {
			require.NotEqual(t, "CustomResourceDefinition", o.GetKind(), layer)
			require.NotEqual(t, "assent.dev", o.GroupVersionKind().Group, layer)
		}
	}
	for _, o := range build(t, "crd") {
		require.Equal(t, "CustomResourceDefinition", o.GetKind())
	}
}

// With TLS each program is given files that are mounted, from Secrets that the instructions make.
func TestTheTLSOverlayMountsWhatItsArgumentsName(t *testing.T) {
	instructions, err := os.ReadFile(filepath.Join(configDir, "components/tls/cert-manager.yaml"))
	require.NoError(t, err)
	objects := build(t, "overlays/tls")
	for name, files := range map[string]map[string]string{
		"assent-acm":      {"--tls-cert": "tls.crt", "--tls-key": "tls.key", "--tls-ca": "ca.crt", "--clients": "clients.yaml"},
		"assent-operator": {"--acm-tls-cert": "tls.crt", "--acm-tls-key": "tls.key", "--acm-tls-ca": "ca.crt"},
	} {
		pod := deployment(t, objects, name).Spec.Template.Spec
		mounts, sources := map[string]string{}, map[string]corev1.VolumeSource{}
		for _, v := range pod.Volumes {
			sources[v.Name] = v.VolumeSource
		}
		for _, m := range pod.Containers[0].VolumeMounts {
			mounts[m.MountPath] = m.Name
		}
		found := map[string]string{}
		for _, a := range pod.Containers[0].Args {
			flag, file, _ := strings.Cut(a, "=")
			if files[flag] == "" {
				continue
			}
			found[flag] = path.Base(file)
			source := sources[mounts[path.Dir(file)]]
			if source.Secret == nil {
				require.Equal(t, "assent-acm-clients", source.ConfigMap.Name, a)
				continue
			}
			require.Equal(t, name+"-tls", source.Secret.SecretName, a)
			require.Contains(t, string(instructions), "secretName: "+source.Secret.SecretName+"\n")
		}
		require.Equal(t, files, found)
	}
	for _, c := range each[corev1.ConfigMap](t, objects, "ConfigMap") {
		if c.Name == "assent-acm-clients" {
			require.Contains(t, c.Data["clients.yaml"], "\n  assent-operator:\n", "the name in the operator's certificate")
			require.Equal(t, namespace, c.Namespace)
			return
		}
	}
	require.Fail(t, "the clients are nowhere")
}

func TestBundlesKeepTheirNamesAndAreMountedSoThatEditsArrive(t *testing.T) {
	objects := build(t, "default")
	have := map[string]bool{}
	for _, c := range each[corev1.ConfigMap](t, objects, "ConfigMap") {
		have[c.Name] = true
	}
	pod := deployment(t, objects, "assent-acm").Spec.Template
	for _, v := range pod.Spec.Volumes {
		if v.Projected == nil {
			continue // the certificate and the clients
		}
		for _, s := range v.Projected.Sources {
			require.True(t, have[s.ConfigMap.Name], "volume %s mounts ConfigMap %s", v.Name, s.ConfigMap.Name)
		}
	}
	for _, m := range pod.Spec.Containers[0].VolumeMounts {
		require.Empty(t, m.SubPath, "a subPath mount is never updated")
	}
	for key := range pod.Annotations {
		require.NotContains(t, key, "checksum", "a checksum restarts the ACM at every edit")
	}
}

func TestNoRoleGrantsMoreThanNamedVerbsOnNamedResources(t *testing.T) {
	objects := build(t, "default")
	rules := map[string][]rbacv1.PolicyRule{}
	for _, r := range each[rbacv1.ClusterRole](t, objects, "ClusterRole") {
		rules["ClusterRole "+r.Name] = r.Rules
	}
	for _, r := range each[rbacv1.Role](t, objects, "Role") {
		require.Equal(t, namespace, r.Namespace, "Role %s", r.Name)
		rules["Role "+r.Name] = r.Rules
	}
	require.Contains(t, rules, "ClusterRole assent-operator")
	require.Contains(t, rules, "ClusterRole assent-acm")
	for role, list := range rules {
		for _, r := range list {
			for _, word := range append(append(append([]string{}, r.Verbs...), r.Resources...), r.APIGroups...) {
				require.NotContains(t, word, "*", role)
			}
			for _, verb := range r.Verbs {
				// Only with these can the operator let the ACM read a Secret that it cannot read itself. TestPolicies tries their admission policy.
				if slices.Contains([]string{"escalate [roles] [assent-policy-secrets]", "bind [roles] [assent-policy-secrets]", "bind [clusterroles] [view]"},
					fmt.Sprintf("%s %v %v", verb, r.Resources, r.ResourceNames)) && role == "ClusterRole assent-operator" {
					continue
				}
				require.NotContains(t, []string{"escalate", "bind", "impersonate", "deletecollection"}, verb, role)
			}
			if slices.Contains(r.Resources, "secrets") {
				require.NotEmpty(t, r.ResourceNames, role)
				require.Subset(t, map[string][]string{
					"Role assent-operator": {"assent-operator-webhook", "assent-acm", "assent-ask"}, "Role assent-ask": {"assent-ask"},
				}[role], r.ResourceNames, "%s: the certificates that Assent makes, and no other", role)
			}
			require.Empty(t, r.NonResourceURLs, role)
		}
	}
}

func TestBothProgramsRunWithoutPrivilegesTwiceAndUnderProbes(t *testing.T) {
	objects := build(t, "default")
	for _, name := range []string{"assent-operator", "assent-acm"} {
		d := deployment(t, objects, name)
		require.Equal(t, namespace, d.Namespace)
		require.EqualValues(t, 2, *d.Spec.Replicas, name)
		pod := d.Spec.Template.Spec
		require.Equal(t, name, pod.ServiceAccountName)
		require.True(t, *pod.SecurityContext.RunAsNonRoot)
		c := pod.Containers[0]
		require.NotNil(t, c.ReadinessProbe, name)
		require.NotNil(t, c.LivenessProbe, name)
		require.NotEqual(t, c.ReadinessProbe.HTTPGet.Path, c.LivenessProbe.HTTPGet.Path, "not ready is no reason to be restarted")
		require.True(t, *c.SecurityContext.ReadOnlyRootFilesystem)
		require.False(t, *c.SecurityContext.AllowPrivilegeEscalation)
		require.NotEmpty(t, c.Resources.Requests)
		require.NotEmpty(t, c.Resources.Limits.Memory().String())
	}
}

// What repairs a full cluster must have a place in it. Some clusters allow that class only where a quota names it.
func TestBothProgramsArePushedOutLast(t *testing.T) {
	objects := build(t, "default")
	quota := each[corev1.ResourceQuota](t, objects, "ResourceQuota")
	require.Len(t, quota, 1)
	require.Equal(t, namespace, quota[0].Namespace)
	allowed := quota[0].Spec.ScopeSelector.MatchExpressions[0]
	require.Equal(t, corev1.ResourceQuotaScopePriorityClass, allowed.ScopeName)
	for _, name := range []string{"assent-operator", "assent-acm"} {
		require.Contains(t, allowed.Values, deployment(t, objects, name).Spec.Template.Spec.PriorityClassName, name)
	}
}

func TestOutOfClusterIsTheDefaultWithoutPods(t *testing.T) {
	inside, outside := build(t, "default"), build(t, "overlays/out-of-cluster")
	for _, o := range append(append([]*unstructured.Unstructured{}, inside...), outside...) {
		if o.GetKind() == "Deployment" {
			require.NoError(t, unstructured.SetNestedField(o.Object, int64(0), "spec", "replicas"))
		}
		require.NoError(t, install.WebhooksAt("127.0.0.1:9443")(o))
	}
	require.Equal(t, inside, outside)
	for _, d := range each[appsv1.Deployment](t, build(t, "overlays/out-of-cluster"), "Deployment") {
		require.Zero(t, *d.Spec.Replicas)
	}
}
