package operation

import (
	"cmp"
	"context"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/event"
	"sigs.k8s.io/controller-runtime/pkg/predicate"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/kube"
	"assent.dev/assent/operator/internal/plan/statefulpod"
)

// countChanges lets every event pass, and counts those that shorten the delay between an application's reconciles.
func (c *Controller) countChanges() predicate.Predicate {
	return predicate.Funcs{
		CreateFunc: func(e event.CreateEvent) bool { c.changed(nil, e.Object); return true },
		UpdateFunc: func(e event.UpdateEvent) bool { c.changed(e.ObjectOld, e.ObjectNew); return true },
		DeleteFunc: func(e event.DeleteEvent) bool { c.changed(e.Object, nil); return true },
	}
}

// changed takes one change of an object; nil stands for none. Its cost does not depend on the application's size.
func (c *Controller) changed(before, now client.Object) {
	o := cmp.Or(now, before)
	for _, r := range Requests(o) {
		app := c.application(r.NamespacedName)
		if before != nil && now != nil && before.GetResourceVersion() == now.GetResourceVersion() {
			app.blocks.WakeAll() // a watch that begins again tells of all objects, in any order
		}
		p := &app.pace
		switch o.(type) {
		case *v1alpha1.StatefulPod:
			if inStep(before) && !inStep(now) {
				p.ended.Add(1)
			}
		case *corev1.Pod:
			if ready(before) && (!ready(now) || now.GetUID() != before.GetUID()) && !c.mayGoDown(before) {
				p.unplanned.Add(1)
			}
		default:
			if before == nil || now == nil || before.GetGeneration() != now.GetGeneration() {
				p.unplanned.Add(1)
			}
		}
	}
}

func inStep(o client.Object) bool {
	s, ok := o.(*v1alpha1.StatefulPod)
	return ok && statefulpod.Open(s)
}

func ready(o client.Object) bool {
	pod, ok := o.(*corev1.Pod)
	return ok && statefulpod.Ready(pod)
}

// mayGoDown says whether an open grant names the Pod, so that the caps count it already.
func (c *Controller) mayGoDown(pod client.Object) bool {
	s := &v1alpha1.StatefulPod{}
	err := c.deps.Cached.Get(context.Background(), client.ObjectKeyFromObject(pod), s, kube.Shared)
	return err == nil && statefulpod.Open(s) && s.Spec.Grant.PodUID == string(pod.GetUID())
}
