//go:build integration

package statefulpod

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"
	admissionv1 "k8s.io/api/admissionregistration/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/test/wait"
)

// absentWebhook makes the API server ask a Service that does not exist before it takes a Pod of the namespace.
func (w *world) absentWebhook() {
	hook := &admissionv1.ValidatingWebhookConfiguration{ObjectMeta: metav1.ObjectMeta{Name: w.ns}, Webhooks: []admissionv1.ValidatingWebhook{{
		Name: "pods.example.com", AdmissionReviewVersions: []string{"v1"}, SideEffects: ptr.To(admissionv1.SideEffectClassNone),
		FailurePolicy:     ptr.To(admissionv1.Fail),
		ClientConfig:      admissionv1.WebhookClientConfig{Service: &admissionv1.ServiceReference{Namespace: w.ns, Name: "absent"}},
		NamespaceSelector: &metav1.LabelSelector{MatchLabels: map[string]string{corev1.LabelMetadataName: w.ns}},
		Rules: []admissionv1.RuleWithOperations{{
			Operations: []admissionv1.OperationType{admissionv1.Create},
			Rule:       admissionv1.Rule{APIGroups: []string{""}, APIVersions: []string{"v1"}, Resources: []string{"pods"}},
		}},
	}}}
	require.NoError(w, w.Create(w.Context(), hook))
	w.Cleanup(func() { require.NoError(w, w.Delete(context.Background(), hook)) })
	probe := &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: w.ns, Name: "probe"}, Spec: corev1.PodSpec{Containers: []corev1.Container{{Name: "a", Image: "a"}}}}
	wait.For(w, "the API server to refuse", func() bool { return w.Create(w.Context(), probe.DeepCopy(), client.DryRunAll) != nil })
}

func TestAPodThatNoWebhookLetsInSaysSoAtOnce(t *testing.T) {
	w := newWorld(t)
	w.runs(plain)
	w.absentWebhook()
	require.NoError(t, w.Delete(t.Context(), w.pod()))
	w.step()
	require.Equal(t, "its Pod terminates", w.statefulPod().Status.Message)
	w.ends(w.pod())
	result := w.step()
	require.Positive(t, result.RequeueAfter)
	s := w.statefulPod().Status
	require.Contains(t, s.Message, `failed calling webhook "pods.example.com"`)
	require.True(t, meta.IsStatusConditionFalse(s.Conditions, v1alpha1.ConditionPodAccepted))
}
