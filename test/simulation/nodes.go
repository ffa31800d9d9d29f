package simulation

import (
	"context"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"assent.dev/assent/test/simulation/kubernetes"
)

// nodes are the scheduler and the kubelets: they bind pods, start them, report them Ready and let go of those that stop.
type nodes struct {
	w      *World
	client client.Client
	// crashed pods by UID, and until when.
	crashed map[types.UID]time.Time
	// ends is when a terminating pod's processes have ended.
	ends map[types.UID]time.Time
	// placesByOrdinal gives a Pod the node of its index before it has the label for that.
	placesByOrdinal bool
	// reportsStarts gives each container the time of its start.
	reportsStarts bool
	// canStart, if it is set, reports whether the pod's configuration lets it become Ready.
	canStart func(*corev1.Pod) bool
	// firstImages has the image that each pod's name began with, and lastCrashes how a bad release last ended in a Pod.
	firstImages map[string]string
	lastCrashes map[types.UID]*corev1.ContainerStateTerminated
}

// possible lists what can happen to pods now.
func (n *nodes) possible(ctx context.Context) []func() {
	var actions []func()
	for _, pod := range objects[*corev1.Pod](n.w, podKind) {
		switch {
		case n.dead(pod):
		case pod.DeletionTimestamp != nil:
			if !n.lets(pod) {
				continue
			}
			actions = append(actions, func() { n.must(n.client.Delete(ctx, pod, noGrace)) })
		case kubernetes.Ended(pod):
		case pod.Spec.NodeName == "":
			if node := n.place(pod); node != "" {
				actions = append(actions, func() { n.bind(ctx, pod, node) })
			} else if condition(pod, corev1.PodScheduled) == "" {
				actions = append(actions, func() { n.unschedulable(ctx, pod) })
			}
		case n.isDueToCrash(pod):
			actions = append(actions, func() { n.crashLate(ctx, pod) })
		case pod.Status.Phase == "", pod.Status.ObservedGeneration < pod.Generation, !containersReady(pod) && n.comesUp(pod), inService(pod) != readyPod(pod) && containersReady(pod):
			actions = append(actions, func() { n.run(ctx, pod, n.comesUp(pod)) })
		}
	}
	return actions
}

// comesUp says whether the pod's process runs and serves. Where members need each other, it does not without a majority.
func (n *nodes) comesUp(pod *corev1.Pod) bool {
	runs := func(p *corev1.Pod) bool {
		return !broken(p) && !n.crashesAtOnce(p) && !n.until(n.crashed, p) && !n.dead(p) && p.DeletionTimestamp == nil
	}
	if n.canStart != nil && !n.canStart(pod) {
		return false
	}
	if !runs(pod) || !n.w.needEachOther {
		return runs(pod)
	}
	running := 0
	for _, p := range objects[*corev1.Pod](n.w, podKind) {
		if runs(p) && (p.UID == pod.UID || p.Status.Phase != "") {
			running++
		}
	}
	return running >= n.w.app.majority()
}

// lets says whether a terminating pod's processes have ended. Some take their time.
func (n *nodes) lets(pod *corev1.Pod) bool {
	at, known := n.ends[pod.UID]
	if !known {
		at = n.w.Clock.Now()
		if n.w.chance(n.w.faults.Slow) {
			at = at.Add(time.Duration(n.w.Rand.IntN(20000)) * time.Millisecond)
		}
		n.ends[pod.UID] = at
	}
	return !at.After(n.w.Clock.Now())
}

func (n *nodes) due() time.Time {
	var next time.Time
	for _, times := range []map[types.UID]time.Time{n.crashed, n.ends} {
		for _, at := range times {
			if at.After(n.w.Clock.Now()) && (next.IsZero() || at.Before(next)) {
				next = at
			}
		}
	}
	return next
}

// broken pods never become Ready.
func broken(pod *corev1.Pod) bool { return strings.HasSuffix(pod.Spec.Containers[0].Image, ":broken") }

func readyPod(pod *corev1.Pod) bool { return condition(pod, corev1.PodReady) == corev1.ConditionTrue }

// noGrace removes a Pod without waiting for its kubelet.
const noGrace = client.GracePeriodSeconds(0)

func condition(pod *corev1.Pod, kind corev1.PodConditionType) corev1.ConditionStatus {
	for _, c := range pod.Status.Conditions {
		if c.Type == kind {
			return c.Status
		}
	}
	return ""
}

func containersReady(pod *corev1.Pod) bool {
	return condition(pod, corev1.ContainersReady) == corev1.ConditionTrue
}

