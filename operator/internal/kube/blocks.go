package kube

import (
	"maps"
	"slices"
	"strconv"
	"sync"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/sets"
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

// isPod reports whether the object is a Pod or a StatefulPod. The two share a name.
func isPod(o client.Object) bool {
	switch o.(type) {
	case *v1alpha1.StatefulPod, *corev1.Pod:
		return true
	}
	return false
}

// IdlePart summarizes the idle pods of a block that is not idle. A reconcile reads all of that block but those pods.
type IdlePart[T any] struct {
	Summary T
	// BusyPods names the Pods and StatefulPods that may change without outdating the summary.
	BusyPods sets.Set[string]
}

// anyPod stands for a change of all pods of a block. No pod has this name, so no IdlePart has it among its busy ones.
const anyPod = ""

// Blocks remembers a summary T of each idle block, until a watch reports a change there. A reconcile need not read an idle block. The
// zero value knows no block. Safe for concurrent use.
type Blocks[T any] struct {
	mu sync.Mutex
	// basis is what all summaries depend on besides their blocks.
	basis string
	idle  map[string]T
	parts map[string]IdlePart[T]
	// changes counts the changes of every block that has had an object. newestPod is the highest resourceVersion of a reported Pod.
	changes   map[string]uint64
	newestPod uint64
	// changedPods has the block's count of changes at each pod's last change. Keep drops those that its reconcile has seen.
	changedPods map[podInBlock]uint64
}

type podInBlock struct{ block, name string }

// Selection is which blocks one reconcile has to read, and which it may skip.
type Selection[T any] struct {
	// Idle are the summaries of blocks and of parts, in the order of the blocks' names.
	Idle []T
	// NewestPod is the resourceVersion up to which the watch of Pods had reported every change.
	NewestPod uint64

	basis   string
	awake   []string
	changes map[string]uint64
	// busyPods are those of the awake blocks that have an IdlePart.
	busyPods map[string]sets.Set[string]
}

// Changed wakes the block of an object that a watch has reported. The cache shows the change by then.
func (b *Blocks[T]) Changed(o client.Object) {
	if !inBlock(o) {
		return
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	block := BlockOf(o)
	b.wakeLocked(block)
	if isPod(o) {
		b.podChangedLocked(podInBlock{block, o.GetName()})
	}
	if _, ok := o.(*corev1.Pod); ok {
		b.newestPod = max(b.newestPod, versionOf(o))
	}
}

// Wake makes the next reconcile read these blocks. Their IdleParts stay.
func (b *Blocks[T]) Wake(names ...string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, name := range names {
		b.wakeLocked(name)
	}
}

// WakePods makes the next reconcile read these blocks with all their pods.
func (b *Blocks[T]) WakePods(names ...string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, name := range names {
		b.wakeLocked(name)
		b.podChangedLocked(podInBlock{name, anyPod})
	}
}

// WakeAll makes the next reconcile read everything.
func (b *Blocks[T]) WakeAll() {
	b.mu.Lock()
	defer b.mu.Unlock()
	for name := range b.changes {
		b.wakeLocked(name)
		b.podChangedLocked(podInBlock{name, anyPod})
	}
}

func (b *Blocks[T]) wakeLocked(name string) {
	if b.changes == nil {
		b.changes = map[string]uint64{}
	}
	b.changes[name]++
	delete(b.idle, name)
}

func (b *Blocks[T]) podChangedLocked(pod podInBlock) {
	if b.changedPods == nil {
		b.changedPods = map[podInBlock]uint64{}
	}
	b.changedPods[pod] = b.changes[pod.block]
	b.dropPartWithLocked(pod)
}

// dropPartWithLocked forgets the IdlePart that a change of the pod outdates.
func (b *Blocks[T]) dropPartWithLocked(pod podInBlock) {
	if !b.parts[pod.block].BusyPods.Has(pod.name) {
		delete(b.parts, pod.block)
	}
}

// Select begins a reconcile. Call it before anything of the blocks is read. No block is idle if the basis has changed.
func (b *Blocks[T]) Select(basis string) Selection[T] {
	b.mu.Lock()
	defer b.mu.Unlock()
	selection := Selection[T]{NewestPod: b.newestPod, basis: basis, changes: maps.Clone(b.changes)}
	if basis != b.basis || len(b.idle)+len(b.parts) == 0 {
		return selection
	}
	selection.busyPods = map[string]sets.Set[string]{}
	for _, name := range slices.Sorted(maps.Keys(b.changes)) {
		if summary, idle := b.idle[name]; idle {
			selection.Idle = append(selection.Idle, summary)
			continue
		}
		selection.awake = append(selection.awake, name)
		if part, hasPart := b.parts[name]; hasPart {
			selection.Idle = append(selection.Idle, part.Summary)
			selection.busyPods[name] = part.BusyPods
		}
	}
	return selection
}

// Keep marks as idle those of the given blocks and parts that have not changed since Select, and wakes all others. A controller's
// workers start after its watches have reported every object, so no block is unknown by then.
func (b *Blocks[T]) Keep(selection Selection[T], idle map[string]T, parts map[string]IdlePart[T]) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.basis = selection.basis
	b.idle = maps.Clone(idle)
	maps.DeleteFunc(b.idle, func(name string, _ T) bool {
		return selection.changes[name] == 0 || selection.changes[name] != b.changes[name]
	})
	b.parts = maps.Clone(parts)
	maps.DeleteFunc(b.parts, func(name string, _ IdlePart[T]) bool { return selection.changes[name] == 0 })
	for pod, changes := range b.changedPods {
		if changes > selection.changes[pod.block] {
			b.dropPartWithLocked(pod)
		} else {
			delete(b.changedPods, pod)
		}
	}
}

// Reads reports whether the reconcile reads the object.
func (s Selection[T]) Reads(o client.Object) bool {
	if len(s.Idle) == 0 {
		return true
	}
	block := BlockOf(o)
	if busy, hasPart := s.busyPods[block]; hasPart && isPod(o) {
		return busy.Has(o.GetName())
	}
	return slices.Contains(s.awake, block)
}

// Within returns a reader whose lists leave out what is idle. It is only for the kinds that belong to a block.
func (s Selection[T]) Within(r client.Reader) client.Reader {
	if len(s.Idle) == 0 {
		return r
	}
	return awakeBlocksReader{r, s.awake, s.busyPods}
}
