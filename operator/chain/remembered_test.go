package chain

import (
	"context"
	"fmt"
	"reflect"
	"slices"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// remembered is the operator's cache in these tests. Within one round it asks the API server each question once, unless the
// operator writes that kind. Answering the same lists again and again would be most of the tests' work.
type remembered struct {
	client.Reader
	w *world
	// answers is nil between rounds. since is how many writes there were when the round began.
	answers map[string]answer
	since   int
}

type answer struct {
	object runtime.Object
	err    error
}

func (r *remembered) begin() { r.answers, r.since = map[string]answer{}, len(r.w.faults.Writes) }

func (r *remembered) end() { r.answers = nil }

func (r *remembered) Get(ctx context.Context, key client.ObjectKey, o client.Object, opts ...client.GetOption) error {
	return r.read(o, key.String(), func() error { return r.Reader.Get(ctx, key, o, opts...) })
}

func (r *remembered) List(ctx context.Context, list client.ObjectList, opts ...client.ListOption) error {
	o := (&client.ListOptions{}).ApplyOptions(opts)
	return r.read(list, o.Namespace+o.AsListOptions().String(), func() error { return r.Reader.List(ctx, list, opts...) })
}

func (r *remembered) read(into runtime.Object, question string, ask func() error) error {
	target := reflect.ValueOf(into).Elem()
	kind := " " + strings.TrimSuffix(target.Type().Name(), "List") + " "
	// Objects without a Go type of their own do not say here which kind they are.
	untyped := kind == " Unstructured " || kind == " PartialObjectMetadata "
	if r.answers == nil || untyped || slices.ContainsFunc(r.w.faults.Writes[r.since:], func(write string) bool { return strings.Contains(write, kind) }) {
		return ask()
	}
	key := fmt.Sprintf("%T %s", into, question)
	if known, found := r.answers[key]; found {
		if known.err == nil {
			target.Set(reflect.ValueOf(known.object.DeepCopyObject()).Elem())
		}
		return known.err
	}
	err := ask()
	if err == nil || apierrors.IsNotFound(err) {
		r.answers[key] = answer{into.DeepCopyObject(), err}
	}
	return err
}
