package testbed

import (
	"context"
	"fmt"
	"slices"
	"sync"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/informers"
	"k8s.io/client-go/tools/cache"
)

// anyPod stands for the names of all pods.
const anyPod = ""

// Pods follows the pods of one group by a watch of its own: it sees every change, in order, whoever made it.
type Pods struct {
	replicas int
	stop     context.CancelFunc

	mu     sync.Mutex
	byName map[string]pod
	// changed are closed at the next change of the pod of that name.
	changed map[string]chan struct{}
	// available pods: all, by image and by node.
	available       int
	byImage, byNode map[string]int
	// most is the highest number of unavailable pods since it was last reset.
	most int
}

type pod struct {
	uid         types.UID
	image, node string
	available   bool
}

// Follow watches the pods of a group (see Set), which is to have that many.
func (b *Bed) Follow(ctx context.Context, group string, replicas int) (*Pods, error) {
	ctx, stop := context.WithCancel(ctx)
	p := &Pods{
		replicas: replicas, stop: stop, changed: map[string]chan struct{}{},
		byName: map[string]pod{}, byImage: map[string]int{}, byNode: map[string]int{},
	}
	factory := informers.NewSharedInformerFactoryWithOptions(b.Clients, 0, informers.WithNamespace(Namespace),
		informers.WithTweakListOptions(func(o *metav1.ListOptions) { o.LabelSelector = labelGroup + "=" + group }),
		informers.WithTransform(func(o any) (any, error) { return slim(o), nil }))
	informer := factory.Core().V1().Pods().Informer()
	registration, err := informer.AddEventHandler(cache.ResourceEventHandlerFuncs{
		AddFunc:    func(o any) { p.see(o) },
		UpdateFunc: func(_, o any) { p.see(o) },
		DeleteFunc: func(o any) { p.lose(o) },
	})
	if err != nil {
		stop()
		return nil, fmt.Errorf("watching the pods of %s: %w", group, err)
	}
	factory.Start(ctx.Done())
	if !cache.WaitForCacheSync(ctx.Done(), registration.HasSynced) {
		stop()
		return nil, fmt.Errorf("watching the pods of %s: %w", group, context.Cause(ctx))
	}
	return p, nil
}

// Stop ends the watch.
func (p *Pods) Stop() { p.stop() }

// slim keeps of a pod what is looked at here, so that the watcher takes little from whom it measures.
func slim(o any) any {
	p, ok := o.(*corev1.Pod)
	if !ok {
		return o
	}
	return &corev1.Pod{
		ObjectMeta: metav1.ObjectMeta{
			Name: p.Name, Namespace: p.Namespace, UID: p.UID, ResourceVersion: p.ResourceVersion, DeletionTimestamp: p.DeletionTimestamp,
		},
		Spec:   corev1.PodSpec{NodeName: p.Spec.NodeName},
		Status: corev1.PodStatus{Conditions: p.Status.Conditions, ContainerStatuses: p.Status.ContainerStatuses},
	}
}

func (p *Pods) see(o any) {
	if seen, ok := o.(*corev1.Pod); ok {
		now := pod{uid: seen.UID, node: seen.Spec.NodeName, available: Ready(seen)}
		// An update in place is over when the node runs the image, not when the spec names it.
		if running := seen.Status.ContainerStatuses; len(running) > 0 {
			now.image = running[0].Image
		}
		p.change(seen.Name, func() { p.byName[seen.Name] = now })
	}
}

func (p *Pods) lose(o any) {
	if gone, ok := o.(cache.DeletedFinalStateUnknown); ok {
		o = gone.Obj
	}
	if gone, ok := o.(*corev1.Pod); ok {
		p.change(gone.Name, func() { delete(p.byName, gone.Name) })
	}
}

