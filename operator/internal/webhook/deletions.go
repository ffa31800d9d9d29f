package webhook

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/webhook/admission"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/kube"
	"assent.dev/assent/operator/internal/plan/guard"
	"assent.dev/assent/operator/internal/plan/statefulpod"
)

// reviewDeletion records that somebody who is held wants to delete a guarded Pod. The admission policy refuses that next: the API
// server calls mutating webhooks first. If this webhook is away, the Pod stays and the controller's next try is heard.
func (o Options) reviewDeletion(ctx context.Context, req admission.Request) admission.Response {
	pod := &corev1.Pod{}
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
	partial := hold == v1alpha1.HoldPartial
	if partial && !strings.Contains(pod.Labels[v1alpha1.LabelHolds], string(v1alpha1.HeldDeletes)) || ptr.Deref(req.DryRun, false) || statefulpod.Terminal(pod) {
		return admission.Allowed("")
	}
	if err := o.recordDeletion(ctx, d, partial || hold == v1alpha1.HoldByTarget); err != nil {
		return pass(ctx, err)
	}
	return admission.Allowed("")
}

// recordDeletion writes the request, if the user is held. everybody: that goes for more users than the listed controllers.
func (o Options) recordDeletion(ctx context.Context, d guard.Delete, everybody bool) error {
	reads, spod := &kube.Reads{From: o.Cached, Namespace: d.Pod.Namespace}, &v1alpha1.StatefulPod{}
	if !reads.Get(ctx, d.Pod.Name, spod) {
		return reads.Err
	}
	pods := kube.List(ctx, reads, &corev1.PodList{}, client.MatchingLabels{v1alpha1.LabelApplication: spod.Spec.Application}).Items
	next := d.RecordDeletionRequest(spod, pods, o.Clock.Now())
	if next == nil || reads.Err != nil {
		return reads.Err
	}
	rule, err := kube.ReadRule(ctx, o.Writer, d.Pod.Namespace)
	// What the StatefulSet controller wants is read from the StatefulSet.
	if rule != nil && (slices.Contains(rule.OtherControllers, d.User.Username) || everybody && !d.Exempt() && !slices.Contains(rule.StatefulSetControllers, d.User.Username)) {
		return o.Writer.Patch(ctx, next, client.MergeFrom(spod), fieldOwner)
	}
	return err
}
