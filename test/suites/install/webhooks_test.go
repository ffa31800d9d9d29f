package install_test

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	admissionv1 "k8s.io/api/admissionregistration/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"assent.dev/assent/test/harness/install"
)

// hook is what both kinds of webhook have in common.
type hook struct {
	name   string
	client admissionv1.WebhookClientConfig
	policy *admissionv1.FailurePolicyType
	limit  *int32
}

func hooks(t *testing.T, objects []*unstructured.Unstructured) []hook {
	t.Helper()
	var all []hook
	for _, c := range each[admissionv1.MutatingWebhookConfiguration](t, objects, "MutatingWebhookConfiguration") {
		for _, h := range c.Webhooks {
			all = append(all, hook{h.Name, h.ClientConfig, h.FailurePolicy, h.TimeoutSeconds})
		}
	}
	for _, c := range each[admissionv1.ValidatingWebhookConfiguration](t, objects, "ValidatingWebhookConfiguration") {
		for _, h := range c.Webhooks {
			all = append(all, hook{h.Name, h.ClientConfig, h.FailurePolicy, h.TimeoutSeconds})
		}
	}
	require.Len(t, all, 11)
	return all
}

func TestAnOperatorThatIsAwayHoldsNothingUp(t *testing.T) {
	for _, layer := range []string{"default", "overlays/out-of-cluster"} {
		for _, h := range hooks(t, build(t, layer)) {
			require.Equal(t, admissionv1.Ignore, *h.policy, "%s in %s", h.name, layer)
			require.LessOrEqual(t, *h.limit, int32(5), h.name)
			if strings.HasSuffix(h.name, "evictions.assent.dev") {
				require.EqualValues(t, 2, *h.limit, "it sees every eviction of the cluster")
			}
		}
	}
}

func TestTheWebhooksAreReachedThroughAServiceInTheOperatorsNamespaceWhereverThatIs(t *testing.T) {
	elsewhere := t.TempDir()
	here, err := filepath.Abs(filepath.Join(configDir, "default"))
	require.NoError(t, err)
	base, err := filepath.Rel(elsewhere, here)
	require.NoError(t, err)
	write(t, elsewhere, "kustomization.yaml", "namespace: elsewhere\nresources: ["+base+"]\n")
	for dir, ns := range map[string]string{here: namespace, elsewhere: "elsewhere"} {
		objects, err := install.Build(dir)
		require.NoError(t, err)
		for _, h := range hooks(t, objects) {
			pod := deployment(t, objects, strings.TrimSuffix(h.client.Service.Name, "-webhook")).Spec.Template
			require.Equal(t, ns, h.client.Service.Namespace, h.name)
			require.Empty(t, h.client.CABundle, "the operator writes it")
			require.Nil(t, h.client.Service.Path, "an apply would take the token away")
			service := service(t, objects, h.client.Service.Name)
			require.Equal(t, ns, service.Namespace)
			require.Subset(t, pod.Labels, service.Spec.Selector)
			require.EqualValues(t, 443, service.Spec.Ports[0].Port, "what a webhook's Service is asked at by default")
			require.True(t, slices.ContainsFunc(pod.Spec.Containers[0].Ports, func(p corev1.ContainerPort) bool {
				return p.Name == service.Spec.Ports[0].TargetPort.StrVal
			}), "the container has that port")
		}
	}
}

func service(t *testing.T, objects []*unstructured.Unstructured, name string) corev1.Service {
	t.Helper()
	for _, s := range each[corev1.Service](t, objects, "Service") {
		if s.Name == name {
			return s
		}
	}
	require.Failf(t, "no such Service", "%s", name)
	return corev1.Service{}
}
