package webhook

import (
	"context"
	"encoding/json"
	"fmt"

	"gomodules.xyz/jsonpatch/v2"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/webhook/admission"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/kube"
	"assent.dev/assent/operator/internal/plan/guard"
)

// labelSuccessor adds the guard's labels to a Pod while it is created. Every StatefulSet of the cluster waits for this answer, so it reads
// only the caches, and only the Pod's metadata. The guard controller corrects what a lagging cache gets wrong.
func (o Options) labelSuccessor(ctx context.Context, req admission.Request) admission.Response {
	reads := &kube.Reads{From: o.Cached, Namespace: req.Namespace}
	spod := &v1alpha1.StatefulPod{}
	set := &v1alpha1.LiStatefulSet{}
	hasStatefulPod := reads.Get(ctx, req.Name, spod) && reads.Get(ctx, spod.Spec.Set, set)
	isObserved := !hasStatefulPod && reads.Get(ctx, withoutOrdinal(req.Name), set) && guard.Observes(set)
	if !hasStatefulPod && !isObserved {
		return admission.Allowed("")
	}
	pod := &metav1.PartialObjectMetadata{}
	if err := json.Unmarshal(req.Object.Raw, pod); err != nil {
		return allowUnreviewed(ctx, fmt.Errorf("reading the Pod: %w", err))
	}
	labels := guard.SuccessorLabels(set, spod, &corev1.Pod{ObjectMeta: pod.ObjectMeta})
	if isObserved {
		labels = guard.ObservedPodLabels(set, &corev1.Pod{ObjectMeta: pod.ObjectMeta})
	}
	if labels == nil {
		return admission.Allowed("")
	}
	return admission.Patched("", jsonpatch.NewOperation("add", "/metadata/labels", labels))
}
