package change

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/plan/statefulpod"
)

// FreeNode cordons a node and deletes Assent's pods there. It asks no policy, cap or PDB, and needs neither operator nor ACM.
// The record comes first, on the Node and in each pod's namespace. The text says what was done, also beside an error.
func (e Editor) FreeNode(ctx context.Context, name, reason string) (string, error) {
	if err := checkReason(reason); err != nil {
		return "", err
	}
	by, err := e.whoAmI(ctx)
	if err != nil {
		return "", err
	}
	record, err := json.Marshal(object{"by": by, "reason": reason, "at": e.Now.UTC().Format(time.RFC3339)})
	if err != nil {
		return "", err
	}
	patch := annotations(object{v1alpha1.AnnotationFreed: string(record)})
	patch["spec"] = object{"unschedulable": true}
	node, pods := &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: name}}, &corev1.PodList{}
	if err := e.patch(ctx, node, patch); err != nil {
		return "", fmt.Errorf("cordoning node %s: %w", name, err)
	}
	if err := e.Client.List(ctx, pods, client.HasLabels{v1alpha1.LabelSet}); err != nil {
		return "", fmt.Errorf("listing the pods on node %s: %w", name, err)
	}
	var taken []string
	for i := range pods.Items {
		pod := &pods.Items[i]
		if pod.Spec.NodeName != name || pod.DeletionTimestamp != nil || pod.Labels[v1alpha1.LabelGuard] == string(v1alpha1.HoldNone) {
			continue
		}
		if failed := client.IgnoreNotFound(e.take(ctx, pod, fmt.Sprintf("%s frees node %s, and takes the pod unasked: %s", by, name, reason))); failed != nil {
			err = errors.Join(err, fmt.Errorf("deleting pod %s/%s: %w", pod.Namespace, pod.Name, failed))
			continue
		}
		taken = append(taken, pod.Namespace+"/"+pod.Name+downWith(pod, pods.Items))
	}
	switch {
	case len(taken) == 0 && err != nil:
		return fmt.Sprintf("node %s is cordoned, and no pod is deleted", name), err
	case len(taken) == 0:
		return fmt.Sprintf("node %s is cordoned, and has none of Assent's pods", name), nil
	}
	return fmt.Sprintf("%s frees node %s: %s\nIt is cordoned. Deleted unasked, which may cost a quorum: %s", by, name, reason, strings.Join(taken, ", ")), err
}

// downWith warns if further pods of the application are down, or go too. It cannot see a pod that is missing.
func downWith(pod *corev1.Pod, all []corev1.Pod) string {
	var others []string
	for i := range all {
		o := &all[i]
		same := o.Namespace == pod.Namespace && o.Labels[v1alpha1.LabelApplication] == pod.Labels[v1alpha1.LabelApplication]
		if same && o.Name != pod.Name && (o.Spec.NodeName == pod.Spec.NodeName || !statefulpod.Ready(o)) {
			others = append(others, o.Name)
		}
	}
	if len(others) == 0 {
		return ""
	}
	return " (down together with " + strings.Join(others, " and ") + ")"
}

func (e Editor) take(ctx context.Context, pod *corev1.Pod, note string) error {
	now := metav1.NewTime(e.Now)
	if err := e.Client.Create(ctx, &corev1.Event{
		ObjectMeta:     metav1.ObjectMeta{Namespace: pod.Namespace, GenerateName: pod.Name + "."},
		InvolvedObject: corev1.ObjectReference{APIVersion: "v1", Kind: "Pod", Namespace: pod.Namespace, Name: pod.Name, UID: pod.UID},
		Type:           corev1.EventTypeWarning, Reason: "NodeFreed", Message: note, Source: corev1.EventSource{Component: "kubectl-assent"},
		FirstTimestamp: now, LastTimestamp: now, Count: 1,
	}); err != nil {
		return err
	}
	same := client.Preconditions{UID: new(pod.UID)}
	// A Policy's targets hold everybody's deletes. A dry run cannot get past that, since it stores no annotation.
	if err := e.patch(ctx, pod, object{"metadata": object{"uid": pod.UID, "annotations": object{v1alpha1.AnnotationConfirmDeletion: "true"}}}); err != nil || e.DryRun {
		return err
	}
	return e.Client.Delete(ctx, pod, same)
}