func (p *Pods) change(name string, to func()) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.count(name, -1)
	to()
	p.count(name, 1)
	p.most = max(p.most, p.replicas-p.available)
	for _, key := range []string{name, anyPod} {
		if changed, ok := p.changed[key]; ok {
			close(changed)
			delete(p.changed, key)
		}
	}
}

func (p *Pods) count(name string, n int) {
	if one := p.byName[name]; one.available {
		p.available += n
		p.byImage[one.image] += n
		p.byNode[one.node] += n
	}
}

// Ready says whether a pod is Ready and not terminating.
func Ready(p *corev1.Pod) bool {
	if p.DeletionTimestamp != nil {
		return false
	}
	return slices.ContainsFunc(p.Status.Conditions, func(c corev1.PodCondition) bool {
		return c.Type == corev1.PodReady && c.Status == corev1.ConditionTrue
	})
}

// Await returns as soon as exactly the set's replicas are there and available with the image.
func (p *Pods) Await(ctx context.Context, image string) error {
	return p.until(ctx, anyPod, "all pods are available with "+image, func() bool {
		return len(p.byName) == p.replicas && p.byImage[image] == p.replicas
	})
}

// AwaitSome returns as soon as n pods are available with the image.
func (p *Pods) AwaitSome(ctx context.Context, image string, n int) error {
	return p.until(ctx, anyPod, fmt.Sprintf("%d pods are available with %s", n, image), func() bool { return p.byImage[image] >= n })
}

// AwaitLoss returns as soon as fewer than the set's replicas are available.
func (p *Pods) AwaitLoss(ctx context.Context) error {
	return p.until(ctx, anyPod, "a pod goes down", func() bool { return p.available < p.replicas })
}

// AwaitOff returns as soon as all pods are available, and none is on the nodes.
func (p *Pods) AwaitOff(ctx context.Context, nodes []string) error {
	return p.until(ctx, anyPod, fmt.Sprintf("all pods are available outside %v", nodes), func() bool {
		return p.available == p.replicas && p.on(nodes) == 0
	})
}

// AwaitPod returns as soon as one pod is available with the image.
func (p *Pods) AwaitPod(ctx context.Context, name, image string) error {
	return p.until(ctx, name, name+" is available", func() bool { return p.byName[name].available && p.byName[name].image == image })
}

// AwaitGone returns as soon as no pod has the name.
func (p *Pods) AwaitGone(ctx context.Context, name string) error {
	return p.until(ctx, name, name+" is gone", func() bool { return p.byName[name].uid == "" })
}

// On counts the available pods on the nodes.
func (p *Pods) On(nodes []string) int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.on(nodes)
}

func (p *Pods) on(nodes []string) (n int) {
	for _, node := range nodes {
		n += p.byNode[node]
	}
	return n
}

// until asks again whenever the named pod changes.
func (p *Pods) until(ctx context.Context, name, what string, done func() bool) error {
	for {
		p.mu.Lock()
		if p.changed[name] == nil {
			p.changed[name] = make(chan struct{})
		}
		ok, changed := done(), p.changed[name]
		p.mu.Unlock()
		if ok {
			return nil
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return fmt.Errorf("waiting until %s: %w; %s", what, context.Cause(ctx), p.state())
		}
	}
}

func (p *Pods) state() string {
	p.mu.Lock()
	defer p.mu.Unlock()
	return fmt.Sprintf("%d pods exist, %d are available, by image %v", len(p.byName), p.available, p.byImage)
}

// Begin starts counting unavailable pods anew and returns which pods there are.
func (p *Pods) Begin() map[string]types.UID {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.most = p.replicas - p.available
	uids := make(map[string]types.UID, len(p.byName))
	for name, one := range p.byName {
		uids[name] = one.uid
	}
	return uids
}

// End returns the most unavailable pods since Begin, and how many of those before are still the same.
func (p *Pods) End(before map[string]types.UID) (most, kept int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for name, one := range p.byName {
		if one.uid == before[name] {
			kept++
		}
	}
	return p.most, kept
}
