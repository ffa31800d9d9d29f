package kubernetes

import (
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/tools/cache"
)

// A Pod on a silent node keeps its IP address in the API, and the network may give that address to another pod.
// It is unknown which of the two pods answers there, so collectors query neither.

// sharedAddress is Pod.Unasked for such a pod. It does not name the other pod, which may be another team's.
const sharedAddress = "another pod has the same IP address, so this pod is not asked and gets no credentials"

// foreignAddress is all that is cached of a pod without Assent's labels.
type foreignAddress struct {
	metav1.TypeMeta
	metav1.ObjectMeta
	ip string
}

// DeepCopyObject makes it a runtime.Object.
func (f *foreignAddress) DeepCopyObject() runtime.Object { return new(*f) }

// WatchAllAddresses makes the source compare addresses with those of all pods in the cluster, and not only with Assent's.
// Call it before Run.
func (s *Source) WatchAllAddresses(client kubernetes.Interface) {
	pods := cache.NewFilteredListWatchFromClient(client.CoreV1().RESTClient(), "pods", metav1.NamespaceAll, func(o *metav1.ListOptions) {
		o.LabelSelector, o.FieldSelector = "!"+labelSet, "status.phase!=Succeeded,status.phase!=Failed"
	})
	s.foreignPods = cache.NewSharedIndexInformer(pods, &corev1.Pod{}, 0, cache.Indexers{
		byIP: func(o any) ([]string, error) { return []string{addressOf(o)}, nil },
	})
}

// prepareForeignPods makes the cache of the other pods keep only their addresses, and subscribes to changes of those.
func (s *Source) prepareForeignPods() error {
	err := s.foreignPods.SetTransform(func(o any) (any, error) {
		p, isPod := o.(*corev1.Pod)
		if !isPod {
			return o, nil
		}
		meta := metav1.ObjectMeta{Namespace: p.Namespace, Name: p.Name, ResourceVersion: p.ResourceVersion}
		return &foreignAddress{ObjectMeta: meta, ip: addressOf(p)}, nil
	})
	if err != nil {
		return err
	}
	_, err = s.foreignPods.AddEventHandler(s.addressEvents())
	return err
}

// addressOf returns the IP address that a cached pod has to itself, or "".
// Pods in the host's network share theirs, and a pod that has ended has given its own back.
func addressOf(object any) string {
	switch o := object.(type) {
	case cache.DeletedFinalStateUnknown:
		return addressOf(o.Obj)
	case *foreignAddress:
		return o.ip
	case *corev1.Pod:
		if !o.Spec.HostNetwork && o.Status.Phase != corev1.PodSucceeded && o.Status.Phase != corev1.PodFailed {
			return o.Status.PodIP
		}
	}
	return ""
}

// addressEvents returns a handler that sends Assent's pods to their subscriptions again when another pod takes or leaves their address.
func (s *Source) addressEvents() cache.ResourceEventHandler {
	resend := func(object any) {
		ip := addressOf(object)
		if ip == "" {
			return
		}
		for _, p := range s.podsBy(byIP, ip) {
			if nameOf(p) != nameOf(object) {
				s.resendPod(p)
			}
		}
	}
	return cache.ResourceEventHandlerFuncs{AddFunc: resend, DeleteFunc: resend, UpdateFunc: func(was, is any) {
		if addressOf(was) != addressOf(is) {
			resend(was)
			resend(is)
		}
	}}
}

// resendPod sends the cached state of a pod to its subscriptions. That state may be ahead of the events, so it does not advance s.seen.
func (s *Source) resendPod(p *corev1.Pod) {
	s.mu.Lock()
	defer s.mu.Unlock()
	cached, exists, err := s.pods.GetIndexer().Get(p)
	if err != nil || !exists {
		return
	}
	s.sendPodChange(cached.(*corev1.Pod), s.includePod)
}

// nameOf returns NAMESPACE/NAME of a cached pod.
func nameOf(object any) string {
	name, _ := cache.DeletionHandlingMetaNamespaceKeyFunc(object) //nolint:errcheck // every cached object has metadata
	return name
}

// Shared reports whether several pods have this IP address.
func (s *Source) Shared(ip string) bool {
	if ip == "" {
		return false
	}
	pods, _ := s.pods.GetIndexer().ByIndex(byIP, ip) //nolint:errcheck // the index exists
	if s.foreignPods != nil {
		foreign, _ := s.foreignPods.GetIndexer().ByIndex(byIP, ip) //nolint:errcheck // the index exists
		pods = append(pods, foreign...)
	}
	pods = slices.DeleteFunc(pods, func(o any) bool { return addressOf(o) == "" })
	// A pod that has just got or lost its labels is in both caches for a moment.
	return slices.ContainsFunc(pods, func(o any) bool { return nameOf(o) != nameOf(pods[0]) })
}
