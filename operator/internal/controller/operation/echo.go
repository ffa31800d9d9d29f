package operation

import (
	"context"
	"errors"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/kube"
	plan "assent.dev/assent/operator/internal/plan/operation"
)

// The two ways to continue when the input of a large application cannot be confirmed.
var (
	errAwaitEcho = errors.New("a write is on its way to the cache")
	errReadAll   = errors.New("the whole application has to be read")
)

// sendEcho proves that the cache of a large application is fresh. The cost of a live list grows with the
// application. So sendEcho writes to a Pod that is about to go, and waits until the watch reports that write. The list is the last
// resort. It returns errAwaitEcho or errReadAll.
func (c *Controller) sendEcho(ctx context.Context, in *plan.Input, grants []plan.Grant, app *application) error {
	now := c.deps.Clock.Now()
	sentAt := app.echoSentAt
	app.echoSentAt = time.Time{}
	at := slices.IndexFunc(in.Pods, func(p corev1.Pod) bool { return p.Name == grants[0].StatefulPod.Name })
	switch {
	case allowedCacheLag(*in) == 0:
		return errReadAll
	case now.Sub(sentAt) < allowedCacheLag(*in): // an earlier echo may still arrive in time
		app.echoSentAt = sentAt
		return errAwaitEcho
	case !sentAt.IsZero(), at < 0: // an earlier echo is overdue, or there is no Pod to write to
		return errReadAll
	}
	pod := &in.Pods[at]
	next := in.Pods[at].DeepCopy()
	metav1.SetMetaDataAnnotation(&next.ObjectMeta, v1alpha1.AnnotationEcho, now.UTC().Format(time.RFC3339Nano))
	// A write that changes nothing returns an old version, and proves nothing.
	if c.pods.ChangePod(ctx, pod, next, kube.WholePod) != nil || next.ResourceVersion == pod.ResourceVersion {
		return errReadAll
	}
	c.deps.Marks.Note(now, next.ResourceVersion)
	app.echoSentAt = now
	return errAwaitEcho
}
