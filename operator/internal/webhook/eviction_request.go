package webhook

import (
	"context"
	"encoding/json"
	"errors"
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

// fieldOwner owns the recorded requests.
const fieldOwner = client.FieldOwner("assent-webhook")

const (
	// approvalLimit is how long a caller who may not ask again waits for an approval.
	approvalLimit = 1200 * time.Millisecond
	// lapseLimit is for taking the request back on a busy API server.
	lapseLimit = 8 * time.Second
	// pollInterval is how often the cache is read meanwhile.
	pollInterval = 5 * time.Millisecond
)

// recordEviction records a refused eviction on the StatefulPod, where the maintenance controller finds it. A caller who may not retry
// is kept waiting: either the Pod's removal is granted meanwhile and the eviction succeeds, or the request lapses with the refusal.
func (e *evictions) recordEviction(ctx context.Context, request plan.EvictionRequest, r *plan.Refusal) (taken bool, err error) {
	spod, eviction := request.StatefulPod, *r.Record
	if r.Once || r.Tainted {
		reads := &kube.Reads{From: e.Cached, Namespace: spod.Namespace}
		if r.Tainted {
			reads.From = e.Live // the last refusal was not kept waiting, so the cache may lack its record
		}
		set := kube.List(ctx, reads, &v1alpha1.StatefulPodList{}, client.MatchingLabels{v1alpha1.LabelSet: spod.Spec.Set})
		eviction.Lapsed = reads.Err != nil || request.Served(set.Items)
	}
	unsure := e.record(ctx, spod, eviction)
	if !r.Once || eviction.Lapsed {
		return false, unsure
	}
	key := client.ObjectKeyFromObject(spod)
	if unsure == nil && e.goes(ctx, key, eviction) {
		return true, nil
	}
	// The API server may have given up on this call by now, and a write without an answer may have landed. The request must lapse all the same.
	late, cancel := context.WithTimeout(context.WithoutCancel(ctx), lapseLimit)
	defer cancel()
	err = e.amend(late, key, eviction, func(spod *v1alpha1.StatefulPod, stored *plan.Eviction) {
		// A quick Pod may be back already, under a later grant.
		reads := &kube.Reads{From: e.Live, Namespace: key.Namespace}
		taken = granted(spod, eviction) || !stays(late, reads, key.Name, eviction) && reads.Err == nil
		stored.Lapsed = !taken
	})
	return taken, errors.Join(unsure, err)
}

func granted(spod *v1alpha1.StatefulPod, eviction plan.Eviction) bool {
	return statefulpod.Removing(spod.Spec.Grant) && spod.Spec.Grant.PodUID == eviction.PodUID
}

func stays(ctx context.Context, reads *kube.Reads, name string, eviction plan.Eviction) bool {
	pod := &corev1.Pod{}
	return reads.Get(ctx, name, pod) && string(pod.UID) == eviction.PodUID && pod.DeletionTimestamp == nil
}

// goes says whether the Pod is taken within approvalLimit. It waits for the delete too: the Eviction API asks no PDB about a Pod that terminates.
func (e *evictions) goes(ctx context.Context, key client.ObjectKey, eviction plan.Eviction) bool {
	return wait.PollUntilContextTimeout(ctx, pollInterval, approvalLimit, true, func(ctx context.Context) (bool, error) {
		reads, spod := &kube.Reads{From: e.Cached, Namespace: key.Namespace}, &v1alpha1.StatefulPod{}
		// Without the grant, a cache that lags may just not have this Pod yet.
		return !stays(ctx, reads, key.Name, eviction) && reads.Get(ctx, key.Name, spod) && granted(spod, eviction), reads.Err
	}) == nil
}

// markEnded notes that the caller's eviction has ended, by a success or a 404.
func (e *evictions) markEnded(ctx context.Context, request plan.EvictionRequest) error {
	eviction := request.Awaited()
	if eviction == nil {
		return nil
	}
	return e.amend(ctx, client.ObjectKeyFromObject(request.StatefulPod), *eviction, func(_ *v1alpha1.StatefulPod, stored *plan.Eviction) { stored.Told = true })
}

// amend changes a recorded request under an optimistic lock, unless somebody has asked since.
func (e *evictions) amend(ctx context.Context, key client.ObjectKey, eviction plan.Eviction, change func(*v1alpha1.StatefulPod, *plan.Eviction)) error {
	return retry.RetryOnConflict(retry.DefaultRetry, func() error {
		spod := &v1alpha1.StatefulPod{}
		if found, err := kube.Get(ctx, e.Live, key, spod); !found {
			return err
		}
		stored, err := plan.EvictionOf(spod)
		if err != nil || stored == nil || !stored.LastSeen.Equal(eviction.LastSeen) {
			return err
		}
		next := *stored
		if change(spod, &next); next == *stored {
			return nil
		}
		return e.record(ctx, spod, next, client.MergeFromWithOptimisticLock{})
	})
}

func (e *evictions) record(ctx context.Context, spod *v1alpha1.StatefulPod, eviction plan.Eviction, options ...client.MergeFromOption) error {
	text, err := json.Marshal(eviction)
	if err != nil {
		return err
	}
	next := spod.DeepCopy()
	metav1.SetMetaDataAnnotation(&next.ObjectMeta, v1alpha1.AnnotationEvictionWish, string(text))
	if err := e.Writer.Patch(ctx, next, client.MergeFromWithOptions(spod, options...), fieldOwner); err != nil {
		return fmt.Errorf("recording an eviction on %s: %w", spod.Name, err)
	}
	return nil
}
