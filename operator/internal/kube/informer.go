package kube

import (
	"context"
	"errors"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/tools/cache"
	"sigs.k8s.io/controller-runtime/pkg/log"

	"assent.dev/assent/operator/api/v1alpha1"
)

// NewInformer returns client-go's informer, which also logs each stored LiStatefulSet that a list cannot decode and leaves out.
// A watch that receives such a set ends, and a list follows.
func NewInformer(source cache.ListerWatcher, example runtime.Object, resync time.Duration, indexers cache.Indexers) cache.SharedIndexInformer {
	from := cache.ToListerWatcherWithContext(source)
	return cache.NewSharedIndexInformer(&cache.ListWatch{
		WatchFuncWithContext: from.WatchWithContext,
		ListWithContextFunc: func(ctx context.Context, options metav1.ListOptions) (runtime.Object, error) {
			list, err := from.ListWithContext(ctx, options)
			if sets, ok := list.(*v1alpha1.LiStatefulSetList); ok && err == nil {
				for _, line := range sets.Unreadable {
					log.FromContext(ctx).Error(errors.New(line), "a stored LiStatefulSet cannot be decoded, so the operator ignores it; fix it with kubectl edit")
				}
			}
			return list, err
		},
	}, example, resync, indexers)
}
