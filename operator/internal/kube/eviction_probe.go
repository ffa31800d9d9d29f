package kube

import (
	"context"
	"fmt"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/plan/guard"
)

// EvictionProblem returns why evictions of a guarded set's pods would not wait for its policy; empty if they would. It makes a dry
// run that the eviction webhook marks, and that config/guards/evictions.yaml refuses. set is empty for a StatefulSet
// that is about to be labeled.
func EvictionProblem(ctx context.Context, c client.Writer, namespace, set string, hold v1alpha1.Hold) (string, error) {
	err := c.Create(ctx, &v1alpha1.Revision{
		ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: "assent-eviction-probe", Labels: map[string]string{v1alpha1.LabelGuard: string(hold)}},
		Spec:       v1alpha1.RevisionSpec{Set: set, Template: runtime.RawExtension{Raw: []byte("{}")}},
	}, client.DryRunAll)
	switch {
	case err == nil:
		return guard.NoEvictionRule, nil
	case strings.Contains(err.Error(), "evictions are held; answered=true"):
		return "", nil
	case strings.Contains(err.Error(), "evictions are held; answered=false"):
		return guard.NoEvictionWebhook, nil
	}
	return "", fmt.Errorf("asking for the admission policies of evictions by a dry run: %w", err)
}
