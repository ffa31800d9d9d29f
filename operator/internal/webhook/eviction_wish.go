package webhook

import (
	"context"
	"fmt"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/client-go/util/retry"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/kube"
	plan "assent.dev/assent/operator/internal/plan/maintenance"
	"assent.dev/assent/operator/internal/plan/statefulpod"
)

// fieldOwner owns the recorded wishes.
const fieldOwner = client.FieldOwner("assent-webhook")

const (
	// approvalLimit is how long a caller who may not ask again waits for an approval, and deleteLimit for the delete after a late one.
	approvalLimit = 1200 * time.Millisecond
	deleteLimit   = 300 * time.Millisecond
	// lookEvery is how often the cache is looked at meanwhile.
	lookEvery = 5 * time.Millisecond
)

// wish records a refused eviction on the StatefulPod, from where the maintenance controller takes it. A caller who may not ask
// again is kept waiting: either the Pod is taken meanwhile and the eviction succeeds, or the wish lapses with the refusal.
func (e *evictions) wish(ctx context.Context, spod *v1alpha1.StatefulPod, r *plan.Refusal) (taken bool, err error) {
	if err := e.record(ctx, spod, *r.Record); err != nil || !r.Once {
		return false, err
	}
	if e.goes(ctx, spod, r.Record.PodUID, approvalLimit) {
		return true, nil
	}
	// The API server may have given up on this call by now. The wish must lapse all the same.
	late, cancel := context.WithTimeout(context.WithoutCancel(ctx), evictionLimit)
	defer cancel()
	granted, err := e.lapse(late, client.ObjectKeyFromObject(spod), *r.Record)
	return granted && e.goes(ctx, spod, r.Record.PodUID, deleteLimit), err
}

// goes says whether the Pod terminates, or is gone, within the limit.
func (e *evictions) goes(ctx context.Context, spod *v1alpha1.StatefulPod, uid string, limit time.Duration) bool {
	seen := false // a cache that lags may not have had this Pod yet
	return wait.PollUntilContextTimeout(ctx, lookEvery, limit, true, func(ctx context.Context) (bool, error) {
		pod := &corev1.Pod{}
		found, err := kube.Get(ctx, e.Cached, client.ObjectKeyFromObject(spod), pod)
		stays := found && string(pod.UID) == uid && pod.DeletionTimestamp == nil
		seen = seen || found && string(pod.UID) == uid
		return err == nil && seen && !stays, err
	}) == nil
}

// lapse takes a wish back, unless the Pod's removal is granted by now or somebody has asked since.
func (e *evictions) lapse(ctx context.Context, key client.ObjectKey, wish plan.Eviction) (granted bool, err error) {
	err = retry.RetryOnConflict(retry.DefaultRetry, func() error {
		spod := &v1alpha1.StatefulPod{}
		if found, err := kube.Get(ctx, e.Live, key, spod); !found {
			return err
		}
		granted = statefulpod.Removing(spod.Spec.Grant) && spod.Spec.Grant.PodUID == wish.PodUID
		stored, err := plan.EvictionOf(spod)
		if err != nil || granted || stored == nil || !stored.LastSeen.Equal(wish.LastSeen) {
			return err
		}
		wish.Lapsed = true
		return e.record(ctx, spod, wish, client.MergeFromWithOptimisticLock{})
	})
	return granted, err
}

func (e *evictions) record(ctx context.Context, spod *v1alpha1.StatefulPod, wish plan.Eviction, options ...client.MergeFromOption) error {
	text, err := wish.Encode()
	if err != nil {
		return err
	}
	next := spod.DeepCopy()
	metav1.SetMetaDataAnnotation(&next.ObjectMeta, v1alpha1.AnnotationEvictionWish, text)
	if err := e.Writer.Patch(ctx, next, client.MergeFromWithOptions(spod, options...), fieldOwner); err != nil {
		return fmt.Errorf("recording an eviction on %s: %w", spod.Name, err)
	}
	return nil
}
