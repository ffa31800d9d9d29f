package chain

import (
	"strings"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"assent.dev/assent/operator/api/v1alpha1"
)

// kubelet binds pods, makes them ready unless their image is bad, and finishes terminations that are not held.
func (w *world) kubelet() {
	pods := &corev1.PodList{}
	require.NoError(w, w.List(w.Context(), pods, client.InNamespace(w.ns)))
	for i := range pods.Items {
		p := &pods.Items[i]
		switch {
		case p.DeletionTimestamp != nil:
			if !w.held[p.Name] {
				require.NoError(w, client.IgnoreNotFound(w.Delete(w.Context(), p, client.GracePeriodSeconds(0))))
			}
		case p.Spec.NodeName == "":
			w.bind(p)
		case p.Status.Phase != corev1.PodRunning:
			ready := corev1.ConditionTrue
			if strings.Contains(p.Spec.Containers[0].Image, w.bad) {
				ready = corev1.ConditionFalse
			}
			w.report(p, ready)
		}
	}
	w.count(pods.Items)
}

// bind puts a pod on a node as the scheduler does; the API server in memory takes an update for it.
func (w *world) bind(p *corev1.Pod) {
	node := "n1"
	if index, _ := v1alpha1.IndexOf(p.Labels); w.spreads && index%2 == 0 {
		node = "n2"
	}
	binding := &corev1.Binding{Target: corev1.ObjectReference{Kind: "Node", Name: node}}
	err := w.SubResource("binding").Create(w.Context(), p, binding)
	if apierrors.IsMethodNotSupported(err) {
		p.Spec.NodeName = node
		err = w.Update(w.Context(), p)
	}
	require.NoError(w, err)
}

func (w *world) report(p *corev1.Pod, ready corev1.ConditionStatus) {
	p.Status.Phase = corev1.PodRunning
	p.Status.Conditions = []corev1.PodCondition{{
		Type: corev1.PodReady, Status: ready, LastTransitionTime: metav1.NewTime(w.clock.Now()), Reason: "Probe",
	}}
	if ready == corev1.ConditionFalse && strings.Contains(p.Spec.Containers[0].Image, w.bad) {
		p.Status.ContainerStatuses = []corev1.ContainerStatus{{Name: p.Spec.Containers[0].Name, State: corev1.ContainerState{
			Waiting: &corev1.ContainerStateWaiting{Reason: "ImagePullBackOff", Message: "no such image"},
		}}}
	}
	require.NoError(w, w.Status().Update(w.Context(), p))
}

// count keeps the highest number of StatefulPods that were available once and have no ready pod.
func (w *world) count(pods []corev1.Pod) {
	up := map[string]bool{}
	for i := range pods {
		c := pods[i].Status.Conditions
		up[pods[i].Name] = pods[i].DeletionTimestamp == nil && len(c) > 0 && c[len(c)-1].Status == corev1.ConditionTrue
	}
	missing := 0
	for _, s := range w.statefulPods() {
		if s.Status.EverAvailable && !up[s.Name] {
			missing++
		}
	}
	w.most = max(w.most, missing)
}

func (w *world) crash(name string) {
	p := w.pod(name)
	w.report(p, corev1.ConditionFalse)
}

func (w *world) kill(name string) {
	require.NoError(w, w.Delete(w.Context(), w.pod(name), client.GracePeriodSeconds(0)))
}
