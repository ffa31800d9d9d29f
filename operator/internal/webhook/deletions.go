package webhook

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/webhook/admission"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/kube"
	"assent.dev/assent/operator/internal/plan/guard"
	"assent.dev/assent/operator/internal/plan/statefulpod"
)

// hearDeletion records that somebody who is held wants to delete a guarded Pod. The admission policy refuses that next: the API
// server calls mutating webhooks first. If this webhook is away, the Pod stays and the controller's next try is heard.
func (o Options) hearDeletion(ctx context.Context, req admission.Request) admission.Response {
	pod, spod := &corev1.Pod{}, &v1alpha1.StatefulPod{}
	if err := json.Unmarshal(req.OldObject.Raw, pod); err != nil {
		return pass(ctx, fmt.Errorf("reading the Pod: %w", err))
	}
	d, hold := guard.Delete{Pod: pod, User: req.UserInfo}, v1alpha1.Hold(pod.Labels[v1alpha1.LabelGuard])
	if err := json.Unmarshal(req.Options.Raw, &d.Options); err != nil && len(req.Options.Raw) > 0 {
		return pass(ctx, fmt.Errorf("reading the options: %w", err))
	}
	if hold == v1alpha1.HoldNone && !ptr.Deref(req.DryRun, false) {
		if err := o.observeDeletion(ctx, d); err != nil {
			return pass(ctx, err)
		}
		return admission.Allowed("")
	}
	found, err := kube.Get(ctx, o.Cached, client.ObjectKeyFromObject(pod), spod)
	if err != nil {
		return pass(ctx, err)
	}
	now := o.Clock.Now()
	if !found || guard.Heard(spod, string(pod.UID), now) || ptr.Deref(req.DryRun, false) || statefulpod.Terminal(pod) {
		return admission.Allowed("")
	}
	rule, err := kube.ReadRule(ctx, o.Writer, req.Namespace)
	// What the StatefulSet controller wants is read from the StatefulSet.
	if rule != nil && (slices.Contains(rule.OtherControllers, d.User.Username) ||
		hold == v1alpha1.HoldByTarget && !d.Exempt() && !slices.Contains(rule.StatefulSetControllers, d.User.Username)) {
		next := spod.DeepCopy()
		metav1.SetMetaDataAnnotation(&next.ObjectMeta, v1alpha1.AnnotationDeletionWish, string(pod.UID))
		metav1.SetMetaDataAnnotation(&next.ObjectMeta, v1alpha1.AnnotationDeletionWishAt, now.UTC().Format(time.RFC3339))
		err = o.Writer.Patch(ctx, next, client.MergeFrom(spod), fieldOwner)
	}
	if err != nil {
		return pass(ctx, err)
	}
	return admission.Allowed("")
}
