package takeover

import (
	"context"
	"reflect"

	"k8s.io/apimachinery/pkg/api/equality"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"assent.dev/assent/operator/internal/kube"
)

// write is one call that changes the cluster. Those of deleteWrite and patchWrites fail with a conflict if the object has changed since it was read.
type write struct {
	what string
	do   func(context.Context, client.Client) error
}

func createWrite(o client.Object) write {
	return write{"create " + kindAndName(o), func(ctx context.Context, c client.Client) error { return c.Create(ctx, o) }}
}

func deleteWrite(o client.Object, options ...client.DeleteOption) write {
	unchanged := kube.Exactly(o)
	return write{"delete " + kindAndName(o), func(ctx context.Context, c client.Client) error {
		return c.Delete(ctx, o, append(options, unchanged)...)
	}}
}

// patchWrites returns the patch that applies the change to the object, or none if it changes nothing.
func patchWrites[T client.Object](o T, change func(T)) []write {
	next := o.DeepCopyObject().(T)
	change(next)
	if equality.Semantic.DeepEqual(o, next) {
		return nil
	}
	return []write{{"patch " + kindAndName(o), func(ctx context.Context, c client.Client) error {
		return c.Patch(ctx, next, client.MergeFromWithOptions(o, client.MergeFromWithOptimisticLock{}))
	}}}
}

func kindOf(o client.Object) string { return reflect.TypeOf(o).Elem().Name() }

func kindAndName(o client.Object) string { return kindOf(o) + " " + o.GetName() }
