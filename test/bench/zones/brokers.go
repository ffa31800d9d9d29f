package zones

import (
	"context"
	"fmt"
	"net"
	"strconv"
	"sync/atomic"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/informers"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/tools/cache"

	"assent.dev/assent/test/bench/kafkamock"
	"assent.dev/assent/test/bench/testbed"
)

const (
	stopTime  = 5 * time.Second
	startTime = 10 * time.Second
	// schedulerName keeps Kubernetes' scheduler off the pods. They return to their zone, as pods with a zonal disk do.
	schedulerName = "zones"
)

func hostOf(broker int) string { return fmt.Sprintf("127.51.%d.%d", broker/250, broker%250+1) }

// brokers plays scheduler and kubelet. A pod's broker serves from the moment that it is Ready until its pod is deleted.
type brokers struct {
	clients kubernetes.Interface
	kafka   *kafkamock.Cluster
	fail    context.CancelCauseFunc
	// delayed is false while the set is created: those pods are up at once.
	delayed atomic.Bool
	// stops ends each pod's broker. It has nil for a pod that is stopping. Only the watch's handler uses it.
	stops map[types.UID]context.CancelFunc
}

// watch plays the pods in the background, until the context ends.
func (b *brokers) watch(ctx context.Context) error {
	b.stops = map[types.UID]context.CancelFunc{}
	factory := informers.NewSharedInformerFactoryWithOptions(b.clients, 0, informers.WithNamespace(testbed.Namespace))
	_, err := factory.Core().V1().Pods().Informer().AddEventHandler(cache.ResourceEventHandlerFuncs{
		AddFunc:    func(o any) { b.sync(ctx, o.(*corev1.Pod)) },
		UpdateFunc: func(_, o any) { b.sync(ctx, o.(*corev1.Pod)) },
	})
	factory.Start(ctx.Done())
	return err
}

func (b *brokers) sync(ctx context.Context, pod *corev1.Pod) {
	broker, err := strconv.Atoi(pod.Labels[appsv1.PodIndexLabel])
	stop, known := b.stops[pod.UID]
	switch {
	case err != nil:
		b.fail(fmt.Errorf("pod %s has no index: %w", pod.Name, err))
	case !known:
		running, stop := context.WithCancel(ctx)
		b.stops[pod.UID] = stop
		go func() { b.failUnlessGone(running, b.start(running, pod, broker)) }()
	case stop != nil && pod.DeletionTimestamp != nil:
		b.stops[pod.UID] = nil
		stop()
		b.kafka.SetDown(broker, true)
		go func() { b.failUnlessGone(ctx, b.finishStop(ctx, pod)) }()
	}
}

func (b *brokers) failUnlessGone(ctx context.Context, err error) {
	if err != nil && ctx.Err() == nil && !apierrors.IsNotFound(err) {
		b.fail(fmt.Errorf("playing a pod: %w", err))
	}
}

// start binds the pod, and runs its broker until the context ends.
func (b *brokers) start(ctx context.Context, pod *corev1.Pod, broker int) error {
	started := metav1.Now()
	binding := &corev1.Binding{ObjectMeta: metav1.ObjectMeta{Name: pod.Name}, Target: corev1.ObjectReference{Name: testbed.NodeName(broker % nodes)}}
	if err := b.clients.CoreV1().Pods(pod.Namespace).Bind(ctx, binding, metav1.CreateOptions{}); err != nil {
		return err
	}
	if b.delayed.Load() {
		if err := testbed.ReportPod(ctx, b.clients, pod, hostOf(broker), started, corev1.ConditionFalse); err != nil {
			return err
		}
		if err := testbed.Pause(ctx, startTime-time.Since(started.Time)); err != nil {
			return err
		}
	}
	listener, err := net.Listen("tcp", hostOf(broker)+":9092")
	if err != nil {
		return err
	}
	context.AfterFunc(ctx, func() { _ = listener.Close() })
	go b.kafka.Serve(listener, broker)
	b.kafka.SetDown(broker, false)
	return testbed.ReportPod(ctx, b.clients, pod, hostOf(broker), started, corev1.ConditionTrue)
}

func (b *brokers) finishStop(ctx context.Context, pod *corev1.Pod) error {
	if err := testbed.Pause(ctx, stopTime); err != nil {
		return err
	}
	at := metav1.DeleteOptions{GracePeriodSeconds: new(int64(0)), Preconditions: &metav1.Preconditions{UID: &pod.UID}}
	return b.clients.CoreV1().Pods(pod.Namespace).Delete(ctx, pod.Name, at)
}
