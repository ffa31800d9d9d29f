package kube

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"sync"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"assent.dev/assent/operator/api/v1alpha1"
)

// BlockOf returns the name of the PodIndex of the object's block. A set's objects without an index or block label share the block -1.
func BlockOf(o client.Object) string {
	labels := o.GetLabels()
	block := int32(-1)
	if index, ok := v1alpha1.IndexOf(labels); ok {
		block = index / v1alpha1.BlockSize
	} else if number, err := strconv.ParseInt(labels[v1alpha1.LabelBlock], 10, 32); err == nil {
		block = int32(number)
	}
	return v1alpha1.PodIndexName(labels[v1alpha1.LabelSet], block)
}

// inBlock reports whether objects of that kind belong to a block.
func inBlock(o client.Object) bool {
	switch o.(type) {
	case *v1alpha1.PodIndex, *v1alpha1.Operation, *v1alpha1.StatefulPod, *corev1.Pod, *corev1.PersistentVolumeClaim:
		return true
	}
	return false
}

// Blocks remembers a summary T of each idle block, until a watch reports a change there. A reconcile need not read an idle block. The
// zero value knows no block. Safe for concurrent use.
type Blocks[T any] struct {
	mu sync.Mutex
	// basis is what all summaries depend on besides their blocks.
	basis string
	idle  map[string]T
	// changes counts the changes of every block that has had an object. newestPod is the highest resourceVersion of a reported Pod.
	changes   map[string]uint64
	newestPod uint64
}

// Selection is which blocks one reconcile has to read, and which it may skip.
type Selection[T any] struct {
	// Idle are in the order of their names.
	Idle []T
	// NewestPod is the resourceVersion up to which the watch of Pods had reported every change.
	NewestPod uint64

	basis   string
	awake   []string
	changes map[string]uint64
}

// Changed wakes the block of an object that a watch has reported. The cache shows the change by then.
func (b *Blocks[T]) Changed(o client.Object) {
	if !inBlock(o) {
		return
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.wakeLocked(BlockOf(o))
	if _, ok := o.(*corev1.Pod); ok {
		b.newestPod = max(b.newestPod, versionOf(o))
	}
}

// Wake makes the next reconcile read these blocks.
func (b *Blocks[T]) Wake(names ...string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, name := range names {
		b.wakeLocked(name)
	}
}

// WakeAll makes the next reconcile read all blocks.
func (b *Blocks[T]) WakeAll() {
	b.mu.Lock()
	defer b.mu.Unlock()
	for name := range b.changes {
		b.wakeLocked(name)
	}
}

func (b *Blocks[T]) wakeLocked(name string) {
	if b.changes == nil {
		b.changes = map[string]uint64{}
	}
	b.changes[name]++
	delete(b.idle, name)
}

// Select begins a reconcile. Call it before anything of the blocks is read. No block is idle if the basis has changed.
func (b *Blocks[T]) Select(basis string) Selection[T] {
	b.mu.Lock()
	defer b.mu.Unlock()
	selection := Selection[T]{NewestPod: b.newestPod, basis: basis, changes: maps.Clone(b.changes)}
	if basis != b.basis || len(b.idle) == 0 {
		return selection
	}
	for _, name := range slices.Sorted(maps.Keys(b.changes)) {
		if summary, idle := b.idle[name]; idle {
			selection.Idle = append(selection.Idle, summary)
		} else {
			selection.awake = append(selection.awake, name)
		}
	}
	return selection
}

// Keep marks as idle those of the given blocks that have not changed since Select, and wakes all others. A controller's workers start
// after its watches have reported every object, so no block is unknown by then.
func (b *Blocks[T]) Keep(selection Selection[T], idle map[string]T) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.basis = selection.basis
	b.idle = maps.Clone(idle)
	maps.DeleteFunc(b.idle, func(name string, _ T) bool {
		return selection.changes[name] == 0 || selection.changes[name] != b.changes[name]
	})
}

// Reads reports whether the reconcile reads the object's block.
func (s Selection[T]) Reads(o client.Object) bool {
	return len(s.Idle) == 0 || slices.Contains(s.awake, BlockOf(o))
}

// Within returns a reader whose lists leave out the idle blocks. It is only for the kinds that belong to a block.
func (s Selection[T]) Within(r client.Reader) client.Reader {
	if len(s.Idle) == 0 {
		return r
	}
	return awakeBlocksReader{r, s.awake}
}

type awakeBlocksReader struct {
	client.Reader
	blocks []string
}

// List lists block by block.
func (w awakeBlocksReader) List(ctx context.Context, list client.ObjectList, options ...client.ListOption) error {
	var all []runtime.Object
	for _, block := range w.blocks {
		part := list.DeepCopyObject().(client.ObjectList)
		if err := w.Reader.List(ctx, part, append(options, ofBlock(block))...); err != nil {
			return err
		}
		items, err := meta.ExtractList(part)
		if err != nil {
			return fmt.Errorf("reading %T: %w", part, err)
		}
		all = append(all, slices.DeleteFunc(items, func(o runtime.Object) bool { return BlockOf(o.(client.Object)) != block })...)
	}
	return meta.SetList(list, all)
}
