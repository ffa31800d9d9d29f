package kube

import (
	"context"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"assent.dev/assent/operator/api/v1alpha1"
)

// awakeBlocksReader lists only what a Selection reads.
type awakeBlocksReader struct {
	client.Reader
	blocks   []string
	busyPods map[string]sets.Set[string]
}

// List lists block by block.
func (w awakeBlocksReader) List(ctx context.Context, list client.ObjectList, options ...client.ListOption) error {
	var all []runtime.Object
	for _, block := range w.blocks {
		items, err := w.listBlock(ctx, block, list, options)
		if err != nil {
			return err
		}
		all = append(all, slices.DeleteFunc(items, func(o runtime.Object) bool { return BlockOf(o.(client.Object)) != block })...)
	}
	return meta.SetList(list, all)
}

// listBlock returns the block's objects of the list's kind, and maybe others.
func (w awakeBlocksReader) listBlock(ctx context.Context, block string, kind client.ObjectList, options []client.ListOption) ([]runtime.Object, error) {
	if busy, hasPart := w.busyPods[block]; hasPart {
		switch kind.(type) {
		case *corev1.PodList:
			return listByName[corev1.Pod](ctx, w.Reader, sets.List(busy), options)
		case *v1alpha1.StatefulPodList:
			return listByName[v1alpha1.StatefulPod](ctx, w.Reader, sets.List(busy), options)
		}
	}
	list := kind.DeepCopyObject().(client.ObjectList)
	if err := w.Reader.List(ctx, list, append(options, ofBlock(block))...); err != nil {
		return nil, err
	}
	items, err := meta.ExtractList(list)
	if err != nil {
		return nil, fmt.Errorf("reading %T: %w", list, err)
	}
	return items, nil
}

// listByName returns those of the named objects that a list with the options would have. They are Shared.
func listByName[T any, P Object[T]](ctx context.Context, r client.Reader, names []string, options []client.ListOption) ([]runtime.Object, error) {
	wanted := (&client.ListOptions{LabelSelector: labels.Everything()}).ApplyOptions(options)
	var items []runtime.Object
	for _, name := range names {
		o := P(new(T))
		found, err := Get(ctx, r, types.NamespacedName{Namespace: wanted.Namespace, Name: name}, o, Shared)
		if err != nil {
			return nil, err
		}
		if found && wanted.LabelSelector.Matches(labels.Set(o.GetLabels())) {
			items = append(items, o)
		}
	}
	return items, nil
}
