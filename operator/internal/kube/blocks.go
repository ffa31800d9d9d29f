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

// BlockOf names the block of an object as its PodIndex is named. Objects of a set that name no index share a block below 0.
func BlockOf(o client.Object) string {
	labels, block := o.GetLabels(), int32(-1)
	if index, ok := v1alpha1.IndexOf(labels); ok {
		block = index / v1alpha1.BlockSize
	} else if number, err := strconv.ParseInt(labels[v1alpha1.LabelBlock], 10, 32); err == nil {
		block = int32(number)
	}
	return v1alpha1.PodIndexName(labels[v1alpha1.LabelSet], block)
}

// inBlock says whether objects of that kind belong to a block.
func inBlock(o client.Object) bool {
	switch o.(type) {
	case *v1alpha1.PodIndex, *v1alpha1.Operation, *v1alpha1.StatefulPod, *corev1.Pod, *corev1.PersistentVolumeClaim:
		return true
	}
	return false
}

// Blocks remembers a summary T of each block in which nothing goes on, until a watch tells of a change there. Such a block
// rests: a look need not read it. The zero value knows no block. Safe for concurrent use.
type Blocks[T any] struct {
	mu sync.Mutex
	// basis is what all summaries depend on besides their blocks.
	basis   string
	resting map[string]T
	// changes are counted for every block that has had an object.
	changes   map[string]uint64
	newestPod uint64
}

// Look is what one look has to read, and what it may leave out.
type Look[T any] struct {
	// Resting are in the order of their names.
	Resting []T
	// NewestPod is the resourceVersion up to which the watch of Pods had told of every change.
	NewestPod uint64

	basis   string
	awake   []string
	changes map[string]uint64
}

// Changed takes an event of a watch. The cache shows the change by then.
func (b *Blocks[T]) Changed(o client.Object) {
	if !inBlock(o) {
		return
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.wake(BlockOf(o))
	if _, ok := o.(*corev1.Pod); ok {
		b.newestPod = max(b.newestPod, version(o))
	}
}

// Wake has the next look read these blocks.
func (b *Blocks[T]) Wake(names ...string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, name := range names {
		b.wake(name)
	}
}

// WakeAll has the next look read everything.
func (b *Blocks[T]) WakeAll() {
	b.mu.Lock()
	defer b.mu.Unlock()
	for name := range b.changes {
		b.wake(name)
	}
}

func (b *Blocks[T]) wake(name string) {
	if b.changes == nil {
		b.changes = map[string]uint64{}
	}
	b.changes[name]++
	delete(b.resting, name)
}

// Look begins a look. Call it before anything of the blocks is read. Nothing rests on another basis.
func (b *Blocks[T]) Look(basis string) Look[T] {
	b.mu.Lock()
	defer b.mu.Unlock()
	l := Look[T]{NewestPod: b.newestPod, basis: basis, changes: maps.Clone(b.changes)}
	if basis != b.basis || len(b.resting) == 0 {
		return l
	}
	for _, name := range slices.Sorted(maps.Keys(b.changes)) {
		if summary, rests := b.resting[name]; rests {
			l.Resting = append(l.Resting, summary)
		} else {
			l.awake = append(l.awake, name)
		}
	}
	return l
}

// Keep lets those blocks rest that have not changed since the look began, and wakes all others. A controller's workers start
// after its watches have told of every object, so no block is unknown by then.
func (b *Blocks[T]) Keep(l Look[T], resting map[string]T) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.basis, b.resting = l.basis, maps.Clone(resting)
	maps.DeleteFunc(b.resting, func(name string, _ T) bool { return l.changes[name] == 0 || l.changes[name] != b.changes[name] })
}

// Reads says whether the look reads the object's block.
func (l Look[T]) Reads(o client.Object) bool {
	return len(l.Resting) == 0 || slices.Contains(l.awake, BlockOf(o))
}

// Within is a reader whose lists leave out the resting blocks. It is only for the kinds that belong to a block.
func (l Look[T]) Within(r client.Reader) client.Reader {
	if len(l.Resting) == 0 {
		return r
	}
	return within{r, l.awake}
}

type within struct {
	client.Reader
	blocks []string
}

// List lists block by block.
func (w within) List(ctx context.Context, list client.ObjectList, options ...client.ListOption) error {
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