// inService says whether the pod's readiness gates are all open.
func inService(pod *corev1.Pod) bool {
	for _, g := range pod.Spec.ReadinessGates {
		if condition(pod, g.ConditionType) != corev1.ConditionTrue {
			return false
		}
	}
	return true
}

// run reports a pod as started, its containers ready or not. The pod is Ready when its gates are open too.
func (n *nodes) run(ctx context.Context, seen *corev1.Pod, ready bool) {
	pod := seen.DeepCopy()
	status := func(yes bool) corev1.ConditionStatus {
		if yes {
			return corev1.ConditionTrue
		}
		return corev1.ConditionFalse
	}
	conditions := []corev1.PodCondition{
		{Type: corev1.PodReady, Status: status(ready && inService(pod)), LastTransitionTime: metav1.NewTime(n.w.Clock.Now())},
		{Type: corev1.ContainersReady, Status: status(ready)},
	}
	for _, c := range pod.Status.Conditions {
		if c.Type != corev1.PodReady && c.Type != corev1.ContainersReady {
			conditions = append(conditions, c)
		}
	}
	pod.Status = corev1.PodStatus{Phase: corev1.PodRunning, PodIP: "127.0.0.1", Conditions: conditions, ObservedGeneration: pod.Generation}
	for _, c := range pod.Spec.Containers {
		pod.Status.ContainerStatuses = append(pod.Status.ContainerStatuses, corev1.ContainerStatus{
			Name: c.Name, Image: c.Image, Ready: ready, State: corev1.ContainerState{Running: &corev1.ContainerStateRunning{StartedAt: n.startOf(seen)}},
		})
	}
	n.reportRelease(pod)
	if broken(pod) {
		pod.Status.Phase = corev1.PodPending
		pod.Status.ContainerStatuses = []corev1.ContainerStatus{{Name: "db", State: corev1.ContainerState{Waiting: &corev1.ContainerStateWaiting{Reason: "ImagePullBackOff"}}}}
	}
	n.must(n.client.Status().Update(ctx, pod))
}

// startOf returns when the pod's process has started. One that is not ready starts again.
func (n *nodes) startOf(pod *corev1.Pod) metav1.Time {
	switch {
	case !n.reportsStarts:
		return metav1.Time{}
	case containersReady(pod):
		return pod.Status.ContainerStatuses[0].State.Running.StartedAt
	}
	return metav1.NewTime(n.w.Clock.Now())
}

// misfortune crashes a process for a while, or lets somebody delete a Pod.
func (n *nodes) misfortune(ctx context.Context) {
	pods := objects[*corev1.Pod](n.w, podKind)
	if len(pods) == 0 {
		return
	}
	pod := pods[n.w.Rand.IntN(len(pods))]
	n.w.watch.misfortune()
	if n.w.chance(500) && pod.DeletionTimestamp == nil {
		n.kill(ctx, pod)
		return
	}
	if pod.DeletionTimestamp == nil && readyPod(pod) && !n.dead(pod) {
		n.crash(ctx, pod, time.Duration(n.w.Rand.IntN(20000))*time.Millisecond)
	}
}

// kill is a person who deletes a Pod.
func (n *nodes) kill(ctx context.Context, pod *corev1.Pod) {
	n.w.note("somebody deletes Pod %s", pod.Name)
	n.w.watch.misfortune()
	n.must(n.w.API.Client("somebody").Delete(ctx, pod))
}

// crash ends a pod's process, which comes back after a while.
func (n *nodes) crash(ctx context.Context, pod *corev1.Pod, d time.Duration) {
	n.w.note("the process of %s crashes", pod.Name)
	n.w.watch.misfortune()
	n.crashed[pod.UID] = n.w.Clock.Now().Add(d)
	n.run(ctx, pod, false)
}

// fail ends a pod for good, as a kubelet under pressure does.
func (n *nodes) fail(ctx context.Context, seen *corev1.Pod) {
	n.w.note("Pod %s fails", seen.Name)
	n.w.watch.misfortune()
	pod := seen.DeepCopy()
	pod.Status = corev1.PodStatus{Phase: corev1.PodFailed, Conditions: []corev1.PodCondition{
		{Type: corev1.PodReady, Status: corev1.ConditionFalse, LastTransitionTime: metav1.NewTime(n.w.Clock.Now())},
	}}
	n.must(n.client.Status().Update(ctx, pod))
}

func (n *nodes) must(err error) {
	if err != nil {
		panic(err)
	}
}
