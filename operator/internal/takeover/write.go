package takeover

import (
	"context"
	"reflect"

	"k8s.io/apimachinery/pkg/api/equality"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"assent.dev/assent/operator/internal/kube"
)

// write is one call that changes the cluster. It fails with a conflict if the object has changed since the look.
type write struct {
	what string
	do   func(context.Context, client.Client) error
}

func create(o client.Object) write {
	return write{"create " + describe(o), func(ctx context.Context, c client.Client) error { return c.Create(ctx, o) }}
}

func remove(o client.Object, options ...client.DeleteOption) write {
	unchanged := kube.Exactly(o)
	return write{"delete " + describe(o), func(ctx context.Context, c client.Client) error {
		return c.Delete(ctx, o, append(options, unchanged)...)
	}}
}

// patch is the write that makes a change; none if the object is so already.
func patch[T client.Object](o T, change func(T)) []write {
	next := o.DeepCopyObject().(T)
	if change(next); equality.Semantic.DeepEqual(o, next) {
		return nil
	}
	return []write{{"patch " + describe(o), func(ctx context.Context, c client.Client) error {
		return c.Patch(ctx, next, client.MergeFromWithOptions(o, client.MergeFromWithOptimisticLock{}))
	}}}
}

func kindOf(o client.Object) string { return reflect.TypeOf(o).Elem().Name() }

func describe(o client.Object) string { return kindOf(o) + " " + o.GetName() }
